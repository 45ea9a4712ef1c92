"""What was not checked is not green, or else the verdict's own sentence names it."""

import xml.etree.ElementTree as ElementTree

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.small_store import CLIENT, ONE_KILL, store
from tests.support import commands

pytestmark = NEEDS_X86
# Thirty adds stay open, and no choice among them gives the odd number that is read.
HARD_COUNTER = r"""[[workload]]
name = "w"
model = "counter"
every = "1m"
program = "/bin/bash"
arguments = ["-c", '''say() { echo "{\"event\":\"$1\",\"process\":$2,$3}" >$KEELSON_HISTORY; }
say invoke 0 '"op":"add","value":0'; say ok 0 '"value":0'
[ $KEELSON_PHASE = storm ] && for n in {1..30}; do say invoke $n '"op":"add","value":'$((2 << n)); done
say invoke 0 '"op":"read"'; say ok 0 '"value":3' ''']
"""


@pytest.mark.parametrize("printed, seeds, code", [("Ran 0 tests", "1", 4), ("Ran 0 tests", "3", 4),
                                                  ("Ran 2 tests", "3", 0)])
def test_a_run_without_any_test_is_red_but_one_with_little_evidence_is_not(sim, printed, seeds, code):
    script = rf"printf '{printed} in 0.000s\n\nOK\n'"
    said = sim("run", "--seeds", seeds, "--jobs", "1", "--junit", "out.xml", "--", "sh", "-c", script, expect=code)
    assert said.stdout.splitlines()[-1].startswith("Vacuous: ")
    failures = ElementTree.parse(sim.folder / "out.xml").iter("failure")
    assert [each.get("message") for each in failures] == ["no test ran"] * (code == 4)


def test_a_stored_failure_whose_command_runs_no_test_is_stale(sim):
    (sim.folder / "tests").write_text("exit 1")
    sim("run", "--out", "out", "--", "sh", "tests", expect=1)
    (sim.folder / "tests").write_text(r"printf 'Ran 0 tests in 0.000s\n\nOK\n'")
    sim("replay", "out/keelson-seed-1.repro", expect=4)
    said = sim("replay", "out/keelson-seed-1.repro", "--search", "1s", expect=4).stdout
    assert "STALE: its command runs no test" in said


def test_a_history_that_the_checker_gave_up_is_no_evidence(sim):
    sim.save(store() + CLIENT + HARD_COUNTER + ONE_KILL)
    said = sim("run", "my.toml").stdout
    assert "unchecked: the history of w, because the checker could not decide it" in said
    assert "the promise 'history' is unchecked" in said and said.splitlines()[-1].startswith("Vacuous: ")


def test_the_sentences_of_run_gate_and_merge_name_the_leak_check(sim):
    (sim.folder / "leak.c").write_text("#include <stdlib.h>\nint main(void) { return !malloc(8); }")
    commands.run("cc", "-fsanitize=address", "leak.c", "-o", "leak", cwd=sim.folder)
    sim.save(store() + '[[client]]\nname = "c"\nprogram = "./leak"\nevery = "2s"\n' + ONE_KILL)
    gate = ("gate", "my.toml", "--seeds", "1", "--no-controls")
    (sim.folder / "shard.json").write_text(sim(*gate, "--json").stdout)
    for words in (("run", "my.toml"), gate, ("merge", "shard.json")):
        assert ", but memory leaks (LeakSanitizer) went unchecked" in sim(*words).stdout.splitlines()[-1]
