"""Concrete runs of log_model.py, and one for each of its guards that breaks a claim without that guard.

A log is written as the terms of its entries, such as `x=1-1-2`. An entry that changes the members has its voters after
a colon: `x=1-1:1,2,4`. The first voters are those with which the run's first leader is elected.
"""

import itertools
import re

from tests.proof import log_model
from tests.proof.logic import Formula, If, State, Table, formula
from tests.proof.runs import Run, is_quorum, read_set, relation

Log = tuple[str, ...]
Configuration = tuple[frozenset[int], ...]


def logs_in(line: str) -> dict[str, Log]:
    return {name: tuple(text.split("-")) for name, text in re.findall(r"\b([xy])=(\S+)", line)}


def table_of(values: list[int]) -> Table:
    def value_at(x: Formula) -> Formula:
        found = formula(values[0])
        for number, value in enumerate(values):
            found = If(x == number, value, found)
        return found
    return Table(1, value_at)


def do_overlap(one: Configuration, other: Configuration) -> bool:
    voters = frozenset().union(*one, *other)
    sets = (frozenset(each) for size in range(len(voters) + 1) for each in itertools.combinations(voters, size))
    return not any(is_quorum(each, one) and is_quorum(voters - each, other) for each in sets)


class LogRun(Run):
    steps = log_model.STEPS

    def __init__(self, lines: list[str]) -> None:
        named = [log for line in lines for log in logs_in(line).values()]
        self.logs = logs = sorted({(), *(log[:end + 1] for log in named for end in range(len(log)))})
        changes = {log: log[-1].partition(":")[2] for log in logs if log and ":" in log[-1]}
        changes[()] = re.findall(r" c=(\S+)", " ".join(lines))[0]
        super().__init__([*lines, *(f"win c={voters}" for voters in changes.values())])
        last_changes = [max(each for each in changes if log[:len(each)] == each) for log in logs]
        self.state = State.first(log_model.VARIABLES).but(
            **vars(self.state),
            is_in=relation((i, j) for i, x in enumerate(logs) for j, y in enumerate(logs) if y[:len(x)] == x),
            last_term=table_of([int(log[-1].partition(":")[0]) if log else 0 for log in logs]),
            length=table_of([len(log) for log in logs]),
            is_change=table_of([log in changes for log in logs]),
            last_change=table_of([logs.index(each) for each in last_changes]),
            voters=table_of([self.configurations.index(tuple(map(read_set, changes[each].split("/"))))
                             for each in last_changes]),
            overlap=relation((i, j) for i, c in enumerate(self.configurations)
                             for j, d in enumerate(self.configurations) if do_overlap(c, d)))

    def numbers_of(self, line: str) -> dict[str, int]:
        logs = {name: self.logs.index(log) for name, log in logs_in(line).items()}
        return {**super().numbers_of(line), "x": log_model.EMPTY, **logs}


def elect(t: int, q: str, c: str = "1,2,3") -> str:
    """The first replica of q is the candidate."""
    n, *others = q.split(",")
    grants = "".join(f"store_term n={k} t={t}; grant n={k} k={n};" for k in others)
    return f"stand n={n} t={t}; {grants} lead n={n} q={q} c={c};"


def copy(t: int, x: str, q: str) -> str:
    return "".join(f"store n={n} t={t} x={x}; acknowledge n={n} x={x};" for n in q.split(","))


def commit(t: int, x: str, q: str) -> str:
    return copy(t, x, q) + f"commit x={x} q={q};"


WRITTEN = elect(1, "1,2") + "append t=1 x=1;"
COMMITTED = WRITTEN + commit(1, "1", "1,2")
OF_FOUR = elect(1, "1,2,3", "1,2,3,4") + "append t=1 x=1;" + commit(1, "1", "1,2,3")
JOINT = "1-1:1,4,5/1,2,3"

# A joint change and its end break no guard.
HEALTHY = (COMMITTED + f"store_term n=4 t=1; append_change t=1 x={JOINT} y=1;" + commit(1, JOINT, "1,2,4")
           + f"append_change t=1 x={JOINT}-1:1,4,5 y={JOINT};" + commit(1, f"{JOINT}-1:1,4,5", "1,4")
           + elect(2, "4,5", "1,4,5"))

RUNS = {
    "grant.log_is_up_to_date": COMMITTED + elect(2, "3,2"),
    # Replica 2 counts by the first voters, although its log has a later configuration.
    "lead.uses_latest_voters": (HEALTHY.partition("stand n=4")[0] + elect(2, "2,3")),
    # Node 1 has lost its disk, and the votes for its old one reach the new one.
    "lead.assumed_votes_are_its_own": ("add_replica n=4 m=1;" + COMMITTED + "stand n=1 t=2; store_term n=2 t=2;"
                                       "grant n=2 k=1; store_term n=3 t=2; grant n=3 k=1; wipe n=1; stand n=4 t=2;"
                                       "lead n=4 q=2,3 c=1,2,3;"),
    # Two leaders each remove another voter.
    "append_change.has_committed_in_term": (
        OF_FOUR + "append_change t=1 x=1-1:1,2,4 y=1; store n=1 t=1 x=1-1:1,2,4;" + elect(2, "2,3,4", "1,2,3,4")
        + "append_change t=2 x=1-2:2,3,4 y=1;" + commit(2, "1-2:2,3,4", "2,3") + elect(3, "1,4", "1,2,4")),
    "append_change.has_committed_last_change": (
        COMMITTED + "append_change t=1 x=1-1:1,2 y=1; append_change t=1 x=1-1:1,2-1:1 y=1;"
        + commit(1, "1-1:1,2-1:1", "1") + elect(2, "2,3")),
    "append_change.quorums_overlap": (COMMITTED + "append_change t=1 x=1-1:1 y=1;" + commit(1, "1-1:1", "1")
                                      + elect(2, "2,3")),
    # An old leader overwrites an entry that its successor has committed.
    "store.term_is_current": (WRITTEN + elect(2, "3,2") + "append t=2 x=2;" + commit(2, "2", "3,2")
                              + "store n=2 t=1 x=1;" + elect(3, "2,1")),
    "store.cuts_only_conflicts": COMMITTED + "store n=2 t=1;" + elect(2, "3,2"),
    "acknowledge.is_stored": WRITTEN + copy(1, "1", "1") + "acknowledge n=2 x=1; commit x=1 q=1,2;" + elect(2, "3,2"),
    # Figure 8: replica 3 wins term 4 without the entry that was committed in term 3.
    "acknowledge.is_of_current_term": (
        WRITTEN + copy(1, "1", "1") + elect(2, "3,2") + "append t=2 x=2; store n=3 t=2 x=2;" + elect(3, "1,2")
        + copy(3, "1", "2") + "commit x=1 q=1,2;" + elect(4, "3,2")),
    "commit.has_quorum": WRITTEN + commit(1, "1", "1") + elect(2, "3,2"),
    "commit.has_copies": WRITTEN + copy(1, "1", "1") + "commit x=1 q=1,2;" + elect(2, "3,2"),
}
