"""A baseline is made once, and holds until something changes that it has used."""

import os

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.tools.gate_support import report_of
from tests.tools.suite_support import build_suite

pytestmark = NEEDS_X86
# Each change lets this script report one more test.
SCRIPT = 'for each in $(cat data link absent 2>/dev/null; ls folder) $MORE; do echo "ok 1 - $each"; done'


def edit_but_keep_time(path):
    old = path.stat()
    path.write_text("a b\n")
    os.utime(path, ns=(old.st_atime_ns, old.st_mtime_ns))


def point_link_elsewhere(folder):
    (folder / "link").unlink()
    (folder / "link").symlink_to("other")


CHANGES = {
    "the content of a file": lambda folder: edit_but_keep_time(folder / "data"),
    "a file that was missing": lambda folder: (folder / "absent").write_text("a\n"),
    "a listed folder": lambda folder: (folder / "folder" / "a").touch(),
    "a link": point_link_elsewhere,
    "a variable": lambda folder: os.environ.update(MORE="a"),
}


@pytest.fixture(name="cache", autouse=True)
def own_cache(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("KEELSON_CACHE", str(folder))
    monkeypatch.setenv("MORE", "")
    return folder


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_change_outdates_the_baseline(sim, change):
    def count_tests():
        return report_of(sim, "run", "--env", "MORE", "--", "sh", "-c", SCRIPT)["command"]["baseline"]["tests"]

    (sim.folder / "folder").mkdir()
    for name, text in ("data", "abc\n"), ("one", "a\n"), ("other", "a b\n"):
        (sim.folder / name).write_text(text)
    (sim.folder / "link").symlink_to("one")
    assert count_tests() == 2
    change(sim.folder)
    assert count_tests() == 3


def test_seeds_are_the_same_with_any_cache(sim, cache, monkeypatch):
    def digest():
        flags = ("--seeds", "12", "--jobs", "3", "--env", "API_TOKEN=very-secret")
        return report_of(sim, "run", *flags, "--", "./suite")["digest"]

    build_suite(sim.folder)
    first = digest()
    [entry] = cache.glob("*/*")
    kept = entry.read_bytes()
    assert b"very-secret" not in kept and digest() == first
    for damaged in b"", kept[:100], kept.replace(b'"tests":10', b'"tests":11'):
        entry.write_bytes(damaged)
        assert digest() == first and entry.read_bytes() == kept
    monkeypatch.setenv("KEELSON_CACHE", str(entry / "no folder"))
    assert digest() == first
