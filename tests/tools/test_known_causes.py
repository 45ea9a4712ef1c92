"""An entry of the list accepts one cause, at about one rate. What did not run did not hold."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.tools.gate_support import report_of
from tests.tools.suite_support import LIST, build_suite, gate_flags, gate_over

pytestmark = NEEDS_X86
PRINTS = ("--", "sh", "-c", "cat said; exit 1")
# Each row has a source file with two statements, and what its runner prints for a line, a statement and a value.
RUNNERS = {
    "Go": ("a_test.go", "same(t, {}, 1)", "--- FAIL: TestA (0s)\n    a_test.go:{0}: got {2}\nFAIL\tshop\t0.1s"),
    "GoogleTest": ("a.cc", "EXPECT_EQ({}, 1);",
                   "[ RUN      ] S.a\nsrc/a.cc:{0}: Failure\nExpected equality:\n  {2}\n[  FAILED  ] S.a (0 ms)"),
    "cargo": ("lib.rs", "assert_eq!({}, 1);", "failures:\n---- a stdout ----\nthread 'a' ({2}) panicked at "
              "src/lib.rs:{0}:5:\nassertion `left == right` failed\n  left: {2}\nfailures:"),
    "pytest": ("test_a.py", "assert {} == 1", "=== FAILURES ===\n___ test_a ___\n" + "    source\n" * 30 +
               ">   {1}\nE   assert {2} == 1\ntest_a.py:{0}: AssertionError\n--- Captured log ---\n" + "log\n" * 30),
    "unittest": ("test_a.py", "self.assertEqual({}, 1)", "=" * 70 + "\nFAIL: test_a (A)\nTraceback (most recent call "
                 'last):\n  File "src/test_a.py", line {0}, in test_a\n    {1}\nAssertionError: {2} != 1'),
    "Mocha": ("a.js", "expect({}).to.equal(1)", "1 failing\n1) a:\n  AssertionError: expected {2} to equal 1\n"
              "  at Context.<anonymous> (src/a.js:{0}:7)\n  at run (node:internal/timers:4:2)"),
    "node": ("a.js", "check({}, 1)", "not ok 1 - a\n  ---\n  duration_ms: {2}\n  error: 'got {2}'\n  stack: |-\n"
             "    TestContext.<anonymous> (src/a.js:{0}:7)\n  ..."),
}


def accept_what_is_said(sim, said):
    (sim.folder / "said").write_text(said + "\n")
    (sim.folder / "run.json").write_text(sim("run", "--json", "--explain", "0", *PRINTS, expect=1).stdout)
    sim("accept", "run.json")


@pytest.mark.parametrize("file, statement, said", RUNNERS.values(), ids=RUNNERS)
def test_an_entry_follows_its_statement_and_accepts_no_other(sim, file, statement, said):
    first, second = statement.format("apples"), statement.format("pears")
    (sim.folder / "src").mkdir()
    (sim.folder / "src" / file).write_text(f"\n{first}\n{second}\n")
    accept_what_is_said(sim, said.format(3, second, 7))
    (sim.folder / "src" / file).write_bytes(f"\r\n\r\n\t{first}\r\n\t{second}\r\n".encode())
    for line, failed, code in (4, second, 0), (3, first, 1):
        (sim.folder / "said").write_text(said.format(line, failed, 8) + "\n")
        sim("run", "--explain", "0", *PRINTS, expect=code)


def test_a_known_check_hides_no_later_one_of_the_same_run(sim):
    known = "--- FAIL: TestA (0s)\n    a_test.go:1: too late\n"
    accept_what_is_said(sim, known)
    accept_what_is_said(sim, known + "    a_test.go:2: a wrong sum")
    assert len(report_of(sim, "run", *PRINTS)["known"]) == 2


@pytest.mark.parametrize("words", ["a wrong sum", "too late"])
def test_a_recorded_timeout_excuses_no_race(sim, words):
    build_suite(sim.folder, is_hasty=True)
    gate_over(sim, "--explain", "0", "--", "./suite", seeds=100, expect=1)
    assert "command/test S.adds; says: too late; needs: a long delay; rate: " in sim("accept", "out").stdout
    text = sim(*gate_flags(100), "--", "./suite").stdout
    assert "held, apart from accepted failures in " in text and "confidence" not in text
    build_suite(sim.folder, is_hasty=True, is_racy=True, words=words)
    assert "A race: " in sim(*gate_flags(60), "--", "./suite", expect=1).stdout


def test_a_wide_entry_accepts_all_and_the_gate_offers_narrow_ones(sim):
    build_suite(sim.folder, is_racy=True)
    (sim.folder / LIST).write_text("command/test S.adds\n")
    assert "\n    command/test S.adds; says: a wrong sum\n" in sim(*gate_flags(40), "--", "./suite").stdout


def test_a_far_more_frequent_failure_is_news_until_it_is_accepted(sim):
    build_suite(sim.folder, is_racy=True)
    (sim.folder / LIST).write_text("command/test S.adds; Says: a wrong sum ;  RATE: 2 of 1000 # bug 7\n")
    assert "new: far more frequent: " in sim(*gate_flags(60), "--", "./suite", expect=1).stdout
    sim("merge", "out", expect=1)
    assert "Added 1 line" in sim("accept", "out").stdout
    sim("merge", "out")


def test_only_enough_seeds_suggest_that_a_bug_is_fixed(sim):
    build_suite(sim.folder)
    (sim.folder / LIST).write_text("command/test S.adds; says: a wrong sum; rate: 40 of 100\n")
    assert "not seen" not in sim("run", "--seeds", "6", "--", "./suite").stdout
    assert "not seen in 30 seeds, so perhaps fixed" in sim("run", "--seeds", "30", "--", "./suite").stdout


EARLY_ENDS = {
    "a crash": "[ RUN      ] S.a",
    "a panic": "--- FAIL: TestA (0s)\npanic: no [recovered]",
    "pytest -x": "=== FAILURES ===\n___ test_a ___\n!!!! stopping after 1 failures !!!!\n=== 1 failed in 0.1s ===",
    "a plan of TAP": "1..3\nnot ok 1 - a",
    "no test at all": "cannot start",
}


@pytest.mark.parametrize("said", EARLY_ENDS.values(), ids=EARLY_ENDS)
def test_a_known_failure_that_ends_every_run_is_not_green(sim, said):
    accept_what_is_said(sim, said)
    assert "any tests behind it had no turn" in sim(*gate_flags(4), *PRINTS, expect=4).stdout


@pytest.mark.parametrize("entry, error", [
    ("command/test a; says:", "nothing after"), ("command/test a; needs: luck", "unknown need"),
    ("command/test a; rate: 3 of 2", "bad rate"), ("command/test a; rate: 3 %", "bad rate"),
    ("program/a; says: b", "no failure of a tested command")])
def test_a_bad_field_is_refused(sim, entry, error):
    (sim.folder / LIST).write_text(entry)
    assert error in sim("run", "canary", expect=2).stderr
