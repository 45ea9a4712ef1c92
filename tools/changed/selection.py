"""Chooses the tests and scenarios for a set of changed files."""

import glob
import os
import re
from typing import NamedTuple

from tools.changed.project import Project, Test

# These tests read the whole tree.
ALWAYS = {"house_rules", "mutants_apply"}
SCENARIOS_TARGET = "keelson_storms"
SCENARIO_NAME = re.compile(r'\.name = "(\w+)",\s*\.promise')


class Selection(NamedTuple):
    tests: list[str]
    left_out: list[str]  # They depend on the change too, but the budget is spent.
    scenarios: list[str] | None  # None: no scenario depends on the change. Empty: all of them do.


def select(project: Project, changed: set[str], budget_seconds: float) -> Selection:
    """The change's own tests always run. Other tests that depend on it fill the budget, the closest first."""
    affected = affected_targets(project, changed)
    folders = {os.path.dirname(path) for path in changed}
    own = {name for name in project.tests if name in ALWAYS or is_own_test(project, name, changed)}
    spent = sum(project.tests[name].seconds for name in own)
    names = {os.path.basename(path).removesuffix(".md") for path in changed if not path.endswith((".cc", ".h"))}
    others = [name for name, test in project.tests.items() if name not in own and (
        test.targets & affected or test.files & changed or names_any(project, test, names)
        or (affected and "all" in test.outputs))]
    subjects = {os.path.basename(folder) for folder in folders}

    def rank(name: str) -> tuple[bool, bool, float, str]:
        """C++ tests come first, then those that are named after a changed folder, then the quickest."""
        test = project.tests[name]
        return not test.is_cpp, subjects.isdisjoint(name.split("_")), test.seconds, name

    chosen, left_out = sorted(own), []
    for name in sorted(others, key=rank):
        test = project.tests[name]
        # A C++ test that is not in the schedule counts one second, and takes far less.
        is_cheap = test.is_cpp and test.seconds <= 1
        if is_cheap or (spent + test.seconds <= budget_seconds and "all" not in test.outputs):
            chosen.append(name)
            spent += 0 if is_cheap else test.seconds
        else:
            left_out.append(name)
    return Selection(chosen, left_out, scenarios_of(project, changed) if SCENARIOS_TARGET in affected else None)


def affected_targets(project: Project, changed: set[str]) -> set[str]:
    affected: set[str] = set()
    for path in changed:
        users = {name for name, target in project.targets.items() if path in target.files}
        if not users and not is_script_or_page(project, path):
            users = targets_around(project, path)
        affected |= users
    while users := {name for name, target in project.targets.items() if target.dependencies & affected} - affected:
        affected |= users
    return affected


def is_script_or_page(project: Project, path: str) -> bool:
    return path.endswith((".md", ".py")) or project.sources.text(path).startswith("#!")


def targets_around(project: Project, path: str) -> set[str]:
    """A schema, a build file or a deleted source belongs to the targets of the nearest folder that has any."""
    folder = path
    while folder := os.path.dirname(folder):
        if found := {name for name, target in project.targets.items() if folder in target.folders}:
            return found
    return set(project.targets) if path.startswith("CMake") else set()


def is_own_test(project: Project, name: str, changed: set[str]) -> bool:
    """The test is in the changed folder or in its mirror below tests, or a changed file says "Tested by" it."""
    test = project.tests[name]
    for path in changed:
        if path in test.files and os.path.dirname(path) in test.folders:
            return True
        if test.is_cpp and not is_script_or_page(project, path) and mirror_of(project, path) in test.folders:
            return True
        named = re.findall(r"tests/[\w/]+\.cc", "".join(re.findall(r"Tested by.*", project.sources.text(path))))
        if test.files.intersection(named):
            return True
    return False


def mirror_of(project: Project, path: str) -> str:
    """The nearest folder below tests that mirrors one of the path's folders."""
    folder = os.path.dirname(os.path.join("tests", path))
    while not os.path.isdir(os.path.join(project.root, folder)) and folder:
        folder = os.path.dirname(folder)
    return folder


def names_any(project: Project, test: Test, names: set[str]) -> bool:
    """Returns whether the test's code names one of these files, as it does a page or a script that it checks."""
    return any(re.search(rf"[\"/]{re.escape(name)}(\.md)?\"", project.sources.text(path))
               for name in names for path in test.files)


def scenarios_of(project: Project, changed: set[str]) -> list[str]:
    """The scenarios that a changed file defines, and those that find the planted bugs of a changed folder."""
    folders = {os.path.dirname(path) for path in changed}
    found = set()
    for path in changed:
        if path.startswith("scenarios/node/"):
            found.update(SCENARIO_NAME.findall(project.sources.text(path)))
    for patch in glob.glob("tests/mutants/*.patch", root_dir=project.root):
        text = project.sources.text(patch)
        if folders.intersection(map(os.path.dirname, re.findall(r"^\+\+\+ b/(\S+)", text, re.MULTILINE))):
            found.update(re.findall(r"^# scenario: (\w+)", text, re.MULTILINE))
    return sorted(found - {"canary"})  # The canary always fails.
