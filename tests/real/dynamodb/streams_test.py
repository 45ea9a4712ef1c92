#!/usr/bin/env -S PYTHONPATH=. python3
"""boto3 and AWS's JavaScript client follow a table's stream through a rolling restart and a kill of the leader.

Both must rebuild the table exactly. So must a reader of a backup that was taken under load. Each node has one address
for all services.

usage: streams_test.py KEELSON-PROGRAM
"""

import json
import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.clients import ACCESS_KEY, JAVASCRIPT_CLIENTS, REGION, SECRET_KEY, boto, signed_cluster
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import RealTest, main, require_programs, skip, wait_until

try:
    from botocore.exceptions import BotoCoreError, ClientError
except ImportError:
    skip("not installed: boto3 (tools/setup --all)")

HERE = os.path.dirname(os.path.realpath(__file__))
TABLE = {"TableName": "followed"}


class AnyNode:
    """Sends each call to some node, and to another one while nodes are down or have no leader."""

    def __init__(self, cluster, service):
        self.clients = [boto(service, node.addresses["dynamodb"], retries={"total_max_attempts": 1})
                        for node in cluster.nodes]
        for client in self.clients:
            unittest.addModuleCleanup(client.close)

    def __call__(self, operation, **arguments):
        def attempt():
            try:
                return getattr(random.choice(self.clients), operation)(**arguments)
            except ClientError as error:
                if error.response["Error"]["Code"] not in ("ThrottlingException", "InternalServerError"):
                    raise
            except BotoCoreError:
                pass
            return None
        return wait_until(f"a node answers {operation}", attempt, 60)


def follow(streams, arn):
    """Returns the records of each shard once the stream is closed. It keeps its iterators across failures."""
    shards = streams("describe_stream", StreamArn=arn)["StreamDescription"]["Shards"]
    iterators = [streams("get_shard_iterator", StreamArn=arn, ShardId=shard["ShardId"],
                         ShardIteratorType="TRIM_HORIZON")["ShardIterator"] for shard in shards]
    records = [[] for _ in shards]
    while any(iterators):
        for index, iterator in enumerate(iterators):
            if iterator:
                page = streams("get_records", ShardIterator=iterator)
                records[index] += page["Records"]
                iterators[index] = page.get("NextShardIterator")
        time.sleep(0.2)
    return records


def names_of(shards):
    return [[(record["dynamodb"]["SequenceNumber"], record["eventID"]) for record in shard] for shard in shards]


class Streams(RealTest):
    def write(self, tables, seed):
        chance = random.Random(seed)
        while not self.stopping.wait(0.02):
            first, second = ({"id": {"S": f"item-{number}"}} for number in chance.sample(range(60), 2))
            mark = f"{chance.getrandbits(64):x}"
            put = {**TABLE, "Item": {**first, "mark": {"S": mark}}}
            if chance.random() < 0.5:
                tables("put_item", **put)
                tables("delete_item", **TABLE, Key=second)
            else:
                tables("transact_write_items", TransactItems=[{"Put": put}, {"Update": {
                    **TABLE, "Key": second, "UpdateExpression": "ADD steps :one",
                    "ExpressionAttributeValues": {":one": {"N": "1"}}}}])
            self.acknowledged.append(mark)

    def wait_for_writes(self):
        wanted = len(self.acknowledged) + 30
        wait_until("writers go on", lambda: len(self.acknowledged) >= wanted, 60)

    def disturb(self, cluster):
        for node in cluster.nodes:
            node.process.terminate()
            self.assertEqual(node.process.wait(60), 0)
            cluster.start_node(node)
            cluster.wait_settled(60)
            self.wait_for_writes()
        leader = cluster.wait_settled(60)
        cluster.kill(leader)
        self.wait_for_writes()
        cluster.start_node(leader)
        cluster.wait_settled(60)

    def ctl(self, *arguments):
        run(self.program("keelsonctl"), *arguments)

    def expect_rebuilt(self, shards, tables, marks):
        """Each record continues its item's history, the records give the table, and they have these writes."""
        items, seen = {}, set()
        for shard in shards:
            numbers = [int(record["dynamodb"]["SequenceNumber"]) for record in shard]
            self.assertEqual(numbers, sorted(set(numbers)))
            for change in (record["dynamodb"] for record in shard):
                key = change["Keys"]["id"]["S"]
                self.assertEqual(change.get("OldImage"), items.pop(key, None))
                if "NewImage" in change:
                    items[key] = change["NewImage"]
                    seen.add(items[key].get("mark", {}).get("S"))
        self.assertEqual(items, {item["id"]["S"]: item for item in tables("scan", **TABLE)["Items"]})
        self.assertEqual(set(marks) - seen, set())
        print(f"{sum(map(len, shards))} records rebuild {len(items)} items", flush=True)

    def start_javascript_reader(self, cluster, arn, output):
        reader = self.children.start(
            "javascript", ["node", os.path.join(HERE, "stream_reader.mjs"), JAVASCRIPT_CLIENTS, output, arn,
                           *(node.addresses["dynamodb"] for node in cluster.nodes)],
            {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_REGION": REGION})
        wait_until("the JavaScript reader follows", lambda: "follows" in self.children.log_of("javascript"), 60)
        return reader

    def expect_restored(self, cluster, backup, arn, marks):
        old = AnyNode(cluster, "dynamodbstreams")("describe_stream", StreamArn=arn)["StreamDescription"]["Shards"][0]
        restored = Cluster(self.children, self.binary, loopback_nodes(1), arguments=cluster.arguments, name="restored",
                           cluster_id="restored")
        restored.nodes[0].bootstraps = False
        self.ctl("restore", "--from", backup, "--cluster-id", "restored",
                 "--node", f"n1={restored.data_directory(restored.nodes[0])}")
        restored.start()
        tables, streams = AnyNode(restored, "dynamodb"), AnyNode(restored, "dynamodbstreams")
        with self.assertRaisesRegex(ClientError, "ResourceNotFoundException.*Shard"):
            streams("get_shard_iterator", StreamArn=arn, ShardId=old["ShardId"], ShardIteratorType="LATEST")
        tables("put_item", **TABLE, Item={"id": {"S": "item-0"}, "mark": {"S": "after the restore"}})
        tables("update_table", **TABLE, StreamSpecification={"StreamEnabled": False})
        self.expect_rebuilt(follow(streams, arn), tables, [*marks, "after the restore"])

    def test_readers_rebuild_the_table(self):
        cluster = signed_cluster(self.children, self.binary, "--groups", "3")
        cluster.wait_settled()
        tables = AnyNode(cluster, "dynamodb")
        arn = tables("create_table", **TABLE, BillingMode="PAY_PER_REQUEST",
                     StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
                     AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                     KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}])["TableDescription"]["LatestStreamArn"]
        output, backup = (os.path.join(self.children.folder, name) for name in ("records.json", "backup"))
        javascript = self.start_javascript_reader(cluster, arn, output)
        self.acknowledged, self.stopping, pool = [], threading.Event(), ThreadPoolExecutor(4)
        self.addCleanup(self.stopping.set)
        reader = pool.submit(follow, AnyNode(cluster, "dynamodbstreams"), arn)
        writers = [pool.submit(self.write, tables, seed) for seed in range(3)]

        self.disturb(cluster)
        before_backup = list(self.acknowledged)
        cluster.ctl("backup", "--out", backup)
        self.stopping.set()
        for writer in writers:
            writer.result()
        tables("update_table", **TABLE, StreamSpecification={"StreamEnabled": False})

        self.assertEqual(javascript.wait(60), 0)
        self.assertIn("resumes", self.children.log_of("javascript"))
        with open(output, encoding="utf-8") as file:
            from_javascript = json.load(file)
        self.assertEqual(names_of(from_javascript), names_of(reader.result(60)))
        for shards in (from_javascript, reader.result()):
            self.expect_rebuilt(shards, tables, self.acknowledged)
        self.expect_restored(cluster, backup, arn, before_backup)


if __name__ == "__main__":
    require_programs("node", "setpriv")
    if not os.path.isdir(os.path.join(JAVASCRIPT_CLIENTS, "node_modules", "@aws-sdk", "client-dynamodb-streams")):
        skip("AWS's client for DynamoDB Streams is not installed (tools/setup --all)")
    main()
