"""Runs systems that a file describes, for the tests of this folder."""
import functools
import json
import os
import sys
import tempfile
import unittest

from tests.support import commands

PROGRAMS = os.path.abspath(sys.argv.pop(1))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
SHIPPED = os.path.join(ROOT, "scenarios", "examples")
run = functools.partial(commands.run, os.path.join(PROGRAMS, "keelson-sim"), expect=None)


class DescribedSystem(unittest.TestCase):
    def skip_if_it_cannot_run(self, done):
        """Where ptrace is forbidden, or a package is not installed, the program says so."""
        if done.returncode == 2 and ("packaged program" in done.stderr or "is its package installed?" in done.stderr):
            self.skipTest(done.stderr.strip())

    def run_text(self, text, *arguments):
        """Runs a file with this text. Returns its exit code and report."""
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "my.toml"), "w", encoding="utf-8") as file:
                file.write(text)
            done = run("run", "my.toml", "--json", "--explain", "0", *arguments, cwd=folder)
        self.skip_if_it_cannot_run(done)
        self.assertIn(done.returncode, (0, 1), done.stderr)
        return done.returncode, json.loads(done.stdout)
