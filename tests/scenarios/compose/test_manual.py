"""The commands of docs/testing/compose.md print what the page shows."""

import pathlib
import re

from tests.pages.page_commands import commands_of, matches, save_files
from tests.support import ROOT
from tests.support.commands import run
from tests.support.images import Layer
from tests.support.processes import require_programs


def without_numbers(text):
    """The run of a seed depends on the version of redis and on the processor."""
    return re.sub(r"[0-9]+(\.[0-9]+)?", "#", text)


def test_the_page_leads_to_a_shrunk_failure(project):
    require_programs("redis-server")
    redis = Layer().program("/usr/bin/redis-server").program("/usr/bin/redis-cli")
    project.add_image(redis, name="redis:7.0", WorkingDir="/data")
    page = pathlib.Path(ROOT, "docs/testing/compose.md").read_text()
    save_files(page, project.folder)
    project.sim("run", "compose.yaml")  # Skips the test where ptrace is forbidden.
    (project.folder / "build").mkdir()
    (project.folder / "build/bin").symlink_to(project.program.parent)
    codes = []
    for command, lines in commands_of(page):
        done = run("/bin/sh", "-c", command, cwd=project.folder, env=project.environment, expect=None)
        assert matches(list(map(without_numbers, lines)), without_numbers(done.output)), f"$ {command}\n{done.output}"
        codes.append(done.returncode)
    assert codes == [0, 1, 0, 0]
    assert "linearizable" in (project.folder / "failure.html").read_text()
