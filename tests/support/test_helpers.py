"""The support package itself: commands, HTTP and the fixtures."""

import http.server
import sys
import threading

import pytest

from tests.support import ROOT
from tests.support.clients import REGION, boto
from tests.support.commands import run
from tests.support.http_client import Connection, request, request_url
from tests.support.processes import SKIPPED, free_ports, own_loopback_host


class Echo(http.server.BaseHTTPRequestHandler):
    """Answers with the client's port, the target and the names of the headers. Hangs up on /drop."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/drop":
            self.close_connection = True
            return
        body = " ".join([str(self.client_address[1]), self.path, *self.headers]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module")
def echo():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def test_run_fails_on_an_unexpected_exit_code_and_shows_the_output():
    script = "cat; echo oops >&2; exit 3"
    assert run("sh", "-c", script, stdin="in\n", expect=3).output == "in\noops\n"
    assert run("sh", "-c", script, expect=None).returncode == 3
    with pytest.raises(AssertionError, match="exit code 3, expected 0\n\noops"):
        run("sh", "-c", script)


def test_a_connection_stays_open_and_opens_again_after_a_failure(echo):
    with Connection(echo, timeout=60) as connection:
        first, second, dropped, last = (connection.request("GET", path) for path in ("/", "/", "/drop", "/"))
    assert first.body == second.body != last.body
    assert (dropped.status, last.status) == (None, 200)
    assert isinstance(dropped.error, OSError)


def test_a_refused_connection_is_an_answer_without_a_status():
    host = own_loopback_host()
    answer = request(f"{host}:{free_ports(host, 1)[0]}", "GET", "/")
    assert answer.status is None and isinstance(answer.error, ConnectionRefusedError)


def test_a_url_keeps_its_query_and_a_header_can_be_left_out(echo):
    answer = request_url(f"http://{echo}/a%20b?c=%2F", headers={"Accept-Encoding": None})
    assert answer.body.split()[1:] == [b"/a%20b?c=%2F", b"Host"]


@pytest.mark.parametrize("text, code", [
    ("skip('nothing here')", SKIPPED),
    ("def test_a(): skip('nothing here')", SKIPPED),
    ("def test_a(): skip('nothing here')\ndef test_b(): pass", 0),
    ("def test_a(): skip('nothing here')\ndef test_b(): assert False", 1),
])
def test_a_file_counts_as_skipped_only_if_nothing_ran(tmp_path, text, code):
    (tmp_path / "test_a.py").write_text(f"from tests.support.processes import skip\n{text}\n")
    run(sys.executable, f"{ROOT}/tools/pytest", tmp_path / "test_a.py", expect=code)


def test_the_cluster_serves_signed_clients_and_keelsonctl(cluster):
    s3 = boto("s3", cluster.nodes[0].addresses["s3"])
    s3.create_bucket(Bucket="kept", CreateBucketConfiguration={"LocationConstraint": REGION})
    assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["kept"]
    assert cluster.nodes[1].request("s3", "GET", "/kept").status == 403
    assert "n3" in cluster.ctl("members").stdout
