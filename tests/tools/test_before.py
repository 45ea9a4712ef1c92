"""`gate --before` decides by experiment whether a failure is new."""

import os
import re
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands
from tests.tools.gate_support import build, report_of
from tests.tools.suite_support import LIST, build_suite, gate_flags, gate_over
from tests.tools.test_one_verdict import COIN
from tests.tools.test_verdicts import CLIENT

pytestmark = NEEDS_X86
BEFORE = ("--before", "old", "--search", "500ms")


@pytest.mark.parametrize("scenario", [("--", "./suite"), ("--scenario", "my.toml")], ids=["command", "file"])
def test_an_old_failure_is_not_red(sim, scenario):
    for folder in sim.folder, sim.folder / "old":
        build_suite(folder, is_racy=True)
        (folder / "my.toml").write_text('[test]\ncommand = ["./suite"]\n')
    assert "also before this change: command/test S.adds" in sim(*gate_flags(40), "--before", "old", *scenario).stdout
    sim("merge", "out")


@pytest.mark.parametrize("words", ["a wrong sum", "too late"])
def test_an_old_timeout_excuses_no_new_race(sim, words):
    build_suite(sim.folder / "old", is_hasty=True)
    build_suite(sim.folder, is_hasty=True, is_racy=True, words=words)
    summary = gate_over(sim, *BEFORE, "--", "./suite", expect=1)
    answer = summary["excuses"]["not_before"][f"command/test S.adds; says: {words}; needs: a short delay"]
    assert answer.startswith("far more frequent than before" if words == "too late" else "not found before this change")
    assert summary["command"]["failures"]["command/test S.adds"]["diagnosis"]["text"].startswith("A race")
    sim("replay", max(sim.folder.glob("out/*.repro"), key=lambda each: each.stat().st_mtime), expect=1)


# It fails in one of RARITY runs. Each DRAWS gives the seeds other runs, as an edit of compiled code does.
RARE = r"""
#include <pthread.h>
#include <stdio.h>
#include <sys/random.h>
static unsigned luck;
static void* draw(void* unused) {
  for (int i = 0; i < DRAWS; ++i) getrandom(&luck, sizeof luck, 0);
  return unused;
}
int main(void) {
  pthread_t thread;
  pthread_create(&thread, 0, draw, 0);
  pthread_join(thread, 0);
  printf("%sok 1 - orders\n", luck % RARITY ? "" : "not ");
  return luck % RARITY == 0;
}
"""


def gate_of_rare_failure(sim, rarity_before, rarity):
    """Returns the arguments of a gate."""
    for folder, draws, each in (sim.folder / "old", 1, rarity_before), (sim.folder, 2, rarity):
        folder.mkdir(exist_ok=True)
        build(folder, RARE.replace("DRAWS", str(draws)).replace("RARITY", str(each)))
    return (*gate_flags(40), "--explain", "0", *BEFORE, "--junit", "out.xml", "--", "./suite")


@pytest.mark.parametrize("rarity_before, rarity, code, words", [
    (7, 7, 0, "also before this change"), (1_000_003, 7, 1, "not found before this change in "),
    (3, 1, 1, "far more frequent than before this change"), (1, 1, 4, "never passes before this change")])
def test_only_a_significant_difference_blames_the_change(sim, rarity_before, rarity, code, words):
    assert words in sim(*gate_of_rare_failure(sim, rarity_before, rarity), expect=code).stdout


def test_the_lines_that_a_change_deletes_do_not_hide_an_old_race(sim):
    stores = "".join(f"\n  pad[{number}] = 1;" for number in range(40))
    for folder, deleted, comment in (sim.folder / "old", stores, ""), (sim.folder, "", " /* It races. */"):
        build_suite(folder, is_racy=True)
        source = (folder / "suite.c").read_text().replace("sum = sum + 1;", "sum = sum + 1;" + comment)
        source = source.replace("threads[2];", f"threads[2]; static volatile int pad[40];{deleted}")
        (folder / "suite.c").write_text(source)
        commands.run("cc", "-g", "-O1", "-pthread", "suite.c", "-o", "suite", cwd=folder)
    assert "also before this change" in sim(*gate_flags(20), "--explain", "0", *BEFORE, "--", "./suite").stdout


def test_a_resumed_gate_remembers_that_a_failure_is_new(sim):
    gate = gate_of_rare_failure(sim, 1_000_003, 7)
    sim(*gate, expect=1)
    longer = ["41" if before == "--seeds" else each for before, each in zip(("", *gate), gate)]
    build(sim.folder / "old", "int main(void) { return 7; }")
    assert "not found before this change" in sim("gate", "--allow-undecided", *longer[1:], expect=1).stdout


def test_an_undecided_failure_keeps_its_file_and_passes_only_with_the_flag(sim):
    gate = gate_of_rare_failure(sim, 1_000_003, 37)
    text = sim(*gate, expect=4).stdout
    assert "UNDECIDED 'command'" in text and "BROKEN" not in text and "new:" not in text
    assert "<failure" in (sim.folder / "out.xml").read_text()
    [stored] = (sim.folder / "out").glob("keelson-seed-*.repro")
    sim("replay", stored, expect=1)
    assert report_of(sim, "merge", "out", expect=4)["excuses"]["undecided"]
    sim("merge", "--allow-undecided", "out")
    assert "warning: --allow-undecided" in sim(gate[0], "--allow-undecided", *gate[1:]).stdout
    assert "<failure" not in (sim.folder / "out.xml").read_text() and stored.exists()


def test_the_flag_lets_no_new_failure_pass(sim):
    gate = gate_of_rare_failure(sim, 1_000_003, 3)
    sim(gate[0], "--allow-undecided", *gate[1:], expect=1)


def test_an_outdated_rate_is_not_the_fault_of_the_change(sim):
    for folder in sim.folder, sim.folder / "old":
        build_suite(folder, is_racy=True)
    (sim.folder / LIST).write_text("command/test S.adds; says: a wrong sum; rate: 2 of 1000\n")
    assert gate_over(sim, "--before", "old", "--", "./suite")["excuses"]["as_frequent_before"]


def test_a_checkout_that_runs_the_new_code_or_none_excuses_nothing(sim):
    build_suite(sim.folder / "old")
    build_suite(sim.folder, is_racy=True)
    for folder in sim.folder, sim.folder / "old":
        (folder / "run.sh").write_text(f"exec '{sim.folder}/suite'")
    gate = (*gate_flags(30), *BEFORE, "--explain", "0", "--")
    assert "still uses the changed" in sim(*gate, "sh", "run.sh", expect=1).stdout
    assert "not found before this change" in sim(*gate, sim.folder / "suite", expect=1).stdout
    (sim.folder / "old" / "suite").unlink()
    assert "--before excuses nothing: " in sim(*gate, "./suite", expect=1).stdout


def test_a_checkout_from_an_old_archive_is_not_taken_for_older_than_its_shell(sim):
    for folder in sim.folder, sim.folder / "old":
        build_suite(folder, is_racy=True)
    for path in sim.folder / "old", *(sim.folder / "old").iterdir():
        os.utime(path, (1e9, 1e9))
    if commands.run("stat", "-c", "%W", sim.folder).stdout.strip() == "0":
        pytest.skip("this host's file system does not note when a file was created")
    assert "also before this change" in sim(*gate_flags(40), *BEFORE, "--", "sh", "-c", "./suite").stdout


def test_the_failure_of_a_server_is_searched_for_too(sim):
    scenario = f'[[machine]]\nname = "n1"\nprogram = "./serve"\n{CLIENT}[promises]\nnever_printed = ["FATAL"]\n'
    for folder, words in (sim.folder, "one"), (sim.folder / "old", "one"), (sim.folder / "other", "two"):
        folder.mkdir(exist_ok=True)
        (folder / "my.toml").write_text(scenario)
        (folder / "serve").write_text(f"#!/bin/sh\n{COIN} && echo FATAL {words}\nexec sleep 1000\n")
        (folder / "serve").chmod(0o755)
    gate = (*gate_flags(6), "--no-controls", "--search", "200ms", "--scenario", "my.toml", "--before")
    assert "also before this change" in sim(*gate, "old").stdout
    assert "not found before this change" in sim(*gate, "other", expect=1).stdout


@pytest.mark.parametrize("earlier, exit_codes, answer", [
    ("../test-bin/broken-promises", [0, 4], "also before this change: assert/"),  # It may be vacuous.
    ("keelson-sim", [1], "cannot run the scenario 'assert'"),
    ("/bin/true", [1], "cannot run the scenario 'assert'")])
def test_a_scenario_in_cpp_runs_in_the_earlier_program(sim, earlier, exit_codes, answer):
    shutil.copy(sim.program.parent / earlier, sim.folder / "old")
    sim.program = sim.program.parent / "../test-bin/broken-promises"
    done = sim(*gate_flags(20), *BEFORE, "--scenario", "assert", expect=None)
    assert done.returncode in exit_codes and answer in done.stdout, done.output
    assert "not found before" not in done.stdout and "CHECK failed" not in done.stderr


@pytest.mark.parametrize("path, error", [("gone", "does not exist"), (".", "present build"), ("/bin/sh", "no folder")])
def test_a_wrong_path_is_refused(sim, path, error):
    assert error in sim("gate", "--before", path, "--", "true", expect=2).stderr


# The change is in main(), far from the race. Among so many other places, few seeds delay a thread at its line.
LEDGER = r"""
#include <pthread.h>
#include <stdio.h>
static _Atomic int sum, work;
static int uses_lock;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
#define TEN(step) step, step, step, step, step, step, step, step, step, step
static void* add(void* unused) {
  TEN(TEN(++work));
  if (uses_lock) pthread_mutex_lock(&lock);
  sum = sum + 1;
  if (uses_lock) pthread_mutex_unlock(&lock);
  return unused;
}
int main(int count, char** words) {
  pthread_t threads[2];
  uses_lock = count == COUNT;
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, add, 0);
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  printf("%sok 1 - adds\n", sum == 2 ? "" : "not ");
  return sum != 2;
}
"""


@pytest.mark.parametrize("count_before, code, words", [(1, 1, "not found before"), (3, 0, "also before this change")])
def test_a_rare_race_is_decided_at_its_line(sim, count_before, code, words):
    moved = LEDGER.replace("  pthread_t threads", "  work = 1;\n  pthread_t threads").replace("++work", "work += 2")
    for folder, source, count in (sim.folder / "old", "\n\n" + moved, count_before), (sim.folder, LEDGER, 2):
        folder.mkdir(exist_ok=True)
        (folder / "suite.c").write_text(source.replace("COUNT", str(count)))
        commands.run("cc", "-g", "-O1", "-pthread", "suite.c", "-o", "suite", cwd=folder)
    text = sim(*gate_flags(150), "--before", "old", "--search", "20s", "--", "./suite", expect=code).stdout
    assert words in text
    # Without an aim, seven failures take about 250 runs.
    assert all(int(runs) < 100 for runs in re.findall(r"in (\d+) runs, but", text))
