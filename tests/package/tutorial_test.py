#!/usr/bin/env -S PYTHONPATH=. python3
"""The tutorials, as their reader does them: every command of the pages, against the installed package alone.

    tests/package/tutorial_test.py BUILD-FOLDER

What is printed has to be what the page shows (tests/pages/page_commands.py).
"""

import http.client
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.package.compiler_settings import ENVIRONMENT
from tests.pages.page_commands import commands_of, matches
from tests.support import ROOT
from tests.support.campaign import sized
from tests.support.commands import run
from tests.support.processes import free_ports, own_loopback_host, wait_until

COUNTER = pathlib.Path(ROOT, "tools/simulate/tutorial")
ELECTION = pathlib.Path(ROOT, "tools/gtest/tutorial")
README = pathlib.Path(ROOT, "README.md")
CLUSTER_PAGE = pathlib.Path(ROOT, "docs/testing/cluster.md")
REFERENCE = pathlib.Path(ROOT, "docs/testing/library-reference.md")
PAGES = {COUNTER: pathlib.Path(ROOT, "docs/testing/library-programs.md"),
         ELECTION: pathlib.Path(ROOT, "docs/testing/library.md")}
# A seed of a whole cluster takes up to a second. A command that names its own number of seeds keeps it.
SEEDS = sized({"KEELSON_SEEDS": "5"}, {})


def without_what_the_node_decides(report):
    """Any change of the node moves the times, and the values before the shrinking. The source's folder goes too."""
    report = re.sub(r"\d+ vs \d+(?=\nshrinking)|\d+\.\d+s", "#", report)
    return re.sub(r"\S*/(?=counter_test.cc)", "", report)


def status_of_probe(address):
    connection = http.client.HTTPConnection(address, timeout=10)
    try:
        connection.request("GET", "/leader")
        return connection.getresponse().status
    except OSError:
        return None
    finally:
        connection.close()


class Tutorial(unittest.TestCase):
    build = ""

    def setUp(self):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="keelson-tutorial-"))
        self.addCleanup(shutil.rmtree, self.home, ignore_errors=True)
        self.folder = self.home / "tutorial"

    def run_command(self, command, expect=None):
        return run("bash", "-c", command, cwd=self.folder, env={**ENVIRONMENT, **SEEDS, "HOME": str(self.home)},
                   expect=expect).output

    def prepare(self, tutorial):
        run("cmake", "--install", self.build, "--component", "development", "--prefix", self.home / "keelson")
        shutil.copytree(tutorial, self.folder)

    def follow_page(self, tutorial):
        commands = commands_of(PAGES[tutorial].read_text())
        self.assertGreaterEqual(len(commands), 5)
        for command, lines in commands:
            printed = self.run_command(command)
            self.assertTrue(matches(lines, printed), f"$ {command}\n{printed[-3000:]}")

    def test_the_counter_which_needs_no_archive_of_the_node(self):
        self.prepare(COUNTER)
        next(self.home.glob("keelson/**/libkeelson_node*.a")).unlink()
        self.follow_page(COUNTER)

    def test_the_election(self):
        self.prepare(ELECTION)
        # The installed libraries are optimised, and optimising the rest would cost more than these few seeds.
        self.run_command("cmake -B build -DCMAKE_BUILD_TYPE=None -DCMAKE_PREFIX_PATH=~/keelson && cmake --build build",
                         expect=0)
        self.follow_page(ELECTION)
        self.fail_over_on_real_sockets()
        self.run_the_property_of_the_readme()
        self.run_the_example_of_the_reference()

    def run_the_example_of_the_reference(self):
        [example] = re.findall(r"^```cpp\n(.*?)^```", REFERENCE.read_text(), re.MULTILINE | re.DOTALL)
        (self.folder / "election_test.cc").write_text(example)
        self.assertIn("[  PASSED  ] 2 tests",
                      self.run_command("cmake --build build --target election_test && build/election_test", expect=0))

    def run_the_property_of_the_readme(self):
        [lines] = [lines for command, lines in commands_of(README.read_text()) if command == "build/counter_test"]
        printed = self.run_command("build/counter_test", expect=1)
        shown = without_what_the_node_decides("\n".join(lines)).splitlines()
        self.assertTrue(matches(shown, without_what_the_node_decides(printed)), printed)

    def fail_over_on_real_sockets(self):
        host = own_loopback_host()
        addresses = [f"{host}:{port}" for port in free_ports(host, 3)]
        nodes = {}
        for number, address in enumerate(addresses, 1):
            nodes[address] = subprocess.Popen(["build/election", str(number), *addresses], cwd=self.folder)
            self.addCleanup(nodes[address].wait)
            self.addCleanup(nodes[address].kill)
        for _ in range(2):
            leaders = wait_until("a leader", lambda: [node for node in nodes if status_of_probe(node) == 200], 120)
            leader = nodes.pop(leaders[0])
            leader.kill()
            leader.wait()
        self.assertEqual([status_of_probe(node) for node in nodes], [503])

    def test_the_pages_show_the_programs_as_they_are(self):
        for tutorial, page in PAGES.items():
            sources = "".join(path.read_text() for path in tutorial.iterdir() if path.is_file())
            blocks = re.findall(r"^```cpp\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL)
            self.assertTrue(blocks)
            for block in blocks:
                self.assertIn(block, sources)
        self.assertLessEqual(len((COUNTER / "counter.cc").read_text().splitlines()), 50)
        for page in README, CLUSTER_PAGE:
            self.assertIn(f"```cpp\n{(ELECTION / 'counter_test.cc').read_text()}```", page.read_text())
        for line in re.findall(r"^(?:find|add|target)_\w+\(.*", CLUSTER_PAGE.read_text(), re.MULTILINE):
            self.assertIn(line, (ELECTION / "CMakeLists.txt").read_text())


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER [unittest's arguments]")
    Tutorial.build = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
