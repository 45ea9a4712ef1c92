#!/usr/bin/env -S PYTHONPATH=. python3
"""Bucket events as boto3 gets them: each kind of upload, a thumbnail worker through restarts, a restored backup.

usage: events_test.py KEELSON-PROGRAM
"""

import json
import os
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.real.queues.queue_story import ROOT, QueueStory, Refused, Unreachable, client_of, queue_arn, receipts, take
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.http_client import request
from tests.support.processes import main, wait_until

NAMES = [f"photo {number:04}+ä.pgm" for number in range(1000)]
UPLOADS = {"Events": ["s3:ObjectCreated:*"], "Filter": {"Key": {"FilterRules": [{"Name": "Prefix", "Value": "in/"}]}}}


def thumbnail(image):
    """Keeps every fourth pixel of a grey map of 32 by 32."""
    pixels = image[-1024:]
    return b"P5 8 8 255\n" + b"".join(pixels[row:row + 32:4] for row in range(0, 1024, 128))


def name_in(message):
    [record] = json.loads(message["Body"])["Records"]
    return urllib.parse.unquote_plus(record["s3"]["object"]["key"]).removeprefix("in/")


def names_below(s3, prefix):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket="photos", Prefix=prefix)
    return [key.removeprefix(prefix) for key in pages.search("Contents[].Key")]


def count_messages(sqs, queue):
    counters = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]
    return sum(map(int, sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=counters)["Attributes"].values()))


class Events(QueueStory):
    def notify(self, bucket, *queues, **more):
        rules = [{"Id": queue, "QueueArn": queue_arn(queue), **UPLOADS} for queue in queues]
        self.insist("s3", "put_bucket_notification_configuration", Bucket=bucket,
                    NotificationConfiguration={"QueueConfigurations": rules}, **more)
        return rules

    def insist(self, service, method, **arguments):
        """Asks one node after another until one answers."""
        def ask():
            try:
                answer = getattr(self.client(service), method)(**arguments)
                return answer["Body"].read() if "Body" in answer else answer
            except Refused as error:
                status = error.response["ResponseMetadata"]["HTTPStatusCode"]
                if status < 500 and status != 412:
                    raise
                return status == 412  # An earlier attempt of this upload has succeeded.
            except Unreachable:
                return None
        return wait_until(f"{method} is answered", ask, 60)

    def test_1_each_kind_of_upload_has_its_event(self):
        s3, sqs = self.client("s3"), self.client("sqs")
        self.create_bucket("kinds")
        sqs.create_queue(QueueName="kinds")
        rules = self.notify("kinds", "kinds")
        self.assertEqual(s3.get_bucket_notification_configuration(Bucket="kinds")["QueueConfigurations"], rules)
        self.assertEqual(json.loads(take(sqs, "kinds", wait=20)[0]["Body"])["Event"], "s3:TestEvent")
        target = {"Bucket": "kinds", "Key": "in/a"}

        def expect(name, size):
            [message] = take(sqs, "kinds", wait=20)
            [record] = json.loads(message["Body"])["Records"]
            found = record["s3"]["object"]
            self.assertEqual((record["eventName"], record["awsRegion"], found["size"], f'"{found["eTag"]}"'),
                             (name, s3.meta.region_name, size, s3.head_object(**target)["ETag"]))

        url = urllib.parse.urlsplit(s3.generate_presigned_url("put_object", target))
        self.assertEqual(request(url.netloc, "PUT", f"{url.path}?{url.query}", b"presigned").status, 200)
        expect("ObjectCreated:Put", 9)
        fields = {**s3.generate_presigned_post(**target)["fields"], "file": "form"}
        form = "".join(f'--cut\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in fields.items()) + "--cut--\r\n"
        posted = request(url.netloc, "POST", "/kinds", form, {"Content-Type": "multipart/form-data; boundary=cut"})
        self.assertEqual(posted.status, 204, posted.body)
        expect("ObjectCreated:Post", 4)
        upload = {**target, "UploadId": s3.create_multipart_upload(**target)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"a part")["ETag"]}
        for _ in range(2):  # A client that repeats the call causes no second event.
            s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        expect("ObjectCreated:CompleteMultipartUpload", 6)
        s3.copy_object(**target, CopySource=target, MetadataDirective="REPLACE")
        expect("ObjectCreated:Copy", 6)

    def upload(self, name):
        # The condition makes a repeated upload one change.
        self.insist("s3", "put_object", Bucket="photos", Key="in/" + name, IfNoneMatch="*",
                    Body=b"P5 32 32 255\n" + name.encode().ljust(32) * 32)

    def work(self, made, stop):
        """Makes a thumbnail for each message. A queue may hand one message out again, under the same id."""
        while not stop.is_set():
            answer = self.insist("sqs", "receive_message", QueueUrl="work", MaxNumberOfMessages=10, WaitTimeSeconds=1)
            for message in answer.get("Messages", []):
                if message["MessageId"] not in made:
                    name = name_in(message)
                    image = self.insist("s3", "get_object", Bucket="photos", Key="in/" + name)
                    self.insist("s3", "put_object", Bucket="photos", Key="small/" + name, Body=thumbnail(image))
                    made[message["MessageId"]] = name
            if "Messages" in answer:
                self.insist("sqs", "delete_message_batch", QueueUrl="work", Entries=receipts(answer["Messages"]))

    def restart(self, node):
        node.process.terminate()
        node.process.wait(60)
        self.cluster.start_node(node)
        self.cluster.wait_served(node)

    def kill_leader(self, leader):
        self.cluster.kill(leader)
        self.notify("kinds", "kinds")  # Rules can be set while a node is down.
        self.restart(leader)

    def backup_file(self):
        return os.path.join(self.children.folder, "midway.backup")

    def test_2_a_worker_makes_each_thumbnail_once(self):
        self.create_bucket("photos")
        for node in self.cluster.nodes:  # This also makes the clients, which is not thread-safe.
            client_of(node, "s3", ROOT).head_bucket(Bucket="photos")
            client_of(node, "sqs", ROOT).create_queue(QueueName="work", Attributes={"VisibilityTimeout": "3"})
        self.client("sqs").create_queue(QueueName="audit")
        # Nobody consumes "audit", and "later" does not exist yet.
        self.notify("photos", "work", "audit", "later", SkipDestinationValidation=True)
        troubles = [lambda _: self.ctl("backup", "--out", self.backup_file()),
                    *(lambda _, node=node: self.restart(node) for node in self.cluster.nodes), self.kill_leader]
        made, stop = {}, threading.Event()
        with ThreadPoolExecutor(4) as pool:
            worker = pool.submit(self.work, made, stop)
            try:
                for index, trouble in enumerate(troubles):
                    leader = self.cluster.wait_settled(60)
                    uploads = [pool.submit(self.upload, name) for name in NAMES[index::len(troubles)]]
                    uploads[30].result()
                    trouble(leader)
                    for upload in uploads:
                        upload.result()
                self.cluster.wait_settled(60)
                wait_until("the worker has emptied its queue", lambda: worker.done() or (
                    len(made) >= len(NAMES) and count_messages(self.client("sqs"), "work") == 0), 120, pause=0.2)
            finally:
                stop.set()
            worker.result()
        self.assertEqual(sorted(made.values()), NAMES)
        self.assertEqual(names_below(self.client("s3"), "small/"), NAMES)

    def test_3_a_restored_backup_has_a_change_and_its_event_or_neither(self):
        [node] = loopback_nodes(1, shares_address=True)
        node.bootstraps = False
        restored = Cluster(self.children, self.binary, [node], self.cluster.arguments, "restored", "restored")
        self.ctl("restore", "--from", self.backup_file(), "--cluster-id", "restored",
                 "--node", f"{node.name}={restored.data_directory(node)}")
        restored.start_node(node, log_name="restored")
        restored.wait_settled(60)
        s3, sqs = client_of(node, "s3", ROOT), client_of(node, "sqs", ROOT)
        sqs.create_queue(QueueName="later")
        # An outbox is emptied from its front, so the event of this upload comes after all restored ones.
        s3.put_object(Bucket="photos", Key="in/last", Body=b"")
        stored = names_below(s3, "in/")
        self.assertTrue(20 < len(stored) < len(NAMES), len(stored))
        for queue in ("audit", "later"):
            told = []
            while messages := take(sqs, queue, wait=0 if "last" in told else 20):
                told += map(name_in, messages)
            self.assertEqual(sorted(told), stored, queue)


if __name__ == "__main__":
    main()
