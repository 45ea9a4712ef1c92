"""Slow places find races in each kind of program, and the report names their lines."""

import re
import struct

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.race_support import failed_seed, project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
PLAIN = "cc -g -pthread bugs.c -o bugs"
# Each row builds a program, runs it, and has the words that the report must say.
KINDS = {
    "optimised": ("cc -g -O2 -pthread bugs.c -o bugs", "./bugs two_locks", r"bugs.c:\d+: \*to = \*to \+ 1;"),
    "clang": ("clang -g -O1 -pthread bugs.c -o bugs", "./bugs two_locks", r"bugs.c:\d+: \*to = \*to \+ 1;"),
    "stripped": ("cc -s -O2 -static -pthread bugs.c -o bugs", "./bugs two_locks", r"delayed at bugs\+0x"),
    "library": ("cc -fPIC -shared bugs.c -o libbugs.so && cc ./libbugs.so -o bugs", "timeout 9 ./bugs after_computing",
                r"libbugs.so\+0x\w+: in hash_and_count"),
    "processes": (PLAIN, "./bugs shared_memory", r"\*sold = \*sold \+ 1"),
    "inlined": ("c++ -std=c++17 -g -O1 -pthread bugs.cpp -o bugs", "./bugs reference_count", r"references.load\(\)"),
    "go": ("go test -vet=off -c -ldflags=-s -o bugs bugs_test.go", "./bugs -test.run double_close",
           r"delayed at bugs_test.go:\d+ until"),
    "python": ("true", "/usr/bin/python3 -S bugs.py lazy_start", r"bugs.py:\d+: pools.append"),
    "java": ("javac Bugs.java", "java -XX:+UseSerialGC Bugs lost_update", r"Bugs.java:\d+: count\+\+;"),
    "node": ("node --version", "node bugs.js missing_await", r"bugs.js:\d+: const make"),
}
SCRIPT = '[test]\ncommand = "{command}"\n[storm]\nfaults = []\nscript = ["at 0s: aimed_park test for 5ms {site}"]\n'
SERVER = r"""
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>
static volatile int debit, credit;
static void* book(void* unused) {
  while (usleep(20000) == 0) {
    for (volatile int i = 0; i < 20000; ++i) continue;
    if (debit != credit) abort();
    debit = debit + 1;
    credit = credit + 1;
  }
}
int main(void) { pthread_t other; pthread_create(&other, 0, book, 0); book(0); }
"""


@pytest.mark.parametrize("kind", KINDS)
def test_a_race_is_found_and_named(project, kind):
    build, command, words = KINDS[kind]
    project.build(build)
    report = project.search(command)
    assert re.search(words, report), report
    project.search(f"{command} fixed", seeds=3, expect=0)


@pytest.mark.parametrize("source", ["bugs.c", "-gdwarf-4 bugs.c", "lib/bugs.c", "$PWD/lib/bugs.c"])
def test_lines_are_quoted_if_the_build_has_dropped_its_folder(project, source):
    project.build(f"mkdir lib; cp bugs.c lib; cc -g -ffile-prefix-map=$PWD= -pthread {source} -o bugs")
    assert re.search(r"bugs.c:\d+: \*to = \*to \+ 1;", project.search("./bugs two_locks"))


@pytest.mark.parametrize("change", ["--compress-debug-sections=zlib", "--compress-debug-sections=zstd",
                                    "--update-section .debug_info=bugs.c"])
def test_a_report_has_lines_or_says_why_not(project, change):
    project.build(f"{PLAIN} && objcopy {change} bugs")
    report = project.search("./bugs two_locks")
    assert ("delayed at bugs.c:" in report) != ("so reports lack its lines" in report), report


def test_the_waits_of_many_threads_under_one_lock_do_not_add_up_to_a_timeout(project):
    project.build(PLAIN)
    project.search("./bugs one_of_100 fixed", "--timeout", "2s", seeds=20, expect=0)


def test_a_shrunk_race_has_two_lines_and_two_lanes(project):
    project.build(PLAIN)
    seed = failed_seed(project.search("./bugs two_stores"))
    said = project("shrink", "--jobs", "1", "--seed", seed, "--out", "least.repro", "--", "./bugs", "two_stores").stdout
    stood, ran = project.place("bugs.c", "second = 20"), project.place("bugs.c", "low <= second")
    assert f"thread 101 was delayed at {stood} while thread 102 used the same memory at {ran}" in said, said
    assert f"{stood}: second = 20;" in said
    project("show", "least.repro", "--out", "page.html")
    page = (project.folder / "page.html").read_text()
    assert '"thread 101"' in page and '"thread 102"' in page


def test_tracing_a_race_does_not_change_the_run(project):
    project.build(PLAIN)
    seed = failed_seed(project.search("./bugs two_stores", "--out", "."))
    runs = [("--seed", seed, "--", "./bugs", "two_stores"), (f"keelson-seed-{seed}.repro",)]
    plain, traced = (re.search(r"digest \w+", project("show", "--out", "page.html", *run).stdout)[0] for run in runs)
    assert plain == traced


def test_a_slow_process_shows_a_missing_dependency(project):
    project.write("bugs.mk", (project.folder / "bugs.mk").read_text().replace("1 2 3 4 5 6", "1"))
    assert "header.txt: No such file" in project.search("make -j2 -f bugs.mk missing_dependency")


def test_a_file_without_sections_is_searched_by_steps(project):
    project.build(PLAIN)
    with open(project.folder / "bugs", "r+b") as file:
        file.seek(0x28)
        file.write(struct.pack("<Q", 1 << 40))
    report = project.search("./bugs two_locks fixed", seeds=2, expect=0)
    assert "were delayed near" in report
    assert "cannot be read, so races there are found only near system calls" in report


def test_a_program_that_notices_the_agent_is_not_blamed(project):
    project.write("shy.py", "import sys, threading\nthreading.Thread().start()\nassert sys.gettrace() is None\n")
    assert "fails when its code is watched" in project.search("/usr/bin/python3 -S shy.py", seeds=2, expect=0)


@pytest.mark.parametrize("command, file, text", [("./bugs two_stores", "bugs.c", "second = 20"),
                                                 ("/usr/bin/python3 -S bugs.py lazy_start", "bugs.py", "pools.append")])
def test_a_script_parks_a_thread_at_a_line(project, command, file, text):
    project.build(PLAIN)
    project.save(SCRIPT.format(command=command, site="before " + project.place(file, text)))
    project("run", "my.toml", "--seeds", "4", expect=1)
    project.save(SCRIPT.format(command=command + " fixed", site="before " + project.place(file, text)))
    project("run", "my.toml", "--seeds", "4")


def test_a_wrong_place_in_a_script_is_named(project):
    project.build(PLAIN)
    project.save(SCRIPT.format(command="./bugs two_stores", site="before bugs.c:1"))
    assert "no program has code at bugs.c:1" in project("run", "my.toml", expect=None).stdout
    assert "can only strike before a place" in project.refusal(SCRIPT.format(command="true", site="after bugs.c:9"))


def test_a_server_has_slow_places_in_a_storm(project):
    project.write("server.c", SERVER)
    project.build("cc -g -pthread server.c -o server")
    project.save('[[machine]]\nname = "n1"\nprogram = "./server"\n[[workload]]\nname = "w"\nprogram = "/bin/true"\n'
                 '[storm]\nlength = "1s"\nfaults = ["preemption"]\n')
    seed = failed_seed(project("run", "my.toml", "--jobs", "1", "--seeds", "60", "--until-failure", expect=1).stdout)
    said = project("shrink", "my.toml", "--jobs", "1", "--seed", seed, "--out", "least.repro").stdout
    assert re.search(r"delayed at server.c:\d+ while thread \d+ used the same memory at server.c:\d+", said), said
