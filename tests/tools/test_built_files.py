"""A seed sees what the command would have built, and a gate says why it has no seed."""

import os
import re
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands
from tests.tools.suite_support import build_suite, gate_flags, gate_over
from tests.tools.test_suite_parts import turns_in

pytestmark = NEEDS_X86
# It speaks like GoogleTest, and its one test is the shell line of its argument. A thread lets faults strike.
RUNNER = r"""
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
static void* idle(void* unused) { return unused; }
int main(int count, char** words) {
  pthread_t thread;
  setlinebuf(stdout);
  printf("[ RUN      ] S.%s\n", words[0] + 2);
  pthread_create(&thread, 0, idle, 0);
  pthread_join(thread, 0);
  const int failed = system(words[1]) != 0;
  printf("[%s] S.%s (0 ms)\n", failed ? "  FAILED  " : "       OK ", words[0] + 2);
  return failed;
}
"""


def turns_of_script(sim, script, seeds=8):
    commands.run("cc", "-pthread", "-x", "c", "-", "-o", "runner", cwd=sim.folder, stdin=RUNNER)
    (sim.folder / "code.sh").write_text("old\n")
    return turns_in(gate_over(sim, "--", "sh", "-ec", f"cp runner a; cp runner b; {script}; :", seeds=seeds))


# A part that saw anything else would fail without faults, and give its seeds to the whole command.
@pytest.mark.parametrize("build, test", [
    ("echo new >code.sh", "grep new code.sh"),
    ("rm code.sh", "! test -e code.sh"),
    ("mkdir -p d/e; echo new >d/e/f; ln -sf d/e/f code.sh", "grep new code.sh && test -L code.sh"),
    ("mkdir d; mv code.sh d; mv d e; chmod 700 e/code.sh", "grep old e/code.sh && test -x e/code.sh -a ! -e d"),
    ("echo new >data", "mkdir made && grep new data && echo used >data")])
def test_a_part_has_what_was_built_and_not_what_it_wrote(sim, build, test):
    assert turns_of_script(sim, f"{build}; ./a '{test}'")["S.a"] > 0


def test_a_part_lacks_the_data_of_other_tests(sim):
    turns = turns_of_script(sim, "./a 'touch data'; ./b 'test -e data'", seeds=12)
    assert turns["S.a"] > turns["S.b"] == 0


@pytest.mark.parametrize("script", ["./a 'echo new >code.sh'; ./b true", "./a 'echo a >f'; echo b >>f; ./b true"])
def test_a_command_is_not_divided_if_its_build_cannot_be_told_from_its_tests(sim, script):
    assert turns_of_script(sim, script, seeds=3) == {"": 3}


def test_programs_that_overlap_get_seeds_together(sim):
    assert turns_of_script(sim, "./a 'sleep 1' & ./b 'sleep 1'; wait", seeds=9)[""] >= 3


def test_a_seed_has_the_bytecode_of_sources_but_not_that_of_generated_code(sim, monkeypatch):
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    (sim.folder / "shop.py").write_text("")
    script = "ls __pycache__; touch made.py; /usr/bin/python3 -Sc 'import shop, made'"
    sim("run", "--trace", "keelson-seed-trace", "--", "sh", "-c", script)
    assert re.findall(r"program/command: (\w+)\S*\.pyc", (sim.folder / "keelson-seed-trace").read_text()) == ["shop"]


def test_a_command_that_does_not_compile_gets_no_seed(sim):
    (sim.folder / "shop.c").write_text("int main() { return }")
    said = sim(*gate_flags(1000), "--", "sh", "-c", "cc shop.c && ./a.out", expect=1).stdout
    assert "does not compile" in said and "shop.c:1" in said and "\n0 seeds" in said


def test_a_baseline_that_takes_all_time_is_named(sim):
    said = sim("gate", "--time", "500ms", "--", "sh", "-c", "while :; do : >/dev/null; done", expect=4).stdout
    assert "the baseline had not ended after" in said and "give --time" in said and "canary" not in said


@pytest.mark.parametrize("install", [os.symlink, shutil.copy])
@pytest.mark.parametrize("last, code, words", [("before", 2, "code from before the change"),
                                               ("now", 1, "--before excuses nothing")])
def test_neither_checkout_runs_the_code_of_the_other(sim, install, last, code, words):
    top = sim.folder
    for name in "before", "now":
        build_suite(top / name, is_racy=name == "now")
        (top / name / "tests.sh").write_text("exec ../suite\n")
    install(top / last / "suite", top / "suite")
    sim.folder = top / "now"
    flags = ("--before", "../before", "--explain", "0")
    assert words in sim(*gate_flags(40), *flags, "--", "sh", "tests.sh", expect=code).output
