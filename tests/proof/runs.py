"""Has z3 evaluate the model on a concrete run.

A run has one step per line, such as `win n=1 q=1,2 c=1,2,3`. A joint configuration is `c=1,2,3/1,2,4`. A parameter
that is left out is 0 or empty. Replica n belongs to node n, unless a line `add_replica n=4 m=2` says otherwise.
"""

from tests.proof.logic import And, Or, State, Table, follows, formula, parameters
from tests.proof.model import CONSTANTS, STEPS, VARIABLES


def read_set(text):
    return frozenset(int(number) for number in text.split(",") if number)


def read_step(line):
    name, *pairs = line.split()
    given = dict(pair.split("=") for pair in pairs)
    return name, dict({key: int(given.get(key, 0)) for key in "nmtrpk"}, q=read_set(given.get("q", "")),
                      c=tuple(read_set(half) for half in given.get("c", "").split("/")))


def is_quorum(replicas, configuration):
    return all(2 * len(replicas & half) > len(half) for half in configuration)


def relation(pairs):
    return Table(2, lambda x, y: Or(*[And(x == a, y == b) for a, b in pairs]))


class Run:
    steps = STEPS

    def __init__(self, lines):
        """`lines` are all that may be tried. They tell which sets and configurations exist."""
        steps = [read_step(line) for line in lines]
        self.sets = list(dict.fromkeys([frozenset()] + [values["q"] for _, values in steps]))
        self.configurations = list(dict.fromkeys([(frozenset(),)] + [values["c"] for _, values in steps]))
        voters = [frozenset().union(*c) for c in self.configurations]
        pairs = [(i, q, j, c) for i, q in enumerate(self.sets) for j, c in enumerate(self.configurations)]
        self.state = State.first({**CONSTANTS, **VARIABLES}).but(
            node=Table(1, lambda n: n),
            has=relation((i, n) for i, q in enumerate(self.sets) for n in q),
            is_voter=relation((n, j) for j, each in enumerate(voters) for n in each),
            is_quorum=relation((i, j) for i, q, j, c in pairs if is_quorum(q, c)),
            blocks=relation((i, j) for i, q, j, c in pairs if not is_quorum(voters[j] - q, c)))

    def numbers_of(self, line):
        """Returns the step's parameters. A set or a configuration is given by its number."""
        values = read_step(line)[1]
        return dict(values, q=self.sets.index(values["q"]), c=self.configurations.index(values["c"]))

    def attempt(self, line):
        """Returns the names of the guards that the step breaks, and the state after it."""
        name, values = read_step(line)
        if name == "add_replica":
            return [], self.state.but(node=self.state.node.put(values["n"], to=values["m"]))
        values = self.numbers_of(line)
        step = self.steps[name]
        guards, after = step(self.state, *[formula(values[key]) for key in parameters(step)[1:]])
        return [f"{name}.{guard}" for guard, holds in guards.items() if not follows(holds)], after

    def take(self, line):
        """Takes the step even if it breaks guards, and returns their names."""
        broken, self.state = self.attempt(line)
        return broken
