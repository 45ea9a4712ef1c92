"""tools/setup, tools/build and tools/fuzz, with stand-ins for the package manager and for CMake."""

import json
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
        for name in ("tools", "bin", "build/bin"):
            (folder / name).mkdir(parents=True)
        for name in ("setup", "fuzz", "build"):
            shutil.copy(pathlib.Path(ROOT, "tools", name), folder / "tools")
        for name in ("bash", "python3", "dirname", "readlink", "awk", "grep", "rm", "mkdir"):
            (folder / "bin" / name).symlink_to(shutil.which(name, path="/usr/bin:/bin"))

    def stand_in(self, path, script):
        (self.folder / path).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / path).chmod(0o755)

    def run(self, script, *arguments, expect=0):
        return run(self.folder / "tools" / script, *arguments, env={"PATH": f"{self.folder}/bin"}, expect=expect).output


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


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
    host.stand_in("bin/cmake", 'echo "$@"')
    host.stand_in(f"build/bin/{program}", "exit 0")
    said = host.run("fuzz", *arguments.split())
    assert f"--target {program}\n" in said and said.splitlines()[-1].startswith("HELD")


def test_fuzz_goes_on_with_new_seeds_only_after_a_run_that_held(host):
    def base_of(code, *arguments):
        host.stand_in("build/bin/keelson-gate", f'echo "$@"; exit {code}')
        return re.findall(r"--base (\S+)", host.run("fuzz", *arguments, expect=code))

    host.stand_in("bin/cmake", "exit 0")
    assert [base_of(code) for code in (0, 1, 0, 0)] == [[], ["keelson-2"], ["keelson-2"], ["keelson-3"]]
    assert base_of(0, "--base", "mine") == ["mine"] and base_of(0, "--shard", "1/2") == []


def test_a_failed_build_shows_the_compilers_message(host):
    host.stand_in("bin/cmake", '[ "$1" = --preset ] || { echo "[1/2] Building a.o"; echo "a.cc:1: error"; exit 1; }')
    assert host.run("build", expect=1) == "a.cc:1: error\n"


@pytest.mark.parametrize("took, jobs, elapsed, words", [
    ({}, 1, 99, ""), ({"small": 10}, 1, 10, ""), ({"small": 60}, 1, 60, ", about 20 minutes left"),
    ({"large": 60}, 1, 60, ", about a minute left"), ({"small": 60}, 2, 150, ", about 8 minutes left")])
def test_the_build_weighs_its_estimate_by_the_size_of_the_steps(took, jobs, elapsed, words):
    weights = {"small": 1, "large": 10, "other": 10}
    assert runpy.run_path(f"{ROOT}/tools/build")["time_left"](weights, took, jobs, elapsed) == words


def test_keelson_gate_has_the_storms_of_keelson_sim(programs):
    def storms_of(program):
        reports = (run(programs / program, "run", name, "--json").stdout for name in ("replaced_leader", "aws_referee"))
        listed = [line for line in run(programs / program, "list").stdout.splitlines() if not line.startswith("aws_")]
        return listed, [json.loads(report)["digest"] for report in reports]

    assert storms_of("keelson-gate") == storms_of("keelson-sim")
