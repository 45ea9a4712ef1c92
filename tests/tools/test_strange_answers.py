"""keelsonctl ends with a message, and not with a signal, if another server answers at its address."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from tests.support.commands import run


@pytest.mark.parametrize("body", [b"{}", b'{"users": [1], "enabled": 1}'])
@pytest.mark.parametrize("command", ["user list", "user show ann"])
def test_an_answer_of_another_shape_is_reported(programs, command, body):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        address = f"http://127.0.0.1:{server.server_port}"
        done = run(programs / "keelsonctl", "--admin", address, *command.split(), expect=None)
        server.shutdown()
    assert done.returncode == 3 and f"cannot use the answer of {address}" in done.stderr
