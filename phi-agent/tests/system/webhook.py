"""A receiver for Alertmanager on port 8000. Prints each message as a line of JSON."""

import json
import time
from http.server import BaseHTTPRequestHandler, HTTPServer


class Handler(BaseHTTPRequestHandler):
    timeout = 5  # the sender's host may lose power

    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        message |= {"at": time.monotonic(), "from": self.client_address[0]}
        print(json.dumps(message), flush=True)
        self.send_response(200)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer(("", 8000), Handler).serve_forever()
