"""KEELSON_TEST and KEELSON_PROPERTY, by what the tests of specimens.cc print."""

import itertools
import os
import re
import signal
import subprocess
import time

import pytest

from tests.support.commands import run


def line_after(label, output):
    return re.search(rf"^  {label}: (.*)", output, re.MULTILINE).group(1)


def failure_in(output):
    return re.search(r"^seed \d+ failed.*^  repeat:", output, re.MULTILINE | re.DOTALL).group(0)


@pytest.mark.parametrize("name, pattern", [
    ("Expect", r"specimens.cc:\d+:.*a bad \\xff sum"),
    ("Assert", r"actual: 2 vs 1"),
    ("RcAssert", r"RC_ASSERT\(2 < 1\)"),
    ("RcAssertInTheBody", r"RC_ASSERT\(3 < 1\)"),
    ("Promise", r"the first failure"),
    ("Result", r"'not_found: .*settings.*', in load_settings\("),
    ("Tripwire", r"std::random_device was called .*, in roll_dice\("),
    ("Exception", r"uncaught std::runtime_error 'no header', in parse_header\("),
    ("Segfault", r"SIGSEGV in follow_null\("),
    ("OneOfSeven", r"a sync takes 500us\n    0.000s: kill last for 10ms\n  1 fault"),
    ("Cancellation", r"'napper' cannot be cancelled: .*noexcept.*, in nap\("),
    ("Abort", r"value 1:\n    \[0, 0\]\n  value 2:\n    10\n"),
    ("AfterAFault", r"\b1 fault\b.*crash"),
])
def test_a_failure_is_shrunk_and_explained_and_its_line_repeats_it(specimen, tmp_path, name, pattern):
    output = specimen(f"Fails.{name}", KEELSON_OUT="it's here")
    assert re.search(pattern, failure_in(output), re.DOTALL), output
    assert f"Fails.{name}" in (tmp_path / line_after("page", output)).read_text()
    (tmp_path / "elsewhere").mkdir()
    again = run("bash", "-c", line_after("repeat", output), cwd=tmp_path / "elsewhere", expect=1).output
    assert failure_in(again) == failure_in(output)


def test_a_stored_crash_names_its_function_and_no_offset_that_a_rebuild_would_change(specimen, tmp_path):
    specimen("Fails.Segfault")
    stored = next(tmp_path.rglob("*.repro")).read_text()
    assert "follow_null" in stored and "+0x" not in stored


def test_correct_tests_pass_and_leave_no_files(specimen, tmp_path):
    assert "[  PASSED  ] 5 tests" in specimen("Passes*", expect=0)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("deed, words", [
    ("nothing", "[  PASSED  ]"), ("no mail", "never called"), ("two mails", "called twice"),
    ("open order", "open_orders_"), ("assertion", "in a machine"), ("exception", "no stock"),
    ("own mock", "EXPECT_CALL(own, send())"), ("skip", "never called"), ("early success", "never called"),
    ("shared mock", "EXPECT_CALL(*shared_, send())"),
])
def test_each_run_has_its_own_fixture_and_tears_it_down(specimen, tmp_path, deed, words):
    output = specimen("Shop.Order", expect=0 if deed == "nothing" else 1, DEED=deed, KEELSON_SEEDS="2",
                      KEELSON_JOBS="1", KEELSON_SHRINK_SECONDS="0")
    assert words in output, output
    assert re.fullmatch("suite (built up down destroyed ){2,}done ", (tmp_path / "steps").read_text())


@pytest.mark.parametrize("suite", ["WithSuiteSteps", "WithOldSuiteSteps"])
def test_the_steps_of_a_suite_run_once_under_either_name(specimen, suite):
    assert re.findall(r"suite: (\w+)", specimen(f"{suite}.Runs", expect=0)) == ["up", "down"]


def test_an_unmet_mock_does_not_hold_up_the_clean_up_after_a_failure(specimen):
    began = time.monotonic()
    specimen("Shop.Order", DEED="assertion", KEELSON_JOBS="1", KEELSON_SHRINK_SECONDS="0")
    assert time.monotonic() - began < 10  # A clean-up that hangs is ended after that long.


@pytest.mark.parametrize("deed, code", [("failing thread", 1), ("death test", 0), ("failed check", 0),
                                        ("blocked signals", 0)])
def test_set_up_may_use_threads_and_children(specimen, deed, code):
    assert ("on a thread" in specimen("BusySetUp.Works", expect=code, DEED=deed, KEELSON_SEEDS="2")) == (code == 1)


def test_a_trace_belongs_to_its_client(specimen):
    traces = failure_in(specimen("Traces.OfTwoClients")).partition("Google Test trace:")[2]
    assert re.findall(r"^\S+_specimens.cc:\d+: (.*)", traces, re.MULTILINE) == ["7", "order B", "the whole test"]


def test_run_test_still_takes_an_existing_fixture(specimen):
    assert "value 1:\n    10\n" in specimen("WithoutMacro.Fails")


@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM])
def test_a_failure_is_told_at_once_and_a_signal_gets_the_best_result_so_far(programs, tmp_path, stop):
    with subprocess.Popen([programs / "../test-bin/gtest-specimens", "--gtest_filter=Odd.ShrinksSlowly"], cwd=tmp_path,
                          env={**os.environ, "KEELSON_SEED": "47"}, stdout=subprocess.PIPE, text=True) as test:
        early = "".join(itertools.takewhile(lambda line: not line.startswith("shrinking"), test.stdout))
        test.send_signal(stop)
        rest = test.stdout.read()
    assert "KEELSON_SEED=47" in early and "too many" in early
    assert test.returncode == -stop and "best result so far" in rest and "too many" in failure_in(rest)


def test_a_test_measures_no_rates(specimen, tmp_path):
    specimen("Gated.UntilFixed")
    assert "rate:" not in next(tmp_path.rglob("*.repro")).read_text()


def test_a_run_without_a_verdict_does_not_pass(specimen):
    assert "the run ended its process: exit status 0" in specimen("Odd.Exits")
    assert "1000 seeds in a row were discarded" in specimen("Odd.Discards")
    assert "[  SKIPPED ] 1 test" in specimen("Odd.Skips", expect=0)


def test_variables_choose_the_seeds(specimen):
    def draws(jobs="1", **variables):  # Several jobs print in any order.
        return re.findall(r"drew \d+", specimen("Passes.Prints", expect=0, KEELSON_JOBS=jobs, **variables))

    by_default = draws()
    assert len(set(by_default)) == 100
    assert sorted(draws(jobs="3")) == sorted(by_default)
    assert draws(KEELSON_SEEDS="3", KEELSON_SEED="") == by_default[:3]
    assert draws(KEELSON_SEED=" 7\r") == by_default[6:7]
    assert draws(KEELSON_SEED="7", KEELSON_SEEDS="2") == by_default[6:8]


@pytest.mark.parametrize("variable, value", [
    ("KEELSON_SEED", "-1"), ("KEELSON_SEED", "9" * 20), ("KEELSON_SEEDS", "0"), ("KEELSON_SEEDS", "many"),
    ("KEELSON_SHRINK_SECONDS", "soon"), ("KEELSON_TRACE", "no/folder"),
    ("KEELSON_REPLAY", "missing.repro"), ("KEELSON_REPLAY", __file__),
])
def test_a_bad_variable_is_named(specimen, variable, value):
    assert re.search(f"{variable}.*{re.escape(value)}", specimen("Passes.Prints", **{variable: value}))


def test_a_failure_is_told_even_if_its_files_cannot_be_written(specimen, tmp_path):
    (tmp_path / "file").touch()
    output = specimen("Fails.Assert", KEELSON_OUT="file/folder")
    assert line_after("repeat", output).startswith("KEELSON_SEED=1 ")
    assert "file/folder" in line_after("KEELSON_OUT", output)


@pytest.mark.parametrize("deed, sentence", [
    ("name twice", "two machines are named 'server'"),
    ("unknown name", "no machine is named 'client'"),
    ("restart", "'server' is running already"),
    ("spawn when down", "'down' is down"),
    ("wait outside", "only a fiber can wait"),
    ("run inside", "cannot be called while the world runs"),
    ("other nodes", "does not fit the 1 machine"),
    ("impossible kind", "no kind of the plan can strike"),
    ("late machine", "vacuous: machine 'audit' never ran"),
    ("late fiber", "vacuous: machine 'server' never ran"),
    ("late fault", "vacuous: no fault struck"),
    ("idle fault", "vacuous: no fault struck"),
    ("unused plan", "give the plan to a Nemesis"),
])
def test_a_mistake_gets_a_sentence(specimen, deed, sentence):
    output = specimen("Odd.Mistake", DEED=deed, KEELSON_SEEDS="5", KEELSON_SHRINK_SECONDS="0")
    assert sentence in output and "CHECK" not in output


@pytest.mark.parametrize("name, deed", [("Odd.Mistake", "healed last"), ("Odd.Mistake", "dead host"),
                                        ("RealFile.Effect", "print a date")])
def test_what_only_looks_like_a_mistake_passes(specimen, name, deed):
    assert "[  PASSED  ] 1 test" in specimen(name, expect=0, DEED=deed, KEELSON_SEEDS="5")


@pytest.mark.parametrize("deed", "remove rename resize link mkdir chmod exists list write system".split())
def test_a_machine_cannot_reach_a_real_file(specimen, tmp_path, deed):
    (tmp_path / "real").write_text("data")
    assert "was called while a simulated world" in specimen("RealFile.Effect", DEED=deed, KEELSON_SHRINK_SECONDS="0")
    assert (tmp_path / "real").read_text() == "data" and not (tmp_path / "other").exists()


def test_a_run_leaves_its_trace(specimen, tmp_path):
    specimen("Fails.AfterAFault", KEELSON_TRACE="failed")
    assert (tmp_path / "failed").read_text().count("crash server") == 1
    specimen("Passes.ADead*", expect=0, KEELSON_TRACE="passed", KEELSON_SEED="3")
    assert "starts again" in (tmp_path / "passed").read_text()


def test_a_budget_that_ran_out_is_told(specimen):
    assert "the budget ran out" in specimen("Fails.OneOfSeven", KEELSON_SHRINK_SECONDS="3ms")


def test_a_file_of_0_6_0_replays_unless_its_test_is_gone(specimen, tmp_path):
    text = "keelson-repro 1\nscenario: Fails.Abort\nbuild: keelson 0.6.0\nseed: 1\n\nrapidcheck/1 0 2\n"
    (tmp_path / "old.repro").write_text(text)
    assert "the stored run fails as it did" in specimen("Fails.Abort", KEELSON_REPLAY="old.repro")
    assert "SKIPPED" in specimen("Fails.Assert", expect=0, KEELSON_REPLAY="old.repro")
    (tmp_path / "old.repro").write_text(text.replace("Abort", "Renamed"))
    assert "has no such test" in specimen("Passes.Prints", KEELSON_REPLAY="old.repro")


def test_address_sanitizer_works_with_libraries_that_were_built_without_it(programs, tmp_path):
    variables = {**os.environ, "KEELSON_SEEDS": "5", "KEELSON_SHRINK_SECONDS": "0"}
    assert run(programs / "../test-bin/sanitized-specimen", cwd=tmp_path, env=variables).output.strip() == ""
    output = run(programs / "../test-bin/sanitized-specimen", "bug", cwd=tmp_path, env=variables, expect=1).output
    assert "freed by" in output and "has reported heap-use-after-free" in failure_in(output)
