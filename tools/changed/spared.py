"""Prints the tests that CI leaves out after the changes since a revision, one on each line.

tools/test --all --since runs this. selection.py guesses which tests matter most, and may miss many. This module has
only two rules. Some tests do not use pages or the node, so a change of nothing else cannot reach them. And a few long
tests run only when their subject has changed. A release runs all.
"""

import glob
import os
import re
import sys

from tools.changed.project import Project, Test
from tools.changed.selection import ALWAYS, SCENARIO_NAME
from tools.changed.sources import changed_files

PLANTED_BUGS = "tools/mutants"  # This line is printed if the planted bugs are spared too.
NAME_OF_BASE = ".ci/passed"  # This file names the revision, so it always differs from that.

PAGE = re.compile(r"docs/.*|(.*/)?README\.md")
NAMES_PAGE = re.compile(r"\.md\b|\bdocs\b|README")

# These folders hold the node, its storms and their tests. The tester shares the five folders of core that are excepted.
NODE = re.compile(r"(core/(?!(base|runtime|digest|http|aws_faults)/)|admin/|scenarios/node/"
                  r"|tests/(core|admin|real|conditions|golden|mutants|regressions|scenarios/node)/).*")
BUILD_FILE = re.compile(r".*(CMakeLists\.txt|\.cmake)")
# The tests of these folders give the tester other people's programs. So do those of tests/tools that need x86-64.
TESTER_FOLDERS = ("tests/scenarios/programs", "tests/scenarios/compose", "tests/sim/kernel")
# Some of them run the node too: as a program, as the simulated AWS, or in a scenario. {} stands for the scenarios.
NAMES_NODE = (r'(?i)(?<![a-z])aws|localstack|minio|"keelson"|keelson(\.toml|ctl|-gate)|balancers'
              r'|"cluster"|\[cluster\]|\b(core|admin|scenarios/node)/|tests/regressions'
              r"|\b(run|gate|replay|shrink|show|scenario)\W{{1,6}}({})\b")
TEST_FUNCTION = re.compile(r"^(@pytest\.mark|def test_).*\n(([ \t].*)?\n)*", re.MULTILINE)

# A change of another file can break these tests too, but quicker ones run the same code.
PACKAGING = rf"tools/package/.*|tools/(setup|production)|CMakePresets\.json|{BUILD_FILE.pattern}"
SUBJECTS = {
    "package_(archive|debian|image)": rf"{PACKAGING}|docs/testing/install\.md|docs/node/(run|first-requests)\.md",
    "package_tutorial": rf"{PACKAGING}|README\.md|docs/testing/(cluster|library.*)\.md|scenarios/(base|examples)/.*",
    "real_console_.*": r"admin/.*",
    "planted_bugs": r"sim/.*",
    PLANTED_BUGS: r"tools/mutants|tests/mutants/.*",
}


def may_read_pages(project: Project, name: str) -> bool:
    """The packages contain the manual."""
    texts = map(project.sources.text, project.tests[name].files)
    return name.startswith("package_") or any(map(NAMES_PAGE.search, texts))


def own_code(project: Project, test: Test) -> str:
    """Leaves out the tests of imported files, and tests/support, which starts no node unless a test asks for one."""
    return "".join(project.sources.text(path) if path == test.script else
                   TEST_FUNCTION.sub("", project.sources.text(path))
                   for path in test.files if not path.startswith("tests/support/"))


def tests_without_node(project: Project) -> set[str]:
    rows = glob.glob("scenarios/node/**/*.cc", root_dir=project.root, recursive=True)
    scenarios = {"storm", *(name for path in rows for name in SCENARIO_NAME.findall(project.sources.text(path)))}
    names_node = re.compile(NAMES_NODE.format("|".join(scenarios)))

    def is_of_tester(script: str) -> bool:
        return script.startswith(TESTER_FOLDERS) or (
            os.path.dirname(script) == "tests/tools" and "\npytestmark = NEEDS_X86" in project.sources.text(script))

    return {name for name, test in project.tests.items()
            if is_of_tester(test.script) and not names_node.search(own_code(project, test))}


def tests_out_of_reach(project: Project, changed: set[str]) -> list[str]:
    pages = set(filter(PAGE.fullmatch, changed))
    of_node = {path for path in changed - pages if NODE.fullmatch(path) and not BUILD_FILE.fullmatch(path)}
    if changed != pages | of_node:
        return []
    spared = [name for name in sorted(tests_without_node(project) if of_node else project.tests)
              if (files := project.tests[name].files) and not files & changed and name not in ALWAYS
              and not (pages and may_read_pages(project, name))]
    return spared if of_node else [*spared, PLANTED_BUGS]


def tests_of_other_subjects(project: Project, changed: set[str]) -> list[str]:
    own_files = {PLANTED_BUGS: set[str](), **{name: test.files for name, test in project.tests.items()}}
    return [name for tests, subject in SUBJECTS.items() for name, files in own_files.items()
            if re.fullmatch(tests, name) and not files & changed
            and not any(re.fullmatch(subject, path) for path in changed)]


def spared_tests(project: Project, changed: set[str]) -> list[str]:
    """Spares nothing if nothing has changed, because a second run of one commit is meant to test it again."""
    changed = changed - {NAME_OF_BASE}
    if not changed:
        return []
    return sorted({*tests_out_of_reach(project, changed), *tests_of_other_subjects(project, changed)})


if __name__ == "__main__":
    for line in spared_tests(Project(os.getcwd()), changed_files(sys.argv[1])):
        print(line)
