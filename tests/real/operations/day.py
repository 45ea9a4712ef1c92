"""A cluster of real nodes, its client, and the moves of an operator that the rows of test_day.py are made of."""

import contextlib
import itertools
import shutil
import signal
import threading

from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import Threads, wait_until

PATIENCE = 30
BUCKETS = ("one", "two", "three", "four")
FLAGS = ("--groups", "3", "--wal-preallocate-bytes", "65536")
PORTS = threading.Lock()  # Rows run side by side, and must not draw the same port.


def new_nodes(count):
    with PORTS:
        return loopback_nodes(count)


class Day:
    """Keeps every acknowledged write, so that check() can demand it."""

    def __init__(self, children, program, old_program):
        self.children = children
        self.program = str(program)
        self.old_program = str(old_program)
        self.cluster = None
        self.written = []
        self._numbers = itertools.count()

    def begin(self, count=3, flags=(), program=None, prefix=()):
        """Bootstraps a cluster, writes to it, and returns its nodes."""
        self.cluster = Cluster(self.children, program or self.program, new_nodes(count), [*FLAGS, *flags])
        for node in self.cluster.nodes:
            node.prefix = list(prefix)
            node.peers = list(self.cluster.nodes)
        self.cluster.start()
        for node in self.cluster.nodes:
            node.bootstraps = False
        for bucket in BUCKETS:
            self.cluster.create_bucket(bucket)
        self.write()
        return list(self.cluster.nodes)

    def put(self, node, timeout=3.0):
        number = next(self._numbers)
        path = f"/{BUCKETS[number % len(BUCKETS)]}/{number}"
        is_done = node.request("s3", "PUT", path, body=path.encode(), timeout=timeout).status == 200
        if is_done:
            self.written.append(path)
        return is_done

    def write(self, node=None, count=8):
        node = node or self.cluster.nodes[0]
        for _ in range(count):
            wait_until(f"{node} takes a write", lambda: self.put(node), PATIENCE, pause=0.1)

    def writing(self):
        """A context in which a client writes to one node after the other."""
        def write(stop):
            for node in itertools.cycle(self.cluster.nodes):
                self.put(node, timeout=0.5)
                if stop.wait(0.03):
                    return
        return Threads([write])

    def wait_well(self):
        self.cluster.wait_settled(PATIENCE)
        if len(self.cluster.nodes) > 2:  # Two voters are never well.
            self.cluster.ctl("overview", "--wait", "--timeout", str(PATIENCE))

    def check(self):
        """Every node serves, and has every acknowledged write."""
        self.wait_well()
        for node in self.cluster.nodes:
            self.write(node, count=1)
        lost = [path for path, node in zip(self.written, itertools.cycle(self.cluster.nodes)) if not has(node, path)]
        assert not lost, f"{len(lost)} of {len(self.written)} acknowledged writes are lost"

    def stop(self, *nodes):
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            node.process.wait()

    def start(self, *nodes):
        for node in nodes:
            self.cluster.start_node(node)

    def restart_in_turn(self):
        for node in self.cluster.nodes:
            self.stop(node)
            self.start(node)
            self.wait_well()

    def add_machine(self):
        """Adds n4 as a learner. Only the log tells the others its address."""
        node = new_nodes(4)[3]
        node.bootstraps = False
        node.peers = [*self.cluster.nodes, node]
        self.start(node)
        self.cluster.ctl("add-learner", "n4", "--address", node.addresses["raft"], "--wait")
        return node

    @contextlib.contextmanager
    def frozen(self, *nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in nodes:
            wait_until(f"{node} stands still", lambda pid=node.process.pid: is_stopped(pid), PATIENCE)
        yield
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)

    def image(self, node):
        return f"{self.children.folder}/image-{node}"

    def take_images(self, *nodes):
        """The images are of one moment."""
        with self.frozen(*nodes):
            for node in nodes:
                shutil.copytree(self.cluster.data_directory(node), self.image(node))

    def empty(self, *nodes):
        self.cluster.kill(*nodes)
        for node in nodes:
            shutil.rmtree(self.cluster.data_directory(node))

    def start_from_images(self, *nodes):
        self.empty(*nodes)
        for node in nodes:
            shutil.copytree(self.image(node), self.cluster.data_directory(node))
        self.start(*nodes)

    def start_copies(self, *nodes, secret=None):
        """Starts these images as a second cluster with other addresses, the same name, and by default its secret."""
        spare = Cluster(self.children, self.program, new_nodes(3), self.cluster.arguments, name="copy")
        if secret:
            self.children.write(spare.secret_file(), secret)
        for node, copy in zip(self.cluster.nodes, spare.nodes):
            copy.bootstraps = False
            if node in nodes:
                shutil.copytree(self.image(node), spare.data_directory(copy))
                spare.start_node(copy, log_name=f"copy-{copy}")
                spare.wait_served(copy)
        return spare


def is_stopped(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as file:
        return file.read().rsplit(")", 1)[1].split()[0] == "T"


def has(node, path):
    def answer():
        got = node.request("s3", "GET", path, timeout=3.0)
        return [got] if got.status in (200, 404) else None
    return wait_until(f"{node} answers for {path}", answer, PATIENCE, pause=0.1)[0].body == path.encode()
