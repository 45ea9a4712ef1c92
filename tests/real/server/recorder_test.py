#!/usr/bin/env -S PYTHONPATH=. python3
"""Recordings of real nodes run again, call by call: `keelson serve --record`, `keelson-sim replay`.

    recorder_test.py KEELSON [unittest's arguments]     the other programs are beside it
"""

import glob
import os
import re
import shlex
import signal
import subprocess
import time

from tests.real.server.recordings import Puts, Recordings
from tests.support import ROOT
from tests.support.cluster import loopback_nodes, peer_tls
from tests.support.processes import main, require_programs, wait_until

PAGE = os.path.join(ROOT, "docs", "testing", "recorder.md")
SMALL_LOGS = ["--wal-segment-bytes", str(256 << 10), "--wal-preallocate-bytes", str(64 << 10),
              "--wal-bytes-max", str(1 << 20), "--log-bytes-max", str(512 << 10)]


class Recorder(Recordings):
    def test_1_three_nodes_under_load_run_again(self):
        cluster = self.recorded_cluster("load", 512 << 20, *SMALL_LOGS, *peer_tls(self.children.folder))
        cluster.start()
        cluster.create_bucket("kept")
        leader = cluster.wait_settled()
        bench = self.start_load(cluster, 4)
        with Puts(cluster, "kept") as puts:
            time.sleep(1.0)
            cluster.others(leader)[0].process.send_signal(signal.SIGHUP)
            leader.process.send_signal(signal.SIGSTOP)
            time.sleep(1.5)  # Longer than an election takes.
            leader.process.send_signal(signal.SIGCONT)
            victim = self.kill_leader(cluster)
        bench.wait(timeout=30)
        self.assertGreater(puts.taken, 0)
        self.stop(cluster)
        ends = self.replay_all()
        self.assertEqual(sorted(ends), ["the node ended"] * 3 + ["the process was killed"])
        self.expect_resemblance(("pause", leader), ("kill", victim))

    def test_2_recordings_stay_within_their_bound_and_begin_at_starts(self):
        bytes_max = 16 << 20
        cluster = self.recorded_cluster("bound", bytes_max)
        cluster.start()
        cluster.create_bucket("kept")

        def files_of(node):
            paths = glob.glob(f"{self.shelf}/{node.name}-*.recording")
            sizes = []
            for path in paths:
                try:
                    sizes.append(os.path.getsize(path))
                except FileNotFoundError:
                    pass  # It has just made room.
            self.assertLessEqual(sum(sizes), bytes_max)
            return paths

        def has_begun_anew():
            return any(path.endswith("-000003.recording")
                       for node in cluster.nodes for path in files_of(node))
        with Puts(cluster, "kept"), Puts(cluster, "kept"):
            wait_until("a node has begun its third file", has_begun_anew, 60, pause=0.1)
        cluster.wait_settled()
        self.stop(cluster)
        # Most files were full; a node whose last one was is not recorded to its end.
        self.assertIn("the file was full", self.replay_all())

    def test_3_every_command_of_the_page_works(self):
        with open(PAGE, encoding="utf-8") as page:
            commands = re.findall(r"^    (keelson.*)$", page.read(), re.MULTILINE)
        serve, *replays = commands
        self.assertGreaterEqual(len(replays), 2)
        node = loopback_nodes(1)[0]
        listeners = "".join(f'{name}-listen = "{address}"\n' for name, address in node.addresses.items())
        self.children.write("node.toml", (
            f'node-id = "n1"\ndata-dir = "page-data"\ncluster-id = "page"\nbootstrap = true\n'
            f'peers = "n1={node.addresses["raft"]}"\n{listeners}'))
        program, *arguments = shlex.split(serve)
        node.process = self.children.start("page", [self.program(program), *arguments])
        wait_until("it leads", lambda: node.probe_leader().status == 200, 20)
        node.process.send_signal(signal.SIGTERM)
        self.assertEqual(node.process.wait(timeout=30), 0)
        for command in replays:
            if "resemble" in command:
                continue  # It takes a whole cluster's: expect_resemblance().
            program, *arguments = shlex.split(command)
            done = subprocess.run([self.program(program), *arguments], cwd=self.children.folder,
                                  capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        with open(os.path.join(self.children.folder, "trace.txt"), encoding="utf-8") as story:
            self.assertIn("raft: g0: term 0 -> 1", story.read())

    def test_4_another_build_is_refused_by_its_name(self):
        path = os.path.join(self.children.folder, "recordings", "n1-000001.recording")
        with open(path, "rb") as file:
            content = file.read()
        build = content[41:57]  # Behind the header and the length.
        other = self.children.write("other.recording", "")
        with open(other, "wb") as file:
            file.write(content.replace(build, b"0123456789abcdef", 1))
        done = subprocess.run([self.program("keelson-sim"), "replay", other], capture_output=True, text=True)
        self.assertEqual(done.returncode, 2, done.stdout)
        self.assertIn("by build 0123456789abcdef, and this is build " + build.decode(), done.stderr)


if __name__ == "__main__":
    require_programs("setpriv", "openssl")
    main()
