"""The stored machine code is what its source gives, and neither can change unnoticed."""
import pathlib
import platform
import shutil
import subprocess

import pytest

TREE = pathlib.Path(__file__).resolve().parents[2]
SOURCES = ["agents/java_places.cc", "sdk/channel_call.h", "sdk/stop_faults.cc", "sdk/voidstar.cc", "vdso/clock_page.h",
           "vdso/vdso.cc", "vdso/vdso.lds"]


@pytest.fixture
def kernel(tmp_path):
    """The folder sim/kernel in a copy of what tools/compile/prebuild reads."""
    for folder in "agents", "prebuilt", "sdk", "vdso":
        shutil.copytree(TREE / "sim/kernel" / folder, tmp_path / "sim/kernel" / folder)
    (tmp_path / "tools/compile").mkdir(parents=True)
    shutil.copy(TREE / "tools/compile/prebuild", tmp_path / "tools/compile")
    return tmp_path / "sim/kernel"


def prebuild(kernel, *flags):
    done = subprocess.run([kernel / "../../tools/compile/prebuild", *flags], capture_output=True, text=True)
    if done.returncode == 77:
        system = platform.freedesktop_os_release().get("VERSION_CODENAME"), platform.machine()
        pytest.skip(done.stderr if system == ("bookworm", "x86_64") else "this host is no Debian 12 on x86-64")
    return done


def check_sources(kernel):
    return subprocess.run(["cmake", "-P", kernel / "prebuilt/check_sources.cmake"], capture_output=True, text=True)


def replace(path, old, new):
    path.write_bytes(path.read_bytes().replace(old, new))


def test_the_stored_files_are_what_their_sources_give():
    done = prebuild(TREE / "sim/kernel", "--check")
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_changed_binary_is_named(kernel):
    replace(kernel / "prebuilt/stop_faults", b"SECONDS", b"MINUTES")
    done = prebuild(kernel, "--check")
    assert done.returncode == 1 and "stop_faults does not match" in done.stdout


@pytest.mark.parametrize("source", SOURCES)
def test_an_edit_stops_the_build_but_other_line_ends_do_not(kernel, source):
    replace(kernel / source, b"\n", b"\r\n")
    assert check_sources(kernel).returncode == 0
    replace(kernel / source, b";", b";;")
    done = check_sources(kernel)
    assert done.returncode != 0 and source in done.stderr and "tools/compile/prebuild" in done.stderr


def test_prebuild_makes_an_edit_take_effect(kernel):
    replace(kernel / "sdk/stop_faults.cc", b"SECONDS", b"MINUTES")
    assert prebuild(kernel).returncode == 0
    assert b"MINUTES" in (kernel / "prebuilt/stop_faults").read_bytes()
    assert check_sources(kernel).returncode == 0
