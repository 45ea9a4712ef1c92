"""One table of situations gets the same verdicts from a test, a scenario program, a command and a file."""

import json
import os
import pathlib
import re

import pytest

from tests.scenarios.programs.harness_support import IDLE, NEEDS_X86, CommandLine
from tests.support.commands import run

SAFE = "echo new > next; sync next; mv next data"
# A situation has its verdict, and a shell script that is in it. gtest/situations.cc has the same in C++.
SITUATIONS = {
    "no bug": ("held", SAFE),
    "a bug": ("broken", "echo new > data"),
    "a crash": ("broken", "kill -SEGV $$"),
    "no fault struck": ("vacuous", "true"),
    "no check ran": ("vacuous", SAFE + r"; printf 'Ran 0 tests in 0.000s\n\nOK\n'"),
    "a run that does not repeat": ("not deterministic", "./dice > next; sync next; mv next data"),
    "an edited bug": ("broken", "echo new > data2"),
}
CHECK = "test -s data -a -s data2"
# The simulator replaces the instruction rdrand only where it finds it in a file.
DICE = r"""#include <stdio.h>
#include <sys/mman.h>
int main(void) {
  char* code = mmap(0, 4096, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  code[0] = 0x0f, code[1] = 0xc7, code[2] = 0xf0, code[3] = 0xc3;
  printf("%d", ((int (*)(void))code)());
}"""
VERDICTS_OF_CODES = {0: "held", 1: "broken", 3: "not deterministic", 4: "vacuous"}


class Front:
    def __init__(self, kind, programs, folder):
        self.kind, self.folder = kind, folder
        self.program = programs / ("../test-bin/gtest-specimens" if kind in ("test", "program") else "keelson-sim")
        self.scenario = {"command": ["--check", CHECK, "--", "sh", "job"], "file": ["my.toml"]}.get(kind, ["situation"])
        (folder / "my.toml").write_text(f'[test]\ncommand = ["sh", "job"]\ncheck = "{CHECK}"\n')
        for name in ("data", "data2"):
            (folder / name).write_text("old")

    def call(self, situation, *arguments, **variables):
        script = SITUATIONS[situation][1]
        (self.folder / "job").write_text(script)
        if "dice" in script and self.kind in ("command", "file"):
            if "rdrand" not in pathlib.Path("/proc/cpuinfo").read_text():
                pytest.skip("this host has no rdrand")
            (self.folder / "dice.c").write_text(DICE)
            run("cc", "dice.c", "-o", "dice", cwd=self.folder)
        return run(self.program, *(arguments or ["--gtest_filter=Fronts.*"]), cwd=self.folder, expect=None,
                   env={**os.environ, "SITUATION": situation, "KEELSON_SEEDS": "12", "KEELSON_OUT": "out", **variables})

    def gate(self, situation):
        """Returns the verdict, and stores a failure."""
        if self.kind != "test":
            scenario = self.scenario if self.kind == "command" else ["--scenario", *self.scenario]
            done = self.call(situation, "gate", "--seeds", "12", "--shrink", "1.5s", "--out", "out", *scenario)
            return VERDICTS_OF_CODES.get(done.returncode, done.output)
        done = self.call(situation)
        said = re.search("^(vacuous|not deterministic):", done.output, re.MULTILINE)
        return "held" if done.returncode == 0 else said[1] if said else "broken"

    def search(self, situation):
        stored = max((self.folder / "out").glob("[!c]*.repro"))
        if self.kind == "test":
            return self.call(situation, KEELSON_REPLAY=str(stored))
        return self.call(situation, "replay", stored, "--search", "1m")


@pytest.fixture(params=["test", "program", *(pytest.param(kind, marks=NEEDS_X86) for kind in ("command", "file"))])
def front(request, programs, tmp_path):
    return Front(request.param, programs, tmp_path)


@pytest.mark.parametrize("situation", list(SITUATIONS)[:-1])
def test_all_fronts_give_one_verdict(front, situation):
    verdict = SITUATIONS[situation][0]
    assert front.gate(situation) == verdict
    if front.kind != "test":
        said = front.call(situation, "run", "--seeds", "12", "--twice", *front.scenario).stdout
        assert said.splitlines()[-1].lower().startswith(verdict), said


def test_a_stored_failure_is_found_after_an_edit_and_not_after_a_fix(front):
    assert front.gate("a bug") == "broken"
    edited = front.search("an edited bug")
    assert edited.returncode == 1 and "still there: found again" in edited.output, edited.output
    fixed = front.search("no bug")
    assert fixed.returncode == 0 and "not found in" in fixed.output, fixed.output


def test_text_json_and_page_have_the_same_needs(programs, tmp_path):
    sim = CommandLine(programs, tmp_path)
    report = json.loads(sim("shrink", "canary", "--seed", "10", "--json").stdout)
    assert (report["shrunk"], [need["kind"] for need in report["needs"]]) == ("fully", ["timing", "input"])
    for form in ("text", "html"):
        sim("show", report["file"], "--format", form, "--out", "shown")
        assert all(need["text"] in (tmp_path / "shown").read_text() for need in report["needs"])


@NEEDS_X86
@pytest.mark.parametrize("flags, faults", [
    ("--faults none", ""),
    ("--faults pause,slow_disk --without pause", "slow_disk"),
    ("--with pause --with slow_disk --without preemption", "bad_clocks pause slow_disk"),
])
def test_flags_select_the_same_faults_for_a_file_and_a_command(programs, tmp_path, flags, faults):
    sim = CommandLine(programs, tmp_path)
    sim.save('[test]\ncommand = "false"\n')
    for scenario in (["my.toml", "--seed", "1"], ["--", "false"]):
        report = json.loads(sim("run", "--json", "--out", "out", *flags.split(), *scenario, expect=1).stdout)
        assert sorted(report["evidence"]["faults"]) == faults.split()
    assert "+" + flags[2:6] in sim("replay", "out/my-1.repro", expect=1).stdout


@NEEDS_X86
@pytest.mark.parametrize("flags, sentence", [
    ("--with pasue", "is 'pause' meant?"), ("--with aws_late", "needs [aws]"), ("--faults a.b", "not a list of faults"),
    ("--without kill", "cannot change a script"),
])
def test_a_wrong_fault_in_a_flag_is_named(programs, tmp_path, flags, sentence):
    sim = CommandLine(programs, tmp_path)
    sim.save(IDLE + 'ready = 80\n[storm]\nscript = ["at 1s: kill n1"]\n')
    assert sentence in sim("run", "my.toml", *flags.split(), expect=2).stderr
