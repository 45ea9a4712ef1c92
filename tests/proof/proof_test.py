"""Proves the claims of invariants.py for any number of replicas, terms, rounds and probes.

    python3 -m tests.proof.proof_test -v

If z3 gives up, the test ends with an error.
"""

import unittest

from tests.proof import invariants, planted_bugs, rollback_model
from tests.proof.invariants import FIXED
from tests.proof.logic import And, Implies, State, follows, parameters, unknown
from tests.proof.model import CONSTANTS, STEPS, VARIABLES, is_assumed
from tests.proof.runs import Run

BEFORE = State.arbitrary({**CONSTANTS, **VARIABLES})
START = BEFORE.but(**vars(State.first(VARIABLES)))


def any_step(name):
    return STEPS[name](BEFORE, *map(unknown, parameters(STEPS[name])[1:]))


class Theorem:
    """States that some invariants always hold. It may use the invariants of the theorems `given`."""

    def __init__(self, invariants_of, given=(), has_fixed_members=False):
        self.invariants_of = invariants_of
        self.has_fixed_members = has_fixed_members
        self.axioms = invariants.any_members(BEFORE) + (invariants.fixed_members(BEFORE) if has_fixed_members else [])
        self.known = [each for theorem in (self, *given) for each in theorem.invariants_of(BEFORE).values()]

    def failures_at_start(self):
        return [name for name, goal in self.invariants_of(START).items() if not follows(goal, *self.axioms)]

    def failures_of(self, step, without=None):
        """Yields what the step does not preserve. With fixed members, the assumed guards must be proved, too."""
        guards, after = any_step(step)
        guards.pop(without, None)
        goals = self.invariants_of(after)
        if self.has_fixed_members:
            goals.update({name: guards.pop(name) for name in list(guards) if is_assumed(name)})
            if "c" in parameters(STEPS[step]):
                guards["members_are_fixed"] = And(unknown("c") == FIXED, BEFORE.is_voter(unknown("n"), FIXED))
        premises = And(*self.axioms, *self.known, *guards.values())
        return (name for name, goal in goals.items() if not follows(goal, premises))


ELECTIONS = Theorem(invariants.of_elections)
PROBES = Theorem(invariants.of_probes, given=[ELECTIONS])
ASSUMPTIONS = Theorem(invariants.of_fixed_members, given=[ELECTIONS], has_fixed_members=True)
LEASES = Theorem(invariants.of_leases, given=[ELECTIONS, ASSUMPTIONS], has_fixed_members=True)


class Proof(unittest.TestCase):
    def prove(self, theorem):
        self.assertEqual(theorem.failures_at_start(), [])
        for step in STEPS:
            with self.subTest(step):
                self.assertEqual(list(theorem.failures_of(step)), [])

    def test_a_term_has_one_leader(self):
        self.prove(ELECTIONS)

    def test_a_stale_leader_never_answers_200(self):
        self.prove(PROBES)

    def test_fixed_members_need_no_assumption(self):
        self.prove(ASSUMPTIONS)

    def test_no_shortcut_cuts_a_lease_short_if_members_are_fixed(self):
        self.prove(LEASES)

    def test_majorities_meet_if_at_most_one_voter_is_added(self):
        voters, added, old, new = map(unknown, ("voters", "added", "old", "new"))
        must_meet = Implies(And(2 * old > voters, 2 * new > voters + added), old + new > voters + added)
        self.assertTrue(follows(must_meet, 0 <= added, added <= 1))
        self.assertFalse(follows(must_meet, added == 2))


class Rollbacks(unittest.TestCase):
    def failures_of(self, step, without=None):
        before = State.arbitrary(rollback_model.VARIABLES)
        guards, after = step(before, *map(unknown, parameters(step)[1:]))
        guards.pop(without, None)
        premises = [*rollback_model.invariants(before).values(), *guards.values()]
        return [name for name, goal in rollback_model.invariants(after).items() if not follows(goal, *premises)]

    def test_a_node_that_has_forgotten_gets_no_session_and_no_other_is_retired(self):
        self.assertTrue(follows(And(*rollback_model.invariants(State.first(rollback_model.VARIABLES)).values())))
        for step in rollback_model.STEPS:
            self.assertEqual(self.failures_of(step), [], step.__name__)

    def test_the_assumption_is_needed(self):
        self.assertIn("has_forgotten_nothing", self.failures_of(rollback_model.greet, "assumed_peer_has_seen_more"))

    def test_the_first_model_allows_a_new_replica_with_any_term_and_vote(self):
        case, guards = rollback_model.renew(BEFORE, *map(unknown, "nktm"))
        self.assertTrue(follows(And(*guards.values()), case))


class PlantedBugs(unittest.TestCase):
    def test_every_guard_has_one(self):
        self.assertCountEqual(planted_bugs.RUNS, [f"{step}.{guard}" for step in STEPS for guard in any_step(step)[0]])

    def test_each_has_a_run_from_the_start_that_breaks_a_claim(self):
        for dropped, text in planted_bugs.RUNS.items():
            with self.subTest(dropped):
                lines = planted_bugs.lines_of(text)
                run = Run(lines)
                broken = [guard for line in lines for guard in run.take(line)]
                # An assumed guard stops no real replica.
                self.assertEqual([guard for guard in broken if is_assumed(dropped) or not is_assumed(guard)], [dropped])
                self.assertFalse(follows(And(*invariants.claims(run.state).values())))

    def test_z3_refutes_each_theorem_without_one_of_its_guards(self):
        """So no theorem holds only because its axioms and invariants contradict each other."""
        for theorem, step, guard, invariant in [
                (ELECTIONS, "vote", "votes_once", "one_vote_per_term"),
                (PROBES, "confirm", "rounds_follow_probe", "late_probes_stay_unconfirmed"),
                (ASSUMPTIONS, "win", "has_quorum", "winners_are_voters"),
                (LEASES, "vote", "honours_leases", "voters_owe_no_open_term")]:
            with self.subTest(guard):
                self.assertIn(invariant, theorem.failures_of(step, without=guard))


if __name__ == "__main__":
    unittest.main()
