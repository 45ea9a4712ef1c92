#!/usr/bin/env -S PYTHONPATH=. python3
"""tools/balancers/haproxy.cfg keeps S3 clients at the leader."""

import os
import signal
import threading
import time

from tests.real.balancers import balancer_story
from tests.support import ROOT
from tests.support.http_client import Connection
from tests.support.processes import main, require_programs

CONFIGURATION = os.path.join(ROOT, "tools", "balancers", "haproxy.cfg")


class HaproxyTest(balancer_story.BalancerStory):
    balancer_name = "HAProxy"

    def start_balancer(self, listen, environment):
        self.children.start("haproxy", ["haproxy", "-db", "-f", os.path.abspath(CONFIGURATION)],
                            {**environment, "KEELSON_LISTEN": listen})

    def test_0_a_read_on_a_used_connection_outlasts_the_leader(self):
        leader = self.cluster.wait_settled()
        path = f"/{balancer_story.BUCKET}/first"
        with Connection(self.balancer, balancer_story.PATIENCE_S) as connection:
            # HAProxy needs a few probes to settle on the leader.
            for _ in range(15):
                self.assertEqual(connection.request("GET", path).status, 200)
                time.sleep(0.1)
            leader.process.send_signal(signal.SIGSTOP)  # So the read is under way at the kill.
            killer = threading.Timer(0.05, self.cluster.kill, [leader])
            killer.start()
            answer = connection.request("GET", path)
            killer.join()
        self.cluster.start_node(leader)
        self.cluster.wait_settled()
        self.assertEqual(answer.status, 200, answer.error)


if __name__ == "__main__":
    require_programs("haproxy", "setpriv")
    main()
