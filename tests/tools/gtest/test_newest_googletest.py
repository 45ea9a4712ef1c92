"""The macros work with the newest GoogleTest of conda-forge, and not only with the one that Debian has.

KEELSON_GOOGLETEST may name the prefix of another release.
"""

import os
import pathlib
import re
import shutil

import pytest

from tests.support.commands import run

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
SPECIMENS = ["specimens.cc", "situations.cc", "fixture_specimens.cc", "settings_specimens.cc", "habit_specimens.cc"]
LIBRARIES = "gmock gtest rapidcheck pugixml boost_json boost_context fmt xxhash dl".split()
# These tests depend on how GoogleTest registers tests, reports results and verifies mocks.
TESTS = {
    "test_macros.py": "own_fixture or unmet_mock or threads_and_children or its_client or existing_fixture or "
                      "correct_tests or without_a_verdict or (is_shrunk and (Expect or Exception)) or steps_of_a_suite",
    "test_instances.py": "own_verdict or only_the_simulated",
}


@pytest.fixture(name="googletest", scope="module")
def newest_googletest(tmp_path_factory):
    if given := os.environ.get("KEELSON_GOOGLETEST"):
        return pathlib.Path(given).resolve()
    if not shutil.which("micromamba"):
        pytest.skip("micromamba is not installed")
    prefix = tmp_path_factory.mktemp("googletest") / "prefix"
    run("micromamba", "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--no-deps",
        "--prefix", prefix, "gtest", "gmock")
    return prefix


@pytest.fixture(name="rebuilt", scope="module")
def programs_with_rebuilt_specimens(programs, googletest, tmp_path_factory):
    """Returns a folder like `programs`, whose specimens have that GoogleTest."""
    build, folder = programs.parent, tmp_path_factory.mktemp("build")
    for name in "bin", "test-bin":
        (folder / name).mkdir()
    (folder / "bin/keelson-gate").symlink_to(programs / "keelson-gate")
    (folder / "all.cc").write_text("".join(f'#include "{HERE / each}"\n' for each in SPECIMENS))
    [compiler] = re.findall(r"^CMAKE_CXX_COMPILER:\w+=(.*)", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    archives = [each for each in build.rglob("libkeelson_*.a") if not each.is_relative_to(build / "tests")]
    specimens = folder / "test-bin/gtest-specimens"
    run(compiler, "-std=c++23", "-Wall", "-Wextra", "-Werror", "-isystem", googletest / "include", f"-I{ROOT}",
        f"-I{build}/generated", folder / "all.cc", "-o", specimens, "-Wl,--strip-debug,--start-group", *archives,
        "-Wl,--end-group", f"-L{googletest}/lib", f"-Wl,-rpath,{googletest}/lib", *(f"-l{each}" for each in LIBRARIES))
    return folder / "bin"


@pytest.mark.parametrize("file", TESTS)
def test_the_tests_of_the_macros_pass(rebuilt, file):
    run(ROOT / "tools/pytest", HERE / file, f"--programs={rebuilt}", "-k", TESTS[file])
