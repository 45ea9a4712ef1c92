"""What tests of the flight recorder have in common: nodes that are recorded under load, and the replay of all."""

import glob
import os
import re
import signal
import threading
import time

from tests.support.cluster import Cluster
from tests.support.commands import run
from tests.support.processes import RealTest


class Puts(threading.Thread):
    """Objects of many sizes, put at whoever takes them, until it is left."""

    def __init__(self, cluster, bucket):
        super().__init__()
        self.cluster = cluster
        self.bucket = bucket
        self.taken = 0
        self.is_over = False

    def run(self):
        number = 0
        while not self.is_over:
            number += 1
            node = self.cluster.nodes[number % len(self.cluster.nodes)]
            body = os.urandom(64) * (1 << number % 14)
            path = f"/{self.bucket}/o{number % 50}"
            if node.request("s3", "PUT", path, body=body, timeout=3.0).status == 200:
                self.taken += 1
                node.request("s3", "GET", path, timeout=3.0)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_over = True
        self.join()


class Recordings(RealTest):
    """Whose nodes are recorded."""

    def recorded_cluster(self, name, bytes_max, *arguments, nodes=None):
        self.shelf = os.path.join(self.children.folder, name + "-recordings")
        return Cluster(self.children, self.binary, nodes, name=name, arguments=[
            "--record", self.shelf, "--record-bytes", str(bytes_max), *arguments])

    def start_load(self, cluster, seconds):
        endpoints = ",".join(node.addresses["s3"] for node in cluster.nodes)
        return self.children.start("bench", [self.program("keelson-bench"), "--endpoints", endpoints, "--target", "all",
                                             "--clients", "16", "--seconds", str(seconds)])

    def kill_leader(self, cluster):
        """It comes back; who it was."""
        victim = cluster.wait_settled(30)
        cluster.kill(victim)
        time.sleep(0.5)
        cluster.start_node(victim)
        cluster.wait_served(victim)
        cluster.wait_settled()
        return victim

    def stop(self, cluster):
        for node in cluster.nodes:
            node.process.send_signal(signal.SIGTERM)
        for node in cluster.nodes:
            self.assertEqual(node.process.wait(timeout=30), 0)

    def sim(self, *arguments):
        """What keelson-sim prints, with success."""
        done = run(self.program("keelson-sim"), *arguments)
        print(done.stdout.replace(self.children.folder + "/", ""), end="", flush=True)
        return done.stdout

    def replay_all(self):
        """Every recording, and how each ended."""
        return [re.search(r"until (.*)", self.sim("replay", path)).group(1)
                for path in sorted(glob.glob(self.shelf + "/*.recording"))]

    def expect_resemblance(self, *faults):
        """A storm of the same faults: (what it is called, whom it hit). There, too, they hit whoever leads."""
        repro, trace = (os.path.join(self.children.folder, name) for name in ("near.repro", "near.trace"))
        told = self.sim("resemble", *sorted(glob.glob(self.shelf + "/*.recording")), "--out", repro)
        for kind, node in faults:
            self.assertIn(f"{kind} {node} (or the leader)", told)
        self.sim("replay", repro, "--trace", trace)
        with open(trace, encoding="utf-8") as story:
            self.assertRegex(story.read(), r"(.|\n)*".join(f"nemesis: .* {kind} n" for kind, _ in faults))
