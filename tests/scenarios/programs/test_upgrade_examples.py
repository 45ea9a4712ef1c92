"""tools/upgrade_check runs the examples of an upgrade and of a recovery, and passes only if two releases have met.

KEELSON_RELEASED may name the `keelson` of an earlier release. Without it, this release is on both sides.
"""

import json
import os

import pytest

from tests.support import ROOT, commands

TOOL = os.path.join(ROOT, "tools", "upgrade_check")
RELEASED = os.environ.get("KEELSON_RELEASED")
VACUOUS = 4


@pytest.mark.parametrize("seeds, steps", [
    (["--upgrades", "1", "--recoveries", "0"], ["upgrade", "rollback"]),
    (["--upgrades", "0", "--recoveries", "1"], ["upgrade", "recovery"]),
], ids=["upgrade", "recovery"])
def test_a_seed_takes_every_step(programs, tmp_path, seeds, steps):
    done = commands.run(TOOL, RELEASED or programs / "keelson", "--programs", programs, "--out", tmp_path, *seeds,
                        "--", "--json", "--jobs", "1", "--no-controls", "--twice", "0", "--shrink", "0", expect=None)
    if done.returncode == 2 and "packaged program" in done.stderr:
        pytest.skip(done.stderr.strip())
    assert done.returncode in (0, VACUOUS), done.output
    report = json.loads(done.stdout)
    assert (report["seeds"], report["failure_count"]) == (1, 0), done.output
    counts = {each["message"]: each for each in report["assertions"]}
    for step in steps:
        mixed = counts[f"{step} in a mixed cluster"]
        assert mixed["true" if RELEASED else "false"] > 0 and mixed["false" if RELEASED else "true"] == 0, mixed
    if not RELEASED:
        assert done.returncode == VACUOUS and "in a mixed cluster" in str(report["vacuities"]), done.output


@pytest.mark.parametrize("arguments, said", [
    ([], "usage: "),
    (["nowhere"], "nowhere is no program"),
    (["/bin/true", "--upgrades", "many"], "'many' is no number of seeds"),
    (["/bin/true", "--upgrades", "0", "--recoveries", "0"], "there are no seeds to run"),
])
def test_bad_usage_is_refused(tmp_path, arguments, said):
    assert said in commands.run(TOOL, "--out", "out", *arguments, cwd=tmp_path, expect=2).stderr
    assert not (tmp_path / "out").exists()
