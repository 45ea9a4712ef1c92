"""Proves that every leader has all committed entries, and that quorums overlap, however the members change.

    python3 -m tests.proof.log_proof_test -v

It is one induction over the steps of log_model.py, together with the invariants of elections in proof_test.py:

1. The lemmas hold in every state that has the invariants.
2. By the lemmas, a step that wins a term is the first to do so. With that, each step preserves the invariants.
3. By the lemmas before and after a step, its assumed guards in model.py hold. So it is a step of that model, too.
"""

import itertools
import unittest
from collections.abc import Callable

from tests.proof import invariants, log_invariants, log_runs, model
from tests.proof.log_model import CONSTANTS, NEW_STEPS, STEPS, VARIABLES, Outcome
from tests.proof.logic import And, Formula, Implies, Not, State, every, follows, formula, parameters, unknown
from tests.proof.planted_bugs import lines_of

BEFORE = State.arbitrary({**CONSTANTS, **VARIABLES})
START = BEFORE.but(**vars(State.first(VARIABLES)))
AXIOMS = log_invariants.of_lists(BEFORE) | log_invariants.of_quorums(BEFORE)
OF_LOGS = log_invariants.of_logs(BEFORE)
FACTS = AXIOMS | OF_LOGS | invariants.of_elections(BEFORE)
LEMMAS = log_invariants.lemmas(BEFORE)
N, Q, C, T, X = map(unknown, "nqctx")
IS_FIRST_WIN = Not(BEFORE.won(BEFORE.term(N)))


def any_step(name: str) -> Outcome:
    return STEPS[name](BEFORE, *map(unknown, parameters(STEPS[name])[1:]))


def is_proved(lemma: log_invariants.Lemma, earlier: State) -> bool:
    *fixed, last = values = [unknown(name) for name in parameters(lemma.states)]
    # A lemma is also used after a step, where the invariants of elections are not known yet.
    premises = [(AXIOMS | OF_LOGS)[name] for name in lemma.uses.split()] + lemma.cases(earlier, *values)
    if measure := lemma.measure:
        if not follows(measure(last) >= 0, *premises):
            return False
        premises.append(every(lambda z: Implies(measure(z) < measure(last), lemma.states(*fixed, z))))
    return follows(lemma.states(*values), *premises)


class Proof(unittest.TestCase):
    def test_leaders_are_complete_and_quorums_overlap_wherever_the_invariants_hold(self) -> None:
        earlier = State()
        for name, lemma in LEMMAS.items():
            with self.subTest(name):
                self.assertTrue(is_proved(lemma, earlier))
            setattr(earlier, name, lemma.states)

    def test_the_invariants_hold_at_the_start(self) -> None:
        self.assertTrue(follows(And(*log_invariants.of_logs(START).values()), AXIOMS["order"], AXIOMS["terms"]))

    def test_a_term_is_won_once(self) -> None:
        self.assertTrue(follows(IS_FIRST_WIN, *any_step("lead")[0].values(), FACTS["candidates_have_stood"],
                                FACTS["winners_win_once"], LEMMAS["rivals_meet"].states(N, BEFORE.term(N), Q)))

    def test_each_step_preserves_the_invariants(self) -> None:
        for step in STEPS:
            guards, after = any_step(step)
            # The assumed guard of close_by_votes is for leases, and is not used here.
            known = [holds for name, holds in guards.items() if step == "lead" or not model.is_assumed(name)]
            known += [IS_FIRST_WIN] if step == "lead" else []
            for name, goal in log_invariants.of_logs(after).items():
                needed = [FACTS[each] for each in log_invariants.NEEDS.get(name, "").split()]
                with self.subTest(step=step, invariant=name):
                    self.assertTrue(follows(goal, FACTS[name], *needed, *known))

    def test_the_assumed_guards_of_elections_and_changes_hold(self) -> None:
        for step, (assumed, _), known in [("lead", model.win(BEFORE, N, Q, C), [IS_FIRST_WIN]),
                                          ("append_change", model.change_members(BEFORE, T, BEFORE.voters(X)), [])]:
            guards, after = any_step(step)
            enders_block = every(log_invariants.lemmas(after)["enders_block"].states)
            for name, goal in assumed.items():
                with self.subTest(step=step, guard=name):
                    self.assertTrue(follows(goal, enders_block, *known, *guards.values()))


class PlantedBugs(unittest.TestCase):
    def test_every_new_guard_has_one(self) -> None:
        self.assertCountEqual(log_runs.RUNS, [f"{step}.{guard}" for step in NEW_STEPS for guard in any_step(step)[0]
                                              if guard not in ("inherited", "is_well_formed")])

    def test_each_has_a_run_in_which_a_leader_lacks_a_committed_entry(self) -> None:
        for dropped, text in log_runs.RUNS.items():
            with self.subTest(dropped):
                run = log_runs.LogRun(lines_of(text))
                self.assertEqual([guard for line in lines_of(text) for guard in run.take(line)], [dropped])
                self.assertFalse(follows(log_invariants.claims(run.state)["leaders_are_complete"]))

    def test_a_joint_change_can_be_made_and_ends_in_a_state_with_all_invariants(self) -> None:
        """So nothing is proved only because guards or invariants contradict each other."""
        run = log_runs.LogRun(lines_of(log_runs.HEALTHY))
        self.assertEqual([guard for line in lines_of(log_runs.HEALTHY) for guard in run.take(line)], [])
        self.assertEqual([name for name, holds in log_invariants.of_logs(run.state).items() if not follows(holds)], [])

    def test_the_axioms_are_true_of_real_lists(self) -> None:
        run = log_runs.LogRun(lines_of(log_runs.RUNS["append_change.has_committed_in_term"] + "append x=1-2:2,3,4-2"))

        def for_these_logs(holds: Callable[..., Formula]) -> Formula:
            logs = map(formula, range(len(run.logs)))
            return And(*itertools.starmap(holds, itertools.product(logs, repeat=len(parameters(holds)))))
        self.assertTrue(follows(And(*log_invariants.of_lists(run.state, for_these_logs).values())))


if __name__ == "__main__":
    unittest.main()
