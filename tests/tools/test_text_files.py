"""Every kind of file that users give to Keelson is read in the same forms, and refused in the same words."""

import http.server
import re
import subprocess
import threading
from typing import NamedTuple

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support.commands import run

pytestmark = NEEDS_X86
SERVE = "keelson serve --node-id n1 --cluster-id c --data-dir data --peers n1=127.0.0.1:1"
UNKNOWN_KEY = '# a comment\n"café" = 1\n'
COMPOSE = "services:\n  a:\n    image: ${UNSET:?%s}\n"


class Kind(NamedTuple):
    command: str
    file: str
    text: str  # It has several lines, and the word "café".
    words: str  # The output has them if the file was read. A mistake in a file lets its command end at once.
    is_bytes: bool = False


KINDS = {
    "settings": Kind("keelson serve --config my.toml", "my.toml", UNKNOWN_KEY, "line 2: unknown key 'café'"),
    "credentials": Kind(f"{SERVE} --credentials keys", "keys", UNKNOWN_KEY, "line 2: unknown field café"),
    "operators": Kind(f"{SERVE} --admin-credentials keys", "keys", "[[operator]]\n'café' = 1\n",
                      "line 2: unknown field café"),
    "policy": Kind("keelsonctl --admin ADMIN user put-policy ann all my.json", "my.json", '{"Id":\n"café"}\n',
                   '<{"Id": "café"}>'),
    "token": Kind("keelsonctl --admin ADMIN --token-file secret user enable ann", "secret", "first\n---\ncafé\n",
                  "<Bearer first>", is_bytes=True),
    "scenario": Kind("keelson-sim keys --check my.toml", "my.toml", UNKNOWN_KEY, "line 2: there is no 'café'"),
    "cluster": Kind("keelson-gate run my.toml", "my.toml", "[cluster]\n'café' = 1\n", "line 2: there is no 'café'"),
    "compose": Kind("keelson-sim keys --check my.yaml", "my.yaml", COMPOSE % "café!", "café!"),
    "variables": Kind("keelson-sim keys --check compose.yaml", ".env", "A=<\nB=café\n", "<café!"),
    "repro": Kind("keelson-sim replay my.repro", "my.repro", "keelson-repro 1\nscenario: canary\nlandmark: café\n",
                  "digest", is_bytes=True),
    "known failures": Kind("keelson-sim run canary --known list", "list", "# a comment\ncafé\n",
                           "list:2: 'café' is no entry"),
    "report": Kind("keelson-sim accept run.json", "run.json", "REPORT", "Added 1 line"),
    "cause": Kind("keelson-sim show canary --seed 1 --cause cause.json --out page.html", "cause.json",
                  '[{"virtual_ns": 1, "probability": 1,\n"runs": 1, "note": "café"}]\n', "page.html"),
    "shares": Kind("keelson-sim gate --seeds 1 --shares shares -- true", "shares",
                   '{"café.toml":\n{"found": 1, "reached": 1}}\n', "1 seed", is_bytes=True),
    "history in JSON": Kind("keelson-check history --model register --order", "history",
                            '{"event":"invoke","process":1,"op":"write","value":"café"}\n{"event":"ok","process":1}\n',
                            'write "café"'),
    "history in EDN": Kind("keelson-check history --model register --order", "history",
                           '{:process 1 :type :invoke :f :write :value "café"}\n'
                           '{:process 1 :type :ok :f :write :value "café"}\n', 'write "café"'),
}

# Each form has its line end, its encoding, and the command that a refusal names.
FORMS = {
    "plain": ("\n", "utf-8", None),
    "CRLF": ("\r\n", "utf-8", None),
    "signature": ("\n", "utf-8-sig", None),
    "signature and CRLF": ("\r\n", "utf-8-sig", None),
    "UTF-16": ("\r\n", "utf-16", "iconv -f UTF-16 -t UTF-8"),
    "Latin-1": ("\n", "latin-1", "iconv -f LATIN1 -t UTF-8"),
    "UTF-16 without its mark": ("\n", "utf-16-le", "iconv -f UTF-16LE -t UTF-8"),
    "CR": ("\r", "utf-8", r"tr '\r' '\n'"),
}
# In a file of bytes, the last two forms are other content. serve_options_test.cc has the values of secrets.
CASES = [(kind, form) for kind in KINDS for form in list(FORMS)[:-2 if KINDS[kind].is_bytes else None]]


class Admin(http.server.BaseHTTPRequestHandler):
    """Stands for a node's admin API, and notes the token and the body of each request."""

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.heard += f"<{self.headers['Authorization']}> <{' '.join(body.split())}>"
        self.send_response(204)
        self.end_headers()

    do_PATCH = do_POST = do_PUT


@pytest.fixture(name="admin", scope="module")
def admin_api():
    with http.server.HTTPServer(("127.0.0.1", 0), Admin) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(name="report", scope="module")
def report_of_a_failure(programs, tmp_path_factory):
    text = run(programs / "keelson-sim", "run", "--json", "--", "false", expect=1,
               cwd=tmp_path_factory.mktemp("report")).stdout
    return text.replace("{", '{\n"note": "café",', 1)


@pytest.mark.parametrize("name, form", CASES)
def test_a_file_is_read_or_its_refusal_says_how_to_convert_it(programs, tmp_path, admin, report, name, form):
    kind = KINDS[name]
    line_end, encoding, conversion = FORMS[form]
    file = tmp_path / kind.file
    file.write_bytes(kind.text.replace("REPORT", report).replace("\n", line_end).encode(encoding))
    (tmp_path / "compose.yaml").write_text(COMPOSE % "${A}${B}!")
    program, *arguments = kind.command.replace("ADMIN", f"http://127.0.0.1:{admin.server_port}").split()
    admin.heard = ""
    done = run(programs / program, *arguments, expect=None, cwd=tmp_path)
    if conversion and not (kind.is_bytes and encoding == "latin-1"):
        assert done.returncode != 0 and not admin.heard
        assert re.search(rf"{re.escape(kind.file)}: .*`{re.escape(conversion)} < OLD > NEW`", done.stderr), done.output
        assert done.stderr.count(kind.file) == 1
        converted = subprocess.run(conversion, shell=True, input=file.read_bytes(), capture_output=True, check=True)
        file.write_bytes(converted.stdout)
        done = run(programs / program, *arguments, expect=None, cwd=tmp_path)
    assert kind.words in done.output + admin.heard


def test_keelson_reads_what_it_writes_about_a_command_that_is_not_utf8(programs, tmp_path):
    def sim(*arguments, expect):
        done = subprocess.run([programs / "keelson-sim", *arguments], cwd=tmp_path, capture_output=True, check=False)
        assert done.returncode == expect, done.stdout + done.stderr
        return done.stdout

    command = ("--", "sh", "-c", b"echo 'not ok 1 - caf\xe9'; exit 1")
    (tmp_path / "run.json").write_bytes(sim("run", "--json", "--out", "out", *command, expect=1))
    [stored] = (tmp_path / "out").glob("*.repro")
    assert b"caf\xe9" in stored.read_bytes()
    assert rb"caf\xe9" in sim("replay", stored, expect=1)
    assert rb"command/test caf\xe9" in sim("accept", "run.json", expect=0)
    sim("run", *command, expect=0)
