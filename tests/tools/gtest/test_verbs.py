"""The verbs of a test's script, its probes and its workloads, by what storm_specimens.cc prints."""

import re

import pytest

from tests.support.campaign import sized


@pytest.mark.parametrize("variant", ["before", "under load"])
def test_verbs_and_random_faults_strike_after_calm_down(storm, variant):
    output = storm("Verbs.CalmDownAndGoOn", 0, variant, seeds=10)
    assert int(re.search(r"(\d+) faults\n", output)[1]) > 50 and "warning" not in output, output


@pytest.mark.parametrize("fault", ["pause", "kill", "isolate", "hold_and_release"])
def test_calm_down_ends_the_fault_of_a_client(storm, fault):
    assert "held in" in storm("Verbs.CalmDownAClient", 0, fault)


def test_the_storm_waits_for_a_frozen_clock_after_calm_down(storm):
    assert "held in" in storm("Verbs.CalmDownBesideFrozenClocks", 0)


@pytest.mark.parametrize("variant, words", [
    ("", "held in"),
    ("repeated", "held in"),
    ("healed", "strikes 'crash n1' after the healing"),
    ("calm", "strikes 'crash n1' while the storm is calm"),
    ("skipped", "vacuous: a line of the script with 'crash' never struck"),
])
def test_a_verb_that_is_dropped_fails_the_test(storm, variant, words):
    assert words in storm("Verbs.AreDropped", int(words != "held in"), variant, seeds=5)


@pytest.mark.parametrize("fault", ["isolate", "cut", "hold", "clog", "conditions", "slowness", "pause"])
def test_no_node_is_blamed_for_a_fault_by_hand(storm, fault):
    assert "held in" in storm("Verbs.StrikeByHand", 0, fault, seeds=sized(3, 200))


def test_a_probe_of_any_listener_has_status_and_term_and_503_is_an_answer(storm):
    assert "with 15 calls (15 done)" in storm("Probes.AskEachListener", 0)


@pytest.mark.parametrize("variant, most", [("", 200), ("8", 8)])
def test_a_workload_has_its_number_of_operations_and_all_values(storm, variant, most):
    output = storm("Workloads.HaveTheirNumberOfOperations", 0, variant, seeds=20)
    counts, values = zip(*(map(int, line) for line in re.findall(r"operations (\d+) highest (\d+)", output)))
    assert most // 4 < max(counts) <= most and max(values) > 50, output


@pytest.mark.parametrize("release, has_many", [("0.11.0", False), ("0.12.0", True)])
def test_a_file_of_0_11_0_keeps_its_few_operations(storm, tmp_path, release, has_many):
    name = "Workloads.HaveTheirNumberOfOperations"
    (tmp_path / "old.repro").write_text(f"keelson-repro 1\nscenario: {name}\nbuild: keelson {release} gcc\nseed: 8\n")
    storm(name, None, KEELSON_REPLAY="old.repro", KEELSON_SEARCH="0", KEELSON_TRACE="trace")
    assert ((tmp_path / "trace").read_text().count("probe n1 -> done") > 50) == has_many
