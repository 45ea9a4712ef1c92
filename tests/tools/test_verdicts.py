"""A verdict says what it rests on, a gate counts what it claims, and reports survive what programs print."""

import json
import re
import shutil
import subprocess
import xml.dom.minidom

import pytest

from tests.scenarios.programs.harness_support import IDLE, CommandLine
from tests.scenarios.programs.scenario_runs import NO_STORM, shell

CLIENT = '[[client]]\nname = "c"\nprogram = "/bin/true"\nevery = "500ms"\n'
KILLS = '[storm]\nlength = "3s"\nfaults = ["kill"]\n'
GATE = ("gate", "--scenario", "my.toml", "--shrink", "0", "--no-controls")
# A kill between the truncation and the write leaves the file empty.
SAVER = '[[machine]]\nname = "n1"\ndata = ["/srv"]\nready = "true"\n' + shell("""
[ -e /srv/state ] && [ ! -s /srv/state ] && echo "the state is empty"
while :; do echo saved > /srv/state; sleep 1; done""") + """
[storm]
length = "3s"
faults = ["aimed_kill"]
[promises]
never_printed = ["is empty"]
"""


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    return CommandLine(programs, tmp_path)


def printing(text, never="FATAL"):
    server = shell(f"printf '{text}\\n'; exec sleep 1000")
    return f'[[machine]]\nname = "n1"\n{server}{CLIENT}{NO_STORM}[promises]\nnever_printed = ["{never}"]\n'


def test_a_failure_is_printed_while_other_seeds_still_run(sim):
    sim.save(printing("FATAL"))
    command = [sim.program, "run", "my.toml", "--seeds", "1000000", "--jobs", "1"]
    with subprocess.Popen(command, cwd=sim.folder, stdout=subprocess.PIPE, text=True) as process:
        first = process.stdout.readline()
        process.terminate()
    assert first.startswith("seed 1 broke 'never printed'")


def test_run_ends_with_a_sentence_and_keeps_its_counters_for_verbose(sim):
    text = sim("run", "canary", "--seeds", "40", "--jobs", "3", expect=1).stdout
    seeds = [int(seed) for seed in re.findall(r"^seed (\d+) broke", text, re.M)]
    assert seeds == sorted(seeds) and "injected" not in text
    assert text.splitlines()[-1] == f"Broken: {len(seeds)} of 40 seeds failed, and broke 'token'."
    assert "injected / effective" in sim("run", "canary", "--seeds", "40", "--verbose", expect=1).stdout


def test_a_verdict_names_its_evidence_in_the_words_of_the_file(sim):
    sim.save(IDLE + CLIENT + KILLS.replace("kill", "crash") + '[promises]\nnever_printed = ["FATAL"]\n')
    text = sim("run", "my.toml", "--seeds", "4", "--verbose").stdout
    assert re.fullmatch(r"Held: no promise was broken in 4 seeds, with \d+ operations, (\d+) faults \(\1 crash\) and "
                        r"the promises 'alive', 'answer within', 'never printed' and 'program'\. "
                        r"The storm left out [^.]+\.",
                        text.splitlines()[-1])
    # The end of a run kills its machines, but that is no fault.
    assert "kill" not in text.partition("The storm left out")[0]


@pytest.mark.parametrize("text, words", [
    (IDLE + CLIENT + NO_STORM, "the storm allows none"),
    (IDLE + CLIENT + KILLS.replace("kill", "partition"), "'partition' never had an effect"),
    (IDLE + IDLE.replace("n1", "n2") + CLIENT + KILLS.replace("kill", "isolate"), "'isolate' never had an effect"),
    (IDLE + CLIENT + KILLS.replace("kill", "sync_error"), "'sync_error' never had an effect"),
    (IDLE + KILLS + "[antithesis]\n", "no client or health check used the system"),
], ids=["no faults", "impossible", "no messages", "no syncs", "no client"])
def test_runs_without_evidence_are_vacuous(sim, text, words):
    sim.save(text)
    said = sim("run", "my.toml", "--seeds", "2").stdout
    assert words in said and said.splitlines()[-1].startswith("Vacuous: ")
    said = sim(*GATE, "--seeds", "2", expect=4).stdout
    assert words in said and "held" not in said


@pytest.mark.parametrize("printed, shown", [
    (r"FATAL caf\351", r"FATAL caf\xe9"),
    (r"\033[31mFATAL\033[0m shop", "FATAL shop"),
    (r"FA\033[1mTAL \000\001 ]]> \357\277\277 </script>\r", r"FATAL \x00\x01 ]]> \xef\xbf\xbf </script>")])
def test_printed_bytes_break_no_report(sim, printed, shown):
    sim.save(printing(printed))
    assert shown in sim("run", "my.toml", "--out", "found", expect=1).stdout
    assert "the same failure as recorded" in sim("replay", "found/my-1.repro", expect=1).stdout
    report = sim(*GATE, "--seeds", "1", "--junit", "junit.xml", "--json", expect=1).stdout
    assert shown in json.loads(report)["failures"][0]["message"]
    failure = xml.dom.minidom.parse(str(sim.folder / "junit.xml")).getElementsByTagName("failure")[0]
    assert shown in failure.getAttribute("message")
    sim("show", "found/my-1.repro", "--out", "page.html")
    page = (sim.folder / "page.html").read_text(encoding="utf-8")
    assert json.dumps(shown)[1:-1].replace("<", "\\u003c") in page
    sim("show", "found/my-1.repro", "--format", "perfetto", "--out", "trace.json")
    assert json.loads((sim.folder / "trace.json").read_text(encoding="utf-8"))["traceEvents"]


def test_merge_needs_each_shard_once(sim):
    sim.save(IDLE + CLIENT + KILLS)
    for index in range(2):
        report = sim(*GATE, "--seeds", "4", "--shard", f"{index}/2", "--json").stdout
        (sim.folder / f"{index}.json").write_text(report)
    assert "held; with 95 %" in sim("merge", "0.json", "1.json").stdout
    lacking = sim("merge", "0.json", expect=4).stdout
    assert "shard 1/2 of the base 'keelson' is missing" in lacking and "held" not in lacking
    assert "0.json: shard 0/2 of the base 'keelson' was given twice" in \
        sim("merge", "0.json", "1.json", "0.json", expect=2).stderr


@pytest.mark.parametrize("folder", ["stored-failurs", "tests/regressions"])
def test_a_folder_of_regressions_that_was_named_must_exist(sim, folder):
    sim.save(IDLE + CLIENT + KILLS)
    assert f"'{folder}'" in sim(*GATE, "--seeds", "1", "--regressions", folder, expect=2).stderr


@pytest.fixture(name="stored", scope="module")
def stored_failure(programs, tmp_path_factory):
    sim = CommandLine(programs, tmp_path_factory.mktemp("saver"))
    sim.save(SAVER)
    sim("run", "my.toml", "--seeds", "100", "--until-failure", "--jobs", "1", "--out", "found", expect=1)
    (sim.folder / "stored").mkdir()
    sim("shrink", next((sim.folder / "found").iterdir()), "--out", "stored/empty.repro", "--jobs", "1")
    return sim.folder


@pytest.mark.parametrize("old, new, lists_faults, verdict", [
    ("saved", "saved", True, "BROKEN"),
    ("[ ! -s /srv/state ]", "false", True, "held"),
    ("[ ! -s /srv/state ]", "false", False, "held"),
    ("/srv/state", "/srv/other", True, "STALE: its fault 'aimed_kill n1 "),
    ('"aimed_kill"', '"aimed_pause"', True, "STALE: its fault 'aimed_kill n1 "),
    ("[promises]", '[[accept]]\npromise = "never printed"\ntext = "empty"\nreason = "r"\n[promises]', True,
     "met an accepted failure"),
    ("/srv/state", "/srv/other", False, "STALE: its fault 'aimed at n1 "),
])
def test_a_stored_failure_holds_only_if_its_faults_strike(sim, stored, old, new, lists_faults, verdict):
    shutil.copytree(stored / "stored", sim.folder / "stored")
    if not lists_faults:  # Earlier releases wrote it like this.
        repro = sim.folder / "stored" / "empty.repro"
        repro.write_text(re.sub(r"(?m)^(fault|location|input|rules): .*\n", "", repro.read_text()))
    sim.save(SAVER.replace(old, new))
    done = sim(*GATE, "--seeds", "1", "--regressions", "stored", "--search", "0", expect=None)
    assert f"regression stored/empty.repro: {verdict}" in done.stdout
    assert not verdict[0].isupper() or done.returncode in (1, 4)


def test_a_repro_replays_from_any_folder_and_names_a_changed_file(sim, stored):
    project = shutil.copytree(stored, sim.folder / "a colleague")
    sim.save(IDLE + CLIENT)  # Another file has the same name.
    done = sim("replay", "a colleague/stored/empty.repro", expect=1)
    assert "the same failure as recorded" in done.stdout and done.stderr == ""
    assert "replay 'a colleague/stored/empty.repro'\n" in done.stdout
    (project / "my.toml").write_text(SAVER + "# A comment.\n")
    assert "a colleague/my.toml has changed" in sim("replay", "a colleague/stored/empty.repro", expect=1).stderr


def test_a_fault_has_one_time_and_a_round_duration(sim, stored):
    text = sim("show", stored / "stored" / "empty.repro", "--format", "text").stdout
    assert re.search(r"s\] nemesis: aimed_kill n1 .*, down for [\d.]+ [mu]?s\n", text)
    assert text.startswith("  1 fault:") and " kill n1" not in text
    notes = [line for line in sim.replayed(stored / "stored" / "empty.repro") if line.text.startswith("nemesis: ")]
    assert notes and all(0 <= float(note.text.split()[1][:-2]) - note.time < 0.001 for note in notes)
