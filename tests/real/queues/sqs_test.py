#!/usr/bin/env -S PYTHONPATH=. python3
"""Workers as people write them, at the queues of three nodes; and a recorded story of theirs that keelson-check judges.

One extends the visibility of what it works on; one takes batches and is killed half way; one sends to the host of the
QueueUrl, as old SDKs do; Celery's are Debian's, with the SQS transport of kombu.
"""

import os
import signal
import sys
import threading
import time
import urllib.parse

from tests.real.queues.sqs_client import Json, Query
from tests.real.queues.sqs_history import Recorder, Worker, consume, drain, produce
from tests.support import ROOT
from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, signed_cluster
from tests.support.commands import run
from tests.support.http_client import request_url
from tests.support.processes import RealTest, main, wait_until

PYTHON = "/usr/bin/python3"  # Debian's, which has Debian's packages.

# Takes ten messages, deletes half of them, and is busy with the rest until it is killed.
BATCH_WORKER = """
import sys, time
sys.path.insert(0, sys.argv[1])
from tests.real.queues.sqs_client import Json
client, queue, held = Json(sys.argv[2]), sys.argv[3], []
while len(held) < 10:
    held += client.ask("ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=10 - len(held), VisibilityTimeout=3,
                       WaitTimeSeconds=1).get("Messages", [])
for message in held[:5]:
    client.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
print("deleted:", *(message["Body"] for message in held[:5]), flush=True)
time.sleep(3600)
"""

PRESIGN = """
import sys, boto3
client = boto3.client("sqs", sys.argv[4], endpoint_url="http://" + sys.argv[1], aws_access_key_id=sys.argv[2],
                      aws_secret_access_key=sys.argv[3])
print(client.generate_presigned_url("list_queues", {"QueueNamePrefix": "presigned"}, HttpMethod="GET"))
"""

CELERY_TASKS = """
import time
from celery import Celery
app = Celery("tasks", broker="sqs://{key}:{secret}@{address}")
app.conf.update(task_default_queue="jobs", worker_enable_remote_control=False, task_acks_late=True,
                broker_transport_options=dict(region="{region}", is_secure=False, visibility_timeout=5,
                                              wait_time_seconds=1, polling_interval=0.1))

@app.task
def note(text, seconds=0):
    with open("{notes}", "a") as notes:
        notes.write("begun " + text + "\\n")
        notes.flush()
        time.sleep(seconds)
        notes.write("done " + text + "\\n")
"""


def bodies(messages):
    return sorted(message["Body"] for message in messages)


class Workers(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = signed_cluster(cls.children, cls.binary)
        cls.leader = cls.cluster.wait_settled()
        cls.follower = cls.cluster.others(cls.leader)[0]
        cls.client = Json(cls.follower.addresses["sqs"])

    def create(self, name, **attributes):
        return self.client.ask("CreateQueue", QueueName=name, Attributes=attributes)["QueueUrl"]

    def send(self, queue, *texts):
        for text in texts:
            self.client.ask("SendMessage", QueueUrl=queue, MessageBody=text)

    def drained(self, queue, count, seconds=30):
        """So many messages, deleted."""
        found = []

        def take():
            messages = self.client.ask("ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=1,
                                       VisibilityTimeout=60).get("Messages", [])
            for message in messages:
                self.client.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
            found.extend(messages)
            return len(found) >= count
        wait_until(f"{count} messages are received", take, seconds)
        return bodies(found)

    def test_who_extends_the_visibility_keeps_the_message(self):
        queue = self.create("extended", VisibilityTimeout="3")
        self.send(queue, "work")
        message = self.client.ask("ReceiveMessage", QueueUrl=queue, WaitTimeSeconds=5)["Messages"][0]
        others = []
        is_over = threading.Event()

        def wait_for_it():
            client = Json(self.leader.addresses["sqs"])
            while not is_over.is_set():
                others.extend(client.ask("ReceiveMessage", QueueUrl=queue, WaitTimeSeconds=1).get("Messages", []))
        waits = threading.Thread(target=wait_for_it)
        waits.start()
        for _ in range(6):  # Twice as long as it would be hidden.
            time.sleep(1)
            self.client.ask("ChangeMessageVisibility", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"],
                            VisibilityTimeout=3)
        self.client.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        is_over.set()
        waits.join()
        self.assertEqual(others, [])

    def test_what_a_killed_worker_had_not_done_is_done_by_another(self):
        queue = self.create("batches")
        texts = [f"job-{number}" for number in range(10)]
        self.send(queue, *texts)
        worker = self.children.start("batch", [sys.executable, "-c", BATCH_WORKER, ROOT, self.client.address, queue])
        line = wait_until("half is done", lambda: self.children.log_of("batch").strip(), 30)
        worker.send_signal(signal.SIGKILL)
        worker.wait()
        done = line.split()[1:]
        self.assertEqual(len(done), 5, line)
        self.assertEqual(self.drained(queue, 5), sorted(set(texts) - set(done)))

    def test_a_client_may_send_to_the_url_of_the_queue(self):
        url = urllib.parse.urlsplit(self.create("by-url"))

        class ByUrl(Query):
            def post(self, body, headers, path="/"):
                return super().post(body, headers, url.path)
        client = ByUrl(url.netloc)
        client.ask("SendMessage", QueueUrl=url.geturl(), MessageBody="a")
        messages = client.ask("ReceiveMessage", QueueUrl=url.geturl(), WaitTimeSeconds=5)["Messages"]
        self.assertEqual(bodies(messages), ["a"])

    def test_a_presigned_url_does_what_it_says(self):
        self.create("presigned")
        made = run(PYTHON, "-c", PRESIGN, self.client.address, ACCESS_KEY, SECRET_KEY, REGION, expect=None)
        if made.returncode:
            self.skipTest("boto3 is not installed (tools/setup --all)")
        self.assertIn(b"/presigned</QueueUrl>", request_url(made.stdout.strip()).body)

    def test_celery_does_each_task_though_a_worker_is_killed(self):
        if run(PYTHON, "-c", "import celery, kombu, pycurl, boto3", expect=None).returncode:
            self.skipTest("Celery is not installed (tools/setup --all)")
        notes = self.children.write("notes", "")
        self.children.write("tasks.py", CELERY_TASKS.format(
            key=ACCESS_KEY, secret=urllib.parse.quote(SECRET_KEY, safe=""), address=self.client.address, region=REGION,
            notes=notes))

        def lines():
            with open(notes, encoding="utf-8") as file:
                return file.read().splitlines()

        def work(name):
            return self.children.start(name, [PYTHON, "-m", "celery", "-A", "tasks", "worker", "--pool", "solo",
                                              "--without-gossip", "--without-mingle", "--without-heartbeat"])
        asked = self.children.start("asks", [PYTHON, "-c", "import tasks\ntasks.note.delay('slow', 2)\n"
                                             "for i in range(5): tasks.note.delay(str(i))"])
        self.assertEqual(asked.wait(), 0)
        worker = work("celery-1")
        wait_until("a worker is in the slow task", lambda: "begun slow" in lines(), 60)
        worker.send_signal(signal.SIGKILL)
        worker.wait()
        self.assertNotIn("done slow", lines())
        work("celery-2")
        wanted = {"done slow", *(f"done {number}" for number in range(5))}
        wait_until("every task is done", lambda: wanted <= set(lines()), 60)

    def test_zz_a_recorded_story_with_killed_leaders_breaks_no_rule(self):
        queue = self.create("recorded")
        path = os.path.join(self.children.folder, "history.jsonl")
        recorder = Recorder(path)
        self.addCleanup(recorder.close)
        is_over = threading.Event()
        workers = [Worker(name, self.cluster, queue, recorder) for name in ("p1", "p2", "c1", "c2", "c3")]
        threads = [threading.Thread(target=produce, args=(worker, is_over)) for worker in workers[:2]]
        threads += [threading.Thread(target=consume, args=(worker, is_over, worker.name)) for worker in workers[2:]]
        for thread in threads:
            thread.start()
        for _ in range(3):
            leader = self.cluster.wait_settled()
            time.sleep(1)
            self.cluster.kill(leader)
            self.cluster.start_node(leader)
            self.cluster.wait_served(leader)
        self.cluster.wait_settled()
        is_over.set()
        for thread in threads:
            thread.join()
        last = Worker("last", self.cluster, queue, recorder)
        wait_until("the queue is empty", lambda: drain(last), 90)
        recorder.close()
        checked = run(self.program("keelson-check"), path, "--model", "queue", expect=None)
        print(checked.stdout.strip(), f"{sum(worker.unknown for worker in workers)} outcomes are unknown", flush=True)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)


if __name__ == "__main__":
    main()
