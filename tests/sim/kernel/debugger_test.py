"""keelson-sim replay --stop-at: a run stops at any moment, and gdb looks into its programs and lets them run on.

usage: debugger_test.py FOLDER-OF-PROGRAMS
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

PROGRAMS = os.path.abspath(sys.argv.pop(1))
SYSTEM = """
[[machine]]
name = "n1"
program = "PROGRAMS/../test-bin/counter"
arguments = [7000, "count"]
working_directory = "/srv"
files = { "/srv/readme" = "" }

[[client]]
name = "a"
to = "n1:7000"
send = "next\\n"
expect = "EXPECTED"

[storm]
length = "1s"
faults = ["preemption"]
""".replace("PROGRAMS", PROGRAMS)


class Debugger(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.describe("")

    def describe(self, expected):
        with open(os.path.join(self.folder, "system.toml"), "w", encoding="utf-8") as file:
            file.write(SYSTEM.replace("EXPECTED", expected))

    def replay(self, *arguments, gdb="", path=None):
        done = subprocess.run([os.path.join(PROGRAMS, "keelson-sim"), "replay", *arguments], capture_output=True,
                              text=True, timeout=100, input=gdb, check=False, cwd=self.folder,
                              env={**os.environ, "PATH": path or os.environ["PATH"], "DEBUGINFOD_URLS": ""})
        if done.returncode == 2 and "packaged program" in done.stderr:
            self.skipTest(done.stderr.strip())  # ptrace is forbidden here.
        return done

    def stop(self, *arguments, **how):
        return self.replay("system.toml", "--seed", "1", "--stop-at", *arguments, **how)

    def test_it_says_what_each_thread_is_at(self):
        done = self.stop("500ms")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"stopped at 0\.5\d+s, event \d+: ")
        self.assertRegex(done.stdout, r"n1: process 100, .*/counter\n")
        self.assertRegex(done.stdout, r"thread 100 is in accept\(\) at libc")
        self.assertRegex(done.stdout, r"=> thread \d+ is ")

    def test_an_event_has_a_number_and_may_be_long_ago(self):
        event = int(re.search(r"event (\d+):", self.stop("500ms").stdout)[1])
        self.assertIn(f"event {event}:", self.stop(str(event)).stdout)
        self.assertRegex(self.stop(str(event), "--back", "100ms").stdout, r"stopped at 0\.4")

    def test_it_stops_before_the_promise_is_broken(self):
        self.describe("no number")
        done = self.stop("failure")
        self.assertIn("process 100", done.stdout)
        self.describe("")
        held = self.stop("failure")
        self.assertEqual(held.returncode, 2)
        self.assertIn("this run does not fail", held.stderr)

    def test_a_crash_stops_it_at_the_instruction(self):
        with open(os.path.join(self.folder, "crash.toml"), "w", encoding="utf-8") as file:
            file.write(SYSTEM.replace('counter"', 'ordinary"').replace('[7000, "count"]', '["fail"]'))
        done = self.replay("crash.toml", "--seed", "1", "--stop-at", "failure")
        self.assertRegex(done.stdout, r"SIGSEGV comes to the marked thread\n(.|\n)*=> thread 100 is at ordinary\+0x")

    def test_gdb_looks_into_it_and_the_run_goes_on_as_without(self):
        if shutil.which("gdb") is None:
            self.skipTest("gdb is not installed")
        digest = re.search(r"digest \w+", self.replay("system.toml", "--seed", "1").stdout)[0]
        commands = """set pagination off
            thread apply all bt 3
            break fdatasync
            continue
            print "fd:", $rdi
            stepi 12
            info threads
            delete
            continue
            quit
            """
        done = self.stop("500ms", "--gdb", gdb=commands)
        self.assertRegex(done.stdout, r"accept \(")
        self.assertRegex(done.stdout, r"hit Breakpoint 1, .*fdatasync")
        self.assertIn(digest, done.stdout)

    def test_without_gdb_the_run_goes_on(self):
        done = self.stop("500ms", "--gdb", path="/nowhere")
        self.assertIn("gdb cannot be started: is it installed?", done.stdout)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_what_is_no_moment_is_refused(self):
        for moment, message in (("soon", "is not a time"), ("999999999", "the run has the events 1 to")):
            done = self.stop(moment)
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)

    def test_a_scenario_of_the_linked_simulator_says_how_to_look_into_it(self):
        done = self.replay("leader_probe", "--seed", "1", "--stop-at", "1s")
        self.assertRegex(done.stdout, r"stopped at 1\.\d+s.*\n.*add --gdb")
        if shutil.which("gdb") is not None:
            done = self.replay("leader_probe", "--seed", "1", "--stop-at", "1s", "--gdb", gdb="bt 20\nkill\nquit\n")
            self.assertRegex(done.stdout, r"received signal SIGTRAP(.|\n)*keelson::sim::Trace::")


if __name__ == "__main__":
    unittest.main(verbosity=2)
