"""A plain CMake configuration is optimised, and keeps the user's flags and launcher."""

import json
import os
import re

import pytest

from tests.support import ROOT
from tests.support.commands import run


def configure(folder, *options, **variables):
    """Returns the command that compiles each of three libraries."""
    clean = {name: value for name, value in os.environ.items() if not name.startswith(("CXXFLAGS", "CMAKE_"))}
    run("cmake", "-S", ROOT, "-B", folder, "-DKEELSON_TESTS=OFF", *options, env={**clean, **variables})
    commands = [each["command"] for each in json.loads((folder / "compile_commands.json").read_text())]
    return [next(each for each in commands if f"/keelson_{name}.dir/" in each) for name in ("sim", "main", "kv_proto")]


@pytest.mark.parametrize("options, variables, levels", [
    ([], {}, "221"),
    (["-DKEELSON_QUICK=ON"], {}, "2g0"),
    (["-DKEELSON_QUICK=ON"], {"CXXFLAGS": "-O3"}, "333"),
    ([], {"CXXFLAGS": "-Os"}, "sss"),
    (["-DCMAKE_CXX_FLAGS_RELEASE=-O3 -DNDEBUG"], {}, "333"),
    ([], {"CMAKE_BUILD_TYPE": "Debug"}, "000")])
def test_the_levels_are_ours_unless_the_user_names_one(tmp_path, options, variables, levels):
    for again in (options, []):
        commands = configure(tmp_path, *again, **variables)
        assert "".join(["0", *re.findall(r" -O(\S)", each)][-1] for each in commands) == levels


def test_the_users_launcher_is_kept(tmp_path):
    configure(tmp_path, "-GNinja", "-DCMAKE_CXX_COMPILER_LAUNCHER=nice")
    commands = run("ninja", "-C", tmp_path, "-t", "commands", "keelson_base").stdout
    assert "\nnice " in commands and "CCACHE_" not in commands


def test_a_check_names_its_file_from_the_top_of_the_tree(programs):
    names = re.findall(rb"\0([\w./-]*core/runtime/fiber\.cc)\0", (programs / "keelson-gate").read_bytes())
    assert set(names) == {b"core/runtime/fiber.cc"}


@pytest.mark.parametrize("name, folder", [("keelson", "lib/keelson"), ("keelson-sim", "lib/keelson-sim"),
                                          ("keelson-gate", None)])
def test_a_program_names_no_folder_of_the_compiler(programs, name, folder):
    paths = re.findall(r"\(R(?:UN)?PATH\).*\[(.*)\]", run("readelf", "--dynamic", programs / name).stdout)
    assert paths == ([f"$ORIGIN/../{folder}:/usr/{folder}"] if folder else [])
