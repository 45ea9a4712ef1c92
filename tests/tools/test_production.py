"""tools/production with the real preset, flags and compiler. A few lines stand in for the node."""

import pathlib
import shutil
import signal

import pytest

from tests.support import ROOT
from tests.support.commands import run

FILES = {
    "tools/setup": "#!/bin/sh\n",
    "CMakeLists.txt": """
        cmake_minimum_required(VERSION 3.25)
        project(small LANGUAGES CXX)
        set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
        set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
        set(KEELSON_LEVEL_OF_USER -O2)
        add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
        if(KEELSON_HARDEN)
          include(tools/compile/hardening.cmake)
        endif()
        foreach(part ccache levels profile)
          include(tools/compile/${part}.cmake)
        endforeach()
        add_subdirectory(sim)
        link_libraries(small)
        add_executable(keelson main.cc)
        add_executable(keelson-training EXCLUDE_FROM_ALL main.cc)
        target_link_options(keelson-training PRIVATE -fprofile-arcs)
        add_executable(keelson-sim main.cc)
        add_custom_target(keelson-package-files DEPENDS keelson)
        foreach(program keelson keelson-sim)
          install(TARGETS ${program} COMPONENT ${program})
        endforeach()
        set(CPACK_GENERATOR DEB)
        set(CPACK_PACKAGE_CONTACT nobody)
        set(CPACK_DEB_COMPONENT_INSTALL ON)
        set(CPACK_DEBIAN_DEBUGINFO_PACKAGE ON)
        include(CPack)
    """,
    "sim/CMakeLists.txt": "add_library(small world.cc)\nkeelson_use_level(small hot)\n",
    "sim/world.cc": """
        #include <array>
        #include <cstdio>
        #include <cstring>
        int serve(char bug, int size) {
          std::array<char, 8> bytes = {};
          char* volatile hidden = bytes.data();
          if (bug == 'i') bytes[size] = 1;
          if (bug == 'c') std::memset(bytes.data(), 1, size);
          if (bug == 's') std::memset(hidden, 1, size);
          return std::fputs(hidden, stdout) < 0;
        }
    """,
    "main.cc": """
        int serve(char bug, int size);
        int main(int count, char** words) { return serve(count > 1 ? words[1][0] : 0, 8 * count); }
    """,
}


def make_project(folder):
    shutil.copytree(f"{ROOT}/tools/compile", folder / "tools/compile")
    for path in ("tools/build", "tools/production", "CMakePresets.json"):
        shutil.copy(pathlib.Path(ROOT, path), folder / path)
    for path, text in FILES.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)
    (folder / "tools/setup").chmod(0o755)
    return folder


def build(project, *flags):
    built = run("env", "CXX=g++", f"CCACHE_DIR={project}/cache", project / "tools/production", *flags, "keelson")
    assert "warning" not in built.output
    return project / "build-production/bin/keelson"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    return build(make_project(tmp_path_factory.mktemp("first")))


@pytest.mark.parametrize("bug, words", [
    ("index", "Assertion"), ("copy", "buffer overflow detected"), ("stack", "stack smashing detected")])
def test_an_overflow_ends_the_program(program, bug, words):
    assert words in run(program, bug, expect=-signal.SIGABRT).stderr


def test_the_bytes_depend_on_the_profile_and_not_on_the_folder_or_earlier_builds(program, tmp_path):
    project = make_project(tmp_path / "another folder")
    assert build(project, "--no-profile").read_bytes() != program.read_bytes()
    assert build(project).read_bytes() == program.read_bytes()
    assert b".gcda" not in program.read_bytes()


UNEQUAL_RUNS = """
    #include <cstdlib>
    #include <cstring>
    int serve(char bug, int size);
    int main() { return serve(std::strstr(std::getenv("GCOV_PREFIX"), "/again") ? 'i' : 0, 7); }
"""


@pytest.mark.parametrize("source, words", [("int main() { return 1; }", "have failed"), (UNEQUAL_RUNS, "differ")],
                         ids=["failed", "unequal"])
def test_a_bad_training_leaves_no_program_and_no_older_package(tmp_path, source, words):
    (make_project(tmp_path) / "main.cc").write_text(source)
    older = tmp_path / "build-production/keelson_1.deb"
    older.parent.mkdir()
    older.touch()
    assert words in run("env", "CXX=g++", tmp_path / "tools/production", "keelson", expect=1).stderr
    assert not (tmp_path / "build-production/bin/keelson").exists() and not older.exists()


def test_a_misspelt_target_is_refused_before_the_first_pass(tmp_path):
    refusal = run(make_project(tmp_path) / "tools/production", "keelsno", expect=2)
    assert "unknown target 'keelsno'" in refusal.stderr and "counters" not in refusal.stdout


def test_the_node_alone_gets_its_package_and_needs_no_tester(tmp_path):
    built = run("env", "CXX=g++", make_project(tmp_path) / "tools/production", "--node")
    folder = tmp_path / "build-production"
    assert "counters" not in built.stdout and [each.name for each in (folder / "bin").iterdir()] == ["keelson"]
    assert sorted(each.name.split("Linux-")[1] for each in folder.glob("*deb")) == [
        "keelson-dbgsym.ddeb", "keelson.deb"]
    assert "usage" in run(tmp_path / "tools/production", "--node", "keelson", expect=2).stderr
