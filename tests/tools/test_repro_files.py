"""A .repro file means the tree that it lies in, and outputs work where a file cannot be opened anew."""

import re
import shutil
import socket
import subprocess

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine

pytestmark = NEEDS_X86
COMMAND = ["--", "sh", "test.sh"]
OLD_EXAMPLES = "scenarios/programs"


def record(programs, tree, scenario, out):
    tree.mkdir(parents=True)
    (tree / "test.sh").write_text("echo wrong total; exit 1\n")
    (tree / "my.toml").write_text('[test]\ncommand = "sh test.sh"\n')
    CommandLine(programs, tree)("run", "--jobs", "1", "--out", out, *scenario, expect=1)
    return next((tree / out).glob("*.repro")).resolve()


@pytest.mark.parametrize("scenario", [COMMAND, ["--", "sh", "TREE/test.sh"], ["--folder", "TREE", *COMMAND],
                                      ["my.toml"], ["TREE/my.toml"]], ids=" ".join)
@pytest.mark.parametrize("out, kept_in", [(".", "."), ("found", "found"), (".", "checks/stored"), ("out/gate", "."),
                                          ("../found", ".")])
def test_a_file_tests_the_checkout_that_it_lies_in(programs, tmp_path, scenario, out, kept_in):
    first, second = tmp_path / "app", tmp_path / "app branch"
    repro = record(programs, first, [word.replace("TREE", str(first)) for word in scenario], out)
    shutil.copytree(first, second)
    (second / kept_in).mkdir(parents=True, exist_ok=True)
    copy = shutil.copy(repro, second / kept_in / "kept.repro")
    (first / "test.sh").write_text("exit 0\n")
    assert "the same failure as recorded" in CommandLine(programs, first)("replay", copy, expect=1).stdout


@pytest.mark.parametrize("scenario", [COMMAND, ["canary", "--seed", "10"]], ids=" ".join)
def test_a_traced_run_writes_its_file_too(programs, tmp_path, scenario):
    repro = record(programs, tmp_path / "app", ["--trace", str(tmp_path / "trace"), *scenario], "found")
    assert "the same failure as recorded" in CommandLine(programs, tmp_path)("replay", repro, expect=1).stdout


def test_a_file_of_the_last_release_does_so_too(programs, tmp_path):
    repro = record(programs, tmp_path / "app", COMMAND, "found")
    repro.write_text(re.sub(r"(rules|landmark): .*\n", "", repro.read_text()).replace(": ..\n", ": ../../app\n"))
    second = shutil.copytree(tmp_path / "app", tmp_path / "branch")
    (tmp_path / "app/test.sh").write_text("exit 0\n")
    CommandLine(programs, second)("replay", f"found/{repro.name}", expect=1)


@pytest.mark.parametrize("named", [f"{OLD_EXAMPLES}/my.toml", f"TREE/{OLD_EXAMPLES}/my.toml"])
@pytest.mark.parametrize("kept_in", ["app/found", "app/checks/stored", "copy/found"])
def test_a_file_finds_an_example_that_it_names_by_its_old_path(programs, tmp_path, named, kept_in):
    tree = tmp_path / "app"
    (tree / OLD_EXAMPLES).mkdir(parents=True)
    (tree / OLD_EXAMPLES / "my.toml").write_text('[test]\ncommand = "false"\n')
    CommandLine(programs, tree)("run", "--jobs", "1", "--out", "found", named.replace("TREE", str(tree)), expect=1)
    text = next((tree / "found").glob("*.repro")).read_text()
    (tree / OLD_EXAMPLES).rename(tree / "scenarios/examples")
    if kept_in.startswith("copy"):
        tree.rename(tmp_path / "copy")
    (tmp_path / kept_in).mkdir(parents=True, exist_ok=True)
    (tmp_path / kept_in / "kept.repro").write_text(text)
    replay = CommandLine(programs, tmp_path)("replay", f"{kept_in}/kept.repro", expect=1)
    assert "the same failure as recorded" in replay.stdout


def test_a_file_beside_its_folder_does_not_test_the_folder_above(programs, tmp_path):
    repro = record(programs, tmp_path / "app", COMMAND, "../found")
    for name in ("test.sh", "my.toml"):
        (tmp_path / name).write_text("")
    CommandLine(programs, tmp_path)("replay", repro, expect=1)


@pytest.mark.parametrize("arguments, expected", [
    ("show --format text", b"giver > left"), ("show --out /dev/stdout", b"<html"),
    ("run --trace /dev/stdout", b"giver net"), ("replay --trace -", b"giver net"),
    ("run --junit /dev/stdout", b"<testsuite"), ("shrink --json --out /dev/stdout", b"keelson-repro")])
def test_the_standard_output_may_be_a_socket(programs, tmp_path, arguments, expected):
    ours, theirs = socket.socketpair()
    with ours, subprocess.Popen([programs / "keelson-sim", *arguments.split(), "canary", "--seed", "10"],
                                stdout=theirs, cwd=tmp_path), ours.makefile("rb") as output:
        theirs.close()
        assert expected in output.read()
