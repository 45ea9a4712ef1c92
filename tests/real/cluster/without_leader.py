#!/usr/bin/env -S PYTHONPATH=. python3
"""How long is no node green when a leader is lost? Three nodes with default settings, disturbed in five ways.

By hand: tests/real/cluster/without_leader.py build/bin/keelson [ROUNDS]. Nothing is asserted here: the scenario
without_leader holds the promise.
"""

import os
import signal
import statistics
import sys
import time

from tests.support.cluster import Cluster
from tests.support.namespaces import OPEN_TO_ALL, Fabric, reenter_in_namespace, require_kernel_support
from tests.support.probing import Prober, judge
from tests.support.processes import Children, require_programs, wait_until

SETTLED_S = 60
WATCHED_S = 12  # From the disturbance on; longer than any of these costs.


def longest_gap(prober, since):
    greens = [since, *sorted(answer.end for answer in prober.yeses(since=since))]
    return max(later - earlier for earlier, later in zip(greens, greens[1:]))


class Disturbances:
    def __init__(self, cluster, fabric):
        self.cluster = cluster
        self.fabric = fabric

    def stop(self, leader):
        leader.process.send_signal(signal.SIGTERM)
        leader.process.wait()
        self.cluster.start_node(leader)

    def kill(self, leader):
        self.cluster.kill(leader)
        self.cluster.start_node(leader)

    def freeze(self, leader):
        leader.process.send_signal(signal.SIGSTOP)
        time.sleep(5)
        leader.process.send_signal(signal.SIGCONT)

    def cut(self, leader, seconds):
        self.fabric.pull_cable(leader)
        time.sleep(seconds)
        self.fabric.heal(leader)


def measure(cluster, disturb):
    """The longest time without any 200 from the disturbance on."""
    leader = cluster.wait_settled(SETTLED_S)
    with Prober(cluster.nodes) as prober:
        wait_until("the leader says yes", lambda: len(prober.yeses(leader.name)) >= 5, SETTLED_S)
        since = time.monotonic()
        disturb(leader)
        time.sleep(max(0.0, since + WATCHED_S - time.monotonic()))
    breaches, _ = judge(prober.answers, prober.terms)
    if breaches:
        sys.exit("\n".join(breaches))
    return longest_gap(prober, since)


def run(children, binary, rounds):
    fabric = Fabric(children, 3)
    cluster = Cluster(children, binary, fabric.nodes, arguments=OPEN_TO_ALL)
    cluster.timing = []
    cluster.start()
    by = Disturbances(cluster, fabric)
    stories = {"an orderly stop": by.stop, "a kill": by.kill, "a freeze of 5 s": by.freeze,
               **{f"a cut of {length} s": lambda leader, length=length: by.cut(leader, length)
                  for length in (1.0, 2.0, 2.5, 2.9, 8.0)}}
    print(f"seconds without any 200, median and worst of {rounds}", flush=True)
    for name, disturb in stories.items():
        gaps = [measure(cluster, disturb) for _ in range(rounds)]
        print(f"{name:16} {statistics.median(gaps):5.2f} {max(gaps):5.2f}", flush=True)


def main():
    with Children() as children:
        run(children, os.path.abspath(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) > 2 else 5)


if __name__ == "__main__":
    require_programs("ip", "nft", "unshare", "nsenter", "setpriv")
    reenter_in_namespace()
    require_kernel_support()
    main()
