"""An accepted test hides nothing: real runners skip it, and the kernel says how their processes end."""

import re
import shutil
from pathlib import Path

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support.campaign import IS_CAMPAIGN, only_in_campaign, sized
from tests.tools.gate_support import GATE, build, report_of

pytestmark = NEEDS_X86
QUICK = ("--jobs", "1", "--explain", "0")
LIST = "keelson-known.txt"
PYTHON = "import unittest\nclass T(unittest.TestCase):\n%s\nif __name__ == '__main__': unittest.main()\n"
METHOD = " def test_{0}(self): assert {1} == 1\n"
JS = "it('{0}', () => {{ if (!{1}) throw Error('no') }})\n"
GO = 'package shop\nimport "testing"\n%s'
# Each row has a command, its file, the text around the tests, a test, and the name of `b`.
RUNNERS = {
    "unittest": ("/usr/bin/python3 -m unittest -f", "test_a.py", PYTHON, METHOD, "T.test_b)"),
    "a script of unittest": ("/usr/bin/python3 test_a.py -f", "test_a.py", PYTHON, METHOD, "T.test_b)"),
    "ctest": ("ctest --stop-on-failure", "CTestTestfile.cmake", "%s", "add_test({0} test {1} = 1)\n", "b"),
    "node": ("node --test", "a.test.js", "const {describe, it} = require('node:test')\ndescribe('t', () => {\n%s})",
             JS, "b"),
}
SLOW_RUNNERS = {
    "Go": ("go test -vet=off -failfast", "a_test.go", GO,
           'func Test_{0}(t *testing.T) {{ if {1} != 1 {{ t.Fatal("no") }} }}\n', "Test_b"),
    "subtests of Go": ("go test -vet=off -failfast", "a_test.go", GO % "func TestA(t *testing.T) {\n%s}\n",
                       't.Run("é-{0}", func(t *testing.T) {{ if {1} != 1 {{ t.Fatal("no") }} }})\n', "é-b"),
    "cargo": ("cargo test --offline --lib", "lib.rs", "%s", "#[test] fn {0}() {{ assert_eq!({1}, 1) }}\n", "::b"),
    "Mocha": ("mocha --bail a.js", "a.js", "describe('t', () => {\n%s})", JS, "t b"),
    "Jest": ("jest", "a.test.js", "describe('t', () => {\n%s})", JS, "› b"),
    "Vitest": ("vitest run --globals", "a.test.js", "describe('t', () => {\n%s})", JS, "> b"),
    "RSpec": ("rspec --fail-fast a.rb", "a.rb", "describe('t') {\n%s}", "it('{0}') {{ expect({1}).to eq 1 }}\n", "t b"),
    "minitest": ("ruby a.rb", "a.rb", "require 'minitest/autorun'\nclass T < Minitest::Test\n%send",
                 "def test_{0}; assert_equal 1, {1}; end\n", "test_b"),
}
PROJECT = {"go.mod": "module shop\n", "package.json": "{}",
           "Cargo.toml": '[package]\nname = "shop"\nversion = "0.1.0"\n[lib]\npath = "lib.rs"\n'}


def write(sim, files):
    for name, text in files.items():
        (sim.folder / name).parent.mkdir(exist_ok=True)
        (sim.folder / name).write_text(text)


def failed_tests(sim, *arguments, expect):
    findings = report_of(sim, "run", *QUICK, *arguments, expect=expect)["ledger"]["findings"].values()
    return {each["fingerprint"]: each for each in findings if each["decision"]["rule"] == "none"}


@pytest.mark.parametrize("runner", [*RUNNERS, *(SLOW_RUNNERS if IS_CAMPAIGN else [])])
def test_a_runner_skips_the_accepted_test_and_no_other(sim, runner):
    command, file, around, test, name = (RUNNERS | SLOW_RUNNERS)[runner]
    if not shutil.which(command.split()[0]):
        pytest.skip(f"{runner} is not installed")
    flags = ("--accept", name, "--faults", "none", "--", *command.split())
    write(sim, {**PROJECT, file: around % (test.format("a", 1) + test.format("b", 0) + test.format("bc", 1))})
    text = sim("run", *QUICK, *flags).stdout
    assert f"{name}' is skipped" in text and "no turn" not in text and "no failure matched" not in text
    write(sim, {file: around % (test.format("a", 1) + test.format("b", 0) + test.format("bc", 0))})
    [failed] = failed_tests(sim, *flags, expect=1)
    assert "bc" in failed


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
@pytest.mark.parametrize("reporter", sized(["spec"], ["spec", "tap", "junit"]))
@pytest.mark.parametrize("text, flags, code, words", [
    ("it('a', () => {})", "--test-name-pattern=b", 4, "no test ran"),
    ("it('a', () => {})", "--test-skip-pattern=a", 4, "no test ran"),
    ("it('a', () => {})", "--experimental-test-tag-filter=b", 4, "no test ran"),
    ("describe('s', () => { it('a', () => {}) })", "--test-skip-pattern=^a$", 4, "no test ran"),
    ("it('index.js', () => {})", "--test-name-pattern index.js", 0, "1 test"),
    ("describe('my a.test.js', () => { it('a', () => {}) })", "--test-name-pattern=a", 0, "1 test"),
    ("require('assert')(true)", "", 0, "1 test"),
    ("it('a', {expectFailure: true}, () => {})", "", 1, "a' failed")])
def test_node_says_which_tests_have_run(sim, reporter, text, flags, code, words):
    write(sim, {"my a.test.js": "const {describe, it} = require('node:test');" + text})
    command = f"node --test --test-reporter={reporter} {flags}".split()
    assert words in sim("gate", "--seeds", "2", *QUICK, "--", *command, expect=code).stdout


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_a_filtered_file_of_node_is_no_test_although_arguments_follow_it(sim):
    write(sim, {"a.test.js": "require('node:test').it('a', () => {})",
                "run.js": "require('node:test').run({files: ['a.test.js'], testNamePatterns: ['b'], argv: ['memory']})"
                          ".compose(require('node:test/reporters').spec).pipe(process.stdout)"})
    assert "no test ran" in sim("gate", "--seeds", "2", *QUICK, "--", "node", "run.js", expect=4).stdout


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_an_empty_filter_of_node_hides_no_tests_of_another_runner(sim):
    write(sim, {"a.test.js": "require('node:test').it('a', () => {})", "CTestTestfile.cmake": "add_test(a true)"})
    sim("gate", "--seeds", "2", *QUICK, "--", "sh", "-c", "ctest && node --test --test-name-pattern=b", expect=0)


@pytest.mark.parametrize("later, code, words", [("c", 1, "test_c' failed"), ("bc", 4, "skip 'test_a.py::test_b'")])
def test_pytest_skips_a_test_unless_its_filter_would_take_another_along(sim, later, code, words):
    write(sim, {"test_a.py": f"def test_a(): pass\ndef test_b(): assert 0\ndef test_{later}(): assert 0\n"})
    command = ("--env", "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", "--", "/usr/bin/python3", "-m", "pytest", "-x")
    assert words in sim("run", *QUICK, "--accept", "test_b", *command, expect=code % 4).stdout


@only_in_campaign  # Go compiles slowly.
@pytest.mark.parametrize("other, words", [
    ('func TestB(t *testing.T) { t.Fatal("no") }', "shop/other.TestB"), ("var _ = undefined(testing.Short)", "build")])
def test_go_skips_a_test_only_in_its_package(sim, other, words):
    write(sim, {**PROJECT, "a_test.go": GO % 'func TestA(*testing.T) {}\nfunc TestB(t *testing.T) { t.Fatal("no") }',
                "other/a_test.go": GO % other})
    assert words in sim("run", *QUICK, "--accept", "shop.TestB", "--", "go", "test", "./...", expect=1).stdout


@only_in_campaign  # cargo compiles slowly.
@pytest.mark.skipif(not shutil.which("cargo"), reason="this host has no cargo")
def test_a_skip_brings_back_no_test_that_the_user_has_skipped(sim):
    write(sim, {**PROJECT, "lib.rs": "#[test] fn a() {} #[test] fn b() { panic!() } #[test] fn net_a() { panic!() }"})
    command = "cargo test --offline --lib -- --skip net".split()
    assert "net_a" not in sim("run", *QUICK, "--faults", "none", "--accept", "::b", "--", *command).stdout


@pytest.mark.parametrize("statement, code", [('t.Error("no")', 1), ('t.Log("no")', 0)])
def test_an_accepted_subtest_hides_no_check_of_its_parent(sim, statement, code):
    write(sim, {"a_test.go": statement, "said": "--- FAIL: TestA (0s)\n a_test.go:1: no\n --- FAIL: TestA/b (0s)\n"})
    sim("run", *QUICK, "--accept", "TestA/b", "--", "sh", "-c", "cat said; exit 1", expect=code)


def test_a_test_that_needs_the_accepted_one_is_not_blamed(sim):
    write(sim, {"test_a.py": PYTHON % " def test_b(self): T.is_ready = True; assert 0\n def test_c(self): T.is_ready"})
    text = sim("run", *QUICK, "--accept", "T.test_b)", "--", "/usr/bin/python3", "-m", "unittest").stdout
    assert "fix or skip 'test_b" in text


def test_the_skip_gets_through_make_and_its_later_steps_count(sim):
    write(sim, {"CTestTestfile.cmake": "add_test(a true)\nadd_test(b false)", "Makefile": "all:\n\tctest\n\texit 7"})
    assert "Error 7" in sim("run", *QUICK, "--accept", "b", "--", "make", expect=4).stdout


# It stands for a runner that checks its coverage.
COVERED = r"""
$| = 1;
$ran = $ENV{GTEST_FILTER} !~ /-S.b/;
print "[ RUN      ] S.b\n[  FAILED  ] S.b (0 ms)\n" if $ran;
printf "[ RUN      ] S.a\n[       OK ] S.a (0 ms)\n[==========] %d tests ran.\n", $ran + 1;
fork or exit for 1..2;
print "the coverage is too low\n" if !$ran;
exit 1;
"""
OVER_COVERED = (*GATE, *QUICK, "--seeds", "6", "--accept", "S.b")


@pytest.mark.parametrize("command, code", [(("perl", "suite"), 0), (("sh", "-c", "perl suite && false"), 4)])
def test_a_failure_that_skipping_may_cause_is_undecided_until_it_is_accepted(sim, command, code):
    write(sim, {"suite": COVERED})
    assert "UNDECIDED 'command'" in sim(*OVER_COVERED, "--", *command, expect=4).stdout
    assert list(sim.folder.glob("out/*.repro"))
    assert "UNDECIDED 'command'" in sim("merge", "--allow-undecided", "out", expect=code).stdout
    assert "Added 1 line" in sim("accept", "out").stdout
    sim(*OVER_COVERED, "--", *command, expect=code)
    write(sim, {"suite": COVERED.replace("exit 1;", 'print "a leak\\n"; exit 1;')})
    assert "a leak" in sim(*OVER_COVERED, "--", *command, expect=4).stdout


@pytest.mark.parametrize("earlier, code, words", [
    (COVERED, 0, "also before"), (COVERED.replace("exit 1;", "exit $ran;"), 1, "not found before"),
    (COVERED.replace("exit 1;", "").replace("  FAILED  ", "       OK "), 4, "skipping an accepted test may be"),
], ids=["old", "new", "not skipped there"])
def test_the_earlier_build_decides_a_failure_behind_an_accepted_test(sim, earlier, code, words):
    (sim.folder / "old").mkdir()
    write(sim, {"suite": COVERED, "old/suite": earlier})
    done = sim(*OVER_COVERED, "--before", "old", "--", "perl", "suite", expect=code)
    assert words in done.stdout


@pytest.mark.parametrize("shell, code", [((), 0), (("sh", "-c", '"$@" && false', "sh"), 4)])
def test_a_test_may_begin_the_name_of_another(sim, shell, code):
    write(sim, {"test_a.py": "import threading\ndef test_put(): assert 0\n"
                             "def test_put_nowait(): threading.Thread(target=list).start()\n"})
    sim(*GATE, *QUICK, "--seeds", "2", "--twice", "0", "--accept", "test_put", "--env",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", "--", *shell, "/usr/bin/python3", "-m", "pytest", expect=code)


@pytest.mark.parametrize("end, code", [("false", 0), ("kill -SEGV $$", 1), ("sleep 100", 1)])
@pytest.mark.parametrize("command", [GATE, ("run",)], ids=["gate", "run"])
def test_a_skipped_test_gets_seeds_of_its_own(sim, command, end, code):
    write(sim, {"CTestTestfile.cmake": "add_test(a sh a.t)\nadd_test(b sh b.t)", "a.t": "/bin/true & /bin/true; wait",
                "b.t": f"read usual <usual; luck=$(od -An -N4 -tu4 /dev/urandom)\n"
                       f"echo luck $luck; [ $luck = $usual ] || [ $usual = none ] || {end}; exit 1", "usual": "none"})
    ctest = ("--", "ctest", "--timeout", "5", "--output-on-failure")
    findings = report_of(sim, "run", *QUICK, *ctest, expect=1)["ledger"]["findings"].values()
    [said] = [each["message"] for each in findings if each["origin"] == "baseline"]
    write(sim, {"usual": re.search(r"luck (\d+)", said)[1]})
    assert "'b' is skipped" in sim(*command, *QUICK, "--seeds", "6", "--accept", "b", *ctest, expect=code).stdout


def test_a_listed_flake_is_not_skipped_when_it_begins_to_fail_always(sim):
    write(sim, {"CTestTestfile.cmake": "add_test(a true)\nadd_test(b false)", LIST: "command/test b; rate: 3 of 140"})
    assert "far more frequent" in sim(*GATE, *QUICK, "--seeds", "6", "--", "ctest", expect=1).stdout


@pytest.mark.parametrize("steps, code", [("sh a.t && /bin/true && :", 4), ("/bin/true && sh a.t && :", 0)])
def test_a_step_behind_a_test_that_passes_only_in_the_baseline_has_not_held(sim, steps, code):
    write(sim, {"usual": "none", "a.t": "true & wait; luck=$(od -An -N4 -tu4 /dev/urandom); read usual <usual\n"
                                        "echo ok 1 - z; [ $luck = $usual ] && echo ok 2 - a && exit\n"
                                        "echo not ok 2 - a; echo luck $luck; exit 1"})
    command = ("--accept", "a", "--", "sh", "-c", steps)
    findings = report_of(sim, "run", *QUICK, *command[2:], expect=1)["ledger"]["findings"].values()
    [said] = [each["message"] for each in findings if each["origin"] == "baseline"]
    write(sim, {"usual": re.search(r"luck (\d+)", said)[1]})
    sim(*GATE, *QUICK, "--seeds", "6", *command, expect=code)


# Each row has a test's script, and the cause of its unfinished test. Otherwise it has only failed.
ENDS = {
    "a crash": ("kill -SEGV $$", "a crash SIGSEGV"),
    "a crash below a shell": ("sh -c 'kill -SEGV $$'; exit $?", "a crash SIGSEGV"),
    "a hang": ("sleep 100", "a hang"),
    "a hang below timeout": ("timeout 1 sleep 100; exit $?", "a hang"),
    "an expected crash": ("sh -c 'kill -SEGV $$'; exit 1", None),
    "a high exit code": ("echo '***Exception: SegFault'; exit 139", None),
}
# The last is how Automake starts a test. All hide their names from a filter.
LAUNCHERS = {"ctest": "ctest -j2 -E none | cat; exit 8", "verbose ctest": "ctest -V -j2 -E none",
             "Automake": "sh test-driver --test-name b -- sh test"}


@pytest.mark.parametrize("launcher", LAUNCHERS.values(), ids=LAUNCHERS)
@pytest.mark.parametrize("script, cause", ENDS.values(), ids=ENDS)
def test_the_kernel_says_how_a_test_has_ended(sim, launcher, script, cause):
    write(sim, {"test": script, "test-driver": 'shift 3; timeout 5 "$@" >log 2>&1 || echo FAIL: b; exit 1',
                "CTestTestfile.cmake": "add_test(b sh test)\nadd_test(a sleep 2)\n"
                                       "set_tests_properties(b PROPERTIES TIMEOUT 5)"})
    failed = failed_tests(sim, "--accept", "b", "--", "sh", "-c", launcher, expect=1 if cause else 0)
    assert not cause or failed["command/unfinished test b"]["facts"]["causes"][0].startswith(cause)


@pytest.mark.parametrize("command, code", [("prove -v -e sh a.t b.t", 1), ("sh b.t; sh a.t", 0)])
def test_a_crash_beside_an_accepted_test_is_red_under_a_runner_and_not_in_a_script(sim, command, code):
    write(sim, {"a.t": "echo 1..1; echo 'not ok 1 - a'; exit 1", "b.t": "kill -SEGV $$"})
    assert ("SIGSEGV" in "".join(failed_tests(sim, "--accept", "a", "--", "sh", "-c", command, expect=code))) == code


# In some seeds it polls for two simulated minutes, or for ever.
POLLS = r"""
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>
int main(void) {
  unsigned luck, usual = 0;
  getrandom(&luck, sizeof luck, 0);
  if (fscanf(fopen("usual", "r"), "%u", &usual) < 1) return printf("%u\n", luck), 1;
  for (int i = 0; luck != usual && GOES_ON; ++i) {
    usleep(PAUSE);
    if (i % 20000 == 0) printf("%d\n", SAID), fflush(stdout);
  }
}
"""


def build_poller(sim, goes_on, pause, said):
    build(sim.folder, POLLS.replace("GOES_ON", goes_on).replace("PAUSE", pause).replace("SAID", said))
    write(sim, {"usual": ""})
    findings = report_of(sim, "run", *QUICK, "--", "./suite", expect=1)["ledger"]["findings"].values()
    write(sim, {"usual": next(each["facts"]["reason"] for each in findings if each["origin"] == "baseline")})


def test_a_run_that_polls_far_beyond_its_baseline_has_hung(sim):
    build_poller(sim, "1", "350", "0")
    [hang] = failed_tests(sim, "--", "./suite", expect=1).values()
    assert hang["fingerprint"] == "command/timeout" and hang["at"]["ns"] < 100e9 and "main at" in hang["message"]


@pytest.mark.parametrize("goes_on, pause, said, flags", [
    ("i < 600", "1000000", "0", ()),
    *[("i < 300000", "400", "i", ()), ("i < 300000", "400", "0", ("--timeout", "5m"))] * IS_CAMPAIGN])
def test_a_run_that_waits_or_makes_progress_gets_its_whole_timeout(sim, goes_on, pause, said, flags):
    build_poller(sim, goes_on, pause, said)
    assert re.search(r" \d{3}\.\d+ virtual seconds", sim("run", *QUICK, *flags, "--", "./suite").stdout)


@only_in_campaign  # It takes all of --time.
def test_a_gate_that_has_spent_its_time_in_one_seed_is_vacuous(sim):
    build_poller(sim, "luck % 4 == 0", "1", "i")
    done = sim(*GATE, *QUICK, "--base", "a", "--time", "20s", "--", "sh", "-c", "true & ./suite", expect=4)
    assert "used up most of the time" in done.stdout
    sim("merge", Path("out"), expect=4)
