"""`keelson-sim run -- COMMAND` tests a command without a scenario file, and `--check` cuts the power meanwhile."""

import json
import os
import pathlib
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine
from tests.support import ROOT, commands

pytestmark = NEEDS_X86
EXAMPLES = pathlib.Path(ROOT, "scenarios", "examples", "first")
HAS_COLOUR = ("--check", "grep colour settings.txt")


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    shutil.copytree(EXAMPLES, tmp_path / "shop")
    return CommandLine(programs, tmp_path / "shop")


def report_of(sim, *arguments, seeds=1, expect=0):
    return json.loads(sim("run", "--json", "--jobs", "1", "--seeds", str(seeds), *arguments, expect=expect).stdout)


def first_failure(sim, *arguments):
    return report_of(sim, "--until-failure", *arguments, seeds=1000, expect=1)["failures"][0]


def test_the_command_has_a_private_copy_of_the_folder(sim):
    before = {path: path.read_bytes() for path in sim.folder.iterdir()}
    script = 'grep -q red settings.txt && rm save.sh && echo x >settings.txt && mkdir new && [ "$(id -u)" = "$0" ]'
    report_of(sim, "--", "sh", "-c", script, str(os.geteuid()), seeds=3)
    assert {path: path.read_bytes() for path in sim.folder.iterdir()} == before


@pytest.mark.parametrize("script, message", [
    ("echo broken; exit 3", "the command exited with code 3\n  last lines of the command:\n    broken"),
    ("sleep 100000", "the command did not finish within"),
    ("kill -SEGV $$", "the command exited with code 139")])
def test_a_command_that_does_not_succeed_fails_the_run(sim, script, message):
    failure = first_failure(sim, "--", "sh", "-c", script)
    assert failure["oracle"] == "command" and message in failure["message"]


def test_a_child_may_crash(sim):
    report_of(sim, "--", "sh", "-c", "! sh -c 'kill -ABRT $$'")


@pytest.mark.parametrize("word", ["", "two words", "it's", "a\\n\nb\r", '"$HOME"', "--check", "--", "{{name}}", "é",
                                  "x.toml", "x+antithesis"])
def test_an_argument_reaches_the_command_and_its_repetitions(sim, word):
    script = 'printf "<%s>" "$0" | od -An -tx1 | tr -d " \\n"; exit 1'
    failure = first_failure(sim, "--out", "found", "--", "sh", "-c", script, word)
    printed = f"<{word}>".encode().hex()
    assert printed in failure["message"]
    assert printed in commands.run("sh", "-c", failure["repeat"], cwd=sim.folder, expect=1).stdout
    assert "the same failure as recorded" in sim("replay", "found/keelson-seed-1.repro", expect=1).stdout


def test_only_the_variables_that_find_tools_are_inherited(sim):
    script = '[ "$PYTHONPATH:$SECRET:$GIVEN" = /mine::a=b ]'
    commands.run(sim.program, "run", "--env", "GIVEN=a=b", "--", "sh", "-c", script, cwd=sim.folder,
                 env={**os.environ, "PYTHONPATH": "/mine", "SECRET": "1"})


def test_a_command_that_fails_anyway_gets_the_names_of_the_variables_that_it_lacks(sim, monkeypatch):
    for name in ("SHOP_MODE", "CARGO_REGISTRY_TOKEN", "RUSTFLAGS"):
        monkeypatch.setenv(name, "a-value")
    command = ("--", "sh", "-c", '[ "$SHOP_MODE" = "$RUSTFLAGS" ]')
    [warning] = report_of(sim, *command, expect=1)["warnings"]
    assert "SHOP_MODE" in warning and "CARGO_REGISTRY_TOKEN" in warning and "RUSTFLAGS" not in warning
    report_of(sim, "--env", "SHOP_MODE", *command)


@pytest.mark.parametrize("name, value", [("API_TOKEN", "sesame"), ("db_password", "sesame"),
                                         ("DATABASE", "postgres://me:sesame@db/shop")])
def test_a_secret_reaches_the_command_but_no_file(sim, monkeypatch, name, value):
    text = sim("run", "--out", ".", "--env", f"{name}={value}", "--", "sh", "-c", f"echo got it ${name}; exit 1",
               expect=1).stdout
    assert f"\n    got it ${name}" in text
    assert "sesame" not in text + (sim.folder / "keelson-seed-1.repro").read_text()
    monkeypatch.setenv(name, value)
    assert "the same failure as recorded" in sim("replay", "keelson-seed-1.repro", expect=1).stdout


def test_no_file_is_from_the_future(sim):
    (sim.folder.parent / "beside").touch()
    report_of(sim, "--", "sh", "-c", "touch made; [ made -nt ../beside ]", seeds=8)


def test_a_new_certificate_is_valid(sim):
    commands.run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=shop", "-days", "2",
                 "-keyout", "shop.key", "-out", "shop.crt", cwd=sim.folder)
    report_of(sim, "--", "openssl", "verify", "-CAfile", "shop.crt", "shop.crt", seeds=8)


def test_go_is_told_to_ignore_its_cached_results(sim):
    shutil.copy("/usr/bin/printenv", sim.folder / "go")
    report_of(sim, "--env", "GOFLAGS=-v", "--", "sh", "-c", '[ "$(./go GOFLAGS)" = "-v -count=1" ]')


@pytest.mark.parametrize("flags, faults", [(["--faults", "none"], set()),
                                           (["--without", "preemption", "--with=pause, kill"],
                                            {"bad_clocks", "pause", "kill"}),
                                           (["--faults", "AWS_Outage,Preemption"], {"aws_outage", "preemption"})])
def test_flags_choose_the_faults(sim, flags, faults):
    assert set(report_of(sim, *flags, "--", "true")["evidence"]["faults"]) == faults


@pytest.mark.parametrize("arguments, message", [
    (["--timeout", "soon", "--", "true"], "timeout"),
    (["--with", "paus", "--", "true"], "'paus'"),
    (["--with", "aws_lat", "--", "true"], "'lat'"),
    (["--"], 'a command must follow "--"'),
    (["--", "no-such-program"], "was not found: no-such-program"),
    (["--", "save.sh"], "write ./save.sh"),
    (["--", "ls -l"], "give each argument as a word of its own"),
    (["--", "./settings.txt"], "is not executable"),
    (["--check", "--", "true"], "--check: 1 required"),
    (["--check", "a", "--check=b", "--", "true"], "--check: it is given twice"),
    (["--check", "true", "canary"], "--check: it needs a command"),
    (["canary", "--", "true"], "not expected: canary"),
    (["--env", "NAME", "--", "true"], "--env needs NAME=VALUE"),
    (["--folder", "gone", "--", "true"], "is not a directory"),
    (["--folder", "/tmp", "--", "true"], "work in a folder below it")])
def test_a_wrong_command_line_is_refused(sim, arguments, message):
    assert message in sim("run", *arguments, expect=2).stderr


def test_two_dashes_before_a_scenario_only_end_the_flags(sim):
    assert report_of(sim, "--", "canary", expect=None)["scenario"] == "canary"


@pytest.mark.parametrize("command, reason", [(["/usr/bin/python3", "cache_test.py"], "loaded twice"),
                                             (["./tickets_test"], "10 tickets were drawn")])
def test_a_race_becomes_a_seed_that_always_fails(sim, command, reason):
    commands.run("cc", "-pthread", "tickets_test.c", "-o", "tickets_test", cwd=sim.folder)
    failure = first_failure(sim, "--", *command)
    assert reason in failure["message"]
    seed = str(failure["seed"])
    assert reason in sim("run", "--twice", "--seed", seed, "--", *command, expect=1).stdout
    assert "preemption" in sim("show", "--seed", seed, "--format", "text", "--", *command).stdout


def test_some_seeds_cross_midnight(sim):
    failure = first_failure(sim, "--", "sh", "-c", 'year=$(date +%Y); sleep 0.1; [ "$year" = "$(date +%Y)" ]')
    assert failure["oracle"] == "command"


def test_a_power_loss_finds_the_missing_sync_and_not_its_fix(sim):
    failure = first_failure(sim, *HAS_COLOUR, "--", "./save.sh")
    assert failure["oracle"] == "check" and failure["message"].startswith("the power failed ")
    durable = 'grep -q colour settings.txt && { [ "$KEELSON_FINISHED" = 0 ] || grep -q blue settings.txt; }'
    report = report_of(sim, "--check", durable, "--", "./save_safely.sh", seeds=40)
    assert report["evidence"]["faults"]["crash"] >= 30


@pytest.mark.parametrize("script, expect", [("echo 1 >log; echo saved; sync log .", 1),
                                            ("echo 1 >log; sync log .; echo saved", 0)])
def test_the_check_reads_what_the_command_had_printed(sim, script, expect):
    report_of(sim, "--check", "! grep -q saved || grep -q 1 log", "--", "sh", "-c", script, seeds=60, expect=expect)


def test_a_check_that_fails_anyway_is_told_apart(sim):
    shrunk = sim("shrink", "--seed", "1", "--check", "false", "--", "./save.sh").stdout
    assert "even without a power loss, the check exited with code 1" in shrunk


def test_the_results_of_the_tester_do_not_change_the_run(sim):
    command = ("--", "sh", "-c", "ls -a; exit 1")
    digest = report_of(sim, *command, expect=1)["digest"]
    sim("shrink", "--seed", "1", *command)
    sim("show", "--seed", "1", *command, expect=None)
    assert (sim.folder / "keelson-seed-1.shrunk.repro").exists() and (sim.folder / "keelson-seed-1.html").exists()
    assert report_of(sim, *command, expect=1)["digest"] == digest


def test_a_failure_replays_from_another_folder_and_names_a_changed_file(sim):
    seed = first_failure(sim, "--out", ".", *HAS_COLOUR, "--", "./save.sh")["seed"]
    repro = sim.folder / f"keelson-seed-{seed}.repro"
    assert "the same failure as recorded" in commands.run(sim.program, "replay", repro, cwd="/", expect=1).stdout
    shutil.copy(sim.folder / "save_safely.sh", sim.folder / "save.sh")
    assert "save.sh: was " in sim("replay", repro, expect=None).stderr


def test_a_test_can_use_the_machines_of_its_file(sim):
    sim.save('''[[machine]]
name = "n1"
program = "/bin/busybox"
arguments = ["httpd", "-f", "-h", "/etc"]
ready = 80
[test]
command = "/bin/busybox wget -qO- http://n1/hostname | grep n1"
[storm]
faults = ["bad_clocks"]
''')
    assert "command" in report_of(sim, "my.toml", seeds=2)["evidence"]["promises"]
