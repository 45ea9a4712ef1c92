"""ClusterStorm and Cluster in simulated tests, by what the tests of cluster_specimens.cc print."""

import json
import os
import re

import pytest

from tests.support.campaign import sized
from tests.support.commands import run
from tests.tools.test_chosen_storm import EXAMPLE_FLAGS


@pytest.fixture
def specimen(programs, tmp_path):
    def output_of(name, expect=1, **variables):
        return run(programs / "../test-bin/cluster-specimens", f"--gtest_filter={name}", cwd=tmp_path, expect=expect,
                   env={**os.environ, **variables}).output
    return output_of


@pytest.mark.parametrize("name, pattern", [
    ("NoLeaderEverChanges", r"'one leader' does not hold.*parts: none\n  1 fault.*kill n\d"),
    ("NoKeyIsAboveSix", r"the operations:\n    \[0\w+ user1: 7\]"),
])
def test_faults_and_operations_shrink(specimen, name, pattern):
    output = specimen(f"Fails.{name}")
    assert re.search(pattern, output, re.DOTALL), output


@pytest.mark.parametrize("name, words", [
    ("NeverRun", "never called run()"),
    ("UnknownPart", "no part 'meteor'; it has "),
    ("PartsThatDoNotFit", "the part 'recovery' does not fit 'one_voter'"),
    ("TooManyVoters", "from 1 to 5 voters"),
    ("EndlessClient", "a client of the test did not finish"),
])
def test_a_wrong_use_is_named(specimen, name, words):
    assert words in specimen(f"Fails.{name}", KEELSON_SEEDS="1", KEELSON_SHRINK_SECONDS="0")


@pytest.mark.parametrize("name", ["ConsumerBooksEachPaymentOnce", "CacheAgreesWithTheStore"] + sized([], [
    "TicketsAreUnique", "TransfersKeepTheSum", "ALeaseHasOneHolder", "AnIndexNamesOnlyStoredFiles",
    "EachClaimedNameHasAnOwner", "TheLastWriterWins"]))
@pytest.mark.parametrize("seed", sized(["1"], ["1", "1001", "2001"]))
def test_the_bug_of_an_application_shrinks_to_a_few_steps(specimen, name, seed):
    output = specimen(f"Buggy.{name}", KEELSON_SEED=seed, KEELSON_SEEDS="100", KEELSON_JOBS="1",
                      KEELSON_SHRINK_SECONDS="30")
    assert len(re.findall(r"\dm?s user\d+: |^    (?:Put|Get) ", output, re.MULTILINE)) in range(1, 6), output
    assert "parts: none" in output and re.findall(r"(\d+) faults?[: ]", output) in ([], ["1"], ["2"]), output


def test_a_report_keeps_the_messages_of_the_node(specimen):
    output = specimen("Fails.AfterRefusals", KEELSON_SHRINK_SECONDS="0")
    assert len(re.findall(r"-> refused: \w+: \w", output)) == 4 and "reserved keyword" in output, output


def test_a_file_of_0_9_0_keeps_its_tiny_chunks(specimen, tmp_path):
    for release, parts in ("0.9.0", "one_voter, small_chunks"), ("0.10.0", "one_voter"):
        (tmp_path / "old.repro").write_text("keelson-repro 1\nscenario: Fails.WithDrawnParts\n"
                                            f"build: keelson {release} gcc\nseed: 1\n\nstorm/part/small_chunks 0 1\n")
        assert f"  parts: {parts}\n" in specimen("Fails.WithDrawnParts", KEELSON_REPLAY="old.repro")


def test_a_file_of_0_10_0_keeps_its_drawn_parts(specimen, tmp_path):
    for release, parts in ("0.10.0", "one_voter, keys"), ("0.11.0", "one_voter"):
        (tmp_path / "old.repro").write_text("keelson-repro 1\nscenario: Fails.WithDrawnParts\n"
                                            f"build: keelson {release} gcc\nseed: 1\n\nstorm/part/keys 0 1\n")
        assert f"  parts: {parts}\n" in specimen("Fails.WithDrawnParts", KEELSON_REPLAY="old.repro")


def test_a_bare_cluster_explains_itself(specimen, tmp_path):
    output = specimen("Fails.BareCluster", KEELSON_SEEDS="1", KEELSON_SHRINK_SECONDS="0")
    assert re.search(r"n\d.*lead", output) and not re.search(r"n\d > n\d: \d+ bytes", output), output
    specimen("Passes.ABareNemesisFindsTheLeader", expect=0, KEELSON_SEEDS="5")


@pytest.mark.parametrize("name, pattern", [
    ("ClientIsCutOff", "nemesis: cut_clients n1"),
    ("ClientIsPaused", r"nemesis: aimed_pause user\d"),
    ("ClientLosesAnAnswer", r'user\d: put_object mine/cat "meow" -> unknown'),
    ("ClientIsKilled", r"nemesis: aimed_kill user1"),
])
def test_a_fault_reaches_the_clients_and_the_report_begins_with_their_calls(specimen, tmp_path, name, pattern):
    output = specimen(f"Fails.{name}", KEELSON_SHRINK_SECONDS="0.5")
    assert re.search(f"the test's calls:.*{pattern}.*parts: one_voter", output, re.DOTALL), output
    assert '"what":"user1: ' in next(tmp_path.glob("keelson-failures/*.html")).read_text()


@pytest.mark.parametrize("name, pattern", [
    ("AlwaysRefused", r"put_object of workload 1 never succeeded in \d+ calls, and \d+ got NoSuchBucket"),
    ("NoCall", "workload 1 never made a call"),
    ("ImpossibleFault", "the fault 'ring' never struck"),
])
def test_a_wish_that_no_seed_meets_is_vacuous(specimen, name, pattern):
    output = specimen(f"Vacuous.{name}", KEELSON_SEEDS="10")
    assert re.search("vacuous: " + pattern, output) and output.count("vacuous: ") == 1, output


@pytest.mark.parametrize("name, pattern", [
    ("Passes.ExpectedRefusal", r"\d+ calls \(\d+ done.* \d+ refused.*\) and \d+ fault"),
    ("Passes.AMistypedSecondBucket", r"\d+ refused \[3 InvalidBucketName, \d+ NoSuchBucket\]"),
    ("Passes.ALongWait", "done"),
    ("Passes.AMegabyte", "done"),
    ("Passes.AUserTouchesTheWorld", "and 3 faults"),
    ("Passes.EachCallOfTheClient", "fault"),
    ("Outbox.SendsEveryOrder", r"\d+ done"),
])
def test_a_pass_has_one_line_of_evidence(specimen, name, pattern):
    output = specimen(name, expect=0, KEELSON_SEEDS="3")
    assert re.search(f"held in 3 seeds, with .*{pattern}", output), output


@pytest.mark.parametrize("name, flags", [
    ("TheExampleFile", EXAMPLE_FLAGS),
    ("DrawnPartsAndFaults", "--without crash,outage --length 1s --set lease-ms=0".split()),
])
def test_flags_give_the_runs_of_the_same_options(programs, name, flags):
    def digest(*scenario):
        return json.loads(run(programs / "keelson-gate", "run", *scenario, "--seeds", "2", "--json").stdout)["digest"]
    assert digest(f"{programs}/../test-bin/cluster-specimens:Passes.{name}") == digest("storm", *flags)
