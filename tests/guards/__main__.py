"""Drops each condition of Raft's core, the probes and the recovery, and each sync, in turn, and lists what notices.

    python3 -m tests.guards build    makes programs with a switch for each condition
    python3 -m tests.guards run      tries the conditions that lack a verdict, and writes build/guards/verdicts.txt
    python3 -m tests.guards check    prints the counts, and each condition that lacks a verdict or a reason
    python3 -m tests.guards measure  tells how many of a random sample from all of core the default gate notices

A run can be interrupted, and the next one goes on from there.
"""

import argparse
import collections
import json
import pathlib
import re
import sys

from tests.guards import switched_build, table, trials
from tests.guards.blind_measure import measure
from tests.guards.journal import Journal


class Campaign:
    def __init__(self, folder, seeds):
        self.folder = folder
        self.seeds = seeds
        self.names = json.loads((folder / "names.json").read_text())
        self.outcomes = Journal(folder / "outcomes.jsonl")
        learned = Journal(folder / "reach.jsonl")
        print("learning which trial reaches which condition", flush=True)
        self.reach = {trial: learned.remember(trial, lambda: trials.count_reach(folder, trial, len(self.names)))
                      for trial in trials.all_trials(folder)}

    def trials_for(self, number):
        """After the walk come the storms that reach the condition most often, but no storm gets all the seeds."""
        reaching = sorted((trial for trial in self.reach if self.reach[trial][number]),
                          key=lambda trial: -self.reach[trial][number])
        seen, place = collections.Counter(), {}
        for trial in reaching:
            kind, name, _ = trial.split()
            if kind == "storm":
                seen[name] += 1
                place[trial] = seen[name] / trials.STORMS[name] ** 0.5 * (len(place) + 10) ** 0.5
        others = [trial for trial in self.reach if self.reach[trial][number] and trial not in place]
        tried = sorted(place, key=place.get)[:self.seeds] + others
        return sorted(tried, key=lambda trial: not trial.startswith("walk"))

    def verdict_of(self, name):
        number = self.names.index(name)
        tried = self.trials_for(number)
        for trial in tried:
            failure = self.outcomes.remember(
                f"{name} in {trial}", lambda: trials.run(self.folder, trial, KEELSON_DROP_GUARD=str(number)))
            if failure:
                return f"{trial}: {failure}"
        return f"nothing in {len(tried)} trials" if tried else "nothing reaches it"


def build(options, folder):
    names = switched_build.build_gate(switched_build.conditions_by_file(), options.build, folder)
    for program in ["keelson-sim", *trials.TESTS]:
        switched_build.link(program, options.build, folder)
    (folder / "names.json").write_text(json.dumps(names))
    table.write_verdicts(folder, {})


def run(options, folder):
    if not (folder / "names.json").exists():
        sys.exit("run `python3 -m tests.guards build` first")
    campaign = Campaign(folder, options.seeds)
    verdicts = table.read_verdicts(folder)
    if options.only is None:
        names = table.unexplained(campaign.names, verdicts)
    else:
        names = [name for name in campaign.names if options.only.search(f"{name} => {verdicts.get(name, '')}")]
    for position, name in enumerate(names, 1):
        verdicts[name] = campaign.verdict_of(name)
        print(f"{position}/{len(names)} {name} => {verdicts[name]}", flush=True)
        table.write_verdicts(folder, {each: verdicts[each] for each in campaign.names if each in verdicts})
    check(options, folder)


def check(_, folder):
    names = [each.name for conditions in switched_build.conditions_by_file().values() for each in conditions]
    verdicts = table.read_verdicts(folder)
    if not verdicts:
        sys.exit("there are no verdicts: run `python3 -m tests.guards build`, and then `run`")
    print(table.summary({name: verdicts[name] for name in names if name in verdicts}))
    if unexplained := table.unexplained(names, verdicts):
        sys.exit("\n  ".join(["These conditions need a run, a test or a reason:", *unexplained]))


def main():
    commands = {each.__name__: each for each in (build, run, check, measure)}
    parser = argparse.ArgumentParser("python3 -m tests.guards", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=commands)
    parser.add_argument("--build", type=lambda text: pathlib.Path(text).resolve(),
                        default=switched_build.ROOT / "build", help="the build folder (default: build)")
    parser.add_argument("--seeds", type=int, default=8, help="the most storms for one condition (default: 8)")
    parser.add_argument("--only", type=re.compile, metavar="REGEX",
                        help="try the rows of verdicts.txt that match; '.' tries all again")
    blind = parser.add_argument_group("options of measure")
    blind.add_argument("--seed", type=int, default=1, help="draws the sample and the gate's seeds (default: 1)")
    blind.add_argument("--count", type=int, default=100, help="the size of the sample (default: 100)")
    blind.add_argument("--gate-seconds", type=float, default=600, metavar="S",
                       help="the gate's processor time (default: 600)")
    blind.add_argument("--guard-seconds", type=float, default=15, metavar="S",
                       help="the most processor time for running seeds again without one guard (default: 15)")
    blind.add_argument("--tests", action="store_true", help="also try unit tests on the guards that survive")
    options = parser.parse_args()
    commands[options.command](options, options.build / "guards")


if __name__ == "__main__":
    main()
