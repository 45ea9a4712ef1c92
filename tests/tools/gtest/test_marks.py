"""A pass says what its seeds have met, by the tests of habit_specimens.cc and storm_specimens.cc."""

import re

import pytest

from tests.support.commands import run


def marks_in(output):
    return {name: int(count) for count, name in re.findall(r"^ +(\d+)  (.*)", output, re.M)}


@pytest.fixture(params=["test", "run", "gate"])
def seeds_of(request, specimen, programs, tmp_path):
    def output_of(name, seeds, is_vacuous=False):
        if request.param == "test":
            return specimen(name, expect=int(is_vacuous), KEELSON_SEEDS=str(seeds))
        return run(programs / "keelson-gate", request.param, f"{programs}/../test-bin/gtest-specimens:{name}",
                   "--seeds", str(seeds), cwd=tmp_path, expect=4 * is_vacuous).output
    return output_of


def test_each_kind_of_mark_is_counted_over_all_seeds(seeds_of):
    marks = marks_in(seeds_of("Marks.AreCounted", 20))
    assert marks.pop("is_odd") + marks.pop("even") == 20
    assert marks == {"tagged": 20, "7": 20, "twice": 40, "in a machine": 20}


@pytest.mark.parametrize("seeds, is_vacuous", [(1, False), (5, True), (200, True)])
def test_a_demanded_mark_that_no_seed_reaches_is_vacuous(seeds_of, seeds, is_vacuous):
    lines = re.findall(r".*never reached.*", seeds_of("Marks.AreMissed", seeds, is_vacuous))
    assert len(lines) == 1 and lines[0].endswith(": missed") and ("warning" in lines[0]) != is_vacuous, lines


def test_many_marks_are_cut_short(specimen):
    output = specimen("Marks.AreMany", expect=0, KEELSON_SEEDS="1")
    assert len(marks_in(output)) == 30 and "and 70 rarer marks" in output


def test_a_storm_shows_only_the_marks_of_the_test_and_those_that_it_demands(specimen):
    output = specimen("Passes.WithMarks", expect=0, program="cluster-specimens", KEELSON_SEEDS="5")
    assert marks_in(output).keys() == {"of the script", "of the client", "probes answered 200"}
    assert "  0 probes met a stale leader\n" in output
    assert "warning: the clients made only 1.0 calls a seed" in output


def test_the_probes_of_a_test_count_if_they_meet_a_stale_leader(specimen):
    output = specimen("Claim.*", expect=0, program="cluster-specimens", KEELSON_SEEDS="10")
    assert re.search(r"  [1-9]\d* probes? met a stale leader", output) and "warning" not in output, output
