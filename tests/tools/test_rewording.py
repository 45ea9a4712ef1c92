"""Nothing depends on the sentences of the nemesis. reworded-sim is keelson-sim with misleading ones in their place."""

import json
import re

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support.commands import run

# It fails when n1 starts for the third time, after faults of every agent.
SYSTEM = """
[[machine]]
name = "n{{number}}"
count = 3
program = "/bin/sh"
arguments = ["-c", '''echo >> /srv/starts; sync; echo start $(wc -l < /srv/starts)
                      for i in 1 2 3; do sleep 0.5; sync /srv; done; exec sleep 1000''']
[[client]]
name = "c"
program = "/bin/true"
every = "1m"
[storm]
length = "4s"
faults = []
script = ["at 0.1s: isolate n2 for 2s", "0.1s later: clog n2 n3 by 5ms for 1s", "0.1s later: clock_jump n3 by 3h",
          "0.1s later: crash_all for 0.1s", "0.5s later: pause n3 for 0.1s", "0.2s later: slow_disk n2 for 0.1s",
          "0.1s later: aimed_kill n1 for 0.1s after fsync *"]
[promises]
never_printed = ["start 3"]
"""


def marks_of(page):
    """Returns all that the page draws, without the sentences of notes."""
    drawn = json.loads(re.search(r'id="run">(.*?)</script>', page, re.S)[1])
    texts, note = drawn["texts"], drawn["eventKinds"].index("note")
    return {"events": [(at, machine, kind, "" if kind == note else texts[text], of_nemesis)
                       for at, machine, kind, text, _, of_nemesis in drawn["events"]],
            "faults": [{**fault, "what": ""} for fault in drawn["faults"]],
            "steps": [{**step, "title": "", "details": step["kind"] != "failure" and step["details"]}
                      for step in drawn["steps"]["shown"]],
            "violation": {**(drawn["violation"] or {}), "message": ""},
            **{name: drawn[name] for name in ("digest", "links")}}


def results_of(program, scenario, folder):
    seed = "3" if scenario == "aws_promises" else "1"  # Its first seeds have too few faults.
    report = json.loads(run(program, "run", scenario, "--seed", seed, "--json", "--out", "found", cwd=folder,
                            expect=None).stdout)
    run(program, "show", scenario, "--seed", seed, "--out", "page.html", cwd=folder)
    page = (folder / "page.html").read_text()
    assert ("REWORDED" in page) == (program.name == "reworded-sim")
    return {"verdict": [report["digest"], report["evidence"], [each["facts"] for each in report["failures"]]],
            "stored": [path.read_text() for path in folder.glob("found/*.repro")], **marks_of(page)}


def same_results(programs, scenario, folder):
    usual = results_of(programs / "keelson-sim", scenario, folder)
    assert results_of(programs / "../test-bin/reworded-sim", scenario, folder) == usual
    assert sum(of_nemesis for *_, of_nemesis in usual["events"]) >= 5
    return usual


@pytest.mark.parametrize("scenario", ["leader_probe", "aws_promises"])
def test_a_storm_of_the_node_is_the_same_in_other_words(programs, tmp_path, scenario):
    same_results(programs, scenario, tmp_path)


@NEEDS_X86
def test_a_failure_is_stored_drawn_and_gated_alike_in_other_words(programs, tmp_path):
    (tmp_path / "my.toml").write_text(SYSTEM)
    usual = same_results(programs, "my.toml", tmp_path)
    assert "fault: aimed_kill n1 after fsync /srv\n" in usual["stored"][0] and len(usual["steps"]) == 4
    (tmp_path / "my.toml").write_text(SYSTEM.replace("start 3", "start 9"))
    gate = run(programs / "../test-bin/reworded-sim", "gate", "--scenario", "my.toml", "--seeds", "1",
               "--regressions", "found",
               "--search", "1s", "--no-controls", "--json", cwd=tmp_path, expect=None)
    assert [each["verdict"] for each in json.loads(gate.stdout)["regressions"]] == ["held"]
