"""A name stays text in the lines that the tester prints for a shell."""

import re

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands

pytestmark = NEEDS_X86
FAILS = '[test]\ncommand = "false"\n'


@pytest.mark.parametrize("name", ["-new", "--seed", "-it's $HOME"])
def test_each_printed_line_works_in_a_shell(sim, name):
    (sim.folder / f"{name}.toml").write_text(FAILS)
    said = sim("run", "--jobs", "1", "--", f"{name}.toml", expect=1).stdout
    said += sim("shrink", "--seed", "1", "--jobs", "1", "--budget", "200ms", "--", f"{name}.toml").stdout
    lines = re.findall(r"(?m)^ *(repeat|details): (.*)", said)
    assert {kind for kind, _ in lines} == {"repeat", "details"}
    for kind, line in lines:
        commands.run("sh", "-c", line, cwd=sim.folder, expect=int(kind == "repeat"))


@pytest.mark.parametrize("name", ["a\nb.toml", "a\rb.toml"])
def test_a_path_with_a_line_end_is_refused(sim, name):
    (sim.folder / name).write_text(FAILS)
    assert "has a line end" in sim("run", name, "--out", "out", expect=2).stderr
