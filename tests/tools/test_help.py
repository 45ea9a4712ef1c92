"""Every program explains every flag: what it does, the unit or form of its value, and its default."""

import re

import pytest

from tests.support.campaign import only_in_campaign
from tests.support.commands import run

PROGRAMS = ["keelson", "keelsonctl", "keelson-sim", "keelson-check", "keelson-bench", "keelson-floor"]
BENCHMARKS = [f"keelson-{name}-bench" for name in ("world", "transaction", "growth", "disk", "socket")]
HELP_COLUMN = 34
UNIT_OF_ENDING = {"-ms": "MS", "-s": "SECONDS", "-us": "MICROSECONDS", "-bytes": "BYTES", "-bytes-max": "BYTES"}
OLD_WORDS = re.compile(r"\b(octets?|judge|founding|the lead|in good order|at first|whoever|somebody|nobody)\b", re.I)


def entries(text, heading):
    """Yields the words of the left column and the help of each entry under a heading."""
    sections = re.findall(rf"^{heading}[\w ]*:\n((?:  .*\n)+)", text, re.M)
    for entry in re.findall(r"^  \S.*\n(?:   .*\n)*", "".join(sections), re.M):
        first, _, rest = entry.partition("\n")
        end = HELP_COLUMN if first[HELP_COLUMN - 1:HELP_COLUMN] == " " and len(first) > HELP_COLUMN else len(first)
        yield first[:end].split(), " ".join((first[end:] + rest).split())


def check_command(*command):
    """Returns the number of flags and arguments of the command and its subcommands."""
    text = run(*command, "--help").stdout
    assert not OLD_WORDS.search(text), command
    options = [*entries(text, "Positionals"), *entries(text, "Options")]
    for (name, *value), explanation in options:
        assert re.match(r"\w+.* \w+", explanation.split(" (")[0]), (command, name)
        if value or not name.startswith("-"):
            assert value and value[0] == value[0].upper(), (command, name)
            assert re.search(r"[(;] ?(default: \S|required)", explanation), (command, name)
        for ending, unit in UNIT_OF_ENDING.items():
            assert not name.endswith(ending) or value == [unit], (command, name)
    count = len(options)
    for (name,), explanation in entries(text, "Subcommands"):
        assert explanation, (command, name)
        count += check_command(*command, name)
    return count


@pytest.mark.parametrize("name", PROGRAMS)
def test_every_flag_has_help_with_its_unit_and_default(programs, name):
    assert check_command(programs / name) > 2


@only_in_campaign  # Nothing else needs these programs.
@pytest.mark.parametrize("name", BENCHMARKS)
def test_every_flag_of_a_benchmark_has_help(programs, name):
    run("cmake", "--build", programs.parent, "--target", name)
    assert check_command(programs / name) > 2


@pytest.mark.parametrize("command, message", [
    ("keelson serv", "unknown command 'serv'; did you mean 'serve'?"),
    ("keelson dev --node 3", "unknown flag '--node'; did you mean '--nodes'?"),
    ("keelson dev --nodes 10", "--nodes: '10' is not in the range 1 to 9"),
    ("keelson dev --nodes many", "--nodes: 'many' is not a valid whole number"),
    ("keelsonctl user lst", "did you mean 'list'?"),
    ("keelsonctl growth pause all", "'all' is not one of balance, repair"),
    ("keelson-sim run", "Run `keelson-sim run --help` for usage."),
    ("keelson-sim gate --time 0", "--time: '0' must be at least 1ms"),
    ("keelson-check history", "--model is required"),
])
def test_a_usage_error_names_the_mistake(programs, command, message):
    name, *arguments = command.split()
    assert message in run(programs / name, *arguments, expect=2).stderr


@pytest.mark.parametrize("name", ["run", "replay", "shrink", "cause", "events", "show", "logs", "files", "gate"])
def test_a_subcommand_that_takes_a_command_lists_its_flags(programs, name):
    assert "--check LINE" in run(programs / "keelson-sim", name, "--help").stdout


def test_the_simulator_groups_its_subcommands_by_task(programs):
    text = run(programs / "keelson-sim", "--help").stdout
    assert [name for (name,), _ in entries(text, "Subcommands for CI")] == ["gate", "merge", "accept"]
    assert "Subcommands:" not in text and "worker" not in text
