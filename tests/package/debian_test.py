#!/usr/bin/env -S PYTHONPATH=. python3
"""The Debian packages on a machine that has nothing else: no compiler, no checkout.

    tests/package/debian_test.py BUILD-FOLDER

Makes a bare Debian 12 in a folder, installs both packages there, starts three nodes by the unit's own command line as
the unit's user, puts and gets an object, and runs a storm. Needs root.
"""

import os
import shutil
import sys
import unittest

from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import Children, free_ports, own_loopback_host, require_programs, skip, wait_until

# How this machine reaches Debian's packages is how the bare one does, too.
APT_FILES = ["etc/apt/sources.list.d", "etc/apt/apt.conf.d", "etc/resolv.conf", "etc/hosts"]


def mirror():
    sites = run("apt-get", "indextargets", "--format", "$(SITE) $(RELEASE)", "Created-By: Packages").stdout.split("\n")
    return next(line.split()[0] for line in sites if line.endswith(" bookworm"))


def unit_settings(root):
    """The lines of the unit's [Service]: names and values."""
    with open(os.path.join(root, "lib/systemd/system/keelson.service"), encoding="utf-8") as unit:
        return dict(line.strip().split("=", 1) for line in unit if "=" in line and not line.startswith("#"))


class Debian(unittest.TestCase):
    build = ""

    @classmethod
    def setUpClass(cls):
        cls.children = Children()
        cls.addClassCleanup(cls.children.stop)
        cls.root = os.path.join(cls.children.folder, "root")
        run("mmdebstrap", "--variant=apt", "--skip=chroot/mount", "bookworm", cls.root, mirror())
        for path in APT_FILES:
            source, target = "/" + path, os.path.join(cls.root, path)
            if os.path.isdir(source):
                shutil.copytree(source, target, dirs_exist_ok=True)
            elif os.path.exists(source):
                shutil.copy(source, target)
        run("cpack", "-D", "CPACK_COMPONENTS_ALL=keelson;keelson-sim", "-B", os.path.join(cls.root, "packages"),
            cwd=cls.build)

    def inside(self, *command):
        return run("chroot", self.root, "/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8",
                   "DEBIAN_FRONTEND=noninteractive", *command).stdout

    def install(self):
        packages = ["/packages/" + name for name in os.listdir(self.root + "/packages") if name.endswith(".deb")]
        self.assertEqual(len(packages), 2)
        self.inside("apt-get", "update", "-qq")
        self.inside("apt-get", "install", "-qq", "--no-install-recommends", *packages)
        for absent in ("g++", "cmake", "git"):
            self.assertFalse(os.path.exists(f"{self.root}/usr/bin/{absent}"), absent)

    def start_node(self, number, addresses):
        """Starts what the unit says, with a configuration and a folder of its own."""
        unit = unit_settings(self.root)
        with open(self.root + "/etc/keelson/keelson.toml", encoding="utf-8") as file:
            config = file.read().replace("/var/lib/keelson", f"/var/lib/keelson/n{number}")
        peers = ",".join(f"n{i}={node['raft']}" for i, node in addresses.items())
        config += f'node-id = "n{number}"\ncluster-id = "packaged"\nbootstrap = true\npeers = "{peers}"\n'
        config += "".join(f'{name}-listen = "{address}"\n' for name, address in addresses[number].items())
        path = f"/etc/keelson/n{number}.toml"
        with open(self.root + path, "w", encoding="utf-8") as file:
            file.write(config)
        state = "/var/lib/" + unit["StateDirectory"]
        self.inside("install", "-d", "-o", unit["User"], "-m", unit["StateDirectoryMode"], state)
        command = unit["ExecStart"].replace("/etc/keelson/keelson.toml", path).split()
        user = f"--userspec={unit['User']}:{unit['Group']}"
        return self.children.start(f"n{number}", ["chroot", user, self.root, *command])

    def test_three_nodes_and_a_storm(self):
        self.install()
        listeners = ["raft", "s3", "dynamodb", "sqs", "admin"]
        host = own_loopback_host()
        ports = iter(free_ports(host, 3 * len(listeners)))
        addresses = {number: {name: f"{host}:{next(ports)}" for name in listeners} for number in (1, 2, 3)}
        nodes = [self.start_node(number, addresses) for number in addresses]
        try:
            wait_until("a node leads", lambda: any(
                request(node["s3"], "GET", "/healthz/leader").status == 200 for node in addresses.values()), 60)
            self.assertEqual(request(addresses[1]["s3"], "PUT", "/bucket").status, 200)
            self.assertEqual(request(addresses[2]["s3"], "PUT", "/bucket/key", b"packaged").status, 200)
            self.assertEqual(request(addresses[3]["s3"], "GET", "/bucket/key").body, b"packaged")
            self.assertIn("n1 n2 n3", self.inside("keelsonctl", "--admin", "http://" + addresses[1]["admin"], "status"))
        except BaseException:
            self.children.print_logs()
            raise
        for node in nodes:
            node.terminate()
        self.assertEqual([node.wait(60) for node in nodes], [0, 0, 0])
        # Its workers are found by /proc, which is mounted for this command alone.
        storm = "mount -t proc proc $0/proc && exec chroot $0 keelson-sim run leader_probe --seeds 20"
        self.assertIn("20 seeds", run("unshare", "--mount", "sh", "-c", storm, self.root).stdout)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER [unittest's arguments]")
    require_programs("mmdebstrap", "apt-get", "cpack")
    if os.geteuid() != 0:
        skip("this host runs the tests without root, which makes another root")
    Debian.build = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
