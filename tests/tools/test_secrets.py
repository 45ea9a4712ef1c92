"""No output has the value of a caller's variable, and a stored run still repeats."""

import json
import re

import pytest

from tests.scenarios.compose.projects import CALM, Project
from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401

pytestmark = NEEDS_X86
# Every encoding changes this value, but none changes its two words.
VALUE = "zebra\"\\<'é&quokka" + "-long" * 9
GATE = ("gate", "--seeds", "2", "--jobs", "1", "--shrink", "200ms", "--explain", "0")
PRINTS = 'printf "got %s\\n" "$DB_PWD"; env "A=$DB_PWD" true; exit 1'
FILE = f"[test]\ncommand = ['sh', '-c', '{PRINTS}']\ninherit = ['DB_PWD']\n"


def assert_hidden(sim, folder, *scenario):
    """Reads all that the subcommands say about a failure, and returns its stored run."""
    outputs = {"gate": sim(*GATE, "--junit", "out.xml", "--out", "out", *scenario, expect=1).output,
               "json": sim("run", "--json", *scenario, expect=1).output}
    [stored] = (folder / "out").glob("*.shrunk.repro")
    page = stored.with_suffix("").with_suffix(".html")
    for words in ("replay --trace -", "show --format text", "show --format perfetto --out out/trace.json", "logs",
                  "events", "shrink --verbose --budget 200ms --out out/least.repro"):
        outputs[words] = sim(*words.split(), stored, expect=int(words.startswith("replay"))).output
    outputs |= {path.name: path.read_text() for path in [folder / "out.xml", *(folder / "out").iterdir()]}
    assert [name for name, text in outputs.items() if re.search("zebra|quokka", text)] == []
    assert "got $DB_PWD" in outputs["logs"] and "got $DB_PWD" in page.read_text()
    assert "the same failure as recorded" in outputs["replay --trace -"]
    return stored


@pytest.mark.parametrize("scenario", [
    ("--env", "DB_PWD", "--", "sh", "-c", PRINTS, VALUE),
    ("--env", f"DB_PWD={VALUE}", "--", "sh", "-c", PRINTS),
    ("my.toml",),
], ids=["name and argument", "value", "inherit"])
def test_no_output_of_a_command_has_the_value(sim, monkeypatch, scenario):
    monkeypatch.setenv("DB_PWD", VALUE)
    sim.save(FILE)
    stored = assert_hidden(sim, sim.folder, *scenario)
    monkeypatch.setenv("DB_PWD", "")  # CI gives a fork no secrets, but sets their variables.
    assert "needs the variable DB_PWD" in sim("replay", stored, expect=2).stderr
    monkeypatch.delenv("DB_PWD")
    for words in (("replay", stored), (*GATE, "--regressions", "out", "--", "true")):
        assert "needs the variable DB_PWD" in sim(*words, expect=2).stderr


@pytest.mark.parametrize("keys, file", [
    ("environment: [DB_PWD]", None),
    ("environment: {DB_PWD: '${DB_PWD:-none}'}", None),
    ("environment: {DB_PWD: }", ".env"),
    ("env_file: settings", "settings"),
], ids=["listed", "replaced", ".env", "env_file"])
def test_no_output_of_a_compose_file_has_the_value(programs, tmp_path, keys, file):
    project = Project(programs, tmp_path)
    project.add_image()
    command = json.dumps(["sh", "-c", PRINTS.replace("$", "$$")])
    project.write("compose.yaml", CALM + f"services: {{a: {{image: box, command: {command}, {keys}}}}}")
    if file:
        project.write(file, f"DB_PWD={VALUE}\n")
    else:
        project.environment["DB_PWD"] = VALUE
    stored = assert_hidden(project.sim, project.folder, "compose.yaml")
    project.environment.pop("DB_PWD", None)
    if file:
        project.write(file, "OTHER=1\n")
    assert "needs the variable DB_PWD" in project.sim("replay", stored, expect=2).stderr


def test_an_error_in_a_compose_file_does_not_quote_the_value(programs, tmp_path):
    project = Project(programs, tmp_path)
    project.environment["DB_PWD"] = "zebra-quokka"
    assert "/$DB_PWD" in project.refusal("services: {a: {image: box, env_file: '${DB_PWD}'}}")


def test_a_choice_that_is_named_after_the_value_is_stored_without_it(sim, monkeypatch):
    monkeypatch.setenv("TENANT", "quokka")
    (sim.folder / "quokka").write_text("old")
    command = ("--env", "TENANT", "--check", "test -s $TENANT", "--", "sh", "-c", "echo new >$TENANT")
    sim("run", "--seeds", "50", "--until-failure", "--jobs", "1", "--out", "out", *command, expect=1)
    [stored] = (sim.folder / "out").glob("*.repro")
    assert "quokka" not in stored.read_text() and "{{env:TENANT}}" in stored.read_text()
    assert "the same failure as recorded" in sim("replay", stored, expect=1).stdout


def test_entries_and_stored_runs_that_spell_the_value_out_still_match(sim, monkeypatch):
    monkeypatch.setenv("MODE", "staging")
    script = "echo RuntimeError: no $MODE here; exit 1"
    command = ("--env", "MODE", "--", "sh", "-c", script)
    [failure] = json.loads(sim("run", "--json", "--out", ".", *command, expect=1).stdout)["failures"]
    assert "$MODE" in failure["fingerprint"] and "$MODE" in failure["facts"]["causes"][0]
    stored = sim.folder / "keelson-seed-1.repro"
    stored.write_text(re.sub(r"(?m)^(fingerprint: .*)\$MODE", r"\1staging", stored.read_text()))
    assert "the same failure as recorded" in sim("replay", stored, expect=1).stdout

    entry = f"{failure['fingerprint']}; says: {failure['facts']['causes'][0]}\n"
    for value in ("$MODE", "staging"):
        sim.save(f"[test]\ncommand = '{script}'\ninherit = ['MODE']\n"
                 f"[[accept]]\npromise = 'command'\ntext = 'no {value} here'\nreason = 'known'\n")
        assert sim.gate("--seeds", "1", expect=4)["failure_count"] == 0
        (sim.folder / "known.txt").write_text(entry.replace("$MODE", value))
        shard = sim(*GATE, "--known", "known.txt", "--json", *command, expect=4).stdout
        assert json.loads(shard)["failure_count"] == 0


@pytest.mark.parametrize("name, flag, code", [("MODE", "MODE=production", 2), ("MODE", "MODE", 0),
                                              ("API_TOKEN", "API_TOKEN=production", 0)])
def test_a_stored_run_needs_the_setting_that_its_command_line_spelled_out(sim, monkeypatch, name, flag, code):
    monkeypatch.setenv(name, "production")
    sim("run", "--out", "out", "--env", flag, "--", "sh", "-c", f'case ${name} in pro*) exit 1; esac', expect=1)
    sim("shrink", *(sim.folder / "out").glob("*.repro"), "--budget", "200ms", "--out", "least.repro")
    sim("replay", "least.repro", expect=1)
    monkeypatch.setenv(name, "staging")
    assert (f"another value of the variable {name}" in sim("replay", "least.repro", expect=code).stderr) == (code == 2)


def test_a_value_in_the_path_of_the_checkout_does_not_give_the_earlier_one_the_new_files(sim):
    for folder, code in (sim.folder, 1), (sim.folder / "old", 0):
        folder.mkdir(exist_ok=True)
        (folder / "test.sh").write_text(f"echo wrong sum; exit {code}")
    flags = ("--before", "old", "--search", "500ms", "--env", f"SERVICE={sim.folder.parent.name}/{sim.folder.name}")
    assert "not found before this change" in sim(*GATE, *flags, "--", "sh", sim.folder / "test.sh", expect=1).stdout


def test_a_given_variable_does_not_change_the_tester_itself(sim):
    script = '[ "$KEELSON_SIM_WORKER" = /no/such/worker ]'
    sim("run", "--env", "KEELSON_SIM_WORKER=/no/such/worker", "--", "sh", "-c", script)
