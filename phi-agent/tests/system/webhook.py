"""A receiver for Alertmanager on port 8000. Prints each message as a line of JSON.

It also stands in for Slack, and for a proxy that redirects all paths below /moved/STATUS.
"""

import json
import time
from http.server import BaseHTTPRequestHandler, HTTPServer


class Handler(BaseHTTPRequestHandler):
    timeout = 5  # the sender's host may lose power

    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path.startswith("/moved/"):
            _, _, status, rest = self.path.split("/", 3)
            self.send_response(int(status))
            self.send_header("Location", f"http://10.77.0.1:9093/{rest}")
            self.end_headers()
            return
        message |= {"at": time.monotonic(), "from": self.client_address[0], "path": self.path}
        print(json.dumps(message), flush=True)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"ok")


if __name__ == "__main__":
    HTTPServer(("", 8000), Handler).serve_forever()
