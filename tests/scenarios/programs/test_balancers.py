"""The storms of tools/balancers hold with the shipped files, and find planted faults of a file."""

import pathlib
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import ROOT
from tests.support.processes import require_programs

pytestmark = NEEDS_X86
BALANCERS = pathlib.Path(ROOT, "tools", "balancers")
# Each node has recovered before the next event, so every promise applies to every request.
EVENTS = ["at 1s: action transfer", "1s later: cut_clients leader for 1.8s", "10s later: kill leader for 1s",
          "8s later: stop leader for 8s", "15s later: crash leader for 2s", "9s later: cut_clients leader for 7s",
          "14s later: isolate leader for 9s", "16s later: pause leader for 9s", "16s later: stuck_disk leader for 12s"]
PLANTED = {
    "no upload fails": ("inter 1s fall 3", "inter 100ms fall 2", "at 1s: cut_clients leader for 2s"),
    "no write waits": (" on-marked-down shutdown-sessions", "", "at 1s: pause leader for 9s"),
    "no write acts twice": ("http-request disable-l7-retry", "#", "at 1s: aimed_reset leader after PUT /data/*"),
    "no refused write acts": ("retries 5", "retries 5\n  http-after-response set-status 503 if { status 502 }",
                              "at 1s: aimed_reset leader after PUT /data/*"),
}


def copy_storm(sim, program, script=None):
    require_programs(program)
    shutil.copytree(BALANCERS, sim.folder / "balancers")
    path = sim.folder / "balancers" / "storm" / f"{program}.toml"
    text = path.read_text().replace("../../../build", str(sim.program.parent.parent))
    if script:
        text = text[:text.index("\nlength =")] + f'\nscript = {script!r}\n'
    path.write_text(text)
    return path


@pytest.mark.parametrize("program", ["haproxy", "caddy"])
def test_each_event_costs_only_what_the_manual_says(sim, program):
    said = sim("run", copy_storm(sim, program, EVENTS), "--explain", "0").output
    assert "Held: " in said and f"{len(EVENTS)} faults" in said


def test_each_event_costs_no_more_if_reads_pass_through_haproxy_twice(sim):
    path = copy_storm(sim, "haproxy", EVENTS)
    table = "[machine.environment]\n"
    path.write_text(path.read_text().replace(table, table + 'HAPROXY_READ_PASSES = "2"\n'))
    assert "Held: " in sim("run", path, "--explain", "0").output


@pytest.mark.parametrize("program", ["haproxy", "caddy"])
def test_random_faults(sim, program):
    assert "Held: " in sim("run", copy_storm(sim, program), "--seeds", "2", "--explain", "0").output


@pytest.mark.parametrize("promise", PLANTED)
def test_a_planted_fault_of_the_file_is_found(sim, promise):
    right, wrong, event = PLANTED[promise]
    path = copy_storm(sim, "haproxy", [event])
    file = path.parent.parent / "haproxy.cfg"
    file.write_text(file.read_text().replace(right, wrong))
    assert promise in sim("run", path, "--explain", "0", expect=1).output
