"""The model of one Raft group: elections, rounds, probes and leases. It has no log and no clock.

A replica is one data directory of one node. A node whose disk is wiped returns as another replica, and so does one
whose disk was rolled back (rollback_model.py). Whatever was sent stays available for ever, so messages may be lost,
delayed, repeated or overtaken.

Each step returns its guards and the next state. Any step may happen whenever its guards hold. The parameters are:

    n  the replica that acts     t  a term      p  a probe; probes are numbered as they arrive, from 1
    m  a node                    r  a round     q  a set of replicas       c  a configuration

A guard whose name begins with `assumed_` is none that a replica could test. proof_test.py proves these guards
for fixed members. log_proof_test.py derives those of `win` and `change_members` from the rules for changes of members.
Every storm checks them, too.

scenarios/node/model/model.cc has the same steps in C++, and test_traces.py compares the two.
"""

from tests.proof.logic import And, If, Implies, Not, Or, every, larger, some

FOLLOWER, CANDIDATE, LEADER = 0, 1, 2
NOBODY = 0

# No step changes these. The proof knows nothing of majorities, so it covers learners and joint configurations.
CONSTANTS = dict(
    node=(1, 0),            # node(n): the node that a replica belongs to
    has=(2, False),         # has(q, n): the set contains the replica
    is_voter=(2, False),    # is_voter(n, c)
    is_quorum=(2, False),   # is_quorum(q, c)
    blocks=(2, False))      # blocks(q, c): the set meets every quorum of the configuration

VARIABLES = dict(
    # By replica. The term and the vote are those on its disk.
    term=(1, 0),
    vote=(1, NOBODY),
    role=(1, FOLLOWER),
    wiped=(1, False),
    released=(1, 0),        # It will use no lease of this term or an earlier one.

    # By replica and term.
    voted=(3, False),       # voted(n, t, m): it has stored a vote for this node.
    heard=(2, 0),           # The newest round that it has accepted,
    echoed=(2, 0),          # that it has echoed,
    counted=(2, 0),         # and whose echo has reached the leader.
    owes=(2, False),        # The leader of this term may hold a lease that rests on this replica.

    # By term.
    won=(1, False),
    winner=(1, 0),
    electors=(1, 0),
    members=(1, 0),         # The configuration that the winner uses now.
    round=(1, 0),           # The newest round that was sent.
    covers=(2, 0),          # covers(t, r): the last probe that arrived before the round was first sent.
    confirmed=(1, 0),       # The winner may answer all probes up to this one.
    ended_by=(1, 0),        # The electors of the first later term to be won.

    probes=(0, 0),          # The last probe that has arrived.
    newest=(0, 0),          # The highest term that was won.
    closed=(0, 0),          # No lease of this term or an earlier one will be used again.

    # No guard reads these. They record history for the claims and the invariants.
    newest_at=(1, 0),       # By probe: `newest` at its arrival.
    stale_answer=(0, False),
    stale_read=(0, False),
    closed_by_all=(0, 0),   # All voters have released this term.
    closers=(1, 0),         # By term: the quorum whose votes closed it,
    closed_in=(1, 0),       # the term of those votes,
    closed_for=(1, 0))      # and their candidate.

STEPS = {}


def step(function):
    STEPS[function.__name__] = function
    return function


def is_assumed(guard):
    return "assumed_" in guard


def all_of(s, q, holds):
    return every(lambda k: Implies(s.has(q, k), holds(k)))


def meet(s, q, other):
    return some(lambda k: And(s.has(q, k), s.has(other, k)))


def leads(s, n, t):
    return And(s.role(n) == LEADER, s.term(n) == t)


def has_released(s, n, t):
    return Or(s.wiped(n), t <= s.released(n))


# --- Disks and processes

@step
def store_term(s, n, t):
    return dict(term_grows=t > s.term(n)), s.but(
        term=s.term.put(n, to=t), vote=s.vote.put(n, to=NOBODY), role=s.role.put(n, to=FOLLOWER),
        released=s.released.lift(n, to=t - 1))


@step
def restart(s, n, t, m):
    """The replica starts, and finds this term and vote on its disk."""
    return dict(keeps_term=t == s.term(n), keeps_vote=m == s.vote(n)), s.but(
        term=s.term.put(n, to=t), vote=s.vote.put(n, to=m), role=s.role.put(n, to=FOLLOWER),
        released=s.released.lift(n, to=t))


@step
def wipe(s, n):
    return {}, s.but(wiped=s.wiped.put(n, to=True), role=s.role.put(n, to=FOLLOWER))


# --- Elections

@step
def vote(s, n, m):
    """The replica stores a vote. One for its own node makes it a candidate."""
    t = s.term(n)
    return dict(
        has_disk=Not(s.wiped(n)),
        votes_once=And(s.vote(n) == NOBODY, m != NOBODY),
        honours_leases=every(lambda u: Implies(And(s.owes(n, u), u < t), u <= s.closed)),
    ), s.but(vote=s.vote.put(n, to=m), voted=s.voted.put(n, t, m, to=True),
             role=s.role.put(n, to=If(m == s.node(n), CANDIDATE, FOLLOWER)))


@step
def tell_vote(s, n, t, m):
    """A message says that the replica has voted for this node. Its receiver will rely on that."""
    return dict(vote_is_stored=s.voted(n, t, m)), s.but(voted=s.voted.put(n, t, m, to=True))


@step
def win(s, n, q, c):
    t = s.term(n)
    rival = s.winner(t)
    return dict(
        is_candidate=s.role(n) == CANDIDATE,
        has_quorum=s.is_quorum(q, c),
        has_votes=all_of(s, q, lambda k: s.voted(k, t, s.node(n))),
        assumed_meets_rival=Implies(s.won(t), And(meet(s, q, s.electors(t)),
                                                  Or(rival == n, s.node(rival) != s.node(n)))),
        assumed_meets_predecessor=Implies(And(t > s.newest, s.won(s.newest)), s.blocks(q, s.members(s.newest))),
        assumed_meets_successor=Implies(t < s.newest, s.blocks(s.ended_by(t), c)),
    ), s.but(role=s.role.put(n, to=LEADER), won=s.won.put(t, to=True), winner=s.winner.put(t, to=n),
             electors=s.electors.put(t, to=q), members=s.members.put(t, to=c), round=s.round.put(t, to=0),
             ended_by=s.ended_by.where(lambda u: And(s.newest <= u, u < t), to=q), newest=larger(s.newest, t))


@step
def change_members(s, t, c):
    """The leader of t begins to use another configuration."""
    return dict(
        assumed_meets_successor=Implies(And(s.won(t), t < s.newest), s.blocks(s.ended_by(t), c)),
    ), s.but(members=s.members.put(t, to=c))


# --- Rounds and probes

@step
def probe(s, p):
    """All probes up to p have arrived, at any nodes. A linearizable read without a lease is a probe, too."""
    return dict(is_new=p > s.probes), s.but(probes=p, newest_at=s.newest_at.where(lambda x: x > s.probes, to=s.newest))


@step
def send_round(s, n, t, r):
    """A heartbeat, an append or a snapshot's chunk carries the round. All probes so far share a new round."""
    return dict(leads=leads(s, n, t), round_grows=r >= s.round(t)), s.but(
        round=s.round.put(t, to=r), covers=s.covers.where(lambda u, x: And(u == t, x > s.round(t)), to=s.probes))


@step
def hear(s, n, t, r):
    return dict(term_is_current=s.term(n) <= t, round_was_sent=r <= s.round(t)), s.but(
        heard=s.heard.lift(n, t, to=r), owes=s.owes.put(n, t, to=True))


@step
def echo(s, n, t, r):
    """A reply may wait for the disk, so it may leave after the replica has stored a later term."""
    return dict(round_was_heard=r <= s.heard(n, t)), s.but(echoed=s.echoed.lift(n, t, to=r))


@step
def count(s, n, t, r):
    """The echo of n reaches the leader."""
    return dict(round_was_echoed=r <= s.echoed(n, t)), s.but(counted=s.counted.lift(n, t, to=r))


@step
def confirm(s, n, t, p, q):
    def has_echoed(k):
        return And(s.counted(k, t) > 0, p <= s.covers(t, s.counted(k, t)))
    return dict(
        leads=leads(s, n, t),
        has_arrived=p <= s.probes,
        has_quorum=s.is_quorum(q, s.members(t)),
        rounds_follow_probe=all_of(s, q, lambda k: Or(k == n, has_echoed(k))),
    ), s.but(confirmed=s.confirmed.lift(t, to=p))


@step
def answer(s, n, t, p):
    """The probe gets status 200, after any delay."""
    is_stale = Or(Not(s.won(t)), s.winner(t) != n, s.newest_at(p) > t)
    return dict(has_won=And(s.won(t), s.winner(t) == n), is_confirmed=And(0 < p, p <= s.confirmed(t))), s.but(
        stale_answer=Or(s.stale_answer, is_stale))


# --- Leases, and the shortcuts that elect a leader without waiting for them. No probe depends on these.

@step
def wait(s, n, t):
    """An election timeout has passed since the replica last heard the leader of t."""
    return {}, s.but(owes=s.owes.put(n, t, to=False))


@step
def read_under_lease(s, n, t, q):
    """With good clocks, a lease ends before the wait of any replica in the quorum q that it rests on."""
    clocks_are_good = And(s.is_quorum(q, s.members(t)), all_of(s, q, lambda k: Or(k == n, s.owes(k, t))))
    return dict(keeps_lease=And(leads(s, n, t), s.released(n) < t)), s.but(
        stale_read=Or(s.stale_read, And(clocks_are_good, s.newest > t)))


@step
def release(s, n, t):
    """The replica sends a pre-vote for the term after t, or TimeoutNow, or it wins t and uses no leases."""
    return {}, s.but(released=s.released.lift(n, to=t))


@step
def close_by_votes(s, n, t, q, c):
    """Only n can have won t, and it has released t. It has handed over, given up or restarted."""
    def is_open(u):
        return u > s.closed
    return dict(
        has_quorum=s.is_quorum(q, c),
        has_votes=all_of(s, q, lambda k: s.voted(k, t, s.node(n))),
        has_released=has_released(s, n, t),
        assumed_has_no_rival=Implies(s.won(t), s.winner(t) == n),
    ), s.but(closed=larger(s.closed, t), closers=s.closers.where(is_open, to=q),
             closed_in=s.closed_in.where(is_open, to=t), closed_for=s.closed_for.where(is_open, to=n))


@step
def suspect(s, n, t):
    """A connection of n to the leader of t is refused, and n stops waiting for it. That leader may be running."""
    leader = s.winner(t)
    _, closed = close_by_votes(s, leader, t, s.electors(t), s.members(t))
    return dict(leader_has_no_lease=And(s.won(t), has_released(s, leader, t))), closed


@step
def close_by_all(s, t, c):
    """All voters have released t, as after a restart of the whole cluster."""
    return dict(has_released=every(lambda k: Implies(s.is_voter(k, c), has_released(s, k, t)))), s.but(
        closed=larger(s.closed, t), closed_by_all=larger(s.closed_by_all, t))


@step
def force_election(s, t):
    """A candidate of t tells the voters not to wait for any lease. They will believe it."""
    return dict(leases_are_closed=t - 1 <= s.closed), s.but(closed=larger(s.closed, t - 1))
