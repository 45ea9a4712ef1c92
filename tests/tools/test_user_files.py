"""A scenario file finds programs where people keep them, and files can be taken out of a run."""

import os
import shutil

import pytest

from tests.scenarios.programs.harness_support import CommandLine
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, shell
from tests.support import commands

SERVER = "#!/bin/sh\necho FATAL: $(basename $(dirname $0)) runs\nexec sleep 1000\n"
PROMISE = '[promises]\nnever_printed = ["FATAL"]\n'


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    return CommandLine(programs, tmp_path)


def install(path, mode=0o755):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(SERVER)
    path.chmod(mode)


@pytest.mark.parametrize("keys, folder", [
    ('program = "build/server"', "build"),
    ('program = "./server"', "shop"),
    ('program = "server"', "shop"),
    ('program = "../kit/tool"', "kit"),
    ('program = "tool"', "kit"),
    ('program = "sleep"\narguments = ["1000"]\nready = ["build/server"]', "build"),
    ('[[machine.service]]\nname = "s"\nprogram = "build/server"', "build")])
def test_a_program_is_found_beside_the_file_or_in_path(sim, keys, folder):
    for path in ("shop/server", "shop/build/server", "kit/tool", "kit/server"):
        install(sim.folder / path)
    (sim.folder / "shop" / "my.toml").write_text(f'[[machine]]\nname = "n1"\n{keys}\n{IDLE_CLIENT}{NO_STORM}{PROMISE}')
    environment = {**os.environ, "PATH": f"{sim.folder}/kit:{os.environ['PATH']}"}
    done = commands.run(sim.program, "run", "shop/my.toml", cwd=sim.folder, env=environment, expect=1)
    assert f"FATAL: {folder} runs" in done.stdout


@pytest.mark.parametrize("program, words", [
    ("build/none", "'program' was not found beside the scenario file: build/none"),
    ("no-such-server", "'program' was not found beside the scenario file or in PATH: no-such-server"),
    ("build/text", "'program' is not executable: "),
    ("./build", "'program' is a directory: ")])
def test_a_program_that_is_not_found_is_refused(sim, program, words):
    install(sim.folder / "build" / "text", 0o644)
    assert words in sim.refusal(f'[[machine]]\nname = "n1"\nprogram = "{program}"\n{IDLE_CLIENT}')


def test_a_failure_of_a_program_beside_the_file_replays_in_another_checkout(sim):
    install(sim.folder / "mine" / "build" / "server")
    text = f'[[machine]]\nname = "n1"\nprogram = "build/server"\n{IDLE_CLIENT}{NO_STORM}{PROMISE}'
    (sim.folder / "mine" / "my.toml").write_text(text)
    sim("run", sim.folder / "mine" / "my.toml", "--out", "mine/found", expect=1)
    shutil.move(sim.folder / "mine", sim.folder / "yours")
    done = sim("replay", "yours/found/my-1.repro", expect=1)
    assert "the same failure as recorded" in done.stdout and done.stderr == ""


def test_files_copies_what_the_run_wrote_until_its_failure(sim):
    script = "cat /etc/passwd > /dev/null; mkdir -p /srv/db /srv/dbx; echo one > /srv/db/log; echo x > /srv/dbx/x; " \
             "ln -s /etc /srv/db/link; sleep 0.5; echo FATAL; sleep 0.1; echo two >> /srv/db/log; exec sleep 1000"
    sim.save(f'[[machine]]\nname = "n1"\n{shell(script)}{IDLE_CLIENT}{NO_STORM}{PROMISE}')

    def copied(out, *flags):
        sim("files", "my.toml", "--seed", "1", "--out", out, *flags)
        top = sim.folder / out
        return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if not path.is_dir()}

    assert copied("all") == {"n1/srv/db/log": "one\n", "n1/srv/dbx/x": "x\n"}
    assert copied("part", "--machine", "n1", "--below", "/srv/db") == {"n1/srv/db/log": "one\n"}
    assert "'all' is not empty" in sim("files", "my.toml", "--seed", "1", "--out", "all", expect=2).stderr
    assert "it has n1, c" in sim("files", "my.toml", "--seed", "1", "--out", "x", "--machine", "n7", expect=2).stderr


def test_files_can_copy_what_a_program_overwrites_later(sim):
    script = "echo early > /srv/state; sleep 0.5; echo late > /srv/state; exec sleep 1000"
    sim.save(f'[[machine]]\nname = "n1"\n{shell(script)}{IDLE_CLIENT}{NO_STORM}{PROMISE}')
    for time, text in ("0.4s", "early\n"), ("0.9s", "late\n"):
        sim("files", "my.toml", "--seed", "1", "--out", time, "--at", time)
        assert (sim.folder / time / "n1/srv/state").read_text() == text
    assert "--stop" in sim("files", "my.toml", "--seed", "1", "--out", "x", "--at", "1s", "--stop", expect=2).stderr


@pytest.mark.parametrize("ending, storm", [("", NO_STORM), ("echo FATAL", '[storm]\nfaults = ["pause"]\n')])
def test_files_can_wait_for_what_programs_write_at_their_exit(sim, ending, storm):
    script = f"trap 'echo 7 > /srv/coverage; exit' TERM; (sleep 3; {ending or ':'}) & while :; do sleep 0.1; done"
    sim.save(f'[[machine]]\nname = "n1"\n{shell(script)}{IDLE_CLIENT}{storm}{PROMISE}')
    sim("files", "my.toml", "--seed", "1", "--out", "killed")
    sim("files", "my.toml", "--seed", "1", "--out", "stopped", "--stop")
    assert not (sim.folder / "killed/n1/srv/coverage").exists()
    assert (sim.folder / "stopped/n1/srv/coverage").read_text() == "7\n"
    assert "needs a scenario file" in sim("files", "canary", "--seed", "1", "--out", "x", "--stop", expect=2).stderr
