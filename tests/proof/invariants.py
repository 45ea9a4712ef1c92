"""The claims, and the invariants from which they follow by induction over the steps of model.py.

The idea for probes: the replicas that end a term have left it for good. They hear no round of it that is sent
afterwards, and each quorum of its leader contains one of them. So no probe that arrives afterwards is confirmed.
"""

from tests.proof.logic import And, Implies, Not, Or, every
from tests.proof.model import CANDIDATE, FOLLOWER, LEADER, NOBODY, all_of, has_released, meet

FIXED = 0  # The configuration of a group whose members never change.


def claims(s):
    return dict(
        # A probe gets 200 only from the winner of a term, and only if no later term was won before it arrived.
        no_stale_answer=Not(s.stale_answer),
        one_leader_per_term=every(lambda n: Implies(s.role(n) == LEADER,
                                                    And(s.won(s.term(n)), s.winner(s.term(n)) == n))),
        # With good clocks, no lease is used after a later term was won.
        no_stale_read=Not(s.stale_read))


def any_members(s):
    """This is all that the proof for probes knows about quorums. It defines `blocks`."""
    return [every(lambda q, other, c: Implies(And(s.blocks(q, c), s.is_quorum(other, c)), meet(s, q, other)))]


def fixed_members(s):
    """Any two quorums meet, and no node has two votes."""
    return [every(lambda q: Implies(s.is_quorum(q, FIXED), s.blocks(q, FIXED))),
            every(lambda n, k: Implies(And(s.is_voter(n, FIXED), s.is_voter(k, FIXED), s.node(n) == s.node(k)),
                                       n == k))]


def of_elections(s):
    return dict(
        one_leader_per_term=claims(s)["one_leader_per_term"],
        terms_start_at_zero=And(s.newest >= 0, every(lambda n: s.term(n) >= 0)),
        votes_are_remembered=every(lambda n, t, m: Implies(
            s.voted(n, t, m), Or(t < s.term(n), And(t == s.term(n), s.vote(n) != NOBODY)))),
        one_vote_per_term=every(lambda n, t, m, k: Implies(And(s.voted(n, t, m), s.voted(n, t, k)), m == k)),
        candidates_have_voted=every(lambda n: Implies(s.role(n) == CANDIDATE, s.voted(n, s.term(n), s.node(n)))),
        winners_have_votes=every(lambda t: Implies(s.won(t), And(
            0 <= t, t <= s.newest, s.voted(s.winner(t), t, s.node(s.winner(t))),
            all_of(s, s.electors(t), lambda k: s.voted(k, t, s.node(s.winner(t))))))),
        winners_win_once=every(lambda n: Implies(And(s.role(n) == CANDIDATE, s.won(s.term(n))),
                                                 s.winner(s.term(n)) != n)),
        enders_have_left=every(lambda t: Implies(And(0 <= t, t < s.newest),
                                                 all_of(s, s.ended_by(t), lambda k: s.term(k) > t))),
        enders_block=every(lambda t: Implies(And(s.won(t), t < s.newest), s.blocks(s.ended_by(t), s.members(t)))))


def of_probes(s):
    def is_late(p, t):
        return And(0 < p, p <= s.probes, s.newest_at(p) > t)
    return dict(
        no_stale_answer=claims(s)["no_stale_answer"],
        only_winners_send=every(lambda t: Implies(Not(s.won(t)), s.round(t) == 0)),
        echoes_were_sent=every(lambda n, t: And(s.counted(n, t) <= s.echoed(n, t), s.echoed(n, t) <= s.heard(n, t),
                                                s.heard(n, t) <= s.round(t))),
        rounds_cover_the_past=every(lambda t, r: s.covers(t, r) <= s.probes),
        confirmed_probes_have_arrived=every(lambda t: s.confirmed(t) <= s.probes),
        probes_saw_the_past=every(lambda p: s.newest_at(p) <= s.newest),
        enders_hear_no_late_round=every(lambda p, t, k, r: Implies(
            And(is_late(p, t), s.has(s.ended_by(t), k), 0 < r, r <= s.heard(k, t)), s.covers(t, r) < p)),
        late_probes_stay_unconfirmed=every(lambda p, t: Implies(is_late(p, t), s.confirmed(t) < p)))


def of_fixed_members(s):
    return dict(
        winners_are_voters=every(lambda t: Implies(s.won(t), And(
            s.members(t) == FIXED, s.is_voter(s.winner(t), FIXED), s.is_quorum(s.electors(t), FIXED)))),
        enders_are_a_quorum=every(lambda t: Implies(And(0 <= t, t < s.newest), s.is_quorum(s.ended_by(t), FIXED))))


def of_leases(s):
    """An elector owes only closed terms. A closed term's winner has released it, or a quorum owes it nothing."""
    def closed_by_votes(holds):
        return every(lambda t: Implies(And(s.closed_by_all < t, t <= s.closed),
                                       holds(t, s.closers(t), s.closed_for(t))))
    return dict(
        no_stale_read=claims(s)["no_stale_read"],
        newest_was_won=Implies(s.newest > 0, s.won(s.newest)),
        wiped_replicas_follow=every(lambda n: Implies(s.wiped(n), s.role(n) == FOLLOWER)),
        voters_owe_no_open_term=every(lambda n, t, m, u: Implies(And(s.voted(n, t, m), u < t, s.owes(n, u)),
                                                                 u <= s.closed)),
        all_have_released=every(lambda n: Implies(s.is_voter(n, FIXED), has_released(s, n, s.closed_by_all))),
        closers_are_a_quorum=closed_by_votes(lambda t, q, n: And(s.is_quorum(q, FIXED), t <= s.closed_in(t))),
        closers_owe_nothing=closed_by_votes(lambda t, q, n: Implies(
            t < s.closed_in(t), all_of(s, q, lambda k: And(s.term(k) > t, Not(s.owes(k, t)))))),
        closers_chose_the_winner=closed_by_votes(lambda t, q, n: Implies(And(t == s.closed_in(t), s.won(t)),
                                                                         s.winner(t) == n)),
        closers_chose_who_released=closed_by_votes(lambda t, q, n: Implies(t == s.closed_in(t), And(
            s.is_voter(n, FIXED), has_released(s, n, t), all_of(s, q, lambda k: s.voted(k, t, s.node(n)))))))
