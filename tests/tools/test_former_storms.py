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


@pytest.mark.parametrize("scenario, choices, retired", [
    ("storm", "storm/part/old_versions 0 1", "old_versions"),
    ("upheavals", "storm/part/old_versions 0 1", "old_versions"),
    ("storm --parts five_voters,old_versions", "", "old_versions"),
    ("storm --with old_versions", "", "old_versions"),
    ("s3_upgrade", "s3_upgrade/story 0 1", "s3_upgrade"),
    ("storm --without old_versions", "", None),
    ("storm", "storm/part/keys 0 1\nstorm/part/old_versions 0 0", None),
    ("storm --parts mixed_versions", "", "peer of an old protocol"),
    ("storm", "storm/part/mixed_versions 0 1", "peer of an old protocol"),
    ("mixed_version", "", "peer of an old protocol"),
])
def test_a_file_that_needs_a_retired_part_is_stale(programs, tmp_path, scenario, choices, retired):
    (tmp_path / "old.repro").write_text(
        f"keelson-repro 1\nscenario: {scenario}\nbuild: keelson 0.12.0 gcc 16.2.0\n"
        f"fingerprint: liveness/too few voters\n\n{choices}\n")
    for search in [], ["--search", "1s"]:
        said = run(programs / "keelson-gate", "replay", "old.repro", *search, cwd=tmp_path, expect=4 if retired else 0)
        assert (f"STALE: the run does not reach its mark 'the retired {retired} runs'" in said.stdout) == bool(retired)


def test_a_file_of_this_release_may_mix_versions(programs, tmp_path):
    (tmp_path / "new.repro").write_text(
        "keelson-repro 1\nscenario: storm --parts mixed_versions\nbuild: keelson 0.13.0 gcc 16.2.0\n\n")
    run(programs / "keelson-gate", "replay", "new.repro", cwd=tmp_path)


def test_a_new_run_cannot_ask_for_a_retired_part(programs, tmp_path):
    said = run(programs / "keelson-gate", "replay", "storm", "--seed", "1", "--with", "old_versions", cwd=tmp_path,
               expect=2)
    assert "the part 'old_versions' is retired; the nearest is 'mixed_versions'" in said.stderr
