"""Flags and files that choose the cluster, the parts and the faults of the scenario `storm`."""

import json
import pathlib
import re
import shlex

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support.commands import run

EXAMPLE = pathlib.Path(__file__).parents[2] / "scenarios/examples/cluster/replaced-leader.toml"
EXAMPLE_FLAGS = ["--voters", "5", "--parts", "sqs_fifo",
                 "--script", "at 1s: freeze_clock leader for 1.5s; 0s later: isolate same for 2s"]


@pytest.fixture
def gate(programs, tmp_path):
    return lambda *words, expect=0: run(programs / "keelson-gate", *words, cwd=tmp_path, expect=expect)


def test_a_replaced_leader_answers_503(gate):
    text = gate("run", "storm", *EXAMPLE_FLAGS, "--verbose").stdout
    assert re.search(r"0 of them got 200, and [1-9]\d* got 503", text) and "five_voters (1)" in text, text


@NEEDS_X86
def test_a_file_gives_the_run_of_its_flags(gate, programs, tmp_path):
    file = tmp_path / "odd name.TOML"
    file.write_text("\ufeff" + EXAMPLE.read_text().replace("sqs_fifo", " SQS_FIFO"), newline="\r\n")
    of_flags = json.loads(gate("run", "storm", *EXAMPLE_FLAGS, "--json").stdout)
    for program in "keelson-sim", "keelson-gate":
        assert json.loads(run(programs / program, "run", file, "--json").stdout)["digest"] == of_flags["digest"]
    assert of_flags["scenario"] in gate("gate", file, "--seeds", "1", "--shrink", "0", "--verbose").stdout


@NEEDS_X86
@pytest.mark.parametrize("name, text, words", [
    ("my.toml", "[[machine]]", "need keelson-sim"), ("compose.yaml", "services:", "need keelson-sim"),
    ("my.toml", "\n[cluster", "my.toml, line 2"), ("my.toml", "[cluster]\nvoter = 3", "is 'voters' meant?"),
    ("other.toml", "", "other.toml"),
])
def test_keelson_gate_says_why_it_cannot_run_a_file(gate, tmp_path, name, text, words):
    if text:
        (tmp_path / name).write_text(text)
    for command in "run", "gate":
        assert words in gate(command, name, expect=2).stderr


@pytest.mark.parametrize("command", ["run", "gate", "replay", "files"])
def test_keelson_gate_offers_nothing_of_linux_programs(gate, command):
    assert not re.search("Compose|COMMAND|antithesis|aws_|recording|--stop ", gate(command, "--help").stdout)


@pytest.mark.parametrize("settings", ["election-timeout-ms=2000,heartbeat-ms=200", "heartbeat-ms=200",
                                      "election-timeout-ms=5000"])
def test_the_storm_takes_the_timeouts_that_the_node_ships(gate, settings):
    gate("run", "storm", "--parts", "none", "--set", settings, "--script", "at 1s: isolate leader for 6s")


def test_a_repro_file_and_a_repeat_line_carry_the_choice(gate, tmp_path):
    flags = ["--voters", "1", "--parts", "none", "--script", "at 0.1s: kill n1", "--length", "1", "--set", "groups=2"]
    report = json.loads(gate("run", "storm", *flags, "--json").stdout)
    (tmp_path / "a.repro").write_text(f"keelson-repro 1\nscenario: {report['scenario']}\n\n")
    assert "kill n1" in gate("show", "a.repro", "--format", "text").stdout
    gate("show", "storm", *flags, "--seed", "1", "--out", "page.html")
    repeat = re.findall(r'"repeat":"(.*?)"', (tmp_path / "page.html").read_text())[0]
    assert report["digest"] in gate(*shlex.split(repeat)[1:]).stdout


def test_only_the_named_faults_strike_and_roles_find_their_nodes(gate):
    def faults(*flags):
        trace = gate("run", "storm", "--parts", "none", *flags, "--trace", "-").stdout
        return re.findall(r"nemesis: [\d.]+s: (\w+) (n\d)", trace)
    assert {kind for kind, _ in faults("--faults", "kill,pause", "--without", "pause")} == {"kill"}
    script = "at 0s: kill leader for 1.5s; at 2s: pause former_leader; at 0s: stop last_started; at 0s: stop leader"
    first, former, started, second = (node for _, node in faults("--faults", "none", "--script", script))
    assert first == former == started != second


@pytest.mark.parametrize("script", ["at 0s: wiped_disk n1; at 0s: wiped_disk n2", "at 0s: kill former_leader"])
def test_a_line_that_never_strikes_is_vacuous(gate, script):
    flags = ("--parts", "none", "--script", script, "--length", "1", "--seeds", "5")
    assert "never struck" in gate("run", "storm", *flags, expect=4).stdout


@pytest.mark.parametrize("flags, words", [
    ("--with sqs_fif", "no part 'sqs_fif'; is 'sqs_fifo' meant?"),
    ("--parts sqs", "is 'sqs_standard' or 'sqs_fifo' meant?"),
    ("--parts fifo_queue", "is 'sqs_fifo' meant?"),
    ("--script 'at 1s: restart n1'", "starts again by itself after 'stop'"),
    ("--script 'at 1s: heal'", "a fault ends by itself"),
    ("--faults meteor", "the faults are "),
    ("--set election=1", "is 'election-timeout-ms' meant?"),
    ("--voters 1 --with five_voters", "'five_voters' does not fit 'one_voter'"),
    ("--with keys --without KEYS", "'keys' is both wanted and left out"),
    ("--voters 0", "from 1 to 5 voters"),
    ("--voters 6", "from 1 to 5 voters"),
    ("--faults crush", "is 'crash' meant?"),
    ("--parts crash", "is a fault"),
    ("--with aimed_kill", "only Linux programs"),
    ("--length 0", "from 10 ms to a day"),
    ("--script 'kill n1'", "must begin like"),
    ("--script ' ; '", "needs a value"),
    ("--script 'at 1s: kill n4'", "'n4' is not a machine"),
    ("--script 'at 1s: ring'", "needs 4 machines"),
    ("--script 'at 1s: slow_disk n1 by 1h'", "at most 1"),
    ("--script 'at 1s: kill n1' --faults crash", "replaces the random faults"),
    ("--script 'at 1s: freeze_clock n1' --set lease-ms=100", "need not survive"),
    ("--set lease-ms", "not NAME=NUMBER"),
    ("--set colour=1", "no setting 'colour'"),
    ("--set Lease_MS=240", "nine tenths"),
    ("--set lease-ms=100 --with late_replies", "does not fit the setting"),
])
def test_a_wrong_choice_is_named_before_any_run(gate, flags, words):
    assert words in gate("run", "storm", *shlex.split(flags), expect=2).stderr


@NEEDS_X86
@pytest.mark.parametrize("text, words", [
    ("voter = 3", "voter"), ("voters = 9", "voters"), ("parts = ['meteor']", "no part 'meteor'"),
    ("[[machine]]", "machine"), ("[node]\nlease-ms = 'x'", "whole number"),
])
def test_a_wrong_file_is_named(programs, tmp_path, text, words):
    (tmp_path / "my.toml").write_text("[cluster]\n" + text)
    error = run(programs / "keelson-sim", "keys", "--check", "my.toml", cwd=tmp_path, expect=2).stderr
    assert "my.toml" in error and words in error


def test_the_list_begins_with_the_storm_and_the_claim(gate):
    listed = gate("list")
    assert re.match(r"storm .*\nreplaced_leader ", listed.stdout) and "never answers 200" in listed.stderr
    assert "is 'stale_leader' meant?" in gate("run", "stale_leeder", expect=2).stderr


def test_each_part_is_described(gate):
    listed = gate("list", "--parts").stdout
    assert re.search(r"(?m)^five_voters +The cluster has five voters. It does not fit .*one_voter", listed)
    assert [line for line in listed.splitlines() if not re.match(r"\w+ +[A-Z]", line)] == [], "see part_table.cc"
