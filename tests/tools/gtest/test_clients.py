"""A test's own clients and scripts, by what client_specimens.cc, real_timeouts.cc and the manual's examples print."""

import os
import pathlib
import re

import pytest

from tests.support import ROOT
from tests.support.campaign import sized
from tests.support.commands import run

TUTORIAL = pathlib.Path(ROOT, "tools/gtest/tutorial")
TWINS = re.findall(r"^KEELSON_TWINS\((\w+),", pathlib.Path(__file__).with_name("real_timeouts.cc").read_text(), re.M)


@pytest.fixture
def specimen(programs, tmp_path):
    def output_of(name, expect, variant="", seeds=1, shrink="0"):
        variables = {"VARIANT": variant, "KEELSON_SEEDS": str(seeds), "KEELSON_SHRINK_SECONDS": shrink}
        return run(programs / "../test-bin/cluster-specimens", f"--gtest_filter={name}", cwd=tmp_path, expect=expect,
                   env={**os.environ, **variables}).output
    return output_of


@pytest.mark.parametrize("test", ["AreStruckByALine", "AreStruckByAScript"])
@pytest.mark.parametrize("fault, sign", [
    ("pause user2 for 15s", "delayed"),
    ("kill user2 for 100ms", "restarted"),
    ("crash user1 for 100ms", "restarted"),
    ("isolate user2 for 2s", "unanswered"),
    ("cut_clients user1 for 2s", "unanswered"),
    ("cut_sends user1 for 2s", "unanswered"),
    ("cut_receives user2 for 2s", "unanswered"),
    ("step_wall_clock user2 by 1h", "stepped"),
    ("freeze_clock user1 for 3s", "delayed"),
])
def test_a_fault_strikes_exactly_the_client_that_it_names(specimen, test, fault, sign):
    output = specimen(f"Clients.{test}", 1, fault)
    kind, client = fault.split()[:2]
    signs = set(re.findall(r"^(user\d) (\w+)$", output, re.M))
    assert "the end" in output and (client, sign) in signs and {name for name, _ in signs} == {client}, output
    assert re.search(rf"1 fault:\n.* {kind} {client} (for|by) ", output), output


@pytest.mark.parametrize("test", ["AreStruckByALine", "AreStruckByAScript"])
@pytest.mark.parametrize("fault, words", [
    ("pause user3 for 1s", "no client 'user3' runs while faults strike; those that do are user1, user2"),
    ("stuck_disk user1", "'stuck_disk' strikes only nodes; the faults of a client are isolate, "),
])
def test_a_fault_that_no_client_can_have_is_refused(specimen, test, fault, words):
    assert words in specimen(f"Clients.{test}", 1, fault)


def test_verbs_strike_clients_once_they_run(specimen):
    signs = re.findall(r"^user\d \w+$", specimen("Clients.AreStruckByVerbs", 0), re.M)
    assert set(signs) == {"user1 restarted", "user2 delayed", "user3 restarted", "user3 delayed"}
    assert "so use add_script_under_load()" in specimen("Clients.AreStruckByVerbs", 1, "early")


@pytest.mark.parametrize("variant, signs", [("", set()), ("drift", {"drifted"}), ("skew", {"stepped"})])
def test_a_clock_is_wrong_only_if_the_test_asks(specimen, variant, signs):
    output = specimen("Clients.HaveClocksThatAreWrongOnlyAsFarAsAsked", 0, variant, seeds=6)
    assert set(re.findall(r"^(drifted|stepped)$", output, re.M)) == signs, output


@pytest.mark.parametrize("name", ["GetTheTimeOfLongPolls", "GetTheirTimeLimitForEachOperation"])
def test_a_slow_client_gets_its_time(specimen, name):
    assert "held in 2 seeds" in specimen(f"Clients.{name}", 0, seeds=2)


@pytest.mark.parametrize("variant, client", [("client", "user2"), ("script", "script")])
def test_until_done_names_its_client_and_its_last_answer(specimen, variant, client):
    headline = re.search("seed 1 failed.*", specimen("Clients.RepeatARefusal", 1, variant))[0]
    answer = 'put_object mien/cat "meow" -> refused: NoSuchBucket'
    assert f"{client} is still in until_done, and last got: {answer}" in headline
    assert "script_bound" not in headline and "user1" not in headline


def test_the_calls_of_a_script_are_counted_and_reported(specimen):
    assert "(10 done, 20 refused [10 NoSuchBucket, 10 NoSuchKey])" in specimen("Scripts.MakeCalls", 0, seeds=10)
    assert re.search(r'script: put_object mien/cat "1" -> refused: NoSuchBucket: .*\n'
                     r".*script: PUT /mine at n1 -> done.*\n"
                     r".*script: GET /mine/dog at n1 -> refused: NoSuchKey: \w",
                     specimen("Scripts.MakeCalls", 1, "fails"))


@pytest.mark.parametrize("variant, expected", [("", set()), ("script", set()), ("names", {"keys"}), ("asks", None),
                                               ("bare", None)])
def test_a_test_with_its_own_subject_draws_parts_only_if_it_asks(programs, variant, expected):
    report = run(programs / "keelson-gate", "run", f"{programs}/../test-bin/cluster-specimens:Parts.OfATest",
                 "--seeds", "3", "--json", env={**os.environ, "VARIANT": variant}).stdout
    parts = set(re.findall(r"part\|(\w+)", report))
    assert len(parts) > 3 if expected is None else parts == expected


@pytest.mark.parametrize("name, part, words", [
    ("Replace", "wrong_row", "held in"),
    ("Replace", "wiped_machine", "held in"),
    ("Replace", "", "held in"),
    ("Replace", "growth_orders", "the part 'growth_orders' needs fixed members"),
    ("Remove", "", "held in"),
    ("Remove", "wrong_row", "the part 'wrong_row' needs three voters, but the script has left g0 with fewer"),
])
def test_a_part_beside_a_change_of_members_holds_or_is_refused(specimen, name, part, words):
    assert words in specimen(f"Scripts.{name}AMemberBesideAPart", int(words != "held in"), part, seeds=sized(2, 100))


@pytest.mark.parametrize("name", TWINS)
def test_a_program_that_trusts_a_timeout_of_30_seconds_fails(specimen, tmp_path, name):
    output = specimen(f"Trusting.{name}", 1, seeds=100)
    # An unfenced write also breaks a lock if it arrives late, long before the lease ends.
    was_late = "fault: hold_and_release user" in next(tmp_path.glob("keelson-failures/*.repro")).read_text()
    assert "real_timeouts.cc" in output and (was_late or re.search(r"failed at ([3-9]\d|\d{3})\.", output)), output


def test_a_long_pause_shrinks_to_the_only_fault(specimen):
    output = specimen("Trusting.LockThatIsTried", 1, seeds=100, shrink="20")
    assert re.search(r"\n  1 fault:\n.* aimed_pause user\d, paused for 3\d\b", output), output
    assert len(re.findall(r"\dm?s user\d: \d", output)) == 2, output


def test_a_long_pause_stops_no_standby(specimen):
    assert "a standby took over" in specimen("Standbys.TakeOver", 0, seeds=sized(20, 2000))


def test_their_careful_twins_hold(specimen):
    assert specimen("Careful.*", 0, seeds=sized(5, 300)).count("held in") == len(TWINS)


@pytest.mark.parametrize("page", [
    "README.md", *(f"docs/testing/{name}.md" for name in ("cluster", "applications", "placements", "routes"))])
def test_each_example_of_the_manual_is_a_whole_file_that_holds(specimen, page):
    """Three are left to tests/package/tutorial_test.py, test_sdk.py and test_placements.py."""
    files = {path.read_text(): path.name for path in TUTORIAL.rglob("*.cc")}
    for block in re.findall(r"^```cpp\n(.*?)^```", pathlib.Path(ROOT, page).read_text(), re.M | re.S):
        if files[block] not in ("counter_test.cc", "jobs_test.cc", "lease_test.cc"):
            name = ".".join(re.search(r"KEELSON_\w+\((\w+), (\w+)", block).groups())
            assert "held in" in specimen(name, 0, seeds=sized(10, 1000))
