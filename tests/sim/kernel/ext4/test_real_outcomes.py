"""The simulated ext4 can leave all that the real one has left, and what else it leaves is of a known kind."""

import collections
import os
import subprocess

import pytest

from tests.sim.kernel.ext4 import sequences

PAGE, SECTOR = 4096, 512
LOSSES = int(os.environ.get("KEELSON_POWER_LOSSES", "8"))  # At each point, and more while real trees are missing.
MOST_LOSSES = 60
MOST_FORCED_LOSSES = 1500  # After the very run that left a real tree. The search stops when it has that tree.


class Simulator:
    def __init__(self, process):
        self.process = process

    def tell(self, *words):
        print(*words, sep="\t", file=self.process.stdin, flush=True)

    def begin(self, steps=()):
        self.tell("new")
        self.tell("run", *sequences.SETUP, *steps)

    def losses(self, least, most, wanted):
        self.tell("losses", least, most, *wanted)
        line = self.process.stdout.readline()
        assert line, "power-losses has ended"
        return set(line.rstrip("\n").split("\t"))


@pytest.fixture(scope="module")
def points(programs):
    """For each point of each sequence: its steps, the real trees, and the simulated ones."""
    found = []
    with subprocess.Popen([programs / "../test-bin/power-losses", programs / "disk-steps"], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        simulator = Simulator(process)
        for sequence in sequences.read_table():
            simulator.begin()
            for count, real in enumerate(sequence.outcomes, 1):
                simulator.tell("run", sequence.steps[count - 1])
                wanted = [tree for tree in real if "_" not in tree]  # Most zeros need a commit that the run forces.
                found.append((sequence.steps[:count], real, simulator.losses(LOSSES, MOST_LOSSES, wanted)))
        print(f"{sum(len(real.keys() & simulated) for _, real, simulated in found)} real outcomes came by themselves")
        for _, real, simulated in found:
            for tree, run in real.items():
                if tree not in simulated:
                    simulator.begin(run)
                    simulated |= simulator.losses(1, MOST_FORCED_LOSSES, [tree]) & {tree}
    return found


def has_parts_of(text, versions, size):
    """Returns true if each part of this size is the same part of some version. A version ends in zeros."""
    padded = [version.ljust(len(text), "_")[:len(text)] for version in versions]
    return all(any(text[at:at + size] == each[at:at + size] for each in padded) for at in range(0, len(text), size))


def was_replaced(name, steps):
    """Returns true if a step has opened a file that existed under this name with O_TRUNC."""
    made = {step.split()[1] for step in sequences.SETUP if step.startswith("create")}
    for kind, *words in map(str.split, steps):
        if kind == "create" and words[0] == name and name in made:
            return True
        if kind in ("create", "rename", "link"):
            made.add(words[0] if kind == "create" else words[1])
    return False


def kind_of_file(text, versions, is_replaced):
    if text in versions:
        return "files from different moments"
    if is_replaced and not text:
        return "a replaced file is empty"
    if any(version.startswith(text) and not version[len(text):].strip("_") for version in versions):
        return "an append is lost without leaving zeros"
    sizes = [len(version) for version in versions]
    ends_in_zeros = any(len(version.rstrip("_")) <= len(text) < len(version) for version in versions)
    ends_at_page = len(text) % PAGE == 0 and min(sizes) < len(text) < max(sizes)
    if len(text) not in sizes and not ends_in_zeros and not ends_at_page:
        return None
    if has_parts_of(text, versions, PAGE):
        return "pages from different moments"
    return "sectors from different moments" if has_parts_of(text, versions, SECTOR) else None


# README.md explains each of these.
KINDS = ["files from different moments", "an append is lost without leaving zeros", "pages from different moments",
         "sectors from different moments", "a replaced file is empty"]


def kind_of(tree, real_trees, steps=()):
    """Names the way in which a tree differs from the real ones with the same names, or returns None."""
    files = sequences.parse_tree(tree)
    alike = [real for real in map(sequences.parse_tree, real_trees) if real.keys() == files.keys()]
    if not alike:
        return None
    kinds = [kind_of_file(text, [real[name] for real in alike], was_replaced(name, steps))
             for name, text in files.items()]
    return max(kinds, key=KINDS.index) if None not in kinds else None


def test_the_table_has_the_present_sequences():
    recorded = [sequence.steps for sequence in sequences.read_table()]
    chosen = [text.split("; ") for text in sequences.CHOSEN]
    assert len(recorded) > len(chosen)
    assert recorded == chosen + [sequences.generated(seed) for seed in range(len(recorded) - len(chosen))]


def test_the_simulator_reaches_every_real_outcome(points):
    missed = [f"{'; '.join(run)}: {tree}" for _, real, simulated in points for tree, run in real.items()
              if tree not in simulated]
    print(f"{sum(len(real) for _, real, _ in points)} real outcomes at {len(points)} points")
    assert not missed, "\n".join(missed)


def test_every_other_outcome_is_of_a_known_kind(points):
    by_kind = collections.defaultdict(list)
    for steps, real, simulated in points:
        if steps[:1] == [sequences.SLEEPER[0]] and steps != sequences.SLEEPER:
            continue  # The real run has forced nothing, so only its end has all outcomes.
        for tree in sorted(simulated - real.keys()):
            by_kind[kind_of(tree, real, steps)].append(f"{'; '.join(steps)}: {tree}")
    print({kind: len(trees) for kind, trees in by_kind.items()})
    assert None not in by_kind, "\n".join(by_kind[None])


@pytest.mark.parametrize("tree", ["a=", "a=A20,o180", "a=o200,_50,B50", "n=A20", "a=o100"])
def test_what_ext4_cannot_leave_is_of_no_known_kind(tree):
    assert kind_of(tree, ["a=o200", "a=o200,A50", "a=o200,A50,B50", "a=A20"]) is None
