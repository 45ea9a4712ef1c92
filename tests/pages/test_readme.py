"""The README's commands work in a fresh clone. tests/package/image_test.py runs those for the node."""

import os
import pathlib
import re
import shutil

from tests.pages.page_commands import commands_of, matches
from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support import ROOT
from tests.support.commands import run
from tests.support.processes import require_programs

README = pathlib.Path(ROOT, "README.md").read_text()
# A part of each command that must find a bug -> a part of its report.
FINDS = {"run canary": "broke 'token'", "-- out/tickets_test": "broke 'command'", "./save.sh": "the power failed",
         "s3cmd-del.toml": "DeleteObjects"}


def without_numbers(text):
    """The run of a Linux program depends on the host's compiler and libraries."""
    return re.sub(r"\d+", "0", text)


def test_the_first_screen_has_the_claim_and_the_two_commands():
    screen = "\n".join(README.splitlines()[:24])
    assert "a stale leader never answers" in screen
    assert re.findall(r"^    (\S+)", screen, re.MULTILINE)[:2] == ["tools/fuzz", "tools/test"]


def test_every_script_is_in_the_clone():
    for script in re.findall(r"^    (tools/\S+)", README, re.MULTILINE):
        assert os.access(os.path.join(ROOT, script), os.X_OK), script


@NEEDS_X86
def test_the_commands_need_only_what_the_readme_builds(programs, tmp_path):
    require_programs("cc", "redis-server", "s3cmd")
    shutil.copytree(pathlib.Path(ROOT, "scenarios/examples"), tmp_path / "scenarios/examples")
    (tmp_path / "out").mkdir()
    (tmp_path / "build/bin").mkdir(parents=True)
    (tmp_path / "build/bin/keelson-sim").symlink_to(pathlib.Path(programs, "keelson-sim"))
    (tmp_path / "build/bin/keelson-gate").symlink_to(pathlib.Path(programs, "keelson-gate"))
    assert README.index("    tools/build keelson-sim") < README.index("$ build/bin/keelson-sim")
    finds = dict(FINDS)
    for command, lines in commands_of(README):
        done = run("bash", "-c", command, cwd=tmp_path, expect=None)
        said = f"$ {command}\n{done.stdout}{done.stderr}"
        if part := next((part for part in finds if part in command), None):
            assert done.returncode == 1 and finds.pop(part) in done.stdout, said
        else:
            assert done.returncode in ((0, 1) if "least.repro" in command else (0,)), said
        normal = str if "canary" in command else without_numbers
        assert matches([normal(line) for line in lines], normal(done.stdout)), said
    assert not finds
    assert "took the token" in (tmp_path / "out/least.html").read_text()
