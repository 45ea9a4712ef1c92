#!/usr/bin/env -S PYTHONPATH=. python3
"""The runbooks of docs/node/runbooks, typed as they stand by root on machines of the test's own.

    runbooks_test.py KEELSON [--released OLDER-KEELSON] [--placement] [unittest's arguments]

Each command of a page runs on the machines that the sentence before it names, in their order, and must succeed. With an
older program the upgrade begins there. With --placement there are five machines, not three. After each page, all
machines lose their power, and must come back with all data.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import textwrap

from tests.real.operations.machines import Machine, Site, read, require_mounts
from tests.support import ROOT
from tests.support.namespaces import reenter_in_namespace, require_kernel_support
from tests.support.processes import SKIPPED, RealTest, main, require_programs, skip, wait_until

PAGES = os.path.join(ROOT, "docs", "node", "runbooks")
OBJECTS = 40

options = argparse.Namespace(released=None)


def steps_of(page, has_placement):
    """[(heading, [machine], script)] of a page, in its order. "every" stands for all machines."""
    other_kind = "Without placement" if has_placement else "With placement"
    steps, heading, sentence = [], "", ""
    for part in re.split(r"\n\n+", read(os.path.join(PAGES, page + ".md")).strip("\n")):
        if part.startswith("#"):
            heading = part.strip("# ")
        elif not part.startswith("    "):
            sentence = re.split(r"(?<=[.?:*])\s", part)[-1]
        elif heading != other_kind and not sentence.startswith(other_kind):
            steps.append((heading, re.findall(r"\b(?:n\d|every)\b", sentence), textwrap.dedent(part)))
    return steps


class Runbooks(RealTest):
    NAMES = ("n1", "n2", "n3")
    HAS_PLACEMENT = False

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
        self.machines[name].configure(self.NAMES, more)

    def add_copy_of_n1(self, name):
        self.add_machine(name)
        self.machines[name].type(f"sed -i 's/\"{name}\"/\"n1\"/' /etc/keelson/keelson.toml")

    def begin(self, more="", **how):
        """Nodes that serve, and objects in them. `how`: what is special about a machine, or about all."""
        for name in self.NAMES:
            self.add_machine(name, more, **how.get(name, how.get("all", {})))
        for machine in self.machines.values():
            machine.type("systemctl enable --now keelson")
        if "bootstrap" not in more:
            self.follow([("", ["n1"], "keelsonctl bootstrap")])
        for machine in self.machines.values():  # A majority can make the bucket before the others listen.
            wait_until(f"{machine.name} answers", lambda: machine.s3("GET", "/").status == 200, 30)
        wait_until("a bucket is made", lambda: self.machines["n1"].s3("PUT", "/kept").status == 200, 30)
        for number in range(OBJECTS):
            self.assertEqual(self.machines["n2"].s3("PUT", f"/kept/{number}", b"%d" % number * 999).status, 200)

    def expect_all_kept(self, *names):
        for name in names:
            for number in range(OBJECTS):
                answer = self.machines[name].s3("GET", f"/kept/{number}")
                self.assertEqual((answer.status, answer.body), (200, b"%d" % number * 999), f"{number} at {name}")
            self.assertEqual(self.machines[name].s3("PUT", f"/kept/by-{name}", b"x").status, 200)

    def expect_all_kept_over_a_reboot(self):
        self.expect_all_kept(*self.machines)
        for machine in self.machines.values():
            machine.lose_power()
        for machine in self.machines.values():
            machine.boot()
        self.follow([("", ["every"], "keelsonctl overview --wait")])
        self.expect_all_kept(*self.machines)

    def steps_of(self, page, heading=None):
        return [step for step in steps_of(page, self.HAS_PLACEMENT) if heading in (None, step[0])]

    def follow(self, steps):
        """Types what the page says. What was said, as one text."""
        told = ""
        for _, machines, script in steps:
            self.assertTrue(machines and script, steps)
            for name in sorted(self.machines) if machines == ["every"] else machines:
                # The one command that only looks also says by its exit code what it has seen.
                code, said = self.machines[name].type(
                    "set -e\n" + re.sub("^keelsonctl overview$", r"\g<0> || true", script, flags=re.MULTILINE))
                told += f"{name}# {script}\n{said}"
                if code != 0:
                    self.fail(f"{told}\nexit code {code}; the log of {name}:\n{self.machines[name].log()[-3000:]}")
        return told

    def test_1_upgrade(self):
        is_older = options.released and not self.HAS_PLACEMENT
        self.begin("bootstrap = true\n" if is_older else "", all={"release": "released" if is_older else ""})
        steps = self.steps_of("upgrade", "Upgrade a cluster")
        if is_older:  # The admin listener of an early release knows no overview.
            self.machines["n1"].type(f"install {self.site.packages['']}/keelsonctl /usr/local/bin")
        self.assertEqual([machines for _, machines, _ in steps], [["n1"], ["every"]])
        before, told = self.follow(steps[:1]), self.follow(steps[1:])
        self.assertTrue(is_older or "all is well" in before, before)
        self.assertEqual(told.count("all is well"), len(self.NAMES), told)
        self.expect_all_kept_over_a_reboot()

    def test_1_upgrade_with_all_nodes_stopped(self):
        self.begin()
        self.assertIn("all is well", self.follow(self.steps_of("upgrade", "Older releases")))
        self.expect_all_kept_over_a_reboot()

    def test_2_replace_node(self):
        self.begin()
        steps = self.steps_of("replace-node", "Replace a lost disk")
        self.follow([("", ["n2"], "systemctl stop keelson")])
        with self.assertRaisesRegex(AssertionError, "keelsonctl backup"):
            self.follow(steps)
        self.follow([("", ["n3"], "test -e /var/lib/keelson/IDENTITY"), ("", ["n2", "n3"], "systemctl start keelson"),
                     ("", ["n1"], "keelsonctl overview --wait")])
        self.follow(steps)
        self.expect_all_kept("n3")
        self.machines.pop("n3").destroy()
        self.add_copy_of_n1("n6")
        told = self.follow(self.steps_of("replace-node", "Replace a machine"))
        self.assertIn("all is well", told)
        self.assertNotIn("n3", self.machines["n2"].type("keelsonctl members")[1])
        self.expect_all_kept_over_a_reboot()  # With what the page has written for their next start.

    def lose_majority_and_recover(self):
        """Returns the rest of the page's steps."""
        for name in ("n2", "n3"):
            self.machines.pop(name).destroy()
        look, confirm, *replace = self.steps_of("lost-majority")
        told = self.follow([look])
        self.assertIn("would continue from n1", told)
        printed = told.splitlines()[-1].strip()
        shown, written = (re.sub(r" g\d\S*", " ...", command.strip()) for command in (printed, confirm[2]))
        self.assertEqual(shown, written)  # Only the groups and their plans differ.
        self.follow([("", confirm[1], printed)])
        self.expect_all_kept("n1")
        return replace

    def test_3_lost_majority(self):
        self.begin()
        replace = self.lose_majority_and_recover()
        for name in ("n2", "n3"):
            self.add_machine(name)
        self.assertIn("all is well", self.follow(replace))
        self.expect_all_kept_over_a_reboot()

    def test_4_full_disk(self):
        self.begin(n2={"disk_mib": 400}, more="disk-reserve-bytes = 16777216\n")
        # Somebody else's file, which journalctl's stand-in knows how to remove.
        self.machines["n2"].type("dd if=/dev/zero of=/var/log/journal/system.journal bs=1M")
        wait_until("the node has noticed", lambda: "The disk of n2 is full" in self.machines["n1"].type(
            "keelsonctl overview")[1], 30)
        self.assertEqual(self.machines["n1"].s3("PUT", "/kept/meanwhile", b"x").status, 200)
        told = self.follow(self.steps_of("full-disk"))
        self.assertIn("The disk of n2 is full", told)
        self.assertIn("all is well", told)
        self.expect_all_kept_over_a_reboot()

    def test_5_restore(self):
        self.begin()
        steps = self.steps_of("restore")
        self.follow(steps[:2])
        for name in self.NAMES[1:]:
            shutil.copy(f"{self.machines['n1'].folder}/var/backups/keelson.backup",
                        f"{self.machines[name].folder}/var/backups")
        reader = self.machines[self.NAMES[-1] if self.HAS_PLACEMENT else "n1"]
        reader.type("cd /var/backups && cp keelson.backup whole && truncate --size -1 keelson.backup")
        with self.assertRaisesRegex(AssertionError, "keelsonctl verify"):
            self.follow(steps[2:])
        self.expect_all_kept(*self.NAMES)  # The page has stopped before it deleted anything.
        reader.type("cd /var/backups && mv whole keelson.backup")
        for number in range(OBJECTS):
            self.assertEqual(self.machines["n3"].s3("DELETE", f"/kept/{number}").status, 204)
        self.assertIn("all is well", self.follow(steps[2:]))
        self.expect_all_kept_over_a_reboot()

    def test_6_a_new_name_after_a_recovery(self):
        self.begin()
        self.lose_majority_and_recover()
        self.add_machine("n2")
        self.machines["n2"].type("systemctl enable --now keelson")
        self.add_copy_of_n1("n6")
        start, add, update = self.steps_of("replace-node", "Replace a machine")
        instead = self.steps_of("replace-node", "Replace a machine after a recovery") or [add]
        self.follow([start, *instead, update, ("", ["n1"], "keelsonctl overview --wait")])
        self.expect_all_kept_over_a_reboot()


class RunbooksWithPlacement(Runbooks):
    NAMES = ("n1", "n2", "n3", "n4", "n5")
    HAS_PLACEMENT = True

    def begin(self, more="", **how):
        """The planner has moved all keys out of g0. Its first new group has the voters n1 to n3."""
        super().begin(more, **how)
        first = self.machines["n1"]
        self.follow([("", ["n1"], "keelsonctl growth on --groups-per-machine 1")])

        def has_moved():
            return " g1" in (shards := first.type("keelsonctl shards")[1]) and " g0" not in shards
        wait_until("g0 has given its keys away", has_moved, 60, pause=0.2)
        self.follow([("", ["n1"], "keelsonctl growth on --groups-per-machine 0")])
        wait_until("the planner rests", lambda: ", open: " not in first.type("keelsonctl growth")[1], 60, pause=0.2)
        self.follow([("", ["n1"], "keelsonctl overview --wait")])


def follow_all_at_once():
    """Each page in a process and a network of its own, as most of the time is spent waiting."""
    kind = "RunbooksWithPlacement" if "--placement" in sys.argv else "Runbooks"
    arguments = [argument for argument in sys.argv if argument != "--placement"]
    tests = [name for name in dir(Runbooks) if name.startswith("test_")]
    running = [subprocess.Popen(
        ["setpriv", "--pdeathsig", "TERM", sys.executable, "-B", *arguments, f"{kind}.{name}"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for name in tests]
    for process in running:
        print(process.communicate()[0], flush=True)
    codes = {process.returncode for process in running}
    return max(codes - {0, SKIPPED}, default=max(codes))


if __name__ == "__main__":
    require_programs("ip", "nft", "unshare", "nsenter", "setpriv")
    if os.getuid() != 0:
        skip("this host runs the tests without root, and the machines' services run as another user")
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
