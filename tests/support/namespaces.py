"""Three machines in network namespaces, a switch between them, and knives for its cables.

    this program's own namespace:   bridge "switch" -- to-n1, to-n2, to-n3      10.77.0.0/24, raft
                                    client-n1, client-n2, client-n3             10.77.i.0/24, the rest
    the namespace of node i:        peers (10.77.0.i), clients (10.77.i.2)

So a node can be cut off from its peers while its clients still reach it. All namespaces are
anonymous: they end with the last process in them, and nothing of them is seen on the machine or left
behind. The program first moves itself into one (reenter_in_namespace), which needs CAP_SYS_ADMIN
or unprivileged user namespaces.
"""

import os
import subprocess
import sys

from tests.support.cluster import LISTENERS, Node
from tests.support.commands import run
from tests.support.processes import find_program, skip, wait_until

INSIDE = "KEELSON_TEST_IN_NAMESPACE"
# The nodes of a fabric listen off loopback, so they need these flags if they have no credentials and no token.
OPEN_TO_ALL = ("--allow-unsigned", "--admin-open-off-loopback")
RAFT_PORT = 7000  # In namespaces of our own every port is free.
CLIENT_PORTS = {name: 9000 + i for i, name in enumerate(LISTENERS)}


def reenter_in_namespace():
    """Starts the program anew in a network namespace of its own, or skips the test."""
    if os.environ.get(INSIDE):
        return
    unshare = find_program("unshare")
    for how in (["--net"], ["--user", "--map-root-user", "--net"]):
        tried = run(unshare, *how, find_program("ip"), "link", "set", "lo", "up", expect=None)
        if tried.returncode == 0:
            os.environ[INSIDE] = "1"
            os.execv(unshare, [unshare, *how, sys.executable, "-B", *sys.argv])
    skip(f"this host permits no network namespaces: {tried.stderr.strip()}")


def require_kernel_support():
    """Skips the test if the kernel lacks what the cables and knives are made of."""
    try:
        run("ip", "link", "add", "trial-a", "type", "veth", "peer", "name", "trial-b")
        run("ip", "link", "add", "trial-c", "type", "bridge")
        run("ip", "link", "delete", "trial-a")
        run("ip", "link", "delete", "trial-c")
        run("nft", "add", "table", "inet", "trial")
        run("nft", "add", "chain", "inet", "trial", "in", "{ type filter hook input priority 0; }")
        run("nft", "add", "rule", "inet", "trial", "in", "iifname", "trial-a", "counter", "drop")
        run("nft", "delete", "table", "inet", "trial")
    except AssertionError as error:
        skip(f"this host permits no virtual links or packet filters: {error}")


class Fabric:
    """The namespaces of `count` nodes and their cables. REQUIRES: reenter_in_namespace() was called."""

    def __init__(self, children, count):
        self._children = children
        self._holders = {}  # Node -> the process that keeps its namespace.
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "switch", "type", "bridge")
        run("ip", "link", "set", "switch", "up")
        self.nodes = [self._add_node(i) for i in range(1, count + 1)]

    def _add_node(self, i):
        name = f"n{i}"
        # cat ends with its input: with this program, whatever becomes of it.
        holder = self._children.start(f"namespace-{name}", ["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        ours = os.readlink("/proc/self/ns/net")
        wait_until(f"{name} has a namespace", lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != ours, 10)
        self._holders[name] = holder
        self._cable(f"to-{name}", "peers", name, f"10.77.0.{i}/24")
        run("ip", "link", "set", f"to-{name}", "master", "switch")
        self._cable(f"client-{name}", "clients", name, f"10.77.{i}.2/24")
        run("ip", "address", "add", f"10.77.{i}.1/24", "dev", f"client-{name}")
        addresses = {listener: f"10.77.{i}.2:{port}" for listener, port in CLIENT_PORTS.items()}
        return Node(name, {**addresses, "raft": f"10.77.0.{i}:{RAFT_PORT}"}, prefix=self._enter(name))

    def _cable(self, here, there, name, address):
        pid = str(self._holders[name].pid)
        run("ip", "link", "add", here, "type", "veth", "peer", "name", there, "netns", pid)
        run("ip", "link", "set", here, "up")
        for command in (["ip", "link", "set", "lo", "up"], ["ip", "link", "set", there, "up"],
                        ["ip", "address", "add", address, "dev", there]):
            run(*self._enter(name), find_program(command[0]), *command[1:])

    def _enter(self, name):
        return [find_program("nsenter"), "--net", "--target", str(self._holders[name].pid)]

    def _nft(self, node, *arguments, expect=0):
        return run(*self._enter(node.name), find_program("nft"), *arguments, expect=expect)

    def pull_cable(self, node):
        """Nothing from or to the node's peers passes any more."""
        run("ip", "link", "set", f"to-{node.name}", "down")

    def drop(self, node, direction):
        """Drops what the node would hear from its peers ("in") or what it says to them ("out")."""
        hook, interface = {"in": ("input", "iifname"), "out": ("output", "oifname")}[direction]
        self._nft(node, "add", "table", "inet", "cut")
        self._nft(node, "add", "chain", "inet", "cut", direction, f"{{ type filter hook {hook} priority 0; }}")
        self._nft(node, "add", "rule", "inet", "cut", direction, interface, "peers", "counter", "drop")

    def silence(self, node, *cables):
        """Drops all packets on the node's cables "peers" or "clients", from one instant on."""
        names = ", ".join(cables)
        self._nft(node, f"""table inet cut {{
            chain in {{ type filter hook input priority 0; iifname {{ {names} }} drop; }}
            chain out {{ type filter hook output priority 0; oifname {{ {names} }} drop; }}
        }}""")

    def dropped(self, node):
        """How many packets its rules have dropped."""
        words = self._nft(node, "list", "table", "inet", "cut").stdout.split()
        return sum(int(words[i + 1]) for i, word in enumerate(words) if word == "packets")

    def heal(self, node):
        run("ip", "link", "set", f"to-{node.name}", "up")
        self._nft(node, "delete", "table", "inet", "cut", expect=None)  # There may be none.
