#!/usr/bin/env -S PYTHONPATH=. python3
"""What earlier releases have stored, opened by this program.

Each archive in tests/golden has the data directory of a single node. `RELEASED-PROGRAM --make FILE` makes one, with
data of all services and a backup. That of format 2 has only the objects.
"""

import json
import os
import sys
import tarfile
import time

from tests.support import ROOT
from tests.support.clients import boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.late_clock import late_clock
from tests.support.processes import Children, RealTest, main

STORED = os.path.join(ROOT, "tests", "golden", "data_format_2.tar.xz")
STORED_BY_0_9 = os.path.join(ROOT, "tests", "golden", "data_0.9.0.tar.xz")
STORED_BY_0_10 = os.path.join(ROOT, "tests", "golden", "data_0.10.0.tar.xz")
STORED_BY_0_11 = os.path.join(ROOT, "tests", "golden", "data_0.11.0.tar.xz")
STORED_BY_0_12 = os.path.join(ROOT, "tests", "golden", "data_0.12.0.tar.xz")
GROUPS = ["--groups", "2"]
ITEM = {"id": {"S": "ada"}, "town": {"S": "London"}, "born": {"N": "1815"}}
# Values below and above the size from which they are no longer in the rows, and one in several chunks.
OBJECTS = {f"object-{size}": f"{size:08} ".encode() * (size // 9 + 1) for size in (1, 5000, 200_000, 1_500_000)}
LARGE_ANSWERS = 45  # So many answers of 390 KB exceed what a node keeps.


def read_identity(cluster):
    with open(os.path.join(cluster.data_directory(cluster.nodes[0]), "IDENTITY"), encoding="ascii") as file:
        return file.read()


def put(node, name, body):
    return node.request("s3", "PUT", f"/stored/{name}", body=body).status


def call_orders(node, operation, call, attempt, **fields):
    headers = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "amz-sdk-invocation-id": call,
               "amz-sdk-request": f"attempt={attempt}"}
    body = json.dumps({"TableName": "orders", **fields})
    return node.request("dynamodb", "POST", "/", body=body.encode(), headers=headers)


def put_new_order(node, attempt):
    item = {"id": {"S": "1"}, "state": {"S": "new"}}
    assert call_orders(node, "PutItem", "stored", attempt, Item=item).status == 200


def count_up(node, key, call, attempt):
    """Returns the new count, or the name of the error. The item must exist."""
    answer = call_orders(node, "UpdateItem", call, attempt, Key={"id": {"S": key}}, UpdateExpression="ADD n :one",
                         ConditionExpression="attribute_exists(id)", ExpressionAttributeValues={":one": {"N": "1"}},
                         ReturnValues="ALL_NEW")
    fields = json.loads(answer.body)
    return int(fields["Attributes"]["n"]["N"]) if answer.status == 200 else fields["__type"].rpartition("#")[2]


def clients_of(node):
    return [boto(service, node.addresses[service], key=None) for service in ("s3", "dynamodb", "sqs")]


class StoredData(RealTest):
    def setUp(self):
        super().setUp()
        self.children = self.enterContext(Children())  # The archives have folders of the same names.

    def expect_objects(self, node, names):
        for name in names:
            answer = node.request("s3", "GET", f"/stored/{name}")
            self.assertEqual(answer.status, 200, name)
            self.assertTrue(answer.body == OBJECTS[name], name)

    def test_an_older_directory_opens_whole_and_goes_on(self):
        cluster = Cluster(self.children, self.binary, nodes=loopback_nodes(1))
        with tarfile.open(STORED) as archive:
            archive.extractall(self.children.folder)
        self.assertIn("\nformat 2\n", read_identity(cluster))
        node = cluster.nodes[0]
        cluster.start()
        cluster.wait_settled()
        self.assertIn("\nformat 3\n", read_identity(cluster))
        self.expect_objects(node, OBJECTS)
        # Overwritten and new ones are where this program has them; both sorts outlive the next start.
        self.assertEqual(put(node, "object-200000", OBJECTS["object-200000"]), 200)
        for _ in range(2):
            cluster.kill(node)
            cluster.start()
            cluster.wait_settled()
            self.expect_objects(node, OBJECTS)

    def expect_all_services(self, cluster):
        cluster.start()
        node = cluster.wait_settled()
        self.expect_objects(node, OBJECTS)
        s3, dynamodb, sqs = clients_of(node)
        versions = s3.list_object_versions(Bucket="versions")["Versions"]
        self.assertEqual([s3.get_object(Bucket="versions", Key="key", VersionId=each["VersionId"])["Body"].read()
                          for each in versions], [b"new", b"old"])
        upload = {"Bucket": "stored", "Key": "open",
                  "UploadId": s3.list_multipart_uploads(Bucket="stored")["Uploads"][0]["UploadId"]}
        parts = [{"PartNumber": each["PartNumber"], "ETag": each["ETag"]} for each in s3.list_parts(**upload)["Parts"]]
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        self.assertEqual(s3.get_object(Bucket="stored", Key="open")["Body"].read(), b"a part")
        self.assertEqual(dynamodb.scan(TableName="people")["Items"], [ITEM])
        self.assertEqual(dynamodb.scan(TableName="people", IndexName="by_town")["Items"], [ITEM])
        # A stored message would expire, so only the queue's settings are checked.
        url = sqs.get_queue_url(QueueName="orders.fifo")["QueueUrl"]
        settings = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
        self.assertEqual((settings["FifoQueue"], settings["VisibilityTimeout"]), ("true", "77"))

    def test_a_directory_of_0_9_opens_whole(self):
        with tarfile.open(STORED_BY_0_9) as archive:
            archive.extractall(self.children.folder)
        self.expect_all_services(Cluster(self.children, self.binary, nodes=loopback_nodes(1)))

    def test_a_directory_of_0_10_opens_whole_and_knows_a_retry(self):
        with tarfile.open(STORED_BY_0_10) as archive:
            archive.extractall(self.children.folder)
        cluster = Cluster(self.children, self.binary, nodes=loopback_nodes(1), arguments=GROUPS)
        self.expect_all_services(cluster)
        put_new_order(cluster.nodes[0], attempt=2)
        orders = clients_of(cluster.nodes[0])[1].scan(TableName="orders")["Items"]
        self.assertEqual([order["state"]["S"] for order in orders], ["paid"])

    def test_a_directory_of_0_11_opens_whole(self):
        with tarfile.open(STORED_BY_0_11) as archive:
            archive.extractall(self.children.folder)
        self.expect_all_services(Cluster(self.children, self.binary, nodes=loopback_nodes(1), arguments=GROUPS))

    def test_a_directory_of_0_12_opens_whole(self):
        with tarfile.open(STORED_BY_0_12) as archive:
            archive.extractall(self.children.folder)
        self.expect_all_services(Cluster(self.children, self.binary, nodes=loopback_nodes(1), arguments=GROUPS))

    def test_a_directory_of_0_11_knows_each_kind_of_retry(self):
        with tarfile.open(STORED_BY_0_11) as archive:
            archive.extractall(self.children.folder)
            stored_at = max(member.mtime for member in archive)
        cluster = Cluster(self.children, self.binary, nodes=loopback_nodes(1), arguments=GROUPS)
        # These rows count only for ten minutes.
        cluster.nodes[0].prefix, _ = late_clock(self.children, int(time.time() - stored_at) - 1)
        cluster.start()
        node = cluster.wait_settled()
        s3, dynamodb, _ = clients_of(node)
        for attempt, state in (2, "paid"), (1, "new"):  # A further first attempt belongs to another call.
            put_new_order(node, attempt)
            self.assertEqual(dynamodb.get_item(TableName="orders", Key={"id": {"S": "1"}})["Item"]["state"]["S"], state)
        self.assertEqual([count_up(node, "small", "answered", attempt) for attempt in (2, 1)], [1, 2])
        self.assertEqual(count_up(node, "small", "refused", attempt=1), "ThrottlingException")
        self.assertEqual(count_up(node, "large", "large-0", attempt=2), "InternalServerError")
        self.assertEqual(count_up(node, "large", f"large-{LARGE_ANSWERS - 1}", attempt=2), LARGE_ANSWERS)
        completion = json.loads(s3.get_object(Bucket="stored", Key="completion")["Body"].read())
        self.assertEqual(s3.complete_multipart_upload(**completion)["ETag"],
                         s3.head_object(Bucket="stored", Key="completed")["ETag"])

    def test_a_backup_of_0_9_is_restored_whole(self):
        self.expect_whole_restore(STORED_BY_0_9)

    def test_a_backup_of_0_10_is_restored_whole(self):
        self.expect_whole_restore(STORED_BY_0_10)

    def test_a_backup_of_0_11_is_restored_whole(self):
        self.expect_whole_restore(STORED_BY_0_11)

    def test_a_backup_of_0_12_is_restored_whole(self):
        self.expect_whole_restore(STORED_BY_0_12)

    def expect_whole_restore(self, path):
        with tarfile.open(path) as archive:
            archive.extract("backup", self.children.folder)
        cluster = Cluster(self.children, self.binary, nodes=loopback_nodes(1), name="restored", cluster_id="restored")
        run(os.path.join(os.path.dirname(self.binary), "keelsonctl"), "restore", "--from", "backup", "--cluster-id",
            "restored", "--node", f"n1={cluster.data_directory(cluster.nodes[0])}", cwd=self.children.folder)
        self.expect_all_services(cluster)


def fill_services(node):
    s3, dynamodb, sqs = clients_of(node)
    s3.create_bucket(Bucket="versions")
    s3.put_bucket_versioning(Bucket="versions", VersioningConfiguration={"Status": "Enabled"})
    for body in b"old", b"new":
        s3.put_object(Bucket="versions", Key="key", Body=body)
    upload = s3.create_multipart_upload(Bucket="stored", Key="open")["UploadId"]
    s3.upload_part(Bucket="stored", Key="open", UploadId=upload, PartNumber=1, Body=b"a part")
    dynamodb.create_table(
        TableName="people", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "town")],
        GlobalSecondaryIndexes=[{"IndexName": "by_town", "KeySchema": [{"AttributeName": "town", "KeyType": "HASH"}],
                                 "Projection": {"ProjectionType": "ALL"}}])
    dynamodb.put_item(TableName="people", Item=ITEM)
    sqs.create_queue(QueueName="orders.fifo", Attributes={"FifoQueue": "true", "VisibilityTimeout": "77"})


def leave_token_rows(cluster, node):
    """Each shard moves to the other group, which then knows the token of a put only by its row."""
    dynamodb = clients_of(node)[1]
    dynamodb.create_table(
        TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    put_new_order(node, attempt=1)
    dynamodb.put_item(TableName="orders", Item={"id": {"S": "1"}, "state": {"S": "paid"}})
    for shard in json.loads(cluster.ctl("--json", "shards").stdout)["shards"]:
        cluster.ctl("move", shard["from"], "g1" if shard["group"] == "g0" else "g0", "--wait")


def leave_receipts(node):
    """Leaves the stop of a refused retry, and receipts with and without their answers."""
    dynamodb = clients_of(node)[1]
    assert count_up(node, "small", "refused", attempt=2) == "ConditionalCheckFailedException"
    dynamodb.put_item(TableName="orders", Item={"id": {"S": "small"}})
    assert count_up(node, "small", "answered", attempt=1) == 1
    dynamodb.put_item(TableName="orders", Item={"id": {"S": "large"}, "text": {"S": "x" * 390_000}})
    for number in range(LARGE_ANSWERS):
        assert count_up(node, "large", f"large-{number}", attempt=1) == number + 1


def leave_completion(node):
    """Completes an upload, and stores that request as an object."""
    s3 = clients_of(node)[0]
    upload = {"Bucket": "stored", "Key": "completed"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"a part")["ETag"]}
    completion = {**upload, "MultipartUpload": {"Parts": [part]}}
    s3.complete_multipart_upload(**completion)
    s3.put_object(Bucket="stored", Key="completion", Body=json.dumps(completion).encode())


def make(binary, path):
    with Children() as children:
        cluster = Cluster(children, binary, nodes=loopback_nodes(1),
                          arguments=["--wal-segment-bytes", "1048576", "--wal-preallocate-bytes", "0",
                                     "--wal-bytes-max", "2097152", "--log-bytes-max", "1048576", *GROUPS])
        cluster.start()
        node = cluster.wait_settled()
        cluster.create_bucket("stored")
        for name, body in OBJECTS.items():
            assert put(node, name, body) == 200
        fill_services(node)
        leave_token_rows(cluster, node)
        leave_receipts(node)
        leave_completion(node)
        backup = os.path.join(children.folder, "backup")
        cluster.ctl("backup", "--out", backup)
        node.process.terminate()
        node.process.wait()
        with tarfile.open(path, "w:xz") as archive:
            archive.add(cluster.data_directory(node), os.path.basename(cluster.data_directory(node)))
            archive.add(backup, "backup")


if __name__ == "__main__":
    if len(sys.argv) == 4 and sys.argv[2] == "--make":
        make(os.path.abspath(sys.argv[1]), sys.argv[3])
    else:
        main()
