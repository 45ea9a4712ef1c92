"""Aimed faults strike at system calls, find what random moments miss, and replay."""

import re

import pytest

from tests.scenarios.programs.scenario_runs import shell, simulator  # noqa: F401
from tests.support import commands

# The two files differ only between two system calls. A machine that starts then notices it.
TWO_RENAMES = """
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-e", '''$| = 1; chdir "/srv";
  print "half done\\n" if -e "first.1";
  open(my $file, ">", "idle"); close $file;
  while (1) {{
    rename "idle", "first.1" or print "failed: $!\\n";
    my $began = time;
    rename "first.1", "idle" or print "failed: $!\\n";
    print "late\\n" if time - $began > 1;
    select undef, undef, undef, 0.5;
  }}''']
ready = ["/bin/true"]
[storm]
faults = ["{fault}"]
lose_names = false
[promises]
never_printed = ["{symptom}"]
"""
SEEDS = ("--seeds", "20", "--until-failure", "--jobs", "1")


@pytest.mark.parametrize("fault, symptom", [("kill", "half done"), ("crash", "half done"), ("pause", "late"),
                                            ("park", "late"), ("error", "failed: Input/output error")])
def test_each_kind_strikes_between_two_calls(sim, fault, symptom):
    assert symptom in sim.failure(TWO_RENAMES.format(fault=f"aimed_{fault}", symptom=symptom), *SEEDS)["message"]


@pytest.mark.parametrize("path", ["/dev/null", "/dev/shm/file", "/proc/self/oom_score_adj"])
def test_files_without_a_disk_get_no_errors(sim, path):
    loop = f"echo 0 > {path} || echo failed; echo 0 > /srv/file; sleep 0.5"
    text = f'[[machine]]\nname = "n1"\nready = ["/bin/true"]\n{shell(f"while true; do {loop}; done")}'
    text += '[storm]\nfaults = ["aimed_error"]\n[promises]\nnever_printed = ["failed"]\n'
    assert sim.passes(text, "--seeds", "4")["evidence"]["faults"]["aimed_error"] > 0


def test_random_moments_miss_that(sim):
    sim.passes(TWO_RENAMES.format(fault="kill", symptom="half done"), *SEEDS)


def test_calls_that_only_the_first_start_makes_are_struck(sim):
    text = """
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-e", '''$| = 1; chdir "/srv"; print "half done\\n" if -e "begun" and not -e "done";
  select undef, undef, undef, 0.01; mkdir for qw(begun one two three done); sleep 1000''']
[[invariant]]
name = "up"
command = ["/bin/true"]
[storm]
faults = ["aimed_kill"]
longest_fault = "100s"
[promises]
never_printed = ["half done"]
"""
    assert "half done" in sim.failure(text, *SEEDS)["message"]


def test_a_failure_shrinks_to_one_strike_at_a_named_site(sim):
    sim.failure(TWO_RENAMES.format(fault="aimed_kill", symptom="half done"), *SEEDS, "--out", "found")
    [found] = (sim.folder / "found").glob("*.repro")
    commands.run(sim.program, "shrink", found, "--out", "small.repro", cwd=sim.folder, expect=None)
    commands.run(sim.program, "replay", "small.repro", "--trace", "trace", cwd=sim.folder, expect=1)
    strikes = re.findall(r"aimed_kill n1 (.*), visit \d+", (sim.folder / "trace").read_text())
    assert strikes in (["after rename idle"], ["before rename first.#"])


def test_a_reply_is_a_site_and_runs_are_deterministic(sim):
    text = """
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-MIO::Socket::INET", "-e", '''$s = IO::Socket::INET->new(LocalPort => 80, Listen => 9, Reuse => 1);
  while ($c = $s->accept) { <$c>; print $c "pong\\n" }''']
[[client]]
name = "c"
to = "n1:80"
send = "ping\\n"
[storm]
faults = ["aimed_park", "aimed_pause", "aimed_kill", "aimed_crash", "aimed_error"]
"""
    sim.passes(text, "--seeds", "4", "--twice", "--jobs", "1")
    assert sim.trace_where(text, lambda trace: trace.matching("n1 after write c, visit"))
