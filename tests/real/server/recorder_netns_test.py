#!/usr/bin/env -S PYTHONPATH=. python3
"""A leader that is cut off from its peers, and one that is killed, are recorded and run again.

    recorder_netns_test.py KEELSON     keelson-sim is beside it
"""

import time

from tests.real.server.recordings import Puts, Recordings
from tests.support.namespaces import OPEN_TO_ALL, Fabric, reenter_in_namespace, require_kernel_support
from tests.support.processes import main, require_programs, wait_until


class CutRecorder(Recordings):
    def test_a_cut_and_a_kill_run_again(self):
        fabric = Fabric(self.children, 3)
        cluster = self.recorded_cluster("cut", 256 << 20, *OPEN_TO_ALL, nodes=fabric.nodes)
        cluster.start()
        cluster.create_bucket("kept")
        bench = self.start_load(cluster, 6)
        with Puts(cluster, "kept") as puts:
            lonely = cluster.wait_settled()
            fabric.pull_cable(lonely)
            wait_until("another node leads",
                       lambda: any(node.probe_leader().status == 200 for node in cluster.others(lonely)), 20)
            time.sleep(1.5)
            fabric.heal(lonely)
            victim = self.kill_leader(cluster)
        bench.wait(timeout=30)
        self.assertGreater(puts.taken, 0)
        self.stop(cluster)
        self.assertEqual(sorted(self.replay_all()), ["the node ended"] * 3 + ["the process was killed"])
        self.expect_resemblance(("isolate", lonely), ("kill", victim))


if __name__ == "__main__":
    require_programs("ip", "nft", "unshare", "nsenter", "setpriv")
    reenter_in_namespace()
    require_kernel_support()
    main()
