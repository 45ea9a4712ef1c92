"""The model of one node whose disk may go back to an image, and of the marks that its peers keep.

core/transport/peer_marks.h has the code. model.py assumes that a replica never forgets, and lets one be wiped at any
time. This model shows that a directory which has forgotten a promise is as good as wiped: it gets no session. Its data
goes on as another replica, by three steps of model.py: see `renew`.

The parameters are a peer w, a number of batches b and a run r.
"""

from tests.proof import model
from tests.proof.logic import And, If, Implies, Not, Or, every, larger

VARIABLES = dict(
    run=(0, 0),             # Each start has a new one.
    synced=(0, 0),          # The batches in the log now,
    found=(0, 0),           # and at the start of this run.
    told=(2, False),        # told(r, b): a ping has said so. It may arrive at any later time, and more than once.
    mark=(1, 0),            # By peer: the batches that it remembers,
    mark_run=(1, 0),        # and their run.
    in_session=(1, False),
    retired=(0, False),     # The node has given up this incarnation.

    # The node cannot read these.
    promised=(0, 0),        # The most batches that it has told of. No vote or acknowledgement rests on a later one.
    has_forgotten=(0, False))


def sync(s):
    return {}, s.but(synced=s.synced + 1)


def promise(s, w):
    return dict(has_session=s.in_session(w)), s.but(
        told=s.told.put(s.run, s.synced, to=True), promised=larger(s.promised, s.synced))


def remember(s, w, r, b):
    """The mark may also fall, as it does if the peer loses power or its disk."""
    return dict(was_told=Or(b == 0, s.told(r, b))), s.but(mark=s.mark.put(w, to=b), mark_run=s.mark_run.put(w, to=r))


def start(s, b):
    """The node finds b batches. An unsynced one may have survived, and an image has fewer than were synced."""
    return dict(is_a_count=b >= 0), s.but(
        run=s.run + 1, synced=b, found=b, in_session=s.in_session.where(lambda w: True, to=False),
        has_forgotten=Or(s.has_forgotten, b < s.promised))


def greet(s, w):
    notices = s.mark(w) > If(s.mark_run(w) == s.run, s.synced, s.found)
    return dict(
        is_current=Not(s.retired),
        assumed_peer_has_seen_more=Implies(s.has_forgotten, s.mark(w) > s.found),
    ), s.but(retired=notices, in_session=s.in_session.put(w, to=Not(notices)))


STEPS = [sync, promise, remember, start, greet]


def invariants(s):
    """The first two are the claims."""
    return dict(
        has_forgotten_nothing=every(lambda w: Implies(s.in_session(w), Not(s.has_forgotten))),
        no_false_alarm=Implies(s.retired, s.has_forgotten),
        log_grows=And(0 <= s.found, s.found <= s.synced, Or(s.has_forgotten, s.promised <= s.synced)),
        marks_were_told=every(lambda w: Or(s.mark(w) == 0, s.told(s.mark_run(w), s.mark(w)))),
        pings_are_true=every(lambda r, b: Implies(s.told(r, b), And(
            b <= s.promised, r <= s.run, If(s.has_forgotten, r < s.run, Or(r == s.run, b <= s.found))))))


def renew(s, n, k, t, m):
    """Replica n is retired, and a new replica k has any term and vote. Returns that case, and its guards."""
    _, wiped = model.wipe(s, n)
    term_guards, in_term = model.store_term(wiped, k, t)
    vote_guards, _ = model.vote(in_term, k, m)
    is_new = And(k != n, s.term(k) == 0, Not(s.wiped(k)), every(lambda u: Not(s.owes(k, u))))
    return And(is_new, t > 0, m != model.NOBODY), {**term_guards, **vote_guards}
