"""A trial may notice a dropped guard: walks, a storm's seed, a bound of the search, or a suite of tests."""

import array
import json
import os
import re
import resource
import subprocess

WALKS = 400
# The number of seeds of each storm.
STORMS = dict(split_votes=40, lost_majority=14, membership_change=6, replace_node=4, transfer=4, figure_eight=4,
              leader_probe=2, snapshot_catch_up=2, slow_disks=2, liveness=3, crash_loop=4, torn_write=4,
              damaged_values=4, damaged_pages=14, last_copy=4)
# The depth to which each bound is searched.
BOUNDS = dict(split_vote=4, only_voter=9, probe_transfer=5, probe_membership=5, replication_crash=5)
# The suites of each program that are tried.
TESTS = dict(raft_test="*", http_test="*Probe*", recovery_test="*", storage_test="*",
             node_test="ForcedRecovery*:SyncedFiles*:Readmission*",
             state_test="StagedBodies*:*Mark*:*Durability*:*Birth*:*PowerLoss*:PageChecksums*")
SECONDS_MAX = 60  # Of the processor. A dropped guard may cause an endless loop.
BYTES_MAX = 3 << 30


def set_limits():
    resource.setrlimit(resource.RLIMIT_CPU, (SECONDS_MAX, SECONDS_MAX))
    resource.setrlimit(resource.RLIMIT_DATA, (BYTES_MAX, BYTES_MAX))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def all_trials(folder):
    """Each is named by three words, of which the first is its kind."""
    trials = [f"walk raft_walk {WALKS}"]
    trials += [f"storm {name} {seed}" for name, seeds in STORMS.items() for seed in range(1, seeds + 1)]
    trials += [f"explore {name} {depth}" for name, depth in BOUNDS.items()]
    return trials + [trial for program, suites in TESTS.items() for trial in suites_of(folder, program, suites)]


def suites_of(folder, program, pattern):
    listed = subprocess.check_output([folder / program, "--gtest_list_tests", f"--gtest_filter={pattern}"], text=True)
    return [f"test {program} {suite}" for suite in re.findall(r"^(\S+)\.$", listed, re.M)]


def run(folder, trial, **variables):
    """Returns what has failed, or an empty text."""
    kind, name, detail = trial.split()
    program, *arguments = {
        "walk": ["keelson-gate", "run", name, "--seeds", detail, "--jobs", "1", "--limit", "4", "--json",
                 "--until-failure"],
        "storm": ["keelson-gate", "run", name, "--seed", detail, "--jobs", "1", "--limit", "15", "--json"],
        "explore": ["keelson-sim", "explore", name, "--depth", detail],
        "test": [name, f"--gtest_filter={detail}.*", "--gtest_fail_fast"]}[kind]
    done = subprocess.run([folder / program, *arguments], env={**os.environ, **variables}, cwd=folder, text=True,
                          errors="replace", capture_output=True, preexec_fn=set_limits, check=False)
    if done.returncode == 0:
        return ""
    if kind in ("walk", "storm"):
        return "".join(each["oracle"] for each in json.loads(done.stdout)["failures"][:1])
    if kind == "explore":
        return "".join(re.findall(r": (.*) is broken", done.stdout)[:1]) or "check"
    return re.findall(r"\[ RUN +\] \S+\.(\S+)", done.stdout.partition("[  FAILED  ]")[0])[-1]


def count_reach(folder, trial, conditions):
    """Returns, by condition, how often it had the value that dropping it takes away."""
    path = folder / "counts"
    path.write_bytes(bytes(8 * conditions))
    if failure := run(folder, trial, KEELSON_GUARD_COUNTS=str(path)):
        raise SystemExit(f"'{trial}' fails with all guards in place: {failure}")
    return list(array.array("Q", path.read_bytes()))
