"""Runs the default gate once with all guards in place, and tells which of its seeds each guard can change."""

import collections
import os
import subprocess
import time
from typing import NamedTuple

SECONDS_TO_START = 0.03  # A seed that runs again has a process of its own.


class Seed(NamedTuple):
    scenario: str
    number: str
    seconds: float
    hits: list


def read_seeds(path):
    """A seed that the gate ran twice is listed twice. A last line may still be in the making."""
    rows = [line.split() for line in path.read_text().split("\n")[:-1]]
    return [Seed(scenario, number, int(micros) / 1e6, list(map(int, hits))) for scenario, number, micros, *hits in rows]


def run_gate(folder, seconds, base):
    """The gate's own --time is real time. This counts processor time, so a busy machine measures the same."""
    path = folder / "hits.partial"
    path.write_text("")
    command = [folder / "keelson-gate", "gate", "--time", "100h", "--base", base, "--jobs", "1", "--shrink", "0"]
    with subprocess.Popen(command, cwd=folder, env={**os.environ, "KEELSON_GUARD_HITS": str(path)}) as gate:
        while (left := seconds - sum(each.seconds for each in read_seeds(path))) > 0:
            if gate.poll() is not None:
                raise SystemExit(f"the gate exited with {gate.returncode} before its time was up")
            time.sleep(min(left + 0.5, 60))
        gate.terminate()
    path.rename(folder / "hits.txt")


def seeds_of_gate(folder, seconds, base):
    if not (folder / "hits.txt").exists():
        run_gate(folder, seconds, base)
    return list({(each.scenario, each.number): each for each in read_seeds(folder / "hits.txt")}.values())


def most_promising(seeds, guard, seconds):
    """Takes the seeds with the most hits for their cost. Scenarios take turns, since their oracles differ."""
    total, spent, places = collections.Counter(), collections.Counter(), []
    for each in seeds:
        total[each.scenario] += each.seconds + SECONDS_TO_START
    for each in sorted(seeds, key=lambda each: -each.hits[guard] / (each.seconds + SECONDS_TO_START)):
        spent[each.scenario] += each.seconds + SECONDS_TO_START
        places.append((spent[each.scenario] / total[each.scenario] ** 0.5, each))
    chosen = []
    for _, each in sorted(places):
        if seconds <= 0:
            break
        chosen.append(each)
        seconds -= each.seconds + SECONDS_TO_START
    return chosen
