"""The gate's verdict fits one screen, and says how hard the claim about stale leaders was tested."""

import json
import pathlib
import re
import shlex
import shutil

import pytest

from tests.support import ROOT
from tests.support.campaign import sized
from tests.support.commands import run

STALE = "probes that reached a stale leader"
FIRST = ["replaced_leader", "late_replies", "raft_walk", "storm"]
CLAIM = r"(\d+) probes reached a node that believed itself leader after another was elected; 0 of them got 200\n"


@pytest.fixture(scope="module", name="report")
def gate_report(programs, tmp_path_factory):
    return run(programs / "keelson-sim", "gate", "--scenario", "replaced_leader", "--seeds", "4", "--json",
               cwd=tmp_path_factory.mktemp("gate")).stdout


def verdict(programs, folder, report, *flags, expect=0):
    (folder / "gate.json").write_text(report)
    return run(programs / "keelson-sim", "merge", folder / "gate.json", *flags, expect=expect).stdout


def test_the_verdict_is_short_and_counts_the_probes_of_stale_leaders(programs, tmp_path, report):
    text = verdict(programs, tmp_path, report)
    counts = json.loads(report)["counts"]
    assert 0 < int(re.search(CLAIM, text)[1]) == counts[STALE] < counts["probes answered 503"] / 2
    assert text.count("\n") <= 10
    assert "net.cut_one_way" in verdict(programs, tmp_path, report, "--verbose")


def test_the_total_has_the_marks_that_no_run_has_reached(programs, tmp_path, report):
    sources = [each.read_text() for folder in ("core", "admin") for each in pathlib.Path(ROOT, folder).rglob("*.cc")]
    written = {mark for text in sources for mark in re.findall(r'SOMETIMES\([^"]*"([^"]*)"\)', text)}
    marks = json.loads(report)["marks"]
    assert written <= marks.keys() and 0 < sum(marks.values()) < len(written)
    assert f"reached: {sum(marks.values())} of {len(marks)} situations" in verdict(programs, tmp_path, report)
    missed = verdict(programs, tmp_path, report, "--verbose").split("not taken:")[1]
    assert marks == {mark: f"  {mark}\n" not in missed for mark in marks}


def test_a_run_counts_the_probes_of_stale_leaders_too(programs):
    assert re.search(CLAIM[:-2], run(programs / "keelson-gate", "run", "replaced_leader", "--seeds", "5").stdout)


@pytest.fixture(scope="module")
def short_gate(programs, tmp_path_factory):
    """The folder, the text and the report of a gate of all scenarios."""
    folder = tmp_path_factory.mktemp("short")
    text = run(programs / "keelson-gate", "gate", "--seeds", "43", "--regressions", f"{ROOT}/tests/regressions",
               *sized([], ["--search", "1s"]), cwd=folder).stdout
    return folder, text, (folder / "out/gate/keelson-seed-report-0.json").read_text()


def test_a_short_gate_begins_with_the_claim_and_the_storm_and_names_the_rest(programs, tmp_path, short_gate):
    _, text, report = short_gate
    ran = {each["scenario"]: each for each in json.loads(report)["scenarios"]}
    assert all(ran[name]["seeds"] > ran[name]["seeds_run_once"] for name in FIRST)
    missed = json.loads(report)["without_turn"]
    assert "pause" in [*ran, *missed["scenarios"]] and ran.keys().isdisjoint(missed["scenarios"])
    assert missed["parts"] and ran["storm"]["parts"].keys().isdisjoint(missed["parts"])
    assert f"not run: {len(missed['scenarios'])} scenarios ({missed['scenarios'][0]}, " in text
    assert "every failure and 10 % of other runs are repeated" in text and text.count("\n") <= 11
    line = re.search("not run: .*", verdict(programs, tmp_path, report, "--verbose"))[0]
    assert {*missed["scenarios"], *missed["parts"]} <= set(re.findall(r"\w+", line))


def test_every_scenario_with_a_promise_about_the_probe_is_among_the_first(programs, short_gate):
    listed = run(programs / "keelson-gate", "list").stdout
    about_probe = set(re.findall(r"(?m)^(\w+) .*(?:\bprobes?\b|\b200\b)", listed)) - {"The"}
    ran = {each["scenario"] for each in json.loads(short_gate[2])["scenarios"]}
    assert {"leader_probe", "default_group"} < about_probe <= ran and "damaged_disks" in ran


def test_the_scenarios_that_a_short_gate_leaves_out_hold_too(programs, tmp_path, short_gate):
    names = json.loads(short_gate[2])["without_turn"]["scenarios"]
    done = run(programs / "keelson-gate", "gate", *(f"--scenario={name}" for name in names), "--seeds", str(len(names)),
               "--twice", "0", "--json", cwd=tmp_path)
    assert [each["seeds"] for each in json.loads(done.stdout)["scenarios"]] == [1] * len(names)


def test_a_pass_names_a_page_that_marks_the_refusals_of_a_stale_leader(short_gate):
    folder, text, _ = short_gate
    page = (folder / re.search(r"open (\S+\.html)\n", text)[1]).read_text()
    shown = json.loads(re.search(r'id="run">(.*?)</script>', page)[1])
    answers = [shown["texts"][row[6]] for row in shown["operations"] if row[8]]
    alone = json.loads(run(*shlex.split(shown["repeat"]), "--json").stdout)
    assert answers == ["503"] * alone["counts"]["probes that a stale leader answered with 503"]
    assert alone["digest"] == shown["digest"] and "Row p1 probes n1" in shown["aboutRows"]


def test_a_pass_leaves_no_file_of_a_failure(short_gate):
    assert list(short_gate[0].rglob("*.repro")) == []


@pytest.mark.parametrize("name", FIRST)
def test_a_gate_of_all_scenarios_is_vacuous_without_the_claim_or_the_storm(programs, tmp_path, short_gate, name):
    changed = json.loads(short_gate[2])
    changed["scenarios"] = [each for each in changed["scenarios"] if each["scenario"] != name]
    assert f"VACUOUS: {name}: no seed was run" in verdict(programs, tmp_path, json.dumps(changed), expect=4)


@pytest.mark.parametrize("named, probes, code", [([], 1, 0), ([], 0, 4), (["replaced_leader"], 0, 0)])
def test_a_gate_of_all_scenarios_is_vacuous_without_such_a_probe(programs, tmp_path, short_gate, named, probes, code):
    changed = json.loads(short_gate[2])
    changed["seeds_of"]["scenarios"] = named
    for each in changed["scenarios"]:
        each["counts"][STALE] = probes
    text = verdict(programs, tmp_path, json.dumps(changed), expect=code)
    assert ("VACUOUS: no probes reached a node" in text) == (code == 4)


def test_shards_share_out_the_dealt_seeds(programs, tmp_path):
    def storm_of(*arguments):
        storm = json.loads(run(programs / "keelson-gate", *arguments, "--json", cwd=tmp_path).stdout)["scenarios"][0]
        return storm["digest"], storm["parts"], storm["pairs"]

    gate = ("gate", "--scenario", "storm", "--twice", "0")
    for shard in "01":
        storm_of(*gate, "--seeds", "2", "--shard", f"{shard}/2", "--out", "shards")
    assert storm_of("merge", "shards") == storm_of(*gate, "--seeds", "4")


@pytest.mark.parametrize("flags, is_searched", [((), False), (("--search", "1ms"), True)])
def test_a_stored_failure_of_the_node_is_searched_for_only_on_request(programs, tmp_path, flags, is_searched):
    (tmp_path / "old").mkdir()
    shutil.copy(f"{ROOT}/tests/regressions/vote_of_a_removed_node.repro", tmp_path / "old")  # Its runs are cheap.
    done = run(programs / "keelson-gate", "gate", "--scenario", "grow", "--seeds", "1", "--regressions", "old",
               "--json", *flags, cwd=tmp_path, expect=None)
    stored, = json.loads(done.stdout)["regressions"]
    assert (stored["verdict"], stored["searched_runs"] > 0, stored["undecided"]) == ("held", is_searched, True)


@pytest.mark.parametrize("command", [("run", "storm"), ("gate", "--scenario", "storm")])
@pytest.mark.parametrize("flags, count", [
    (("--script", "at 200ms: pause leader for 300ms; 100ms later: isolate follower for 300ms"), 6),
    (("--faults", "none"), 0)])
def test_a_verdict_counts_planned_faults_and_not_their_effects(programs, tmp_path, command, flags, count):
    text = run(programs / "keelson-gate", *command, "--parts", "none", "--seeds", "3", *flags, cwd=tmp_path,
               expect=None).stdout
    assert sum(map(int, re.findall(r"(\d+) (?:planned )?faults", text))) == count and "effect" not in text, text


def test_walks_do_not_count_toward_the_rate_of_whole_runs(programs, tmp_path):
    text = run(programs / "keelson-sim", "gate", "--scenario", "late_replies", "--scenario", "raft_walk",
               "--seeds", "12", cwd=tmp_path).stdout
    assert "also simulated: 6 short runs of Raft alone" in text
    assert re.search(r"(?m)^6 seeds, .*\(3/6\)$", text), text
