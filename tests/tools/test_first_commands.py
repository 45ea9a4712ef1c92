"""tools/setup, tools/build and tools/fuzz, with stand-ins for the package manager and for CMake."""

import json
import os
import pathlib
import re
import runpy
import shutil

import pytest

from tests.support import ROOT
from tests.support.commands import run


class Host:
    """A copy of the scripts, and a PATH that has only common tools and the stand-ins."""

    def __init__(self, folder):
        self.folder = folder
        for name in ("tools/compile", "bin", "build/bin"):
            (folder / name).mkdir(parents=True)
        for path in ("tools/setup", "tools/fuzz", "tools/build", "tools/compile/versions",
                     "tools/compile/compilers.cmake", "CMakeLists.txt"):
            shutil.copy(pathlib.Path(ROOT, path), folder / path)
        for name in ("bash", "python3", "dirname", "readlink", "awk", "grep", "rm", "mkdir", "sort", "head", "git"):
            (folder / "bin" / name).symlink_to(shutil.which(name, path="/usr/bin:/bin"))
        self.cmake("exit 0")
        self.compiler("c++", __GNUC__=16)

    def cmake(self, script, version="4.4.0"):
        self.stand_in("bin/cmake", f'[ "$1" != --version ] || {{ echo "cmake version {version}"; exit; }}\n{script}')

    def compiler(self, name, **macros):
        self.stand_in(f"bin/{name}", "\n".join(f'echo "#define {macro} {value}"' for macro, value in macros.items()))

    def stand_in(self, path, script):
        (self.folder / path).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / path).chmod(0o755)

    def run(self, script, *arguments, expect=0, **variables):
        environment = {"PATH": f"{self.folder}/bin", **variables}
        return run(self.folder / "tools" / script, *arguments, env=environment, expect=expect).output


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


@pytest.mark.parametrize("script", ["setup", "fuzz", "build"])
@pytest.mark.parametrize("cmake, gcc, fault", [
    ("3.25.1", 12, "is CMake 3.25.1"), ("4.3.4", 16, "is CMake 4.3.4"), ("4.10.0", 15, "c++ is GCC 15"),
    (None, 16, "CMake is not installed"), ("4.4.0", None, "c++ is not installed")])
def test_old_tools_are_named_with_the_remedy_before_anything_is_installed(host, script, cmake, gcc, fault):
    host.cmake("exit 1", cmake)
    host.compiler("c++", __GNUC__=gcc)
    for name in [*["cmake"] * (not cmake), *["c++"] * (not gcc)]:
        (host.folder / "bin" / name).unlink()
    for name in "apt-get", "dpkg-query":
        host.stand_in(f"bin/{name}", "echo asked >>asked")
    said = host.run(script, expect=1)
    assert all(words in said for words in (fault, "GCC 16", "CMake 4.4", "tools/compile/toolchain")), said
    assert not (host.folder / "asked").exists()


@pytest.mark.parametrize("how, code", [("CXX=new -m64", 0), ("CXX=clang", 0), ("CXX=old-clang", 1), ("folder", 0),
                                       ("finished programs", 0), ("own programs", 1)])
def test_setup_checks_only_the_compiler_that_a_build_would_use(host, how, code):
    host.compiler("c++", __GNUC__=12)
    host.compiler("new", __GNUC__=17)
    host.compiler("clang", __GNUC__=4, __clang_major__=22)
    host.compiler("old-clang", __GNUC__=4, __clang_major__=14)
    if how in ("folder", "own programs"):
        chosen = host.folder / "bin" / ("new" if how == "folder" else "c++")
        (host.folder / "build/CMakeCache.txt").write_text(f"CMAKE_CXX_COMPILER:FILEPATH={chosen}\n")
    if how.endswith("programs"):
        host.stand_in("build/bin/keelson-sim", "exit 0")
    host.run("setup", expect=code, **({"CXX": how[4:]} if how.startswith("CXX=") else {}))


def test_without_apt_cmake_decides_what_is_missing(host):
    assert "CMake will name what is missing" in host.run("setup", "--tests")


@pytest.mark.parametrize("package, is_offered, code, words", [
    ("awscli", False, 0, "left out awscli"), ("awscli", True, 1, "missing: awscli"),
    ("libfmt-dev", False, 1, "missing: libfmt-dev")])
def test_only_an_optional_package_that_is_not_offered_is_left_out(host, package, is_offered, code, words):
    host.stand_in("bin/npm", r'''for each; do case $each in *@*) folder=$3/node_modules/${each%@*}; mkdir -p "$folder"
        echo "\"version\": \"${each##*@}\"" >"$folder/package.json";; esac; done''')
    wanted = host.run("setup", "--all").splitlines()[0].split("are: ")[1].split()
    host.stand_in("bin/dpkg-query", "\n".join(f"echo ii {each}" for each in wanted if each != package))
    host.stand_in("bin/apt-cache", f'case $2 in cmake|{package if is_offered else "cmake"}) echo "$2 | 1";; esac')
    host.stand_in("bin/apt-get", "exit 9")
    assert words in host.run("setup", "--all", "--check", expect=code)


@pytest.mark.parametrize("arguments, program", [
    ("", "keelson-gate"), ("--scenario pause --time 5s", "keelson-gate"), ("--scenario=MY.TOML", "keelson-sim"),
    ("--scenario compose.yml", "keelson-sim"), ("--regressions stored", "keelson-sim"),
    ("--scenario aws_referee", "keelson-sim")])
def test_fuzz_builds_the_smallest_program_that_will_do(host, arguments, program):
    host.cmake('echo "$@"')
    host.stand_in(f"build/bin/{program}", "exit 0")
    said = host.run("fuzz", *arguments.split())
    assert f"--target {program}\n" in said and said.splitlines()[-1].startswith("HELD")


def test_fuzz_goes_on_with_new_seeds_only_after_a_run_that_held(host):
    def base_of(code, *arguments):
        host.stand_in("build/bin/keelson-gate", f'echo "$@"; exit {code}')
        return re.findall(r"--base (\S+)", host.run("fuzz", *arguments, expect=code))

    assert [base_of(code) for code in (0, 1, 0, 0)] == [[], ["keelson-2"], ["keelson-2"], ["keelson-3"]]
    assert base_of(0, "--base", "mine") == ["mine"] and base_of(0, "--shard", "1/2") == []


def test_a_failed_build_shows_the_compilers_message(host):
    host.cmake('[ "$1" = --preset ] || { echo "[1/2] Building a.o"; echo "a.cc:1: error"; exit 1; }')
    assert host.run("build", expect=1) == "a.cc:1: error\n"


@pytest.mark.parametrize("before, edited, pulled, after", [
    ([], [], [], []), ([], [3], [], [3]), ([3], [], [], [3]), ([3, 4], [3, 5], [], [4, 3, 5]), ([1], [2], [3], [1, 2]),
    (range(16), [19], [], [*range(1, 16), 19]), ([3], range(17), [], [])])
def test_the_files_that_were_edited_last_are_compiled_alone(host, before, edited, pulled, after):
    host.cmake('[ "$1" != --preset ] || echo "$3" >&2')
    sources = [host.folder / f"{number}.cc" for number in range(20)]
    (host.folder / "build/units.txt").write_text(";".join(map(str, sources)) + "\n/deleted.cc\n")
    (host.folder / "build/CMakeCache.txt").write_text("KEELSON_ALONE:STRING=" + ";".join(f"{n}.cc" for n in before))
    for path, time in [*((each, 1) for each in sources), (host.folder / "build/private_names.checked", 2),
                       *((sources[number], 3) for number in [*edited, *pulled])]:
        path.touch()
        os.utime(path, (time, time))
    for command in ("init", f"add {' '.join(f'{number}.cc' for number in pulled)}", "commit -m a") if pulled else ():
        run("git", "-c", "user.name=a", "-c", "user.email=a@b.invalid", *command.split(), cwd=host.folder)
    assert host.run("build") == "-DKEELSON_ALONE=" + ";".join(f"{number}.cc" for number in after) + "\n"


@pytest.mark.parametrize("took, jobs, elapsed, words", [
    ({}, 1, 99, ""), ({"small": 10}, 1, 10, ""), ({"small": 60}, 1, 60, ", about 20 minutes left"),
    ({"large": 60}, 1, 60, ", about a minute left"), ({"small": 60}, 2, 150, ", about 8 minutes left")])
def test_the_build_weighs_its_estimate_by_the_size_of_the_steps(took, jobs, elapsed, words):
    weights = {"small": 1, "large": 10, "other": 10}
    assert runpy.run_path(f"{ROOT}/tools/build")["time_left"](weights, took, jobs, elapsed) == words


def test_keelson_gate_has_the_storms_of_keelson_sim(programs):
    def storms_of(program):
        report = run(programs / program, "run", "replaced_leader", "--json").stdout
        listed = [line for line in run(programs / program, "list").stdout.splitlines() if not line.startswith("aws_")]
        return listed, json.loads(report)["digest"]

    assert storms_of("keelson-gate") == storms_of("keelson-sim")
