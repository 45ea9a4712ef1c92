"""`--check` cuts the power at every point, and a failure names its cause."""

import re
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine

pytestmark = NEEDS_X86
IS_SAVED = "! grep -q saved || grep -q 1 log"


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    (tmp_path / "old").write_text("1\n")
    return CommandLine(programs, tmp_path)


def search(sim, check, script, *flags, seeds=24, expect=1):
    return sim("run", "--jobs", "1", "--until-failure", "--seeds", str(seeds), *flags, "--check", check,
               "--", "sh", "-c", script, expect=expect).stdout


def test_the_verdict_says_how_much_was_covered(sim):
    script = "echo 1 >$(mktemp -p .); echo 2 >b"
    assert re.search(r"failed at 2 of 7 points.*; about \d+ more seeds", search(sim, "true", script, seeds=2, expect=0))
    assert "at 7 of 7 points, in 28 of 28 combinations" in search(sim, "true", script, seeds=40, expect=0)


def test_a_short_window_after_much_work_is_found(sim):
    script = "for i in $(seq 300); do echo $i; done >log; mv old aside; ln aside old; sync ."
    assert "the power failed after rename" in search(sim, "test -e old", script, "--seed", "1000", seeds=60)


@pytest.mark.parametrize("script, check, moment", [
    (": >v1; : >v2; : >done", "[ ! -e v2 ] || [ -e done ]", "openat v2,"),
    (": >v1; mv v1 v2; : >done", "[ ! -e v2 ] || [ -e done ]", r"rename\w* v1,"),
    ("echo >v1; (echo a; echo b; echo c) >v2", "! grep -q b v2 || grep -q c v2", r"write v2 \(call 2\),")])
def test_the_moment_names_a_file_with_its_digits(sim, script, check, moment):
    assert re.search("the power failed after " + moment, search(sim, check, script, seeds=60))


@pytest.mark.parametrize("script, check, loss, diagnosis", [
    ("echo 1 >new; mv new log", "[ ! -e log ] || [ -s log ]",
     r"log has 0 bytes instead of 2: \w+'s write\(\) wrote it as new, and no fsync",
     "hold with an fsync() after each write. For this run, that of log is enough."),
    ("echo 1 >new; sync new; mv new log; echo saved", IS_SAVED,
     r"log is gone: mv's rename\w*\(\) made it from new, and no sync of its directory",
     "hold with an fsync() of the directory"),
    ("echo 2 >old; sync old", "test -s old", r"old .*(truncated|wrote) it",
     "Syncs are not enough: runs with a sync after every change fail, too. old is overwritten in place")])
def test_a_failed_check_names_its_cause(sim, script, check, loss, diagnosis):
    text = search(sim, check, script)
    assert re.search(loss, text) and diagnosis in text, text


@pytest.mark.parametrize("script", [
    """/usr/bin/python3 -S -c 'import os; open("log", "w").write("1"); print("saved"); os.sync()'""",
    """perl -e 'open F, ">log"; print F 1; close F; print "saved\\n"; sleep 60'""",
    """ruby --disable-gems -e 'File.write("log", "1"); puts "saved"; sleep 60'"""])
def test_a_printed_line_reaches_the_check_at_once(sim, script):
    if not shutil.which(script.split()[0]):
        pytest.skip("the interpreter is not installed")
    assert "the power failed" in search(sim, IS_SAVED, script)


@pytest.mark.parametrize("rest, moment", [("", "6 s after the command had exited"),
                                          ("; sleep 60; sync old", "6 s after the last change")])
def test_the_power_also_fails_when_the_disk_has_moved_on_by_itself(sim, rest, moment):
    assert moment in search(sim, r"! grep -qaP '\x00' old", "echo 2 >>old" + rest, seeds=60)


@pytest.mark.parametrize("script, file, cause", [
    ("mkdir -p a/b; echo 1 >a/b/f; mv a c", "c/b/f", r"has 0 bytes instead of 2: \w+'s write\(\) wrote it as a/b/f"),
    (": >f; ln f g; echo 1 >>f; rm f; mv g h", "h", r"has 0 bytes instead of 2: \w+'s write\(\) wrote it as f"),
    ("echo 2 >old", "old", r"is empty: \w+'s openat\(\) truncated it")])
def test_a_loss_is_traced_to_its_call(sim, script, file, cause):
    text = search(sim, f"[ ! -e {file} ] || [ -s {file} ]", script, seeds=60)
    assert re.search(f"{file} {cause}", text) and text.count("\n") <= 24, text


def test_a_check_that_fails_anyway_blames_no_power_loss(sim):
    text = search(sim, "false", "echo 1 >log")
    assert "even without a power loss" in text and "no fault is to blame" in text


def test_a_command_that_changes_no_file_is_vacuous(sim):
    assert "vacuous: the command changed no file" in search(sim, "true", "cat old", seeds=2, expect=0)


def test_a_flag_chooses_the_file_system(sim):
    script = "echo 2 >new; mv new old"
    search(sim, "test -s old", script, expect=0)
    search(sim, "test -s old", script, "--file-system", "posix")
