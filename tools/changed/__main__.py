"""Builds, tests and lints what differs from a revision, committed or not. tools/test --changed runs this."""

import argparse
import os
import re
import subprocess
import sys

from tools.changed.project import Project
from tools.changed.selection import Selection, select
from tools.changed.sources import changed_files

GATE_TIME = "10s"
VACUOUS = 4  # A gate this short need not reach every path that its scenarios demand.


def build_targets(project: Project, selection: Selection, changed: set[str]) -> list[str]:
    """Returns what the chosen tests run, and whatever compiles a changed source: a benchmark has no test."""
    targets = {name for name, target in project.targets.items()
               if any(path.endswith(".cc") for path in target.files & changed)}
    for name in selection.tests:
        targets |= project.tests[name].targets | project.tests[name].outputs
    return sorted(targets | (set() if selection.scenarios is None else {"keelson-sim"}))


def run_step(title: str, *command: str) -> int:
    print(f"== {title}", flush=True)
    return subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode


def check(selection: Selection, changed: set[str]) -> list[str]:
    """Returns the names of the steps that failed."""
    failed = []
    with subprocess.Popen(["nice", "-n", "10", "tools/lint", "--if-new", *sorted(changed)], text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as lint:
        pattern = "^(" + "|".join(map(re.escape, selection.tests)) + ")$"
        if selection.tests and run_step("tests", "ctest", "--preset", "release", "-R", pattern) != 0:
            failed.append("tests")
        print("== lint", lint.communicate()[0], sep="\n", end="", flush=True)
    if lint.returncode != 0:
        failed.append("lint")
    if selection.scenarios is not None:
        only = [f"--scenario={name}" for name in selection.scenarios]
        if run_step("scenarios", "build/bin/keelson-sim", "gate", "--time", GATE_TIME, "--shrink", "0",
                    "--out", "out/changed", *only) not in (0, VACUOUS):
            failed.append("scenarios")
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/test --changed", description=__doc__)
    parser.add_argument("revision", nargs="?", default="HEAD")
    parser.add_argument("--budget", type=float, default=90, metavar="SECONDS",
                        help="the sum of the tests' times in tests/schedule.cmake (90)")
    parser.add_argument("--list", action="store_true", help="print the choice, and build nothing")
    options = parser.parse_args()
    try:
        changed = changed_files(options.revision)
        if not changed:
            print(f"No file differs from {options.revision}.")
            return 0
        project = Project(os.getcwd())
    except subprocess.CalledProcessError as error:
        print(f"tools/test: {error}", file=sys.stderr)
        return 2
    selection = select(project, changed, options.budget)
    print("tests:", *selection.tests)
    print("scenarios:", *(["none"] if selection.scenarios is None else selection.scenarios or ["all"]))
    print("left to tools/test --all or a larger --budget:", *selection.left_out or ["none"], flush=True)
    if options.list:
        return 0
    targets = build_targets(project, selection, changed)
    if targets and run_step("build", "tools/build", *targets) != 0:
        failed = ["build"]
    else:
        failed = check(selection, changed)
    print(f"FAILED: {', '.join(failed)}" if failed else
          f"Passed: {len(selection.tests)} tests; {len(selection.left_out)} others that depend on the change not run.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
