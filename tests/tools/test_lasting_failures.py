"""A shrunk failure has a script that fails with new seeds, and the gate finds it again after an edit."""

import functools
import json
import re
import shutil

import pytest

from bench.tester.edited_bugs import BUGS, LEASE
from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine

pytestmark = NEEDS_X86
STORED = "stored/bug.repro"


@pytest.fixture(name="shrunk", scope="module")
def shrunk_bugs(programs, tmp_path_factory):
    @functools.cache
    def shrink(name):
        sim = CommandLine(programs, tmp_path_factory.mktemp(name))
        BUGS[name].write(sim.folder, {})
        (sim.folder / "stored").mkdir()
        sim("run", "--seeds", "200", "--until-failure", "--jobs", "1", "--out", "found", "--explain", "0",
            *BUGS[name].scenario, expect=1)
        found = next((sim.folder / "found").iterdir())
        return sim.folder, sim("shrink", found, "--jobs", "1", "--budget", "5m", "--verbose", "--out", STORED).stdout

    return shrink


@pytest.fixture(name="edited")
def edited_copy(programs, tmp_path, shrunk):
    def edit(name, changes):
        sim = CommandLine(programs, shutil.copytree(shrunk(name)[0], tmp_path / "copy"))
        BUGS[name].write(sim.folder, changes)
        return sim

    return edit


def gate(sim, name, *flags, expect):
    return sim("gate", "--regressions", "stored", "--seeds", "2", "--shrink", "0", "--no-controls", *flags,
               *BUGS[name].for_gate(), expect=expect).stdout


def remove_headers(sim, names):
    path = sim.folder / STORED
    path.write_text(re.sub(rf"(?m)^({names}): .*\n", "", path.read_text()))


@pytest.mark.parametrize("name, scenario", [("lease", LEASE), ("race", '[test]\ncommand = "./bank"\n[storm]\n')],
                         ids=["lease", "race"])
def test_the_printed_script_fails_with_most_new_seeds(shrunk, edited, name, scenario):
    keys, failed = re.search(r"(?s)add to \[storm\]:\n(.*)it fails again in (\d+) of 20 new", shrunk(name)[1]).groups()
    sim = edited(name, {})
    assert f"rate: script {failed}/20\n" in (sim.folder / STORED).read_text()
    sim.save(scenario + keys)
    report = json.loads(sim("run", "my.toml", "--seeds", "20", "--json", "--jobs", "1", expect=1).stdout)
    assert report["failure_count"] >= 10 and int(failed) >= 10


def test_the_number_of_workers_does_not_change_the_result(edited):
    sim = edited("lease", {})
    sim("shrink", next((sim.folder / "found").iterdir()), "--jobs", "3", "--out", "stored/other.repro")
    one, other = (re.sub(r"input: .*\n", "", each.read_text()) for each in (sim.folder / "stored").iterdir())
    assert one == other


@pytest.mark.parametrize("name, edit", [("race", "new function"), ("truncated", "renamed file"),
                                        ("lease", "other values")])
def test_the_gate_finds_a_failure_whose_own_run_passes(edited, name, edit):
    sim = edited(name, BUGS[name].edits[edit])
    said = sim("replay", STORED, expect=None).stdout
    assert "This proves nothing" in said and said.endswith(f"replay {STORED} --search 2m\n")
    new_file = re.search(r"still there: found again in \d+ runs?; the new file is (.*)", gate(sim, name, expect=1))[1]
    assert "the same failure as recorded" in sim("replay", new_file, expect=1).stdout
    sim("shrink", new_file, "--budget", "1", "--jobs", "1", "--out", STORED)
    assert "still there: the stored run" in sim("replay", STORED, "--search", "2m", expect=1).stdout


@pytest.mark.parametrize("name", ["race", "truncated", "lease"])
def test_the_gate_passes_after_the_fix(edited, name):
    said = gate(edited(name, BUGS[name].fix), name, expect=0)
    assert re.search(r"not found in \d+ runs; it used to fail in \d+ %", said) and "could not tell" not in said


def test_a_sure_script_does_not_settle_a_race_whose_plain_seeds_were_cut_short(edited):
    sim = edited("race", BUGS["race"].fix)
    path = sim.folder / STORED
    path.write_text(re.sub(r"rate: seeds .*", "rate: seeds 1/1000", path.read_text()))
    assert "could not tell" in sim("replay", STORED, "--search", "1", expect=None).stdout


@pytest.mark.parametrize("edit", [{'"aimed_kill"': '"pause"'}, {"echo saved > /srv/state;": ""}])
def test_a_fault_that_is_gone_can_no_longer_strike(edited, edit):
    assert "can no longer strike" in edited("truncated", edit)("replay", STORED, "--search", "2", expect=4).stdout


def test_the_search_keeps_to_the_longest_fault_of_the_scenario(edited):
    sim = edited("lease", {"[storm]": '[storm]\nlongest_fault = "100ms"'})
    assert "not found in" in sim("replay", STORED, "--search", "2m").stdout


def test_another_bug_is_not_taken_for_the_stored_one(edited):
    sim = edited("lease", {"written_at < lease_ends": "written_at < lease_ends + 400"})
    assert "but another failure was" in sim("replay", STORED, "--search", "2m", expect=1).stdout


@pytest.mark.parametrize("lacks", ["", "|fault|location|input"], ids=["0.5.0", "0.4.0"])
@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_file_of_an_earlier_release_is_searched_for(edited, lacks, is_fixed):
    sim = edited("lease", BUGS["lease"].fix if is_fixed else BUGS["lease"].edits["other values"])
    remove_headers(sim, "rules|script|with|without|rate|passes with" + lacks)
    said = sim("replay", STORED, "--search", "2" if is_fixed else "2m", expect=int(not is_fixed)).stdout
    assert ("could not tell whether it is fixed" if is_fixed else "still there") in said


def test_a_built_in_scenario_is_searched_near_its_stored_run(programs, tmp_path):
    sim = CommandLine(programs, tmp_path)
    assert re.search(r"passing: .*giver>left", sim("shrink", "canary", "--seed", "10", "--out", "my.repro").stdout)
    text = (tmp_path / "my.repro").read_text()
    (tmp_path / "my.repro").write_text(re.sub(r"\d+\n$", lambda delay: f"{int(delay[0]) - 100}\n", text))
    assert "still there: found again" in sim("replay", "my.repro", "--search", "2m", expect=1).stdout


def test_the_search_can_be_left_out(edited):
    sim = edited("lease", BUGS["lease"].fix)
    [stored] = json.loads(gate(sim, "lease", "--search", "0", "--json", expect=0))["regressions"]
    assert (stored["verdict"], stored["searched_runs"]) == ("held", 0)


def test_shrinking_explains_by_the_run_without_the_fault(shrunk):
    text = shrunk("truncated")[1].partition("the nearest run that passes lacks one fault")[2]
    assert re.search(r"failing: .*aimed_kill n1", text)
    assert "/srv/state is empty" in text.partition("only the failure prints")[2]
