"""The search of all placements of a fault, by what application_specimens.cc and its tutorial print."""

import re

import pytest


def faults_in(report):
    return re.findall(r"\] nemesis: (\w+)", report)


@pytest.mark.parametrize("name, kinds", [
    ("Lease.LetsOnlyItsHolderCommit", {"kill", "late request", "lost answer", "pause"}),
    ("Service.KeepsTwoOrders", {"kill", "late request", "lost answer", "pause", "power loss"}),
    ("Service.WorksLate", {"kill", "late request", "lost answer", "pause", "power loss"}),
    ("Retry.WithOneFault", {"late request", "lost answer", "pause"}),
])
def test_a_pass_says_what_it_has_exhausted(storm, name, kinds):
    output = storm(name, 0)
    counts = dict(re.findall(r"[:,] ([a-z ]+) \((\d+)\)", re.search("placed at .*", output)[0]))
    assert set(counts) - {"moment of waking"} == kinds
    assert f"held for all {sum(map(int, counts.values()))} placements of one fault" in output
    assert "bounds: " in output


@pytest.mark.parametrize("name, bug, faults", [
    ("Job.WithOneFault", "unfenced", 1), ("Service.KeepsTwoOrders", "early", 1), ("Service.WorksLate", "blind", 1),
    ("Retry.WithTwoFaults", "", 2)])
def test_a_bug_falls_with_the_faults_that_it_needs(storm, tmp_path, name, bug, faults):
    assert len(faults_in(storm(name, 1, bug, shrink="60"))) == faults
    [stored] = tmp_path.glob("keelson-failures/*.repro")
    assert len(faults_in(storm(name, 1, bug, KEELSON_REPLAY=str(stored)))) == faults


@pytest.mark.parametrize("name, words", [
    ("Job.WithLittleTime", "vacuous: the time was up after"), ("Retry.WithoutAnyCall", "vacuous: no call could get")])
def test_a_search_that_is_not_complete_does_not_pass(specimen, name, words):
    assert words in specimen(name, program="cluster-specimens")


@pytest.mark.parametrize("variables, code, words", [
    ({"WITHOUT": "pause"}, 0, "no client pauses"),
    ({"WITH": "aws_old_read"}, 0, "has none of the faults of AWS"),
    ({"SCRIPT": "at 1s: kill n1 for 1s"}, 1, "fits no script"),
])
def test_a_verdict_says_what_the_search_has_left_out(storm, variables, code, words):
    assert words in storm("Service.KeepsTwoOrders", code, **variables)
