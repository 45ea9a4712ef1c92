"""Whole runs record each failure, and an excuse needs evidence about that very failure."""

import json
import random
from pathlib import Path

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import shell
from tests.support import ROOT
from tests.support.campaign import sized
from tests.tools.gate_support import GATE, report_of
from tests.tools.test_known_causes import PRINTS, accept_what_is_said

pytestmark = NEEDS_X86
LIST = "keelson-known.txt"
QUICK = ("--jobs", "1", "--explain", "0")
STOP = '[tolerates]\ndisk_errors = "stop"\n'
UNTIL_ERROR = "while echo x >>/srv/log; do sleep 0.5; done 2>&-; "
TRACEBACK = "echo 'Traceback (most recent call last):'; echo '%s'; exit 1"
FATAL = "mkdir /srv/said 2>&- && echo FATAL: the sum is wrong && exit 1"
COIN = "[ $(od -An -N1 -tu1 /dev/urandom) -ge 128 ]"


def server(first_life, fault="write_error n1", later=":", more=""):
    script = f"if mkdir /srv/ran 2>&-; then {first_life}; else {later}; fi; exec sleep 1000"
    return (f'[[machine]]\nname = "n1"\nrestart_delay = "0.1s"\n{shell(script)}'
            f'ready = "test ! -e /run/hangs"\n{more}[storm]\nfaults = []\nlength = "8s"\nscript = ["at 1s: {fault}"]\n'
            '[promises]\nnever_printed = ["WRONG"]\nanswer_within = "1s"\n')


def action(command):
    return f'[[action]]\nname = "a"\ncommand = "{command}"\n'


WRITER = '[[machine.service]]\nname = "writer"\n' + shell(UNTIL_ERROR + "exec sleep 1000")
# Each row has a scenario, and the rule that excuses its failure.
ENDS = {
    "an exit at the error": (server(UNTIL_ERROR + "exit 1"), "disk_error"),
    "its exception": (server(UNTIL_ERROR + TRACEBACK % "OSError: Input/output error"), "disk_error"),
    "its wrapped exception": (server(UNTIL_ERROR + "echo OSError: full; echo The above exception was the direct cause; "
                                     + TRACEBACK % "RuntimeError: cannot save"), "disk_error"),
    "another exception": (server(UNTIL_ERROR + TRACEBACK % "NameError: disk"), None),
    "a panic": (server(UNTIL_ERROR + "echo panic: no log; exit 2"), None),
    "a panic that may stop": (server(UNTIL_ERROR + "echo panic: no log; exit 2") + STOP, "stop"),
    "a nil pointer": (server(UNTIL_ERROR + "echo panic: runtime error: nil pointer; exit 2") + STOP, None),
    "a double free": (server(UNTIL_ERROR + "echo 'free(): double free'; echo bye; kill -ABRT $$") + STOP, None),
    "a division by zero": (server(UNTIL_ERROR + "kill -FPE $$") + STOP, None),
    "another process": (server(UNTIL_ERROR + "sh -c 'kill -ABRT $$'") + STOP, None),
    "the next start": (server(UNTIL_ERROR + "exit 0", later="kill -ABRT $$") + STOP, None),
    "another service": (server("sleep 4; echo WRONG", more=WRITER) + STOP, None),
    "an unfelt fault": (server("sleep 2; exit 1", "full_disk n1 for 1ms"), None),
    "an action's kill": (server("echo $$ >/run/pid", "action a", more=action("kill -9 $(cat /run/pid)")), "action"),
    "a panic at an action": (server("sleep 2; echo panic: no; exit 2", "action a", more=action("true")), None),
    "long after an action": (server("sleep 6; exit 1", "action a", more=action("true")), None),
}


@pytest.mark.parametrize("text, rule", ENDS.values(), ids=ENDS)
def test_the_end_of_a_service_needs_its_own_evidence(sim, text, rule):
    sim.save(text)
    report = report_of(sim, "run", "my.toml", *QUICK, "--junit", "out.xml", expect=0 if rule else 1)
    assert report["excuses"]["rules"] == ({rule: {"failures": 1, "seed": 1}} if rule else {})
    assert not rule or f"the rule '{rule}' excused 1 failure, as in seed 1" in (sim.folder / "out.xml").read_text()


@pytest.mark.parametrize("end, check, code", [("exit 1", "", 1), ("exit 1", "true", 0), ("kill -SEGV $$", "true", 1)])
def test_a_command_that_meets_a_disk_error_is_not_started_again(sim, end, check, code):
    script = f"for i in 1 2 3 4 5 6 7 8; do echo x >>log || {end}; sleep 1; done"
    flags = ("--faults", "write_error", *(("--check", check) if check else ()))
    report = report_of(sim, "run", "--seeds", "12", *QUICK, *flags, "--", "sh", "-c", script, expect=code)
    assert ("disk_error" in report["excuses"]["rules"]) == (code == 0)


def test_a_failed_baseline_is_red_until_it_is_accepted(sim):
    first = sim("run", *QUICK, "--seeds", "1", "--json", "--", "sh", "-c", "date +%N; exit 1", expect=1).stdout
    [moment] = [each["facts"]["reason"] for each in json.loads(first)["ledger"]["findings"].values()
                if each["origin"] == "baseline"]
    command = ("--", "sh", "-c", f"date +%N >now; ! grep -qx {moment[:3]}.* now || {{ echo 'not ok 1 - a'; exit 1; }}")
    passing = next(seed for seed in "123456789" if not report_of(
        sim, "run", *QUICK, "--seed", seed, *command, expect=1)["failure_count"])
    run = ("run", *QUICK, "--seed", passing)
    assert "no seed failed, but the baseline did" in sim(*run, *command, expect=1).stdout
    assert "'accept' excused 1 failure, as in the baseline" in sim(*run, "--accept", "a", *command).stdout


@pytest.mark.parametrize("flags", [(), ("-k",)])
def test_an_accepted_test_that_cannot_be_skipped_leaves_a_gate_vacuous(sim, flags):
    (sim.folder / "Makefile").write_text("check: a b\na:\n\t@echo 'not ok 1 - a'; exit 1\nb:\n\t@exit 7\n")
    gate = (*GATE, *QUICK, "--seeds", "2", "--accept", "a")
    assert "fix or skip 'a'" in sim(*gate, "--", "make", *flags, expect=4).stdout


def test_an_excused_crash_shows_no_secret(sim):
    script = "echo $API_TOKEN; sh -c 'kill -ABRT $$'; true"
    text = sim("run", "--json", "--env", "API_TOKEN=opensesame", "--", "sh", "-c", script).stdout
    assert "SIGABRT" in text and "opensesame" not in text


def test_a_control_spares_a_system_that_need_not_bear_disk_errors(sim):
    sim.save(server(":", "pause n1 for 1s") + '[tolerates]\ndisk_errors = "never"\n')
    assert "intended blind spot 'refused_writes': [tolerates]" in sim("run", "my.toml", "--controls").stdout


@pytest.mark.parametrize("said", [
    "=== FAILURES ===\n___ test_a ___\n>   assert not errors\nE   AssertionError: assert not [%s]",
    "=" * 70 + "\nFAIL: test_a (A)\nTraceback (most recent call last):\nAssertionError: Lists differ: [%s] != []",
], ids=["pytest", "unittest"])
def test_an_entry_knows_the_types_of_collected_errors(sim, said):
    accept_what_is_said(sim, said % "KeyError(1)")
    for errors, code in ("KeyError(2), KeyError(3)", 0), ("KeyError(2), Overdrawn(3)", 1), ("IndexError(1)", 1):
        (sim.folder / "said").write_text(said % errors + "\n")
        sim("run", *QUICK, *PRINTS, expect=code)
    (sim.folder / LIST).write_text((sim.folder / LIST).read_text().replace(" <- KeyError", ""))  # As 0.8.0 wrote it.
    sim("run", *QUICK, *PRINTS)


@pytest.mark.parametrize("passes", ["false", COIN], ids=["never", "sometimes"])
def test_a_checkout_in_which_a_test_cannot_pass_excuses_nothing(sim, passes):
    (sim.folder / "old").mkdir()
    for folder, condition in (sim.folder, passes), (sim.folder / "old", "test -e built"):
        (folder / "suite").write_text(f"{condition} || {{ echo 'not ok 1 - a'; exit 1; }}")
    gate = (*GATE, *QUICK, "--seeds", "6", "--before", "old", "--", "sh", "suite")
    assert "never passes before this change" in sim(*gate, expect=4).stdout


BUGS = {"crash": "kill -SEGV $$", "hang": "sleep 10000", "wrong": "exit 1", "none": "true"}
TAP = "sh {0}.sh && echo 'ok 1 - {0}' || {{ printf 'not ok 1 - {0}\\n# too late\\n'; false; }}"
# Each row has a command, its flag to stop early, its file, the text around the tests, and a test that runs a script.
RUNNERS = {
    "sh": ("sh %s suite", "-e", "suite", "%sexit $code", TAP + " || {{ code=1; false; }}\n"),
    "make": ("make -s -k %s", "-S", "Makefile", "%s", "check::\n\t" + TAP + "\n"),
    "ctest": ("ctest --timeout 2 %s", "--stop-on-failure", "CTestTestfile.cmake", "%s", "add_test({0} sh {0}.sh)\n"),
    "unittest": ("/usr/bin/python3 -B -m unittest %s", "-f", "test_a.py",
                 "import os, unittest\nclass T(unittest.TestCase):\n%s",
                 " def test{1}_{0}(self): assert not os.system('sh {0}.sh'), 'too late'\n"),
    "Go": ("go test -vet=off %s ./...", "-failfast", "a_test.go", 'package a\nimport ("os/exec"; "testing")\n%s',
           'func Test{1}_{0}(t *testing.T) {{ if exec.Command("sh", "{0}.sh").Run() != nil {{ t.Fatal("no") }} }}\n'),
}
UNBUILT = {"Go": ("b/b_test.go", "package b\nvar _ = undefined"), "unittest": ("test_b.py", "def (")}


def drawn_suite(sim, draw, has_bug):
    """Writes a suite whose test `old` fails in some seeds or in all. Returns the arguments of its gate."""
    runner = draw.choice(list(RUNNERS)[:sized(-1, None)])
    command, stops, file, around, test = RUNNERS[runner]
    names = ["first", *draw.sample(["old", "new"], 2)]
    is_flaky = draw.choice([True, True, False])
    kind = draw.choice(["crash", "hang", "wrong", "later step", "unbuilt"])
    for folder, bug in (sim.folder, kind if has_bug else "none"), (sim.folder / "old", "none"):
        files = {file: around % "".join(test.format(name, place) for place, name in enumerate(names)),
                 "first.sh": "true & wait", "old.sh": COIN if is_flaky else "false", "new.sh": BUGS.get(bug, "true"),
                 "later.sh": "exit 3" if bug == "later step" else "true", "go.mod": "module a\n"}
        if bug == "unbuilt":
            files.update([UNBUILT.get(runner, ("later.sh", "echo 'a.c:1:1: error: no' >&2; exit 1"))])
        for name, text in files.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text)
    old = f"test{names.index('old')}_old"
    old = {"unittest": f"{old} (test_a.T.{old})", "Go": "a." + old.capitalize()}.get(runner, "old")
    (sim.folder / "list").write_text("command/test " + old)
    ways = draw.sample([("--accept", old), ("--known", "list")], draw.randint(0 if is_flaky else 1, 2))
    if not ways or draw.choice([True, False]):
        ways.append(("--before", "old", "--search", "1s"))
    line = command % draw.choice([stops, ""]) + draw.choice([" && sh later.sh", "; a=$?; sh later.sh && exit $a"])
    return (*sum(ways, ()), "--timeout", "20s", "--", "sh", "-c", line)


def drawn_server(sim, draw, has_bug):
    """Writes a server that ends at a disk error, and may have a bug in its next life."""
    end, keys = draw.choice([
        ("exit 1", ""), ("kill -ABRT $$", STOP), ("kill -TRAP $$", 'may_crash = ["SIGTRAP"]\n'),
        ("echo panic: old; exit 2", '[[accept]]\npromise = "program"\ntext = "old"\nreason = "known"\n')])
    bug = draw.choice(["sh -c 'kill -ABRT $$'", ": >/run/hangs", "echo WRONG", FATAL])
    sim.save(server(UNTIL_ERROR + end, later=bug if has_bug else ":") + keys)
    return ("--no-controls", "--scenario", "my.toml")


@pytest.mark.parametrize("seed", range(sized(3, 40)))
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("drawn", [drawn_suite, drawn_server])
def test_a_drawn_gate_is_never_green_with_a_bug_and_never_red_without(sim, drawn, has_bug, seed):
    draw = random.Random(seed)
    arguments = drawn(sim, draw, has_bug)
    shards = draw.randint(1, 2)
    flags = (*GATE, *QUICK, "--seeds", "3", "--base", str(seed), "--twice", draw.choice(["0", "100"]))
    ends = [sim(*flags, "--shard", f"{shard}/{shards}", *arguments, expect=None) for shard in range(shards)]
    merged = sim("merge", "out", expect=None)
    # Only `merge` knows whether shards are vacuous. An accepted test that fails in each seed may hide the bug.
    hides_bug = "fix or skip" in merged.stdout or "skipping an accepted test may be its cause" in merged.stdout
    for done in [merged] if has_bug and shards > 1 else [*ends, merged]:
        assert done.returncode in ([4 if hides_bug else 1] if has_bug else [0, 4]), done.output


def test_the_luck_of_a_baseline_does_not_make_an_old_failure_new(sim):
    folders = [sim.folder / str(draws) for draws in range(4)]
    for folder in folders:
        folder.mkdir()
        (folder / "suite").write_text(f"{COIN}; " * int(folder.name) +
                                      f"true & {COIN} || {{ echo 'not ok 1 - a'; exit 1; }}")
    lucks = set()
    for before, sim.folder in zip(folders, folders[1:]):
        report = report_of(sim, *GATE, *QUICK, "--seeds", "6", "--base", "a", "--before", before, "--", "sh", "suite")
        lucks.add("baseline" in [each["origin"] for each in report["scenarios"][0]["ledger"]["findings"].values()])
    assert lucks == {True, False}


@pytest.mark.parametrize("end", ["echo panic: no page; exit 2", "kill -SEGV $$"])
def test_a_report_names_the_last_error_of_the_disk(sim, end):
    sim.save(server(UNTIL_ERROR + end))
    text = sim("run", "my.toml", *QUICK, expect=1).stdout
    assert "write() of /srv/log failed with EIO at 1." in text and "no fault explains" not in text


def test_a_run_that_reaches_its_limit_names_its_faults_and_last_lines(sim):
    sim.save(server(UNTIL_ERROR + "echo trying again; while :; do cat /dev/null; done").replace('"8s"', '"1h"'))
    text = sim("run", "my.toml", *QUICK, "--limit", "1s", expect=1).stdout
    assert "'stuck'" in text and "write_error on n1" in text and "trying again" in text


@pytest.mark.parametrize("writer, reader", [("gate", "merge"), ("gate", "accept"), ("run", "accept")])
def test_a_report_without_a_ledger_is_refused_with_advice(sim, writer, reader):
    report = report_of(sim, writer, "--seeds", "1", "--", "true", expect=None)
    for summary in report.get("scenarios", [report]):
        del summary["ledger"]
    (sim.folder / "old.json").write_text(json.dumps(report))
    assert "old.json: this report has no ledger" in sim(reader, "old.json", expect=2).stderr


def test_the_manual_has_every_rule(sim):
    assert sim("keys", "--excuses").stdout in Path(ROOT, "docs", "testing", "known-failures.md").read_text()
