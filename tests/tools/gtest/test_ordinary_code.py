"""The standard library in a test's clients, by what ordinary_specimens.cc prints."""

import re

import pytest


@pytest.mark.parametrize("name", [
    "Ordinary.WaitsTakeSimulatedTime", "Locks.Mutex", "Locks.Recursive", "Locks.Timed", "Locks.Shared",
    "Locks.FibersSignalEachOther", "Locks.EndWithTheirProcess", "Locks.SharedOnesEndWithTheirProcess",
    "Fibers.ShareOneClient", "Tripwire.IsLiftedForOneFiber",
])
def test_ordinary_code_holds(storm, name):
    assert "held in 2 seeds" in storm(name, 0, seeds=2)


def test_a_lock_between_machines_gets_a_warning(storm):
    assert "real machines share none" in storm("Locks.Mutex", 0)
    assert "real machines share none" not in storm("Locks.FibersSignalEachOther", 0)


@pytest.mark.parametrize("row, code, words", [
    ("plain", 1, "real machines share no globals"), ("shared", 1, "real machines share no globals"),
    ("one machine", 0, "held in 1 seed")])
def test_a_global_mutex_excludes_no_other_machine_in_a_pass(storm, row, code, words):
    assert words in storm("Locks.Global", code, row)


def test_names_of_processes_are_simulated(storm):
    first, second = (re.findall("^names .*", storm("Ordinary.EachProcessHasItsOwnName", 0), re.M) for _ in range(2))
    assert first == second and '"ada:' in first[0] and '"bob:' in first[0]
    assert "seed 1 failed" in storm("Ordinary.EachProcessHasItsOwnName", 1, "failure")


def test_random_values_follow_from_the_seed_and_the_machine(storm):
    def values_of(seed):
        output = storm("Ordinary.PrintsRandomValues", 0, KEELSON_SEED=str(seed), KEELSON_JOBS="1")
        return {name: values.split() for name, values in re.findall(r"^drew (\w+) (.*)", output, re.M)}

    first, other = values_of(1), values_of(2)
    assert first == values_of(1)
    assert len(set(first["user1"] + first["user2"])) == 12
    # The last value is the id of the thread.
    assert set(first["user1"][:-1]).isdisjoint(other["user1"])


@pytest.mark.parametrize("row, words", [
    ("thread", "pthread_create"),
    ("socket", "socket"),
    ("file", "fopen"),
    ("processor time", "clock"),
    ("own mutex", "a mutex that the caller holds"),
    ("invariant", "pthread_mutex_lock"),
])
def test_what_cannot_be_simulated_is_stopped_and_named(storm, row, words):
    assert words in re.search("seed 1 failed.*", storm("Tripwire.StopsTheRest", 1, row))[0]


def test_the_node_stays_under_the_tripwire(storm):
    assert re.search("seed 1 failed.*time", storm("Tripwire.IsLiftedForOneFiber", 1, "node"))
