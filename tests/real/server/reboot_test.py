#!/usr/bin/env -S PYTHONPATH=. python3
"""A node that starts with its machine: what is not there yet comes, and the node serves without anybody's help.

Everything happens in namespaces of the test's own, in which there is no network but loopback.
"""

import os
import socket
import subprocess
import sys
import time

from tests.support.cluster import LISTENERS, loopback_nodes
from tests.support.commands import run
from tests.support.namespaces import reenter_in_namespace
from tests.support.processes import RealTest, find_program, main, require_programs, skip, wait_until

# Runs a command whose system calls fail with ENOSYS if they are newer than Linux 4.18: `rseq` was its last.
OLDER_KERNEL = """
import ctypes, os, struct, sys
def step(code, yes, no, value): return struct.pack("HBBI", code, yes, no, value)
steps = [step(0x20, 0, 0, 0), step(0x25, 0, 1, 334), step(0x06, 0, 0, 0x50000 | 38), step(0x06, 0, 0, 0x7fff0000)]
kept = ctypes.create_string_buffer(b"".join(steps))
program = ctypes.create_string_buffer(struct.pack("HxxxxxxP", len(steps), ctypes.addressof(kept)))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0 and prctl(22, 2, program, 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


class Reboot(RealTest):
    def start(self, name, *arguments, prefix=(), peers=None):
        """A cluster of one node. Arguments are of the form --flag=value, and replace what it would have otherwise."""
        node = loopback_nodes(1)[0]
        flags = {"--node-id": "n1", "--cluster-id": "reboot", "--data-dir": os.path.join(self.children.folder, name),
                 "--peers": f"n1={peers or node.addresses['raft']}",
                 **{f"--{listener}-listen": node.addresses[listener] for listener in LISTENERS},
                 **dict(argument.split("=", 1) for argument in arguments)}
        node.process = self.children.start(name, [
            *prefix, self.binary, "serve", "--bootstrap", "--peer-plaintext-off-loopback", "--allow-unsigned",
            *(f"{flag}={value}" for flag, value in flags.items())])
        return node

    def wait_log(self, name, text, seconds=20):
        wait_until(f"{name} says: {text}", lambda: text in self.children.log_of(name), seconds)

    def in_machine(self, name, hosts, *arguments, peers):
        """Starts a node on a machine called db1 that has these /etc/hosts; returns the node and the file."""
        path = self.children.write(name + ".hosts", hosts)
        prepare = f"hostname db1; ip link set lo up; mount --bind {path} /etc/hosts; exec \"$@\""
        prefix = ["unshare", "--net", "--uts", "--mount", "--propagation", "private", "sh", "-c", prepare, "sh"]
        return self.start(name, *arguments, prefix=prefix, peers=peers), path

    def test_1_a_port_that_is_still_in_use(self):
        with socket.create_server(("127.0.0.1", 0)) as holder:
            address = "127.0.0.1:%d" % holder.getsockname()[1]
            node = self.start("port", f"--dynamodb-listen={address}")
            self.wait_log("port", f"waits: dynamodb-listen: cannot listen on {address}: Address already in use")
            self.assertIsNone(node.process.poll())
        self.wait_log("port", "serves s3")
        # One that is told to stop while it waits has not failed.
        with socket.create_server(("127.0.0.1", 0)) as holder:
            node = self.start("told", "--raft-listen=127.0.0.1:%d" % holder.getsockname()[1])
            self.wait_log("told", "waits: raft-listen")
            node.process.terminate()
            self.assertEqual(node.process.wait(20), 0, self.children.log_of("told"))

    def test_2_an_address_that_the_machine_does_not_have_yet(self):
        node = self.start("address", "--s3-listen=192.0.2.1:9000")
        self.wait_log("address", "waits: s3-listen: cannot listen on 192.0.2.1:9000: Cannot assign requested address")
        run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
        self.wait_log("address", "serves s3 192.0.2.1:9000")
        self.assertIsNone(node.process.poll())

    def test_3_a_name_that_no_name_server_knows_yet(self):
        _, hosts = self.in_machine("name", "127.0.0.1 localhost\n", peers="late:7000")
        self.wait_log("name", 'waits: raft-listen: cannot find host "late"')
        with open(hosts, "a", encoding="ascii") as file:
            file.write("127.0.0.1 late\n")
        self.wait_log("name", "serves s3")

    def test_4_the_name_that_debian_gives_a_machine(self):
        hosts = "127.0.0.1 localhost\n127.0.1.1 db1.example.org db1\n127.0.0.9 other\n"
        for name, peers, said in (("own", "db1:7000", "raft 0.0.0.0:7000"),
                                  ("long", "db1.example.org:7000", "raft 0.0.0.0:7000"),
                                  ("alias", "other:7000", "raft-listen: other:7000 is 127.0.0.9:7000 on this machine")):
            with self.subTest(name):
                self.in_machine(name, hosts, peers=peers)
                self.wait_log(name, "serves s3")
                self.assertIn(said, self.children.log_of(name))

    def test_5_what_may_pass_ends_with_a_code_after_which_a_node_is_restarted(self):
        folder = self.children.folder
        text = self.children.write("text", "no certificate, no keys\n")
        for flags, code, said in (
                ([f"--credentials={folder}/none"], 1, f"--credentials: cannot read '{folder}/none': No such file"),
                ([f"--peer-secret-file={folder}/none"], 1, "--peer-secret-file: cannot read"),
                ([f"--peer-cert={folder}/none", f"--peer-key={text}", f"--peer-ca={text}"], 1, "--peer-cert: cannot"),
                ([f"--admin-token-file={folder}/none"], 1, "--admin-token-file: cannot read"),
                ([f"--admin-credentials={folder}/none"], 1, "--admin-credentials: cannot read"),
                ([f"--credentials={folder}"], 2, f"--credentials: cannot read '{folder}': Is a directory"),
                ([f"--credentials={text}"], 2, "--credentials: "),
                ([f"--peer-cert={text}", f"--peer-key={text}", f"--peer-ca={text}"], 2,
                 "peer-cert: is not a PEM certificate"),
                (["--s3-listen=1.2.3:80"], 2, "s3-listen: "),
                (["--lease-ms=99999"], 2, "lease-ms: ")):
            with self.subTest(flags):
                name = f"refused{flags[0].split('=')[0]}-{code}"
                node = self.start(name, *flags)
                self.assertEqual(node.process.wait(20), code, self.children.log_of(name))
                self.assertIn(said, self.children.log_of(name))

    def test_6_a_disk_that_is_not_mounted_yet(self):
        place = os.path.join(self.children.folder, "place")
        os.mkdir(place)
        fstab = self.children.write("fstab", f"/dev/none {place} ext4 nofail 0 2\n")
        prepare = f"mount --bind {fstab} /etc/fstab; %s exec \"$@\""
        for name, mount, code in (("unmounted", "", 1), ("mounted", f"mount -t tmpfs tmpfs {place};", None)):
            prefix = ["unshare", "--mount", "--propagation", "private", "sh", "-c", prepare % mount, "sh"]
            node = self.start(name, f"--data-dir={place}/n1", prefix=prefix)
            if code is None:
                self.wait_log(name, "serves s3")
            else:
                self.assertEqual(node.process.wait(20), code)
                self.assertIn(f"{place}, for which there is a disk in /etc/fstab, is not mounted yet",
                              self.children.log_of(name))
                self.assertEqual(os.listdir(place), [])

    def test_7_an_earlier_process_that_still_drains(self):
        first = self.start("drains", "--drain-grace-ms=2000")
        self.wait_log("drains", "serves s3")
        first.process.terminate()
        data = os.path.join(self.children.folder, "drains")
        begin = time.monotonic()
        self.start("next", f"--data-dir={data}")
        self.wait_log("next", f"waits: data directory {data} is in use by another node")
        self.wait_log("next", "serves s3")
        print(f"served after {time.monotonic() - begin:.1f} s", flush=True)

    def test_8_a_kernel_of_2018(self):
        node = self.start("older", prefix=[sys.executable, "-c", OLDER_KERNEL])
        self.wait_log("older", "serves s3")
        self.assertIn("io_uring is not permitted: Function not implemented", self.children.log_of("older"))
        wait_until("it leads", lambda: node.probe_leader().status == 200, 40)
        for method, path, body in (("PUT", "/bucket", None), ("PUT", "/bucket/k", b"x" * 200_000),
                                   ("GET", "/bucket/k", None)):
            self.assertEqual(node.request("s3", method, path, body=body).status, 200)
        node.process.terminate()
        self.assertEqual(node.process.wait(20), 0)


if __name__ == "__main__":
    require_programs("setpriv", "ip", "unshare", "mount")
    reenter_in_namespace()
    run("ip", "link", "set", "lo", "up")
    if subprocess.run([find_program("unshare"), "--mount", "--uts", "true"], check=False).returncode != 0:
        skip("this host permits no mount namespaces")
    main(failfast=False)
