"""tools/sanitize fails for each kind of report, also from a process whose end nobody looks at."""

import os
import shutil

import pytest

from tests.support import ROOT
from tests.support.commands import run
from tests.support.processes import require_programs

# This stands in for the gate. Its scenarios are bugs of a child process.
GATE = r"""
#include <sys/wait.h>
#include <unistd.h>
#include <cstdio>
#include <string_view>
int main(int count, char** words) {
  if (count == 4) return std::puts("correct\nfreed\noverflow\nassertion\nbroken\nskipped\nunittest\npytest") < 0;
  const std::string_view bug = words[4];
  if (bug == "unittest") return std::puts("Ran 2 tests\n\nOK (skipped=1)") < 0;
  if (bug == "pytest") return std::puts("=== 1 passed, 1 skipped in 0.1s ===") < 0;
  if (fork() != 0) return wait(nullptr) < 0 || bug == "broken" ? 1 : bug == "skipped" ? 77 : 0;
  close(2);
  int* const number = new int(1);
  delete number;
  _exit(bug == "freed" ? *number : bug == "overflow" ? count + 0x7fffffff : bug == "assertion" ? bug[bug.size()] : 0);
}
"""
CHECKS = {"AddressSanitizer": "-fsanitize=address", "UndefinedBehaviorSanitizer": "-fsanitize=undefined",
          "assertions": "-D_GLIBCXX_ASSERTIONS"}


def build(folder, flags):
    require_programs("clang++")
    (folder / "bin").mkdir()
    run("clang++", "-std=c++17", *flags, "-o", folder / "bin/keelson-gate", "-xc++", "-", stdin=GATE)


def sanitize(folder, *words, expect):
    variables = {**os.environ, "TMPDIR": str(folder), "ASAN_OPTIONS": "poison_heap=0", "KEELSON_RELEASED": ""}
    return run(f"{ROOT}/tools/sanitize", "--fuzz-build", folder, "--tsan-build", folder, *words, env=variables,
               expect=expect).output


def test_only_a_step_without_any_report_passes(tmp_path):
    build(tmp_path, CHECKS.values())
    for scenario, verdict in [("correct", "passed"), ("freed", "REPORTED"), ("overflow", "REPORTED"),
                              ("assertion", "REPORTED"), ("broken", "FAILED"), ("skipped", "SKIPPED"),
                              ("unittest", "SKIPPED"), ("pytest", "SKIPPED")]:
        said = sanitize(tmp_path, "scenarios", "--only", scenario, expect=int(verdict != "passed"))
        assert f"scenarios: 1 {verdict}\n" in said
    assert "no step to run" in sanitize(tmp_path, "scenarios", "--only", "misspelt", expect=2)
    assert "KEELSON_RELEASED" in sanitize(tmp_path, "real", expect=2)
    shutil.copy(tmp_path / "bin/keelson-gate", tmp_path / "bin/keelson")
    assert "built without ThreadSanitizer" in sanitize(tmp_path, "threads", expect=2)


@pytest.mark.parametrize("missing", CHECKS)
def test_a_program_that_lacks_a_check_is_refused(tmp_path, missing):
    build(tmp_path, [flag for check, flag in CHECKS.items() if check != missing])
    assert missing in sanitize(tmp_path, "storms", expect=2)
