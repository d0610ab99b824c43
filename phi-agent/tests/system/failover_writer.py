"""A client that inserts five rows a second into each of the named servers, whatever their role.

It prints a line for each acknowledged row: the client, the server, the row's ID, its
`synchronous_commit`, and when the insert began and ended. All hosts of a site share the monotonic clock.

A second primary has no standby, so its synchronous commits would hang and hide it. The client on a
database's own host therefore also inserts rows that wait for no standby.
"""

import os
import socket
import sys
import threading
import time
import uuid

import psycopg2


def write(server: str, commit: str) -> None:
    client = socket.gethostname()
    while True:
        try:
            connection = psycopg2.connect(
                host=server,
                user="app",
                dbname="postgres",
                sslmode="disable",
                options=f"-c synchronous_commit={commit}",
                connect_timeout=2,
                tcp_user_timeout=2000,
                keepalives_idle=1,
                keepalives_interval=1,
            )
            connection.autocommit = True
            while True:
                row, began = uuid.uuid4().hex, time.monotonic()
                try:
                    connection.cursor().execute("insert into rows values (%s)", [row])
                except psycopg2.errors.ReadOnlySqlTransaction:
                    pass  # The connection to a standby outlasts its promotion.
                else:
                    line = f"{client} {server} {row} {commit} {began} {time.monotonic()}\n"
                    os.write(1, line.encode())
                time.sleep(0.2)
        except psycopg2.Error:
            time.sleep(0.5)


if __name__ == "__main__":
    for name in sys.argv[1:]:
        threading.Thread(target=write, args=[name, "on"]).start()
    if len(sys.argv) == 2:
        threading.Thread(target=write, args=[sys.argv[1], "local"]).start()
