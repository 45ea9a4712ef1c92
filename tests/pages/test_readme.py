"""The README's commands work in a fresh clone. tests/package/tutorial_test.py runs its property."""

import os
import pathlib
import re
import shutil

from tests.pages.page_commands import commands_of, matches
from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support import ROOT
from tests.support.commands import run

README = pathlib.Path(ROOT, "README.md").read_text()


def without_numbers(text):
    """The counts change with the node's code."""
    return re.sub(r"\d+", "0", text)


def test_every_script_is_in_the_clone():
    for script in re.findall(r"^    (tools/\S+)", README, re.MULTILINE):
        assert os.access(os.path.join(ROOT, script), os.X_OK), script


@NEEDS_X86
def test_the_commands_need_only_what_the_readme_builds(programs, tmp_path):
    shutil.copytree(pathlib.Path(ROOT, "scenarios/examples"), tmp_path / "scenarios/examples")
    (tmp_path / "build/bin").mkdir(parents=True)
    (tmp_path / "build/bin/keelson-gate").symlink_to(pathlib.Path(programs, "keelson-gate"))
    commands = [each for each in commands_of(README) if "counter_test" not in each[0]]
    assert commands
    for command, lines in commands:
        printed = run("bash", "-c", command, cwd=tmp_path).stdout
        assert matches([without_numbers(line) for line in lines], without_numbers(printed)), f"$ {command}\n{printed}"
