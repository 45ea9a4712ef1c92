"""ClusterStorm and Cluster in simulated tests, by what the tests of cluster_specimens.cc print."""

import os
import re

import pytest

from tests.support.commands import run


@pytest.fixture
def specimen(programs, tmp_path):
    def output_of(name, expect=1, **variables):
        return run(programs / "cluster-specimens", f"--gtest_filter={name}", cwd=tmp_path, expect=expect,
                   env={**os.environ, **variables}).output
    return output_of


@pytest.mark.parametrize("name, pattern", [
    ("NoLeaderEverChanges", r"'one leader' does not hold.*500us\n    [0-9.]+s: kill n\d[^\n]*\n  1 fault"),
    ("NoKeyIsAboveSix", r"the operations:\n    \[0\w+ client 1: 7\]"),
])
def test_faults_and_operations_shrink(specimen, name, pattern):
    output = specimen(f"Fails.{name}")
    assert re.search(pattern, output, re.DOTALL), output


@pytest.mark.parametrize("name, words", [
    ("NeverRun", "never called run()"),
    ("UnknownPart", "no part 'meteor'; it has wiped_machine"),
    ("PartsThatDoNotFit", "the part 'recovery' does not fit 'one_voter'"),
    ("TooManyVoters", "from 1 to 5 voters"),
    ("EndlessClient", "a client of the test did not finish"),
])
def test_a_wrong_use_is_named(specimen, name, words):
    assert words in specimen(f"Fails.{name}", KEELSON_SEEDS="1", KEELSON_SHRINK_SECONDS="0")


def test_a_bare_cluster_explains_itself(specimen, tmp_path):
    output = specimen("Fails.BareCluster", KEELSON_SEEDS="1", KEELSON_SHRINK_SECONDS="0")
    assert re.search(r"n\d.*lead", output) and not re.search(r"n\d > n\d: \d+ bytes", output), output
    specimen("Passes.ABareNemesisFindsTheLeader", expect=0, KEELSON_SEEDS="5")
