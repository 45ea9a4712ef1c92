"""A storm's file of 0.10.0 keeps its meaning. That release gives the results that are expected for it here."""

import re

import pytest

from tests.support.commands import run


def trace_of(programs, folder, release, parts):
    drawn = "".join(f"storm/part/{part} 0 1\n" for part in parts.split())
    (folder / "old.repro").write_text(
        f"keelson-repro 1\nscenario: storm\nbuild: keelson {release} gcc 12.2.0\n\n{drawn}")
    run(programs / "keelson-gate", "replay", "old.repro", "--trace", "trace", cwd=folder)
    return (folder / "trace").read_text(errors="replace")


def parts_in(trace):
    return re.findall("world: parts: (.*)", trace)[0].replace(",", "")


@pytest.mark.parametrize("drawn, kept", [
    ("wrong_clocks keys", "wrong_clocks"),
    ("shard_moves sqs_fifo", "shard_moves"),
    ("member_changes placement admin", "member_changes"),
    ("damaged_pages streams stored_rows", "damaged_pages damage"),
    ("restored_image copied_machine member_changes", "restored_image"),
    # A part stays out with the part that it brings.
    ("crowds s3_full", "crowds"),
    # A part that stays out excludes no other.
    ("fresh_damage placement five_voters", "fresh_damage five_voters"),
])
def test_a_part_that_was_drawn_but_excluded_stays_out(programs, tmp_path, drawn, kept):
    assert parts_in(trace_of(programs, tmp_path, "0.10.0", drawn)) == kept


@pytest.mark.parametrize("release, kept", [("0.9.0", "wrong_clocks"), ("0.11.0", "wrong_clocks keys")])
def test_the_release_of_the_file_decides(programs, tmp_path, release, kept):
    assert parts_in(trace_of(programs, tmp_path, release, "wrong_clocks keys")) == kept
