#!/usr/bin/env -S PYTHONPATH=. python3
"""What people come to the console for, each in at most five steps from the overview: find out why writes fail,
replace a dead node, download an object, purge a queue. A step is something pressed or filled in.

    console_tasks_test.py KEELSON [unittest's arguments]

One of the three nodes has a small disk of its own, a tmpfs that only it can see. Skipped (77) where that is not
permitted, and where console_test.py is.
"""

import errno
import json
import os
import subprocess
import time

from tests.real.console.console_reader import Reader
from tests.support.browser import require_browser
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import RealTest, find_program, main, require_programs, skip, wait_until

STEPS_MAX = 5
DISK_BYTES = 192 << 20
SMALL = ["--disk-reserve-bytes", str(16 << 20), "--wal-segment-bytes", str(4 << 20), "--wal-bytes-max", str(16 << 20),
         "--wal-preallocate-bytes", str(64 << 10)]
# Mounts a disk at the first argument, and becomes the program that the others name.
ON_OWN_DISK = f'mount -t tmpfs -o size={DISK_BYTES} tmpfs "$0" && exec "$@"'


def require_mounts(folder):
    tried = subprocess.run([find_program("unshare"), "--mount", "sh", "-c", ON_OWN_DISK, folder, "true"],
                           stderr=subprocess.PIPE, text=True, check=False)
    if tried.returncode != 0:
        skip(f"this host permits no mounts: {tried.stderr.strip()}")


def fill_disk(path):
    """With a file that takes all there is."""
    with open(path, "wb", buffering=0) as file:
        try:
            while file.write(b"film" * (64 << 10)):
                pass
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise


class Tasks(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        require_mounts(cls.children.folder)
        *nodes, cls.spare = loopback_nodes(4)
        cls.cluster = Cluster(cls.children, cls.binary, nodes, arguments=SMALL)
        cls.small = nodes[0]
        cls.small_folder = cls.cluster.data_directory(cls.small)
        os.makedirs(cls.small_folder)
        cls.small.prefix = ["unshare", "--mount", "sh", "-c", ON_OWN_DISK, cls.small_folder]
        cls.cluster.start()
        cls.cluster.wait_settled()
        cls.node, cls.victim = nodes[1:]
        if cls.node.request("admin", "GET", "/admin").status == 404:
            skip("the server was built without the console (tools/setup --all, then build again)")
        cls.cluster.create_bucket("documents")
        cls.browser = Reader()
        cls.addClassCleanup(cls.browser.close)

    def begin(self):
        """Everybody begins at the overview."""
        self.browser.visit(f"http://{self.node.addresses['admin']}/admin")
        self.browser.wait_for("the verdict", "return document.querySelector('#verdict') !== null")
        self.browser.steps = 0
        self.begun = time.monotonic()

    def end(self, task):
        taken = time.monotonic() - self.begun
        print(f"\n  {task}: {self.browser.steps} steps, {taken:.1f} s", flush=True)
        self.assertLessEqual(self.browser.steps, STEPS_MAX)

    def admin(self, method, path, body):
        answer = self.node.request("admin", method, "/admin/api/v1/" + path, body=json.dumps(body),
                                   headers={"Content-Type": "application/json"})
        self.assertIn(answer.status, (200, 201, 204), answer.body)

    def put(self, key, size, timeout=30.0):
        return self.node.request("s3", "PUT", f"/documents/{key}", body=os.urandom(size), timeout=timeout)

    def test_1_why_do_writes_fail(self):
        self.assertEqual(self.put("before", 4 << 20).status, 200)
        filler = f"/proc/{self.small.process.pid}/root{self.small_folder}/somebody's film"
        fill_disk(filler)
        # As long as both others are there, nobody notices.
        wait_until("writes go on", lambda: self.put("meanwhile", 1000).status == 200, 30)
        self.cluster.kill(self.victim)
        self.assertNotEqual(self.put("after", 8 << 20).status, 200)
        self.begin()
        self.browser.reads("Writes fail")
        self.browser.reads(f"The disk of {self.small.name} is full")
        self.browser.reads(f"{self.victim.name} does not answer.")
        self.end("find out why writes fail")
        os.remove(filler)
        wait_until("writes succeed again", lambda: self.put("after", 1000).status == 200, 60)

    def test_2_a_dead_node_is_replaced(self):
        alive = self.cluster.others(self.victim)
        self.spare.peers = [*alive, self.spare]
        self.spare.bootstraps = False
        self.cluster.start_node(self.spare)
        self.begin()
        self.browser.press_on(f"Replace {self.victim.name}")
        self.browser.fill("[name=address]", self.spare.addresses["raft"])
        self.browser.say_yes()
        self.browser.reads("All is well", 120)
        self.end("replace a dead node")
        nodes = self.browser.text("#nodes")
        self.assertIn(self.spare.name, nodes)
        self.assertNotIn(self.victim.name, nodes)
        self.cluster.nodes = [*alive, self.spare]
        self.cluster.wait_settled(60)

    def test_3_an_object_is_downloaded(self):
        content = os.urandom(100_000)
        self.assertEqual(self.node.request("s3", "PUT", "/documents/2026/plan.pdf", body=content).status, 200)
        folder = os.path.join(self.children.folder, "downloads")
        os.makedirs(folder)
        self.browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=folder)
        self.begin()
        for link in ("Buckets", "documents", "2026/", "plan.pdf"):
            self.browser.press_on(link, "a")
        path = os.path.join(folder, "plan.pdf")
        wait_until("the file is there", lambda: os.path.exists(path) and os.path.getsize(path) == len(content), 30)
        self.end("download an object")
        with open(path, "rb") as file:
            self.assertEqual(file.read(), content)

    def test_4_a_queue_is_purged(self):
        self.admin("POST", "sqs/queues", {"queue_name": "jobs"})
        for i in range(7):
            self.admin("POST", "sqs/queues/jobs/messages", {"body": f"job {i}"})
        self.begin()
        self.browser.press_on("Queues", "a")
        self.browser.press_on("jobs", "a")
        self.browser.reads("job 6")
        self.browser.press_on("Purge")
        self.browser.reads("7 messages will be lost")
        self.browser.press_on("Purge jobs")
        self.browser.reads("There is nothing in it.")
        self.end("purge a queue")


if __name__ == "__main__":
    require_browser()
    require_programs("unshare", "mount")
    main()
