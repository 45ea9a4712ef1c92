"""Drops each condition of Raft's core, the probes and the recovery, and each sync, in turn, and lists what notices.

    python3 -m tests.guards build    makes programs with a switch for each condition, from a finished build
    python3 -m tests.guards run      tries the conditions that lack a verdict, and writes build/guards/verdicts.txt
    python3 -m tests.guards check    prints the counts, and each condition that lacks a verdict or a reason

A run can be interrupted, and the next one goes on from there.
"""

import argparse
import collections
import json
import pathlib
import re
import sys

from tests.guards import switched_build, table, trials


class Journal(dict):
    """A dictionary that outlasts the process."""

    def __init__(self, path):
        path.touch()
        super().__init__(json.loads(line) for line in path.read_text().splitlines())
        self.path = path

    def remember(self, key, compute):
        if key not in self:
            self[key] = compute()
            with self.path.open("a") as file:
                print(json.dumps([key, self[key]]), file=file)
        return self[key]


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
    missing = [name for name in switched_build.PROGRAMS if not (options.build / "bin" / name).exists()]
    if missing:
        sys.exit(f"build these first: cmake --build {options.build} --target {' '.join(missing)}")
    names = switched_build.build_programs(options.build, folder)
    (folder / "names.json").write_text(json.dumps(names))
    for journal in folder.glob("*.jsonl"):
        journal.unlink()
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
    commands = {each.__name__: each for each in (build, run, check)}
    parser = argparse.ArgumentParser("python3 -m tests.guards", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=commands)
    parser.add_argument("--build", type=lambda text: pathlib.Path(text).resolve(),
                        default=switched_build.ROOT / "build", help="the build folder (default: build)")
    parser.add_argument("--seeds", type=int, default=8, help="the most storms for one condition (default: 8)")
    parser.add_argument("--only", type=re.compile, metavar="REGEX",
                        help="try the rows of verdicts.txt that match; '.' tries all again")
    options = parser.parse_args()
    commands[options.command](options, options.build / "guards")


if __name__ == "__main__":
    main()
