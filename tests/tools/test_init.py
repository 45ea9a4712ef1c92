"""`keelson-sim init` writes a scenario file that runs, and whose commented keys are valid."""

import re
import tomllib

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine

pytestmark = NEEDS_X86
COMPOSE = """services:
  web: {image: nginx, ports: ["127.0.0.1:8080:80"]}
  cache: {image: "library/redis:7", ports: ["53:53/udp", {target: 6379}]}
  worker: {image: mine}
"""


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    return CommandLine(programs, tmp_path)


def test_the_file_of_a_command_runs_from_another_folder(sim):
    (sim.folder / "storms").mkdir()
    (sim.folder / "data").write_text("x")
    sim("init", "--out", "storms/my.toml", "--env", "FILE=data", "--check", "test -s data", "--", "sh", "-c",
        'grep x "$FILE" >copy')
    assert "'check'" in sim("run", "storms/my.toml", "--seeds", "3", "--jobs", "1").stdout


def test_the_file_of_a_server_runs(sim):
    sim("init", "--port", "8080", "--", "/bin/busybox", "httpd", "-f", "-p", "8080")
    assert "Held" in sim("run", "scenario.toml", "--seeds", "3", "--jobs", "1").stdout


@pytest.mark.parametrize("flags", [[], ["--port", "80"]])
def test_each_commented_key_is_valid(sim, flags):
    text = sim("init", "--out", "-", *flags, "--", "true").stdout
    suggestions = re.findall(r"^# (\w+ = .*)$", text, re.MULTILINE)
    assert len(suggestions) >= 5
    for line in suggestions:
        sim.save(text.replace("# " + line, line))
        sim("keys", "--check", "my.toml")


def test_each_port_of_a_compose_file_gets_a_client(sim):
    (sim.folder / "compose.yaml").write_text(COMPOSE)
    text = sim("init", "--out", "-").stdout
    read = tomllib.loads(text)
    assert read["compose"] == "compose.yaml"
    assert sorted(client["to"] for client in read["client"]) == ["cache:6379", "web:80"]
    assert '# protocol = "redis"' in text and '# to = "worker:PORT"' in text


@pytest.mark.parametrize("arguments, message", [
    ([], "name a Compose file, or a command"),
    (["gone.yaml"], "gone.yaml"),
    (["--", "no-such-program"], "was not found"),
    (["--out", "my.toml", "--", "true"], "exists already"),
    (["--out", "my.txt", "--", "true"], "must end with .toml"),
    (["--port", "80", "--check", "true", "--", "true"], "not with --port")])
def test_a_refusal_writes_nothing(sim, arguments, message):
    sim.save("mine")
    assert message in sim("init", *arguments, expect=2).stderr
    assert [path.read_text() for path in sim.folder.iterdir()] == ["mine"]
