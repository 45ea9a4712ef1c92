"""The commands that study a failure work for a Compose file, and a .repro file knows its inputs."""

import json
import os
import re

import pytest

from tests.support import commands
from tests.support.images import Layer
from tests.support.processes import find_program, require_programs

# The service cannot start again after it was killed, because it leaves its lock behind.
COMPOSE = """
    x-keelson: {storm: {length: 2s, faults: [kill, pause]}, promises: {answer_within: 1s}}
    services:
      a:
        image: box
        command: sh /scripts/serve
        environment: [LEVEL]
        volumes: [./scripts:/scripts:ro]
        healthcheck: {test: nc localhost 80 </dev/null, interval: 400ms}
    """


@pytest.fixture
def repro(project):
    project.add_image()
    project.write("scripts/serve", "mkdir /lock && exec nc -ll -p 80 -e true\nexec sleep 1000\n")
    project.write("compose.yml", COMPOSE)
    project.sim("run", "compose.yml", "--seeds", "30", "--until-failure", "--jobs", "1", "--out", "found",
                "--explain", "0", expect=1)
    (path,) = (project.folder / "found").iterdir()
    assert re.fullmatch(r"compose-\d+\.repro", path.name)
    return path


def test_shrink_show_cause_and_stop(project, repro):
    project.sim("shrink", repro, "--out", "least.repro", "--jobs", "1")
    assert "input: image box sha256:" in (project.folder / "least.repro").read_text()
    replayed = project.sim("replay", "least.repro", expect=1)
    assert "a is not ready" in replayed.stdout and "the same failure as recorded" in replayed.stdout
    assert replayed.stderr == ""
    assert "kill a" in project.sim("show", "least.repro", "--format", "text").stdout
    assert "'ready' at" in project.sim("cause", "least.repro", "--budget", "1").stdout
    stopped = project.sim("replay", "least.repro", "--stop-at", "300ms")
    assert re.search(r"a: process \d+, /bin/busybox", stopped.stdout)


def test_gdb_finds_the_libraries_of_an_image(project):
    require_programs("gdb")
    project.add_image(Layer().program("/bin/sleep", "/opt/nap"))
    project.write("compose.yaml", "x-keelson: {storm: {faults: []}}\nservices: {a: {image: box, command: /opt/nap 99}}")
    environment = project.environment | {"PATH": os.path.dirname(find_program("gdb")), "DEBUGINFOD_URLS": ""}
    done = commands.run(project.program, "replay", "compose.yaml", "--seed", "1", "--stop-at", "1s", "--gdb",
                        "--machine", "a", cwd=project.folder, env=environment, stdin="bt\nquit\n", expect=None)
    assert re.search(r"#0 .*nanosleep", done.stdout), done.output


def test_other_inputs_are_named_before_the_replay(project, repro):
    def warnings():
        return re.findall(r"^  (.*?): was sha256:", project.sim("replay", repro, expect=1).stderr, re.MULTILINE)

    assert warnings() == []
    project.add_image(Layer().text("/new", ""))
    assert warnings() == ["image box"]
    project.write("scripts/more", "")
    project.environment["LEVEL"] = "debug"
    assert warnings() == ["image box", "mount scripts", "settings of a"]


def test_a_failure_travels_to_another_folder_and_cache(project, repro, tmp_path):
    digest = re.search(r"digest \w+", project.sim("replay", repro, expect=1).stdout)[0]
    project.folder = project.folder.rename(tmp_path / "elsewhere")
    project.environment |= {"KEELSON_CACHE": str(tmp_path / "new"), "COMPOSE_PROJECT_NAME": "shop"}
    replayed = project.sim("replay", f"found/{repro.name}", expect=1)
    assert digest in replayed.stdout and replayed.stderr == ""


def test_the_programs_of_a_toml_file_are_inputs(project):
    server = project.write("server", "#!/bin/sh\nexit 1\n", 0o755)
    project.write("my.toml", f'machine = [{{name = "a", program = "{server}", ready = 80}}]')
    project.sim("run", "my.toml", "--out", ".", expect=1)
    assert project.sim("replay", "my-1.repro", expect=1).stderr == ""
    project.write("server", "#!/bin/sh\nexit 2\n", 0o755)
    assert f"program {server}: was sha256:" in project.sim("replay", "my-1.repro", expect=1).stderr


def test_shards_of_a_gate_and_later_commands_find_the_images(project, repro):
    (project.folder / "images").rename(project.folder / "saved")
    for shard in range(2):
        report = project.report("gate", "--scenario", "compose.yml", "--images", "saved", "--seeds", "3",
                                "--shrink", "1", "--shard", f"{shard}/2", "--regressions", "found", "--out", "out",
                                expect=1)
        project.write(f"shard-{shard}.json", json.dumps(report))
    project.sim("merge", "shard-0.json", "shard-1.json", "--junit", "junit.xml", expect=1)
    assert "a is not ready" in (project.folder / "junit.xml").read_text()
    assert list(project.folder.glob("out/compose-*.shrunk.repro")) and list(project.folder.glob("out/compose-*.html"))
    project.sim("replay", repro, expect=1)


@pytest.mark.parametrize("own, outer, error", [
    ("{script: ['at 1s: kill a']}", 'every = "1s"', "means nothing to a storm with a 'script'"),
    ("{script: ['at 1s: kill a']}", 'machines = "a"', "must be in the same file as 'script'")])
def test_a_scenario_file_cannot_contradict_the_script_of_its_compose_file(project, own, outer, error):
    project.add_image()
    project.write("compose.yaml", f"x-keelson: {{storm: {own}}}\nservices: {{a: {{image: box, command: sleep 999}}}}")
    project.write("my.toml", f'compose = "compose.yaml"\n[storm]\n{outer}\n')
    assert error in project.sim("run", "my.toml", expect=2).stderr


def test_a_scenario_file_adds_no_aimed_faults_to_the_list_of_its_compose_file(project):
    project.add_image()
    project.write("compose.yaml", """
        x-keelson: {storm: {faults: [kill], length: 4s}}
        services: {a: {image: box, command: "sh -c 'while sleep 0.5; do : >/a; mv /a /b; done'"}}
        """)
    project.write("my.toml", 'compose = "compose.yaml"\n')
    assert set(project.report("run", "my.toml", "--seeds", "12")["evidence"]["faults"]) == {"kill"}
