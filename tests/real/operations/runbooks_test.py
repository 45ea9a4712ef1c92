#!/usr/bin/env -S PYTHONPATH=. python3
"""The runbooks of docs/node/runbooks, typed as they stand by root on machines of the test's own.

    runbooks_test.py KEELSON [--released OLDER-KEELSON] [unittest's arguments]

Each command of a page runs on the machines that the sentence before it names, in their order, and must succeed. With an
older program the upgrade begins there.
"""

import argparse
import os
import re
import subprocess
import sys

from tests.real.operations.machines import Machine, Site, read, require_mounts
from tests.support import ROOT
from tests.support.namespaces import reenter_in_namespace, require_kernel_support
from tests.support.processes import SKIPPED, RealTest, main, require_programs, skip, wait_until

PAGES = os.path.join(ROOT, "docs", "node", "runbooks")
OBJECTS = 40

options = argparse.Namespace(released=None)


def steps_of(page):
    """[(heading, [machine], [command])] of a page, in its order."""
    steps, heading, machines = [], "", []
    for part in re.split(r"\n\n+", read(os.path.join(PAGES, page + ".md")).strip("\n")):
        if part.startswith("    "):
            steps.append((heading, machines, [line.strip() for line in part.splitlines()]))
        elif part.startswith("#"):
            heading = part.strip("# ")
        else:
            machines = re.findall(r"\bn\d\b", re.split(r"(?<=[.?:*])\s", part)[-1])
    return steps


class Runbooks(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.site = Site(cls.children, cls.binary)
        if options.released:
            cls.site.add_package("released", options.released)

    def setUp(self):
        self.machines = {}
        self.addCleanup(self.end_machines)

    def end_machines(self):
        for machine in self.machines.values():
            machine.destroy()

    def add_machine(self, name, more="", **how):
        self.machines[name] = Machine(self.site, name, **how)
        self.machines[name].configure(("n1", "n2", "n3"), more)

    def begin(self, more="", **how):
        """Three nodes that serve, and objects in them. `how`: what is special about a machine, or about all."""
        for name in ("n1", "n2", "n3"):
            self.add_machine(name, more, **how.get(name, how.get("all", {})))
        for machine in self.machines.values():
            machine.type("systemctl start keelson")
        wait_until("a bucket is made", lambda: self.machines["n1"].s3("PUT", "/kept").status == 200, 30)
        for number in range(OBJECTS):
            self.assertEqual(self.machines["n2"].s3("PUT", f"/kept/{number}", b"%d" % number * 999).status, 200)

    def expect_all_kept(self, *names):
        for name in names:
            for number in range(OBJECTS):
                answer = self.machines[name].s3("GET", f"/kept/{number}")
                self.assertEqual((answer.status, answer.body), (200, b"%d" % number * 999), f"{number} at {name}")
            self.assertEqual(self.machines[name].s3("PUT", f"/kept/by-{name}", b"x").status, 200)

    def follow(self, steps):
        """Types what the page says. What was said, as one text."""
        told = ""
        for _, machines, commands in steps:
            self.assertTrue(machines and commands, steps)
            for name in machines:
                for command in commands:
                    code, said = self.machines[name].type(command)
                    told += f"{name}# {command}\n{said}"
                    # The one that only looks also says by its exit code what it has seen.
                    if code != 0 and command != "keelsonctl overview":
                        self.fail(f"{told}\nexit code {code}; the log of {name}:\n{self.machines[name].log()[-3000:]}")
        return told

    def test_1_upgrade(self):
        self.begin(all={"release": "released" if options.released else ""})
        steps = steps_of("upgrade")
        if options.released:  # Whose admin listener knows no overview yet.
            self.machines["n1"].type(f"install {self.site.packages['']}/keelsonctl /usr/local/bin")
        self.assertEqual([machines for _, machines, _ in steps], [["n1"], ["n1", "n2", "n3"]])
        told = self.follow(steps)
        self.assertEqual(told.count("all is well"), 4 if not options.released else 3, told)
        self.expect_all_kept("n1", "n2", "n3")

    def test_2_replace_node(self):
        self.begin()
        empty, other = (
            [step for step in steps_of("replace-node") if step[0] == heading]
            for heading in ("Replace a lost disk", "Replace a machine"))
        self.follow(empty)
        self.expect_all_kept("n3")
        self.machines.pop("n3").destroy()
        self.add_machine("n4")
        self.machines["n4"].type("sed -i 's/\"n4\"/\"n1\"/' /etc/keelson/keelson.toml")  # It is a copy of n1's.
        told = self.follow(other)
        self.assertIn("all is well", told)
        self.assertNotIn("n3", self.machines["n2"].type("keelsonctl members")[1])
        for name in ("n1", "n2"):  # With what the page has written for their next start.
            self.follow([("", [name], ["systemctl restart keelson", "keelsonctl overview --wait"])])
        self.expect_all_kept("n1", "n2", "n4")

    def test_3_lost_majority(self):
        self.begin()
        for name in ("n2", "n3"):
            self.machines.pop(name).destroy()
        steps = steps_of("lost-majority")
        self.follow(steps[:2])
        self.expect_all_kept("n1")
        for name in ("n2", "n3"):
            self.add_machine(name)
        self.assertIn("all is well", self.follow(steps[2:]))
        self.expect_all_kept("n1", "n2", "n3")

    def test_4_full_disk(self):
        self.begin(n2={"disk_mib": 400}, more="disk-reserve-bytes = 16777216\n")
        # Somebody else's file, which journalctl's stand-in knows how to remove.
        self.machines["n2"].type("dd if=/dev/zero of=/var/log/journal/system.journal bs=1M")
        wait_until("the node has noticed", lambda: "The disk of n2 is full" in self.machines["n1"].type(
            "keelsonctl overview")[1], 30)
        self.assertEqual(self.machines["n1"].s3("PUT", "/kept/meanwhile", b"x").status, 200)
        told = self.follow(steps_of("full-disk"))
        self.assertIn("The disk of n2 is full", told)
        self.assertIn("all is well", told)
        self.expect_all_kept("n1", "n2", "n3")

    def test_5_restore(self):
        self.begin()
        steps = steps_of("restore")
        self.follow(steps[:2])
        for number in range(OBJECTS):
            self.assertEqual(self.machines["n3"].s3("DELETE", f"/kept/{number}").status, 204)
        self.assertIn("all is well", self.follow(steps[2:]))
        self.expect_all_kept("n1", "n2", "n3")


def follow_all_at_once():
    """Each page in a process and a network of its own, as most of the time is spent waiting."""
    tests = [name for name in dir(Runbooks) if name.startswith("test_")]
    running = [subprocess.Popen(
        ["setpriv", "--pdeathsig", "TERM", sys.executable, "-B", *sys.argv, f"Runbooks.{name}"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for name in tests]
    for process in running:
        print(process.communicate()[0], flush=True)
    codes = {process.returncode for process in running}
    return max(codes - {0, SKIPPED}, default=max(codes))


if __name__ == "__main__":
    require_programs("ip", "nft", "unshare", "nsenter", "setpriv")
    if os.getuid() != 0:
        skip("the machines' services run as another user, which takes root")
    if len(sys.argv) > 1 and not any(argument.startswith("Runbooks") for argument in sys.argv):
        sys.exit(follow_all_at_once())
    reenter_in_namespace()
    require_kernel_support()
    require_mounts()
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--released", default=os.environ.get("KEELSON_RELEASED"))
    options, rest = parser.parse_known_args()
    sys.argv[1:] = rest
    main(failfast=False)
