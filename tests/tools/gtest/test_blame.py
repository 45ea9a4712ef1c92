"""The report of a storm says whose check has failed."""

import pytest

from tests.support.commands import run

OF_KEELSON = "One of Keelson's own checks of its cluster has failed: '{}'."
OF_TEST = "One of the test's own checks has failed: '{}'."


@pytest.mark.parametrize("deed, sentence", [
    ("no time to heal", OF_KEELSON.format("liveness")),
    ("crash of a node", OF_KEELSON.format("crash")),
    ("assertion", OF_TEST.format("assertion")),
    ("promise", OF_TEST.format("lease")),
    ("invariant", OF_TEST.format("invariant")),
    ("endless client", OF_TEST.format("liveness")),
    ("demand", OF_TEST.format("liveness")),
    ("script", OF_TEST.format("lease")),
    ("wait of a script", OF_TEST.format("liveness")),
    ("crash of a client", "The test's code, or what it calls, has broken 'crash'."),
])
def test_only_a_failure_of_the_test_names_its_file(specimen, deed, sentence):
    output = specimen("Blame.Deed", program="cluster-specimens", DEED=deed, KEELSON_SEED="1",
                      KEELSON_SHRINK_SECONDS="0")
    assert sentence in output, output
    assert ("blame_specimens.cc" in output) == ("Keelson's" not in sentence), output


@pytest.mark.parametrize("command", ["run", "gate --shrink 0"])
def test_the_tester_says_it_too(programs, tmp_path, monkeypatch, command):
    monkeypatch.setenv("DEED", "no time to heal")
    output = run(programs / "keelson-gate", *command.split(), f"{programs}/../test-bin/cluster-specimens:Blame.Deed",
                 "--seeds", "1", cwd=tmp_path, expect=1).output
    assert OF_KEELSON.format("liveness") in output, output
