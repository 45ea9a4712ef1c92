"""Adds the log, and the rules for changes of members, to the model of model.py.

A log is a value here: a list of entries. An entry is named by the log that ends with it, so "x is in y" means that x is
a prefix of y. An append or a snapshot gives a follower a prefix of its leader's log. That is the Log Matching Property,
which the model takes as given, and storms check.

Four of the steps below take the place of `vote`, `win` and `change_members`. They do the same as those, but have none
of their assumed guards. The parameters are as in model.py, and:

    x, y  logs      k  a second replica

The guard `is_well_formed` only says what a step's parameters mean.
"""

from collections.abc import Callable

from tests.proof import model
from tests.proof.logic import And, Formula, Implies, Not, Or, State, every
from tests.proof.model import all_of

EMPTY = 0

# These describe all logs that there could be.
CONSTANTS = dict(
    model.CONSTANTS,
    is_in=(2, False),       # is_in(x, y)
    last_term=(1, 0),
    length=(1, 0),
    is_change=(1, False),   # The log is empty, or ends with a configuration.
    last_change=(1, 0),     # The longest such prefix.
    voters=(1, 0),          # The configuration that such a log ends with. For the empty log, it is the first one.
    overlap=(2, False))     # Each quorum of one configuration meets each quorum of the other.

VARIABLES = dict(
    model.VARIABLES,
    log=(1, EMPTY),         # By replica: the log on its disk.
    acked=(2, False),       # acked(n, x): it has told the author of x that it has stored x.
    stood=(2, False),       # By replica and term: it has asked for votes,
    stood_with=(2, EMPTY),  # with this log.
    chose=(3, False),       # chose(n, t, k): it has granted the request of k.
    tip=(1, EMPTY),         # By term: the log in the leader's memory.
    committed=(1, False),   # By entry: a leader has committed it by counting. That commits its prefixes, too.

    # No guard reads these.
    base=(1, EMPTY),        # By term: the log with which it was won.
    ender=(1, 0),           # By term: the first later term to be won.
    lost_in=(2, 0),         # lost_in(n, x): the first term in which it dropped an entry that it had acknowledged.
    commits=(0, 0),
    rank=(1, 0),            # By committed entry: `commits` after its commit,
    holders=(1, 0),         # the quorum that was counted,
    tip_then=(1, EMPTY),    # and the leader's log.
    permit=(1, EMPTY))      # By change: the committed entry that allowed it.

Outcome = tuple[dict[str, Formula], State]
REPLACED = ("vote", "win", "change_members")
STEPS: dict[str, Callable[..., Outcome]] = {name: each for name, each in model.STEPS.items() if name not in REPLACED}
NEW_STEPS: list[str] = []


def step(function: Callable[..., Outcome]) -> Callable[..., Outcome]:
    STEPS[function.__name__] = function
    NEW_STEPS.append(function.__name__)
    return function


def voters_of(s: State, x: Formula) -> Formula:
    return s.voters(s.last_change(x))


def is_behind(s: State, x: Formula, y: Formula) -> Formula:
    """Compares logs as a voter does (§5.4.1)."""
    return Or(s.last_term(x) < s.last_term(y), And(s.last_term(x) == s.last_term(y), s.length(x) < s.length(y)))


def is_next_entry(s: State, t: Formula, x: Formula) -> Formula:
    return And(s.won(t), s.last_term(x) == t, s.is_in(s.tip(t), x), x != s.tip(t),
               every(lambda y: Implies(s.is_in(y, x), Or(y == x, s.is_in(y, s.tip(t))))))


def inherited(guards: dict[str, Formula]) -> Formula:
    return And(*[holds for name, holds in guards.items() if not model.is_assumed(name)])


# --- Elections

@step
def stand(s: State, n: Formula, t: Formula) -> Outcome:
    term_guards, in_term = model.store_term(s, n, t)
    guards, after = model.vote(in_term, n, s.node(n))
    return dict(inherited=inherited(term_guards | guards)), after.but(
        stood=s.stood.put(n, t, to=True), stood_with=s.stood_with.put(n, t, to=s.log(n)),
        chose=s.chose.put(n, t, n, to=True))


@step
def grant(s: State, n: Formula, k: Formula) -> Outcome:
    t = s.term(n)
    guards, after = model.vote(s, n, s.node(k))
    return dict(
        inherited=inherited(guards),
        is_well_formed=And(s.stood(k, t), s.node(k) != s.node(n)),
        log_is_up_to_date=Not(is_behind(s, s.stood_with(k, t), s.log(n))),
    ), after.but(chose=s.chose.put(n, t, k, to=True))


@step
def lead(s: State, n: Formula, q: Formula, c: Formula) -> Outcome:
    t = s.term(n)
    x = s.stood_with(n, t)
    guards, after = model.win(s, n, q, c)
    return dict(
        inherited=inherited(guards),
        uses_latest_voters=c == voters_of(s, x),
        # A vote is addressed to a node, so a replica cannot test this.
        assumed_votes_are_its_own=all_of(s, q, lambda k: s.chose(k, t, n)),
    ), after.but(tip=s.tip.put(t, to=x), base=s.base.put(t, to=x),
                 ender=s.ender.where(lambda u: And(s.newest <= u, u < t), to=t))


# --- Replication. A leader may do these steps even after it has stepped down.

@step
def append(s: State, t: Formula, x: Formula) -> Outcome:
    return dict(is_well_formed=And(is_next_entry(s, t, x), Not(s.is_change(x)))), s.but(tip=s.tip.put(t, to=x))


@step
def append_change(s: State, t: Formula, x: Formula, y: Formula) -> Outcome:
    """The leader's commit index is at y. One voter more or fewer overlaps, and so does each half of a joint change."""
    _, after = model.change_members(s, t, s.voters(x))
    return dict(
        is_well_formed=And(is_next_entry(s, t, x), s.is_change(x), s.committed(y)),
        has_committed_in_term=s.last_term(y) == t,
        has_committed_last_change=s.is_in(s.last_change(s.tip(t)), y),
        quorums_overlap=s.overlap(voters_of(s, s.tip(t)), s.voters(x)),
    ), after.but(tip=s.tip.put(t, to=x), permit=s.permit.put(x, to=y))


@step
def store(s: State, n: Formula, t: Formula, x: Formula) -> Outcome:
    """A part of the log of t's leader reaches a disk, which may be the leader's own."""
    def is_lost(k: Formula, y: Formula) -> Formula:
        return And(k == n, s.acked(n, y), s.lost_in(n, y) == 0, Not(s.is_in(y, x)))
    return dict(
        is_well_formed=And(s.won(t), s.is_in(x, s.tip(t)), t <= s.term(n)),
        term_is_current=s.term(n) <= t,
        cuts_only_conflicts=Not(s.is_in(x, s.log(n))),
    ), s.but(log=s.log.put(n, to=x), lost_in=s.lost_in.where(is_lost, to=t))


@step
def acknowledge(s: State, n: Formula, x: Formula) -> Outcome:
    """The second guard is the rule of Figure 8: a copy counts only for the leader that wrote the entry."""
    return dict(
        is_well_formed=x != EMPTY,
        is_stored=s.is_in(x, s.log(n)),
        is_of_current_term=s.last_term(x) == s.term(n),
    ), s.but(acked=s.acked.put(n, x, to=True))


@step
def commit(s: State, x: Formula, q: Formula) -> Outcome:
    t = s.last_term(x)
    return dict(
        is_well_formed=And(s.won(t), s.is_in(x, s.tip(t)), Not(s.committed(x))),
        has_quorum=s.is_quorum(q, voters_of(s, s.tip(t))),
        has_copies=all_of(s, q, lambda k: s.acked(k, x)),
    ), s.but(committed=s.committed.put(x, to=True), commits=s.commits + 1, rank=s.rank.put(x, to=s.commits + 1),
             holders=s.holders.put(x, to=q), tip_then=s.tip_then.put(x, to=s.tip(t)))
