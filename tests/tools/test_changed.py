"""tools/test --changed and its lists, in a small project with the real scripts, presets and compiler."""

import shutil

import pytest

from tests.support import ROOT
from tests.support.commands import run

# The library `high` uses `low`; `apart` uses neither. Each has a test program in the folder that mirrors it.
FILES = {
    "CMakeLists.txt": """
        cmake_minimum_required(VERSION 3.25)
        project(small CXX)
        option(KEELSON_QUICK "The preset sets it")
        set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
        include_directories(.)
        enable_testing()
        foreach(name low high apart)
          add_subdirectory(lib/${name})
          add_executable(${name}_test tests/lib/${name}/a_test.cc)
          target_link_libraries(${name}_test ${name})
          add_test(NAME ${name}_test COMMAND ${name}_test)
        endforeach()
        target_link_libraries(high low)
        add_library(keelson_storms lib/scenarios.cc)
        target_link_libraries(keelson_storms high)
        add_executable(keelson-sim lib/sim.cc)
        add_executable(server lib/server.cc)
        target_link_libraries(server high)
        foreach(name quick slow)
          add_test(NAME ${name} COMMAND python3 ${PROJECT_SOURCE_DIR}/tests/real/${name}.py $<TARGET_FILE:server>)
        endforeach()
        set_tests_properties(slow low_test PROPERTIES COST 50)
        set_tests_properties(quick PROPERTIES COST 5)
        set_tests_properties(slow PROPERTIES LABELS long)
        """,
    ".gitignore": "/build/\n/out/\n__pycache__/\n",
    "tools/lint": '#!/bin/sh\necho "linted $*"\n! grep -qs LINT "$2"\n',
    "tools/setup": "#!/bin/sh\n",
    "tools/build": "#!/bin/sh\ncmake --preset release && : >build/left_out.txt && cmake --build build -t ${*#-D*=}\n",
    "tools/mutants": "#!/bin/sh\necho all killed\n",
    "lib/low/a.h": "int low();\n",
    "lib/low/a.cc": '#include "lib/low/a.h"\nint low() { return 0; }\n',
    "lib/high/a.cc": '#include "lib/low/a.h"\nint high() { return low(); }\n',
    "lib/apart/a.cc": "int apart() { return 0; }\n",
    "lib/apart/schema.proto": "",
    "lib/scenarios.cc": "",
    "lib/sim.cc": "int main() { return 4; }\n",  # A short gate is often vacuous.
    "lib/server.cc": "int main() {}\n",
    "tests/real/quick.py": 'PAGE = "manual.md"\n',
    "tests/real/slow.py": "import helper\n",
    "tests/real/helper.py": "",
    "tests/mutants/A.patch": "# scenario: storm\n+++ b/lib/high/a.cc\n",
    "manual.md": "",
    "other.md": "",
    "lib/low/script": "#!/bin/sh\n",
    **{f"lib/{name}/CMakeLists.txt": f"add_library({name} a.cc)\n" for name in ("low", "high", "apart")},
    **{f"tests/lib/{name}/a_test.cc": f"int {name}();\nint main() {{ return {name}(); }}\n"
       for name in ("low", "high", "apart")},
}


def git(tree, *arguments):
    run("git", "-c", "user.name=a", "-c", "user.email=a@b.invalid", *arguments, cwd=tree)


@pytest.fixture(scope="module")
def committed(tmp_path_factory):
    tree = tmp_path_factory.mktemp("changed")
    shutil.copytree(f"{ROOT}/tools/changed", tree / "tools/changed")
    for path in ("tools/test", "tools/__init__.py", "CMakePresets.json"):
        shutil.copy(f"{ROOT}/{path}", tree / path)
    for path, text in FILES.items():
        (tree / path).parent.mkdir(parents=True, exist_ok=True)
        (tree / path).write_text(text)
    for name in "lint", "setup", "build", "mutants":
        (tree / "tools" / name).chmod(0o755)
    for command in ("init", "add .", "commit -m first", "tag first"):
        git(tree, *command.split())
    return tree


@pytest.fixture
def tree(committed):
    git(committed, "reset", "--hard", "first")
    git(committed, "clean", "-fd")
    return committed


def check_changes(tree, *arguments, expect=0):
    return run(tree / "tools/test", "--changed", *arguments, expect=expect).output


@pytest.mark.parametrize("path, budget, tests, scenarios, left_out", [
    ("lib/apart/a.cc", 200, "apart_test", "none", "none"),
    ("lib/apart/schema.proto", 200, "apart_test", "none", "none"),
    ("lib/apart/untracked.h", 200, "apart_test", "none", "none"),
    ("lib/high/a.cc", 200, "high_test quick slow", "storm", "none"),
    ("lib/high/a.cc", 10, "high_test quick", "storm", "slow"),
    ("lib/low/a.h", 200, "high_test low_test quick slow", "all", "none"),
    ("lib/low/a.cc", 0, "high_test low_test", "all", "quick slow"),
    ("tests/lib/low/a_test.cc", 0, "low_test", "none", "none"),
    ("tests/real/helper.py", 200, "slow", "none", "none"),
    ("manual.md", 200, "quick", "none", "none"),
    ("lib/low/script", 200, "", "none", "none"),
    ("other.md", 200, "", "none", "none"),
])
def test_the_choice_follows_the_dependencies(tree, path, budget, tests, scenarios, left_out):
    with open(tree / path, "a") as file:
        file.write("\n")
    lines = check_changes(tree, "--list", "--budget", str(budget)).splitlines()
    assert [sorted(line.split(":")[1].split()) for line in lines] == [
        tests.split(), scenarios.split(), left_out.split()]


@pytest.mark.parametrize("text, last_line", [
    ("int low() { return 1 - 1; }", "Passed: 4 tests; 0 others that depend on the change not run."),
    ("int low() { return 1; }", "FAILED: tests"),
    ("int low() { return }", "FAILED: build"),
    ("int low() { return 0; }  // LINT", "FAILED: lint"),
])
def test_a_change_is_built_tested_and_linted(tree, text, last_line):
    (tree / "lib/low/a.cc").write_text(text)
    check = run(tree / "tools/test", "--changed", "--budget", "200", expect=int("FAILED" in last_line))
    assert check.stdout.splitlines()[-1] == last_line
    assert not (tree / "build/bin/apart_test").exists()


def test_a_broken_scenario_fails(tree):
    (tree / "lib/sim.cc").write_text("int main() { return 1; }\n")
    (tree / "lib/scenarios.cc").write_text("\n")
    assert "FAILED: scenarios" in check_changes(tree, expect=1)


def test_commits_count_from_the_revision(tree):
    (tree / "lib/apart/a.cc").write_text("\n")
    git(tree, "commit", "-am", "second")
    assert "No file differs from HEAD" in check_changes(tree)
    assert "tests: apart_test\n" in check_changes(tree, "first", "--list")
    assert "no-such" in check_changes(tree, "no-such", expect=2)


@pytest.mark.parametrize("arguments, count, lint, plants", [
    ("--ci", 4, "--since-release", False), ("--ci --since first", 4, "--since=", False),
    ("--ci --since no-such", 4, "--since-release", False), ("--long", 1, None, True),
    ("--all", 5, "--since-release", True), ("--all --no-mutants", 5, "--since-release", False)])
def test_a_list_is_the_same_whatever_has_changed(tree, arguments, count, lint, plants):
    (tree / "other.md").write_text("changed\n")
    said = run(tree / "tools/test", *arguments.split(), "--gate-time", "0").output
    assert f"100% tests passed out of {count}\n" in said
    assert f"linted {lint}" in said if lint else "linted" not in said
    assert ("planted bugs: all killed" in said) == plants
