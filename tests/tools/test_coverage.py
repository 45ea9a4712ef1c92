"""--coverage tells which lines of an unmodified program have run, and changes no run."""

import json
import re
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT
from tests.tools.race_support import project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
SERVER = r"""#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
void take_snapshot(void) {
  puts("take");  // never
}
void installSnapshot(void) {
  puts("install");  // never
}
int main(int count, char** words) {
  if (mkdir("/srv/ran", 0700) != 0)  // always
    puts("again");  // restart
  switch (count) {
    case 0: puts("0");  // never
    case 1: puts("1"); break;  // always
    case 2: take_snapshot();  // never
    case 3: installSnapshot();  // never
    case 4: puts("4");  // never
    case 5: puts("5");  // never
  }
  pause();  // always
  return puts("end");  // never
}
"""
# A jump enters the line after `if` in its middle, and the method is inlined into a wrapper.
GO = """package main
import _ "net"
type pair struct{ a, b int }
func (p pair) sum() int {
  return p.a + p.b  // always
}
//go:noinline
func (p *pair) set(to int) {
  if to < p.a {  // always
    println(to)  // never
  }
  p.a = to  // always
}
var summed interface{ sum() int } = pair{1, 2}
func main() { new(pair).set(summed.sum()) }
"""
FILE = f"""[[machine]]\nname = "n1"\nprogram = "./server"\n{IDLE_CLIENT}
[storm]\nlength = "2s"\nfaults = []\nscript = ["at 1s: kill n1 for 100ms"]\n"""
BUILD = "cc -g server.c -o server"
SPLIT = " && objcopy --only-keep-debug server s.debug && objcopy -S --add-gnu-debuglink=s.debug server"


def build(project, line=BUILD):
    project.write("server.c", SERVER)
    project.build(line)
    project.save(FILE)


def marked_lines(source):
    return {number: "never" not in text for number, text in enumerate(source.splitlines(), 1) if " // " in text}


def lines_in(project, file="c.info"):
    text = (project.folder / file).read_text()
    return {int(line): ran == "1" for line, ran in re.findall(r"^DA:(\d+),(\d)", text, re.M)}


@pytest.mark.parametrize("line", [BUILD, BUILD + " -O2 -static", BUILD + SPLIT, BUILD + " -Wl,--build-id=none" + SPLIT])
def test_the_lines_of_a_killed_server_are_right(project, line):
    build(project, line)
    report = project("run", "my.toml", "--coverage", "c.info").stdout
    assert marked_lines(SERVER).items() <= lines_in(project).items()
    assert ", 1 of them only under faults" in report
    assert re.search(r"never ran: .* about 'snapshot', in .*take_snapshot \(server.c:4\)", report)


@pytest.mark.parametrize("line", ["cc -s server.c -o server", BUILD + SPLIT + " && cc -g -O1 server.c -o s.debug"])
def test_a_program_without_its_own_lines_is_named(project, line):
    build(project, line)
    assert "server has no source lines" in project("run", "my.toml", "--coverage", "c.info").stdout
    assert not lines_in(project)


@pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")
def test_the_lines_of_optimised_go_are_right(project):
    project.write("pair.go", GO)
    project.build("go build -o pair pair.go")
    project("run", "--coverage", "c.info", "--", "./pair")
    # genhtml stops at a source that it cannot read, such as those that cgo makes for `net`.
    assert re.findall(r"^SF:(?:.*/)?(.*)", (project.folder / "c.info").read_text(), re.M) == ["pair.go"]
    assert marked_lines(GO).items() <= lines_in(project).items()


def test_an_interpreter_is_named(project):
    assert "interpreted by perl" in project("run", "--coverage", "c.info", "--", "perl", "-e", "1").stdout


def test_preemptions_and_slow_places_do_not_notice_it(project):
    project.build("cc -g -pthread bugs.c -o bugs")
    for seed in range(1, 13):  # Each seed is the first of its worker, which then watches the most.
        plain, watched = (json.loads(project("run", "--json", "--seed", str(seed), "--seeds", "2", "--jobs", "2",
                                             "--explain", "0", *flags, "--", "./bugs", "two_locks", expect=None).stdout)
                          for flags in ([], ["--coverage", "c.info"]))
        assert plain["digest"] == watched["digest"]
    assert lines_in(project)[int(project.place("bugs.c", "*to = *to + 1;").split(":")[1])]


def test_shards_add_up_and_a_gate_without_coverage_is_not_taken_for_one(project):
    build(project)
    gate = ["gate", "--scenario", "my.toml", "--seeds", "1", "--no-controls"]
    project(*gate, "--shard", "0/2", "--out", "0")
    assert "no shard has recorded" in project("merge", "0", "--coverage", "c.info", expect=2).stderr
    for shard in "01":
        assert "under faults" in project(*gate, "--shard", f"{shard}/2", "--out", shard, "--coverage", "own").stdout
    assert "'snapshot'" in project("merge", "0", "1", "--coverage", "c.info").stdout
    assert lines_in(project) == lines_in(project, "own") != {}


@pytest.mark.parametrize("line", ["run canary --coverage c", "gate --coverage c", "run my.toml --coverage c --trace t",
                                  "run my.toml --coverage my.toml/c"])
def test_what_cannot_be_covered_is_refused(project, line):
    build(project)
    assert "--coverage" in project(*line.split(), expect=2).stderr
