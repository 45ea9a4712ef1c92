"""The gate's verdict fits one screen, and says how hard the claim about stale leaders was tested."""

import json
import re

import pytest

from tests.support.commands import run

STALE = "probes that reached a stale leader"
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


@pytest.mark.parametrize("named, probes, code", [([], 1, 0), ([], 0, 4), (["replaced_leader"], 0, 0)])
def test_a_gate_of_all_scenarios_is_vacuous_without_such_a_probe(programs, tmp_path, report, named, probes, code):
    changed = json.loads(report)
    changed["seeds_of"]["scenarios"] = named
    changed["scenarios"][0]["counts"][STALE] = probes
    text = verdict(programs, tmp_path, json.dumps(changed), expect=code)
    assert ("VACUOUS: no probes reached a node" in text) == (code == 4)


def test_walks_do_not_count_toward_the_rate_of_whole_runs(programs, tmp_path):
    text = run(programs / "keelson-sim", "gate", "--scenario", "late_replies", "--scenario", "raft_walk",
               "--seeds", "12", cwd=tmp_path).stdout
    assert "walks: 6 seeds of raft_walk" in text and re.search(r"(?m)^6 seeds, .*\(3/6\)$", text), text
