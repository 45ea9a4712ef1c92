"""Builds with sanitizers run, and their reports fail the run."""

import functools
import pathlib

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, shell, simulator  # noqa: F401
from tests.support import commands

IDLE_MACHINE = '[[machine]]\nname = "n1"\nprogram = "/bin/sleep"\narguments = ["infinity"]\n'
BUGS = [("address", "bad_write", "AddressSanitizer: heap-use-after-free"),
        ("thread", "race", "ThreadSanitizer: data race"),
        ("undefined", "overflow", "runtime error: signed integer overflow")]


@pytest.fixture(scope="module")
def build(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sanitized")

    @functools.cache
    def with_sanitizer(compiler, sanitizer):
        program = folder / f"{compiler}-{sanitizer}"
        commands.run(compiler, "-g", "-w", "-pthread", f"-fsanitize={sanitizer}", "-o", program,
                     pathlib.Path(__file__).with_name("sanitized.c"))
        return program
    return with_sanitizer


def client(keys):
    return f'{IDLE_MACHINE}[[client]]\nname = "c"\n{keys}\nevery = "1m"\n{NO_STORM}'


@pytest.mark.parametrize("compiler", ["gcc", "clang"])
@pytest.mark.parametrize("sanitizer, bug, said", BUGS)
def test_a_report_fails_the_run_and_a_correct_program_repeats(sim, build, compiler, sanitizer, bug, said):
    program = build(compiler, sanitizer)
    sim.passes(client(f'program = "{program}"'), "--twice", "--jobs", "1")
    failure = sim.failure(client(f'program = "{program}"\narguments = ["{bug}"]'))
    assert failure["oracle"] == "sanitizer" and said in failure["message"].splitlines()[0]


def test_the_verdict_says_that_leaks_are_not_looked_for(sim, build):
    assert "unchecked: memory leaks" in sim.run(client(f'program = "{build("gcc", "address")}"')).stdout
    assert "leak check" not in sim.run(client(f'program = "{build("gcc", "thread")}"')).stdout


def test_a_use_after_free_behind_a_fault_is_shrunk_and_shown_with_its_stack(sim, build):
    machine = f'[[machine]]\nname = "n1"\nprogram = "{build("gcc", "address")}"\narguments = ["serve"]\n{IDLE_CLIENT}'
    sim.passes(machine + NO_STORM)
    seed = sim.failure(machine + '[storm]\nlength = "5s"\nfaults = ["aimed_error"]\n', "--seeds", "5")["seed"]
    shown = commands.run(sim.program, "shrink", "my.toml", "--seed", str(seed), "--budget", "3s", "--jobs", "1",
                         cwd=sim.folder, expect=None).stdout
    assert "heap-use-after-free" in shown and "in save" in shown and "freed by thread" in shown


GO_RACE = """==================
WARNING: DATA RACE
Read at 0x00c000014088 by goroutine 7:
  main.add()
      /src/main.go:9 +0x2e
=================="""


@pytest.mark.parametrize("printed, summary", [
    (GO_RACE, "data race /src/main.go:9 in main.add()"),
    ("==7==ERROR: AddressSanitizer: stack-overflow on address 0x1\n    #0 0x2 in walk", "stack-overflow"),
    ("panic: runtime error: index out of range", None),
    ("12:00: runtime error: none", None),
    ("built with AddressSanitizer: yes", None)])
def test_reports_are_told_from_other_lines(sim, printed, summary):
    failures = sim.report(client(shell(f'echo "{printed}" >&2')))["failures"]
    assert [summary in failure["message"].splitlines()[0] for failure in failures] == ([True] if summary else [])


def test_a_report_can_be_accepted(sim, build):
    accept = '[[accept]]\npromise = "sanitizer"\ntext = "signed integer overflow"\nreason = "It wraps."\n'
    sim.passes(client(f'program = "{build("gcc", "undefined")}"\narguments = ["overflow"]') + accept)
