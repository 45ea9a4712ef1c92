"""Today's programs read the scenario files of each release, and have a version of their own."""

import pathlib
import re

import pytest

from tests.support import ROOT, commands, releases

EXAMPLES = releases.files("scenarios/programs/*.toml")


@pytest.mark.parametrize("name", EXAMPLES)
def test_a_released_example_is_read(programs, tmp_path, name):
    folder = tmp_path / "scenarios" / "programs"
    folder.mkdir(parents=True)
    (tmp_path / "build").symlink_to(programs.parent)
    (folder / "old.toml").write_text(EXAMPLES[name], encoding="utf-8")
    commands.run(programs / "keelson-sim", "keys", "--check", folder / "old.toml")


@pytest.mark.parametrize("name", EXAMPLES)
def test_a_released_example_is_where_a_repro_file_looks_for_it(name):
    assert pathlib.Path(ROOT, "scenarios", "examples", name.rpartition("/")[2]).is_file()


@pytest.mark.parametrize("program", ["keelson", "keelson-sim"])
def test_the_version_is_that_of_no_release(programs, program):
    released = {re.search(r'"(.*)"', text)[1] for text in releases.files("core/base/version.h").values()}
    version = commands.run(programs / program, "--version").stdout.split()[1]
    assert released and version not in released
