"""The page "Test a command" finds its two bugs, and their fixes hold."""

import pathlib
import shutil

from tests.pages.page_commands import commands_of, matches
from tests.pages.test_readme import without_numbers
from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support import ROOT
from tests.support.commands import run
from tests.support.processes import require_programs

EXAMPLES = "scenarios/examples/first"


@NEEDS_X86
def test_each_bug_is_found_and_fixed(programs: pathlib.Path, tmp_path: pathlib.Path) -> None:
    require_programs("cc")
    shutil.copytree(pathlib.Path(ROOT, EXAMPLES), tmp_path / EXAMPLES)
    (tmp_path / "build").mkdir()
    (tmp_path / "build/bin").symlink_to(programs)
    exit_codes = []
    for command, lines in commands_of(pathlib.Path(ROOT, "docs/testing/your-command.md").read_text()):
        is_simulated = "keelson-sim" in command
        done = run("bash", "-c", command, cwd=tmp_path, expect=None if is_simulated else 0)
        shown = [without_numbers(line) for line in lines]
        assert matches(shown, without_numbers(done.stdout)), f"$ {command}\n{done.stdout}{done.stderr}"
        if is_simulated:
            exit_codes.append(done.returncode)
    assert exit_codes == [1, 0, 1, 0]
