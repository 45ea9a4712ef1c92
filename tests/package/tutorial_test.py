#!/usr/bin/env -S PYTHONPATH=. python3
"""The tutorial, as its reader does it: every command of the page, against the installed package alone.

    tests/package/tutorial_test.py BUILD-FOLDER

What is printed has to be what the page shows (tests/pages/page_commands.py).
"""

import os
import shutil
import sys
import tempfile
import unittest

from tests.pages.page_commands import commands_of, matches
from tests.support import ROOT
from tests.support.commands import run

TUTORIAL = os.path.join(ROOT, "tools", "simulate", "tutorial")
PAGE = os.path.join(ROOT, "docs", "testing", "library.md")


class Tutorial(unittest.TestCase):
    build = ""

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="keelson-tutorial-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)

    def run_command(self, command):
        environment = {**os.environ, "HOME": self.folder}
        folder = os.path.join(self.folder, "tutorial")
        return run("bash", "-c", command, cwd=folder, env=environment, expect=None).output

    def test_every_command_of_the_page(self):
        prefix = os.path.join(self.folder, "keelson")
        run("cmake", "--install", self.build, "--prefix", prefix)
        shutil.copytree(TUTORIAL, os.path.join(self.folder, "tutorial"))
        with open(PAGE, encoding="utf-8") as page:
            commands = commands_of(page.read())
        self.assertGreaterEqual(len(commands), 5)
        for command, lines in commands:
            printed = self.run_command(command)
            self.assertTrue(matches(lines, printed), f"$ {command}\n{printed[-3000:]}")

    def test_the_page_shows_the_program_as_it_is(self):
        with open(os.path.join(TUTORIAL, "counter.cc"), encoding="utf-8") as file:
            program = file.read()
        with open(PAGE, encoding="utf-8") as file:
            self.assertIn(f"```cpp\n{program}```\n", file.read())
        self.assertLessEqual(len(program.splitlines()), 50)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER [unittest's arguments]")
    Tutorial.build = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
