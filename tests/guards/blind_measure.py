"""Measures the default gate by a random sample of guards: how many of them can be dropped unnoticed?"""

import collections
import json

from tests.guards import gate_seeds, sample, switched_build, table, trials
from tests.guards.journal import Journal

KILLED, UNNOTICED, IDLE = "killed", "decided, but nothing noticed", "never decided anything"
BY_TEST = "a unit test kills it"


class Measure:
    def __init__(self, options):
        self.options = options
        self.folder = options.build / f"guards-{options.count}-{options.seed}"
        listed = self.folder / "names.json"
        if not listed.exists():
            guards = sample.draw(switched_build.ROOT / "core", options.count, options.seed)
            listed.write_text(json.dumps(switched_build.build_gate(guards, options.build, self.folder)))
        self.names = json.loads(listed.read_text())
        self.outcomes = Journal(self.folder / "outcomes.jsonl")
        self.seeds = gate_seeds.seeds_of_gate(self.folder, options.gate_seconds, f"guards-{options.seed}")

    def failure_of(self, trial, guard):
        return self.outcomes.remember(
            f"{guard} in {trial}", lambda: trials.run(self.folder, trial, KEELSON_DROP_GUARD=str(guard)))

    def first_kill(self, candidates, guard):
        """A trial that also fails with all guards in place proves nothing."""
        for trial in candidates:
            if (failure := self.failure_of(trial, guard)) and not self.failure_of(trial, -1):
                return f"{trial.partition(' ')[2]}: {failure}"
        return None

    def verdict_of_gate(self, guard):
        deciding = [each for each in self.seeds if each.hits[guard]]
        if not deciding:
            return IDLE
        tried = gate_seeds.most_promising(deciding, guard, self.options.guard_seconds)
        kill = self.first_kill([f"storm {each.scenario} {each.number}" for each in tried], guard)
        return f"{KILLED} by {kill}" if kill else f"{UNNOTICED} in {len(tried)} of {len(deciding)} seeds"

    def kill_by_unit_test(self, guard):
        """Tries the tests of the guard's own library."""
        program = f"{library_of(self.names[guard])}_test"
        if not (self.folder / program).exists():
            switched_build.link(program, self.options.build, self.folder)
        reach = {trial: self.outcomes.remember(trial, lambda: trials.count_reach(self.folder, trial, len(self.names)))
                 for trial in trials.suites_of(self.folder, program, "*")}
        return self.first_kill([trial for trial in reach if reach[trial][guard]], guard)

    def verdict_of(self, guard):
        verdict = self.verdict_of_gate(guard)
        if self.options.tests and not verdict.startswith(KILLED) and (kill := self.kill_by_unit_test(guard)):
            return f"{verdict}; {BY_TEST}: {kill}"
        return verdict


def library_of(name):
    return name.removeprefix("sync/").split("/")[0]


def summary(verdicts, has_tests):
    counts = collections.defaultdict(collections.Counter)
    for name, verdict in verdicts.items():
        kinds = [kind for kind in (KILLED, UNNOTICED, IDLE) if verdict.startswith(kind)]
        counts[library_of(name)].update(kinds + [BY_TEST] * (BY_TEST in verdict))
    columns = [KILLED, UNNOTICED, IDLE] + [BY_TEST] * has_tests
    rows = [*sorted(counts.items()), ("all", sum(counts.values(), collections.Counter()))]
    return "\n".join([" " * 12 + "".join(f"  {column}" for column in columns)]
                     + [f"{library:12}" + "".join(f"  {row[column]:{len(column)}}" for column in columns)
                        for library, row in rows])


def measure(options, _):
    campaign = Measure(options)
    verdicts = {}
    for guard, name in enumerate(campaign.names):
        verdicts[name] = campaign.verdict_of(guard)
        print(f"{guard + 1}/{len(campaign.names)} {name} => {verdicts[name]}", flush=True)
        table.write_verdicts(campaign.folder, verdicts)
    print(summary(verdicts, options.tests))
