"""A .repro file of 0.5.0 runs under the rules of that release, although defaults and clients have changed."""

from tests.scenarios.programs.harness_support import IDLE, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT
from tests.scenarios.programs.small_store import CLIENT, ONE_KILL, store

WIPE = "plan/slot/3 0 1\nplan/slot/3 1 28\n"
THREE = IDLE.replace('"n1"', '"n{{number}}"\ncount = 3') + IDLE_CLIENT


def replay(sim, text, header, choices=""):
    sim.save(text)
    (sim.folder / "my.repro").write_text(f"keelson-repro 1\nscenario: my.toml\n{header}\n{choices}")
    return "\n".join(line.text for line in sim.replayed("my.repro"))


def test_it_keeps_the_damage_that_was_a_default(sim):
    assert "wiped_disk n1" in replay(sim, THREE, "", WIPE)
    assert "wiped_disk" not in replay(sim, THREE, "rules: 2\n", WIPE)
    assert "wiped_disk" not in replay(sim, THREE + '[storm]\nwithout = ["wiped_disk"]\n', "", WIPE)


def test_its_client_asks_nothing_new(sim):
    assert "c-c1" in replay(sim, store() + CLIENT + ONE_KILL, "rules: 2\n")
    assert "c-c1" not in replay(sim, store() + CLIENT + ONE_KILL, "")


def test_shrinking_keeps_the_rules_that_the_failure_needs(sim):
    invariant = '[[invariant]]\nname = "date"\ncommand = "[ $(date +%S) -lt 30 ]"\n'
    replay(sim, IDLE + invariant + ONE_KILL.replace("kill n1 for 100ms", "step_wall_clock n1 by 40s"), "")
    sim("shrink", "my.repro", "--jobs", "1")
    assert "\nrules: 3\n" in (sim.folder / "my.shrunk.repro").read_text()
    assert "the same failure as recorded" in sim("replay", "my.shrunk.repro", expect=1).stdout
    sim("run", "my.toml")


def test_unknown_rules_are_refused(sim):
    sim.save(THREE)
    (sim.folder / "my.repro").write_text("keelson-repro 1\nscenario: my.toml\nrules: 4\n")
    assert "a later release" in sim("replay", "my.repro", expect=2).stderr
