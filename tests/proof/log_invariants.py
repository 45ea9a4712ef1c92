"""Why no leader lacks a committed entry, and why quorums overlap while members change.

The invariants only record what the steps of log_model.py have done. The argument is in the lemmas, which hold in every
state that has the invariants.

The idea: each change of members has a permit, an entry that its leader committed under the configuration before. If two
logs contain each other's last permit, they are at most one change apart, so their quorums overlap. Take the first
commit that an elected candidate lacks. The candidate has all earlier commits, and so the permit of that commit's
configuration. Then one of its voters had acknowledged the entry, and would have refused its vote.
"""

from collections.abc import Callable
from typing import NamedTuple

from tests.proof import invariants
from tests.proof.log_model import EMPTY, is_behind, voters_of
from tests.proof.logic import And, Formula, Implies, Not, Or, State, every, larger
from tests.proof.model import CANDIDATE, all_of, meet


def of_lists(s: State, every: Callable[..., Formula] = every) -> dict[str, Formula]:
    """This is all that the proof knows about logs."""
    return dict(
        order=And(every(lambda x: And(s.is_in(x, x), s.is_in(EMPTY, x))),
                  every(lambda x, y: Implies(And(s.is_in(x, y), s.is_in(y, x)), x == y)),
                  every(lambda x, y, z: Implies(And(s.is_in(x, y), s.is_in(y, z)), s.is_in(x, z))),
                  every(lambda x, y, z: Implies(And(s.is_in(x, z), s.is_in(y, z)), Or(s.is_in(x, y), s.is_in(y, x))))),
        terms=And(s.last_term(EMPTY) == 0,
                  every(lambda x, y: Implies(s.is_in(x, y), s.last_term(x) <= s.last_term(y)))),
        lengths=every(lambda x, y: Implies(And(s.is_in(x, y), x != y), s.length(x) < s.length(y))),
        changes=And(every(lambda x: And(s.is_change(s.last_change(x)), s.is_in(s.last_change(x), x))),
                    every(lambda x, y: Implies(And(s.is_change(x), s.is_in(x, y)), s.is_in(x, s.last_change(y))))))


def of_quorums(s: State) -> dict[str, Formula]:
    return dict(
        overlaps=And(every(lambda c: s.overlap(c, c)), every(lambda c, d: s.overlap(c, d) == s.overlap(d, c))),
        quorums=And(*invariants.any_members(s),
                    every(lambda q, c, d: Implies(And(s.overlap(c, d), s.is_quorum(q, c)), s.blocks(q, d)))))


def is_written(s: State, x: Formula) -> Formula:
    return Or(x == EMPTY, And(s.won(s.last_term(x)), s.is_in(x, s.tip(s.last_term(x)))))


def of_logs(s: State) -> dict[str, Formula]:
    def was_compared(k: Formula, t: Formula, x: Formula, lost_by: Formula) -> Formula:
        return every(lambda y: Implies(And(s.acked(k, y), s.last_term(y) < t, is_behind(s, x, y)),
                                       And(s.lost_in(k, y) != 0, s.lost_in(k, y) <= lost_by)))
    return dict(
        tips_grow_from_bases=every(lambda t: Implies(s.won(t), And(
            t > 0, s.is_in(s.base(t), s.tip(t)), s.last_term(s.base(t)) < t, s.last_term(s.tip(t)) <= t))),
        tips_are_written=every(lambda t, x: Implies(And(s.won(t), s.is_in(x, s.tip(t))), is_written(s, x))),
        logs_are_written=every(lambda n: And(is_written(s, s.log(n)), s.last_term(s.log(n)) <= s.term(n))),
        requests_are_written=every(lambda n, t: Implies(s.stood(n, t), And(
            is_written(s, s.stood_with(n, t)), s.last_term(s.stood_with(n, t)) < t, t <= s.term(n)))),
        candidates_have_stood=every(lambda n: Implies(s.role(n) == CANDIDATE, s.stood(n, s.term(n)))),
        choices_are_votes=every(lambda k, t, n: Implies(
            s.chose(k, t, n), And(s.stood(n, t), s.voted(k, t, s.node(n))))),
        one_choice_per_term=every(lambda k, t, n, m: Implies(And(s.chose(k, t, n), s.chose(k, t, m)), n == m)),
        winners_were_chosen=every(lambda t, k: Implies(And(s.won(t), s.has(s.electors(t), k)),
                                                       s.chose(k, t, s.winner(t)))),
        winners_have_quorums=every(lambda t: Implies(s.won(t), s.is_quorum(s.electors(t), voters_of(s, s.base(t))))),
        members_follow_tips=every(lambda t: Implies(s.won(t), s.members(t) == voters_of(s, s.tip(t)))),
        enders_knew_no_later_term=every(lambda t: Implies(And(0 <= t, t < s.newest), And(
            s.won(s.ender(t)), t < s.ender(t), s.ended_by(t) == s.electors(s.ender(t)),
            s.last_term(s.base(s.ender(t))) <= t))),
        acks_are_written=every(lambda k, x: Implies(s.acked(k, x), And(is_written(s, x), s.last_term(x) <= s.term(k)))),
        acks_are_kept=every(lambda k, x: Implies(s.acked(k, x), Or(s.is_in(x, s.log(k)), s.lost_in(k, x) != 0))),
        only_later_leaders_cut=every(lambda k, x: Implies(s.lost_in(k, x) != 0, And(
            s.won(s.lost_in(k, x)), s.last_term(x) < s.lost_in(k, x), s.lost_in(k, x) <= s.term(k),
            Not(s.is_in(x, s.base(s.lost_in(k, x))))))),
        voters_have_compared=every(lambda k, t, n: Implies(
            s.chose(k, t, n), was_compared(k, t, s.stood_with(n, t), t))),
        electors_have_compared=every(lambda t, k: Implies(And(s.won(t), s.has(s.electors(t), k)),
                                                          was_compared(k, t, s.base(t), t - 1))),
        commits_are_written=every(lambda x: Implies(s.committed(x), And(
            s.won(s.last_term(x)), s.is_in(x, s.tip_then(x)), s.is_in(s.tip_then(x), s.tip(s.last_term(x)))))),
        commits_have_quorums=every(lambda x: Implies(s.committed(x), And(
            s.is_quorum(s.holders(x), voters_of(s, s.tip_then(x))), all_of(s, s.holders(x), lambda k: s.acked(k, x))))),
        commits_are_counted=And(s.commits >= 0, every(lambda x: And(0 <= s.rank(x), s.rank(x) <= s.commits))),
        permits_come_first=every(lambda x, y: Implies(
            And(s.committed(x), s.is_change(y), y != EMPTY, s.is_in(y, s.tip_then(x))),
            s.rank(s.permit(y)) < s.rank(x))),
        changes_have_permits=every(lambda x: Implies(And(is_written(s, x), s.is_change(x), x != EMPTY), And(
            s.committed(s.permit(x)), s.last_term(s.permit(x)) == s.last_term(x), s.is_in(s.permit(x), x),
            s.permit(x) != x))),
        permits_follow_changes=every(lambda x, y: Implies(
            And(is_written(s, x), s.is_change(x), s.is_change(y), s.is_in(y, x), x != y), s.is_in(y, s.permit(x)))),
        changes_overlap=every(lambda x: Implies(And(is_written(s, x), s.is_change(x), x != EMPTY),
                                                s.overlap(voters_of(s, s.permit(x)), s.voters(x)))))


# What each invariant needs, besides itself, to survive a step. With all facts at once, z3 goes astray.
NEEDS = dict(
    tips_grow_from_bases="order terms requests_are_written candidates_have_stood",
    tips_are_written="order requests_are_written candidates_have_stood",
    logs_are_written="order terms tips_are_written tips_grow_from_bases",
    requests_are_written="order logs_are_written",
    one_choice_per_term="choices_are_votes votes_are_remembered",
    members_follow_tips="order changes",
    enders_knew_no_later_term="terms requests_are_written candidates_have_stood winners_have_votes",
    acks_are_kept="tips_grow_from_bases",
    only_later_leaders_cut="order acks_are_kept acks_are_written tips_grow_from_bases",
    acks_are_written="order logs_are_written tips_are_written",
    voters_have_compared="terms lengths acks_are_kept only_later_leaders_cut choices_are_votes votes_are_remembered "
                         "requests_are_written",
    electors_have_compared="voters_have_compared only_later_leaders_cut winners_have_votes votes_are_remembered",
    commits_are_written="order",
    permits_come_first="order commits_are_counted commits_are_written tips_are_written changes_have_permits",
    changes_have_permits="order commits_are_written requests_are_written candidates_have_stood terms",
    permits_follow_changes="order changes requests_are_written candidates_have_stood terms",
    changes_overlap="order changes commits_are_written requests_are_written candidates_have_stood terms")


def has_commits_before(s: State, x: Formula, t: Formula) -> Formula:
    return every(lambda y: Implies(And(s.committed(y), s.last_term(y) < t), s.is_in(y, x)))


def claims(s: State) -> dict[str, Formula]:
    return dict(invariants.claims(s),
                leaders_are_complete=every(lambda t: Implies(s.won(t), has_commits_before(s, s.base(t), t))))


class Lemma(NamedTuple):
    """It holds for all values of its parameters. Its proof may use the invariants and axioms that `uses` names."""
    states: Callable[..., Formula]
    uses: str
    # Returns instances of earlier lemmas. It gets all lemmas, and the parameters.
    cases: Callable[..., list[Formula]] = lambda *_: []
    # For an induction over the last parameter: a measure of it, which is never negative.
    measure: Callable[[Formula], Formula] | None = None


def lemmas(s: State) -> dict[str, Lemma]:
    def permit_of(x: Formula) -> Formula:
        return s.permit(s.last_change(x))

    def has_permit_of(x: Formula, y: Formula) -> Formula:
        return Or(s.last_change(y) == EMPTY, s.is_in(permit_of(y), x))

    def complete_before(t: Formula) -> Formula:
        return every(lambda u: Implies(And(s.won(u), u < t), has_commits_before(s, s.base(u), u)))

    def is_elected(t: Formula, x: Formula, q: Formula) -> Formula:
        """No voter has acknowledged a committed entry that x is behind."""
        return And(is_written(s, x), s.last_term(x) < t, s.is_quorum(q, voters_of(s, x)), every(lambda k, y: Implies(
            And(s.has(q, k), s.acked(k, y), s.committed(y), s.last_term(y) < t), Not(is_behind(s, x, y)))))

    def could_win(n: Formula, t: Formula, q: Formula) -> Formula:
        return And(s.stood(n, t), s.is_quorum(q, voters_of(s, s.stood_with(n, t))),
                   all_of(s, q, lambda k: s.chose(k, t, n)))

    def both_ways(by: State, x: Formula, y: Formula) -> list[Formula]:
        return [by.permits_are_committed(x), by.permits_are_committed(y), by.neighbours_overlap(x, y)]

    return dict(
        prefixes_are_written=Lemma(
            lambda x, y: Implies(And(is_written(s, y), s.is_in(x, y)), is_written(s, x)), "order tips_are_written"),
        permits_are_committed=Lemma(
            lambda x: Implies(And(is_written(s, x), s.last_change(x) != EMPTY), And(
                s.committed(permit_of(x)), s.is_in(permit_of(x), x), s.last_term(permit_of(x)) <= s.last_term(x),
                s.is_in(permit_of(x), s.last_change(x)), s.last_term(permit_of(x)) == s.last_term(s.last_change(x)),
                s.is_in(s.last_change(x), x), is_written(s, s.last_change(x)))),
            "order terms changes changes_have_permits", lambda by, x: [by.prefixes_are_written(s.last_change(x), x)]),
        changes_do_not_fork=Lemma(
            lambda x, y: Implies(And(is_written(s, x), is_written(s, y), has_permit_of(x, y), has_permit_of(y, x)), Or(
                s.is_in(s.last_change(x), s.last_change(y)), s.is_in(s.last_change(y), s.last_change(x)))),
            "order terms", lambda by, x, y: [by.permits_are_committed(x), by.permits_are_committed(y)]),
        next_change_overlaps=Lemma(
            lambda x, y: Implies(
                And(is_written(s, y), has_permit_of(x, y), s.is_in(s.last_change(x), s.last_change(y))),
                s.overlap(voters_of(s, x), voters_of(s, y))),
            "order changes overlaps permits_follow_changes changes_overlap",
            lambda by, x, y: [by.prefixes_are_written(s.last_change(y), y)]),
        neighbours_overlap=Lemma(
            lambda x, y: Implies(And(is_written(s, x), is_written(s, y), has_permit_of(x, y), has_permit_of(y, x)),
                                 s.overlap(voters_of(s, x), voters_of(s, y))),
            "overlaps",
            lambda by, x, y: [
                by.changes_do_not_fork(x, y), by.next_change_overlaps(x, y), by.next_change_overlaps(y, x)]),
        only_logs_behind_lack_commits=Lemma(
            lambda t, x, y: Implies(And(complete_before(t), is_written(s, x), s.last_term(x) < t, s.committed(y)),
                                    Or(s.is_in(y, x), is_behind(s, x, y))),
            "order terms lengths tips_grow_from_bases commits_are_written"),
        commits_are_in_their_tips=Lemma(
            lambda y: Implies(s.committed(y),
                              And(is_written(s, y), is_written(s, s.tip_then(y)), s.is_in(y, s.tip_then(y)),
                                  s.last_term(s.tip_then(y)) == s.last_term(y))),
            "order terms tips_grow_from_bases commits_are_written"),
        first_gap_overlaps=Lemma(
            lambda t, x, y: Implies(
                And(complete_before(t), is_written(s, x), s.last_term(x) < t, s.committed(y), s.last_term(y) < t,
                    is_behind(s, x, y), has_permit_of(x, s.tip_then(y))),
                s.overlap(voters_of(s, x), voters_of(s, s.tip_then(y)))),
            "order lengths", lambda by, t, x, y: [*both_ways(by, x, s.tip_then(y)), by.commits_are_in_their_tips(y),
                                                  by.only_logs_behind_lack_commits(t, y, permit_of(x))]),
        the_elected_are_complete=Lemma(
            lambda t, x, q, y: Implies(And(complete_before(t), is_elected(t, x, q), s.committed(y), s.last_term(y) < t),
                                       s.is_in(y, x)),
            "changes quorums commits_have_quorums permits_come_first commits_are_counted",
            lambda by, t, x, q, y: [by.first_gap_overlaps(t, x, y), by.only_logs_behind_lack_commits(t, x, y),
                                    by.permits_are_committed(s.tip_then(y)), by.commits_are_in_their_tips(y)],
            measure=s.rank),
        winners_are_elected=Lemma(
            lambda t: Implies(And(s.won(t), complete_before(t)), is_elected(t, s.base(t), s.electors(t))),
            "tips_grow_from_bases tips_are_written winners_have_quorums electors_have_compared only_later_leaders_cut"),
        leaders_are_complete=Lemma(
            lambda t: Implies(s.won(t), has_commits_before(s, s.base(t), t)), "tips_grow_from_bases",
            lambda by, t: [by.winners_are_elected(t),
                           every(lambda y: by.the_elected_are_complete(t, s.base(t), s.electors(t), y))],
            measure=lambda t: larger(t, 0)),
        candidates_are_complete=Lemma(
            lambda n, t, q, y: Implies(And(could_win(n, t, q), s.committed(y), s.last_term(y) < t),
                                       s.is_in(y, s.stood_with(n, t))),
            "requests_are_written voters_have_compared only_later_leaders_cut",
            lambda by, n, t, q, y: [every(by.leaders_are_complete),
                                    by.the_elected_are_complete(t, s.stood_with(n, t), q, y)]),
        rivals_meet=Lemma(
            lambda n, t, q: Implies(
                And(could_win(n, t, q), s.won(t)), And(meet(s, q, s.electors(t)), s.winner(t) == n)),
            "quorums requests_are_written tips_grow_from_bases tips_are_written winners_have_quorums "
            "winners_were_chosen one_choice_per_term",
            lambda by, n, t, q: [*both_ways(by, s.stood_with(n, t), s.base(t)), by.leaders_are_complete(t),
                                 by.candidates_are_complete(n, t, q, permit_of(s.base(t)))]),
        successors_overlap=Lemma(
            lambda t, u: Implies(And(s.won(t), s.won(u), t < u, s.last_term(s.base(u)) <= t),
                                 s.overlap(voters_of(s, s.base(u)), voters_of(s, s.tip(t)))),
            "order tips_grow_from_bases tips_are_written",
            lambda by, t, u: [*both_ways(by, s.base(u), s.tip(t)), by.leaders_are_complete(t),
                              by.leaders_are_complete(u), by.commits_are_in_their_tips(permit_of(s.base(u)))]),
        enders_block=Lemma(
            lambda t: Implies(And(s.won(t), t < s.newest), s.blocks(s.ended_by(t), s.members(t))),
            "quorums tips_grow_from_bases enders_knew_no_later_term winners_have_quorums members_follow_tips",
            lambda by, t: [by.successors_overlap(t, s.ender(t))]))
