"""Test commands and assertions by Antithesis's conventions, with small clients of our own."""
import json
import pathlib
import re

import pytest

from tests.scenarios.programs.harness_support import EXAMPLE, IDLE, CommandLine, assertions_of
from tests.scenarios.programs.harness_support import command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import NO_STORM, shell
from tests.support import commands

CLIENTS = pathlib.Path(__file__).with_name("antithesis")
SERVICE = EXAMPLE[:EXAMPLE.index("[[workload]]")]
TEMPLATES = "opt/antithesis/test/v1"
SETUP = {"antithesis_setup": {"status": "complete", "details": None}}
KINDS = ["first", "parallel_driver", "serial_driver", "singleton_driver", "anytime", "eventually", "finally"]
TYPES = {"Always": ("always", True), "AlwaysOrUnreachable": ("always", False), "Sometimes": ("sometimes", True),
         "Reachable": ("reachability", True), "Unreachable": ("reachability", False)}


def assertion(display_type, message, condition=True, hit=True):
    assert_type, must_hit = TYPES[display_type]
    return {"antithesis_assert": {
        "id": message, "message": message, "assert_type": assert_type, "display_type": display_type,
        "hit": hit, "must_hit": must_hit, "condition": condition, "details": {}}}


def say(*messages):
    return "".join(f"echo '{json.dumps(each)}' >>\"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl\"\n" for each in messages)


def driver_machine(script=say(SETUP)):
    return '[[machine]]\nname = "driver"\nroot = "image"\n' + shell(script + "\nexec sleep 100000")


def reporter(script, keys=""):
    """Returns a system without test commands, whose only program runs the script."""
    return '[[machine]]\nname = "n1"\n' + keys + shell(script + "\nexec sleep 100000") + NO_STORM + "[antithesis]\n"


def install(folder, scripts):
    for name, script in scripts.items():
        path = folder / "image" / TEMPLATES / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(script if script.startswith("#!") else "#!/bin/sh\n" + script)
        path.chmod(0o755)


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    """A folder with an image that has all seven kinds of command."""
    folder = tmp_path_factory.mktemp("harness")
    add, verify = f"/{TEMPLATES}/main/parallel_driver_add", (CLIENTS / "verify.py").read_text()
    unique = "[ -z \"$(sort /acknowledged | uniq -d)\" ]"
    install(folder, {
        "main/first_create": ": >/acknowledged; sleep 0.5",
        "main/serial_driver_twice": f"{add} && {add}",
        "main/singleton_driver_many": f"for i in 1 2 3 4 5 6 7 8; do {add}; done",
        "main/anytime_unique": f"if {unique}; then {say(assertion('Always', 'draws are unique'))}\n"
                               f"else {say(assertion('Always', 'draws are unique', False))}\nfi; sleep 0.1",
        "main/eventually_verify": verify,
        "main/finally_verify": verify,
        "main/helper_first_never": "exit 1"})
    commands.run("cc", "-o", f"{folder}/image{add}", CLIENTS / "add.c", "-ldl")
    # The simulator's library must hide the image's.
    (folder / "image/usr/lib").mkdir(parents=True)
    (folder / "image/usr/lib/libvoidstar.so").write_text("not a library")
    return folder


STORM = '[storm]\nlength = "2s"\nfaults = ["crash"]\n'


def test_a_correct_service_passes_a_gate_that_lists_every_assertion(programs, harness):
    sim = CommandLine(programs, harness)
    sim.save(SERVICE + driver_machine() + STORM)
    report = sim.gate("--seeds", "8")
    counts = assertions_of(report)
    assert counts["no number is lost"] == ("Always", 8, 0, "held")
    assert counts["main/first_create"] == ("Command", 8, 0, "held")
    assert counts["an add succeeds"][1] > 8 and counts["draws are unique"][1] > 0
    assert len(counts) == 3 + len(KINDS)


def test_a_planted_bug_is_found_shrunk_and_shown(programs, harness):
    sim = CommandLine(programs, harness)
    failure = sim.failure(SERVICE.replace("os.fsync(directory)", "pass") + driver_machine() + STORM,
                          "--seeds", "40", "--until-failure")
    words = "driver: Always 'no number is lost' was false at verify.py:21 in main; details: {\"lost\":[\""
    assert failure["message"].startswith(words)

    def starts(*run):
        return sum(component == "test" and text.endswith("started") for _, _, component, text in sim.replayed(*run))

    run = ["my.toml", "--seed", str(failure["seed"])]
    sim("shrink", *run, "--budget", "5s", "--jobs", "1", "--out", "small.repro")
    assert 3 <= starts("small.repro") <= starts(*run)
    assert words in sim("show", "small.repro", "--format", "text", expect=None).stdout
    sim("show", "small.repro", "--out", "page.html", expect=None)
    assert "no number is lost" in (harness / "page.html").read_text()


def check_schedule(events):
    """Checks the rules of scheduling in one trace. Returns what happened, for the test of coverage."""
    beside = {"parallel_driver": {"parallel_driver", "anytime"}, "serial_driver": {"anytime"},
              "singleton_driver": {"anytime"},
              "anytime": {"parallel_driver", "serial_driver", "singleton_driver", "anytime"}}
    running, started, templates, seen = {}, [], set(), set()
    is_set_up = was_killed = False
    for _, machine, component, text in events:
        is_set_up |= (component, text) == ("test", "setup_complete")
        if component == "machine" and re.search("crashed|killed", text) and machine == "n1":
            assert started and started[-1] not in ("first", "eventually", "finally") or "killed" in text and not running
            seen.add("fault")
        if component != "test" or not (match := re.fullmatch(r"#(\d+) (\w+)/(\w+)_x (.*)", text)):
            continue
        number, template, kind, what = match.groups()
        if what != "started":
            del running[number]
            was_killed |= not what.startswith("exited")
            continue
        assert is_set_up and set(running.values()) <= beside.get(kind, set())
        assert (kind == "first") == (not started) and not {"eventually", "finally"} & set(started)
        assert kind != "eventually" or any("driver" in each for each in started)
        assert kind != "finally" or not was_killed
        seen |= {kind, template, *(f"{kind} beside {other}" for other in running.values())}
        running[number] = kind
        started.append(kind)
        templates.add(template)
    drivers = [kind for kind in started if "driver" in kind]
    assert "singleton_driver" not in drivers or len(drivers) == 1
    assert len(templates) == 1 and not running and started[-1] in ("eventually", "finally")
    return seen | ({"killed"} if was_killed else set())


def test_the_trace_follows_the_rules_of_scheduling(sim):
    install(sim.folder, {f"{name}/{kind}_x": "exec sleep 0.3" for name in ("a", "b") for kind in KINDS})
    sim.save(IDLE + driver_machine("sleep 2\n" + say(SETUP)) + STORM)
    seen = set().union(*(check_schedule(sim.replayed("my.toml", "--seed", str(seed))) for seed in range(1, 15)))
    assert seen >= {*KINDS, "a", "b", "fault", "killed"}
    assert seen >= {"parallel_driver beside parallel_driver", "anytime beside serial_driver"}


def test_one_template_spans_machines_and_survives_their_faults(sim):
    install(sim.folder, {"t/parallel_driver_x": "uname -n; exec sleep 0.3"})
    sim.save(driver_machine() + driver_machine().replace('"driver"', '"other"') + STORM)
    sim("run", "my.toml", "--seeds", "6", "--jobs", "1")
    trace = sim.replayed("my.toml", "--seed", "1")
    printed = {line.text for line in trace if line.component == "program/parallel_driver_x"}
    assert printed == {"driver", "other"}


@pytest.mark.parametrize("kind", KINDS)
def test_a_command_that_fails_fails_the_run(sim, kind):
    install(sim.folder, {"t/parallel_driver_fine": ":"} if kind == "eventually" else {})
    install(sim.folder, {f"t/{kind}_x": "echo it broke; exit 3"})
    failure = sim.failure(driver_machine() + NO_STORM.replace("1s", "5s"))
    assert failure["message"].startswith(f"driver: t/{kind}_x exited with code 3") and "it broke" in failure["message"]


def test_a_harness_that_cannot_start_or_end_says_why(sim):
    install(sim.folder, {"t/first_x": "exec sleep 1000"})
    message = sim.failure(driver_machine("echo no database") + NO_STORM)["message"]
    assert "no program reported setup_complete within" in message and "no database" in message
    assert "t/first_x timed out" in sim.failure(driver_machine() + NO_STORM)["message"]
    (sim.folder / "image" / TEMPLATES / "t/first_x").chmod(0o644)
    assert "t/first_x is not executable" in sim.failure(driver_machine() + NO_STORM)["message"]


# The type, the conditions with which it is hit, and the verdict.
VERDICTS = [("Always", [True], "held"), ("Always", [], "vacuous"), ("Always", [True, False], "broken"),
            ("AlwaysOrUnreachable", [], "held"), ("AlwaysOrUnreachable", [False], "broken"),
            ("Sometimes", [False, True], "held"), ("Sometimes", [False], "vacuous"), ("Sometimes", [], "vacuous"),
            ("Reachable", [True], "held"), ("Reachable", [], "vacuous"),
            ("Unreachable", [], "held"), ("Unreachable", [False], "broken"), ("Unreachable", [True], "broken")]


def evaluations(name, display_type, conditions):
    declaration = assertion(display_type, name, False, hit=False)
    return say(declaration, *(assertion(display_type, name, each) for each in conditions))


@pytest.mark.parametrize("display_type, conditions, verdict", VERDICTS)
def test_verdicts(sim, display_type, conditions, verdict):
    report = sim.report(reporter(evaluations("m", display_type, conditions)))
    assert bool(report["failures"]) == (verdict == "broken")
    found, held, not_held, found_verdict = assertions_of(report)["m"]
    assert (found, held + not_held, found_verdict) == (display_type, len(conditions), verdict)


def test_an_assertion_that_never_held_makes_a_gate_and_merged_shards_vacuous(sim):
    install(sim.folder, {"t/parallel_driver_endless": "exec sleep 1000"})
    sim.save(driver_machine(say(SETUP) + evaluations("m", "Sometimes", [False])) + NO_STORM)
    gate = ["gate", "--scenario", "my.toml", "--seeds", "2"]
    (sim.folder / "shard.json").write_text(sim(*gate, "--shard", "0/2", "--json").stdout)
    for text in sim(*gate, expect=4).stdout, sim("merge", "shard.json", expect=4).stdout:
        assert "my.toml: Sometimes 'm' was never true" in text and re.search(r"vacuous Sometimes +0 +2  m\n", text)
        assert "Command 't/parallel_driver_endless' never exited with code 0" in text


FALSE = json.dumps(assertion("Always", "m", False))
LIBRARY = "python3 -S -c 'import ctypes, sys; t = sys.stdin.buffer.read(); " \
          "ctypes.CDLL(\"libvoidstar.so\").fuzz_json_data(t, len(t))'"
# Go's SDK opens its file in this way.
TRUNCATE = "python3 -S -c 'import os; " \
           "f = os.open(os.environ[\"ANTITHESIS_SDK_LOCAL_OUTPUT\"], os.O_RDWR | os.O_CREAT); " \
           "os.ftruncate(f, 0); os.write(f, os.read(0, 999)); os.fsync(f)'"
APPEND = 'cat >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"'


@pytest.mark.parametrize("text, way, words", [
    (FALSE, APPEND, "was false"),
    (FALSE + "\\r\\n", TRUNCATE, "was false"),
    (FALSE.replace("{}", '{"a": NaN, "b": -inf, "c": "inf"}'), LIBRARY, 'details: {"a":null,"b":null,"c":"inf"}'),
    (FALSE.replace("{}", '{"a": "x\\ny\\377"}'), LIBRARY, 'details: {"a":"x\\ny"}'),
    (FALSE.replace('"assert_type": "always", ', ""), APPEND, "Always 'm' was false"),
    (FALSE.replace("false", "0"), LIBRARY, "was false"),
    (FALSE.replace("false", "[]"), APPEND, "was false"),
    (FALSE.replace("false", '"false"'), APPEND, "'condition' must be true or false"),
    (json.dumps({"antithesis_assert": 1}), APPEND, "'assert_type' must be"),
    ("{\\n", APPEND, "n1 sent a malformed message: it is not a JSON object on one line: {"),
])
def test_forms_of_messages(sim, text, way, words):
    assert words in sim.failure(reporter(f"printf '{text}' | {way}", 'user = "nobody"\n'))["message"]


def test_events_are_in_the_trace_and_the_library_has_every_function(sim):
    names = ("fuzz_json_data fuzz_flush fuzz_get_random init_coverage_module notify_coverage notify_coverage_v2 "
             "coverage_lease_generation_addr instrumentation_max_abi_version instrumentation_request_abi_version "
             "__sanitizer_cov_trace_pc_guard __sanitizer_cov_trace_pc_guard_init "
             "__sanitizer_cov_trace_pc_guard_internal")
    load = "import ctypes, sys; [ctypes.CDLL('/usr/lib/libvoidstar.so')[name] for name in sys.argv[1:]]"
    events = say({"loaded": {"all": True}}, {"antithesis_guidance": {}})
    trace = sim.trace(reporter(f'python3 -S -c "{load}" {names} && {events}'))
    assert [line.text for line in trace if line.component == "event"] == ['loaded: {"all":true}']


def test_other_systems_get_the_library_but_no_variables(sim):
    script = f"env | grep ANTITHESIS && exit; printf '{FALSE}' | {LIBRARY}"
    text = reporter(script).replace("[antithesis]", '[[client]]\nname = "c"\nprogram = "/bin/true"')
    assert sim.failure(text)["oracle"] == "assertion"


def test_stop_faults_keeps_faults_away_for_that_long(sim):
    stop = "$ANTITHESIS_STOP_FAULTS"
    install(sim.folder, {"t/singleton_driver_x": f"sleep 2; ! {stop} soon && {stop} 4.5 && sleep 9"})
    sim.save(IDLE + driver_machine() + STORM.replace("2s", "12s"))
    periods = set()
    for seed in range(1, 7):
        events = sim.replayed("my.toml", "--seed", str(seed))
        [begin] = [seconds for seconds, _, _, text in events if text.startswith("faults stop for 4.5")]
        life = [(seconds - begin, "crashed" in text) for seconds, machine, component, text in events
                if (machine, component) == ("n1", "machine")]
        periods |= {"before" if since <= 0 else "during" if since < 4.5 else "after"
                    for since, is_crash in life if is_crash}
        assert not [is_crash for since, is_crash in life if since < 0.1][-1]
    assert periods == {"before", "after"}


def test_faults_antithesis_leaves_machines_and_disks_alone(sim):
    install(sim.folder, {"t/finally_x": "exit 1"})
    text = IDLE + IDLE.replace("n1", "n2") + driver_machine()

    def kinds(*flags):
        faults = set()
        for seed in range(1, 5):
            repeat = sim.failure(text, "--seed", str(seed), *flags)["repeat"].split()[2:]
            trace = "\n".join(line.text for line in sim.replayed(*repeat))
            faults |= set(re.findall(r"^nemesis: [\d.]+s: (\w+)", trace, re.MULTILINE))
        return faults

    assert kinds() & {"crash", "kill", "stop"}
    limited = kinds("--faults", "antithesis")
    assert "pause" in limited and not limited & {"crash", "kill", "stop", "full_disk", "step_wall_clock"}


def test_a_repro_file_keeps_its_faults_flag(sim):
    install(sim.folder, {"t/finally_x": "exit 1"})
    flag = ["--faults", "antithesis"]
    sim.failure(IDLE + driver_machine() + NO_STORM, "--out", "limited", *flag)
    assert "scenario: my.toml+antithesis\n" in (sim.folder / "limited/my-1.repro").read_text()
    sim("replay", "limited/my-1.repro", expect=1)
    sim("replay", "limited/my-1.repro", *flag, expect=1)
    sim("run", "my.toml", "--out", "all", expect=1)
    for arguments in (["replay", "all/my-1.repro", *flag], ["run", "canary", *flag], ["gate", *flag],
                      ["run", "my.toml", "--faults", "antithesys"]):
        assert "--faults" in sim(*arguments, expect=2).stderr


@pytest.mark.parametrize("details", [r'"caf\udce9"', r'"\ud83d"', r'"\ud83d\u0041"',
                                     r'"\udc00\ud83d\ude00"', r'"\\ud800"'])
def test_half_of_a_surrogate_pair_is_valid_json(sim, details):
    message = json.dumps(assertion("Always", "m")).replace("{}", f'{{"name": {details}}}')
    for end in ("\\n", ""):
        assert assertions_of(sim.passes(reporter(f"printf '%s{end}' '{message}' | {APPEND}")))["m"][1] == 1


@pytest.mark.parametrize("kind", ["singleton_driver", "serial_driver", "parallel_driver"])
def test_faults_strike_for_as_long_as_a_driver_runs(sim, kind):
    install(sim.folder, {f"t/{kind}_x": "exec sleep 100"})
    sim.save(IDLE + driver_machine() + '[storm]\nlength = "2s"\nfaults = ["kill"]\n')
    events = sim.replayed("my.toml", "--seed", "1")
    kills = [line.time for line in events
             if (line.machine, line.component) == ("n1", "machine") and "killed" in line.text]
    assert {int(time // 20) for time in kills} >= {0, 1, 2, 3, 4} and events[-1].time < 110
    assert max(line.time for line in events if line.component == "test" and line.text.endswith("started")) < 2.1


HELLO = {"antithesis_sdk": {"language": {"name": "sh"}}}
# No text of the scenario has the name of the message, so only the SDK's greeting is a sign of it.
HIDDEN_SETUP = say(SETUP).replace("antithesis_setup", "antithesis_se''tup")


@pytest.mark.parametrize("before, setup", [
    ("", say(SETUP)), (say(HELLO), HIDDEN_SETUP), ("sleep 3\n" + say(HELLO), HIDDEN_SETUP)],
    ids=["in the script", "greeting", "late greeting"])
def test_a_harness_without_commands_gets_a_storm_after_its_setup(sim, before, setup):
    text = reporter(f"{before}sleep 20\n{setup}sleep 2\n{say(assertion('Always', 'm', False))}").replace('"1s"', '"3s"')
    assert "Always 'm' was false" in sim.failure(text)["message"]
    sim.passes(text + "wait_for_setup = false\n")


def test_an_sdk_that_never_reports_its_setup_gets_a_warning(sim):
    done = sim.run(reporter(say(HELLO)) + 'setup_within = "20s"\n')
    assert done.returncode == 0 and "no program reported setup_complete within 20" in done.stdout


CATALOG = r'''
"""always(True, "in a docstring", {})"""
import antithesis.assertions, antithesis.assertions as checks
from antithesis import assertions
from antithesis.assertions import (always,
                                   sometimes as now_and_then)
def f(x):
    always(max(x, 1) == [1, ")"], "plain", {"a": "b"})  # always(True, "in a comment", {})
    now_and_then(x, 'two ' "parts", {})
    checks.reachable(r"raw \n", {})
    assertions.unreachable("""caf\xe9 \"au\" lait""", {})
    antithesis.assertions.always_or_unreachable(
        details={}, message=("by " \
            "name"), condition=x)
    always(x, f"varies {x}", {}); always(x, "varies " + x, {})
    other.always(x, "of another module", {}); reachable("not imported", {})
'''


def test_the_assertions_of_a_python_catalog_are_known_before_they_are_reached(sim):
    compile(CATALOG, "catalog", "exec")
    for name, text in {"app/deep/a.py": CATALOG,
                       "app/b.py": "from antithesis.assertions import *\nreachable('all', {})",
                       "app/c.txt": CATALOG.replace("plain", "not Python")}.items():
        (sim.folder / "image" / name).parent.mkdir(parents=True, exist_ok=True)
        (sim.folder / "image" / name).write_text(text)
    (sim.folder / "image/opt/antithesis/catalog").mkdir(parents=True)
    (sim.folder / "image/opt/antithesis/catalog/app").symlink_to("/app")
    (sim.folder / "image/app/circle").symlink_to(".")
    found = assertions_of(sim.passes(driver_machine(say(SETUP, assertion("Always", "plain"))) + NO_STORM))
    assert {message: (kind, verdict) for message, (kind, _, _, verdict) in found.items()} == {
        "plain": ("Always", "held"), "two parts": ("Sometimes", "vacuous"), "raw \\n": ("Reachable", "vacuous"),
        'café "au" lait': ("Unreachable", "held"), "by name": ("AlwaysOrUnreachable", "held"),
        "all": ("Reachable", "vacuous")}
