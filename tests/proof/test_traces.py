"""The storms' checker in C++ and the model that z3 proves accept and refuse the same steps."""

import collections
import random
import re
import subprocess

import pytest

from tests.proof import planted_bugs
from tests.proof.model import STEPS
from tests.proof.runs import Run

HEARTBEAT_STEPS = {"send_round", "hear", "echo", "count"}


def compare(programs, lines):
    """Returns the first broken guard of each line, or "ok". A line that begins with "try" changes no state."""
    verdicts = subprocess.check_output([programs / "model-steps"], input="\n".join(lines), text=True).split()
    run = Run([line.removeprefix("try ") for line in lines])
    for line, verdict in zip(lines, verdicts, strict=True):
        broken, after = run.attempt(line.removeprefix("try "))
        assert verdict == (broken + ["ok"])[0], line
        if not broken and not line.startswith("try "):
            run.state = after
    return verdicts


def altered(line, replicas, chance):
    """Changes one parameter of a step a little."""
    found = chance.choice(list(re.finditer(r"(\w)=(\S*)", line)))
    if found[1] in "qc":
        value = ",".join(map(str, chance.sample(range(1, replicas + 1), chance.randint(1, replicas))))
    else:
        value = chance.randint(1, replicas) if found[1] == "n" else int(found[2]) + chance.choice((-1, 1))
    return f"try {line[:found.start(2)]}{value}{line[found.end(2):]}"


def with_altered_steps(lines, chance):
    replicas = 0
    for line in lines:
        name = line.split()[0]
        replicas += name == "add_replica"
        if name != "add_replica" and (name not in HEARTBEAT_STEPS or chance.random() < 0.1):
            yield altered(line, replicas, chance)
        yield line


def steps_of_storm(programs, seed):
    """Leaves out the steps that only repeat an earlier one, to save time."""
    printed = subprocess.check_output([programs / "model-steps", "split_votes", str(seed)], text=True)
    seen = set()
    for line in re.findall(r"^0 (.*)", printed, re.M):
        if line not in seen or line.split()[0] not in HEARTBEAT_STEPS:
            yield line
        seen.add(line)


@pytest.mark.parametrize("dropped", planted_bugs.RUNS)
def test_both_refuse_each_planted_bug(programs, dropped):
    lines = planted_bugs.lines_of(planted_bugs.RUNS[dropped])
    replicas = 3 if "add_replica" in planted_bugs.RUNS[dropped] else 4
    verdicts = compare(programs, [f"add_replica n={n} m={n}" for n in range(1, replicas + 1)] + lines)
    assert next(each for each in verdicts if each != "ok") == dropped


def test_z3_confirms_storms_with_every_step_and_agrees_on_altered_steps(programs):
    missing, refused = set(STEPS), collections.Counter()
    for seed in range(1, 100):
        steps = list(steps_of_storm(programs, seed))
        names = [line.split()[0] for line in steps]
        if new := missing.intersection(names):
            lines = list(with_altered_steps(steps[:max(map(names.index, new)) + 1], random.Random(seed)))
            verdicts = compare(programs, lines)
            assert all(verdict == "ok" or line.startswith("try ") for line, verdict in zip(lines, verdicts))
            refused.update(verdict for verdict in verdicts if verdict != "ok")
        if not (missing := missing - new):
            break
    assert not missing
    assert len(refused) >= 12, refused
