"""Wrong bits in the data directories of real nodes. KEELSON_DAMAGE_TRIALS sets the number of random trials."""

import contextlib
import os
import pathlib
import random
import re
import sqlite3

import pytest
from botocore.exceptions import ClientError

from tests.support.clients import boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.http_client import request
from tests.support.processes import free_ports, wait_until

FLAGS = ["--wal-segment-bytes", str(1 << 20), "--scrub-interval-s", "1", "--scrub-bytes-per-second", str(64 << 20)]


class Trial:
    """A cluster with known objects, items and messages."""

    def __init__(self, children, programs, seed, nodes=3):
        self.chance = random.Random(seed)
        self.cluster = Cluster(children, str(programs / "keelson"), loopback_nodes(nodes, shares_address=True),
                               name=f"trial-{seed}")
        for node in self.cluster.nodes:
            self.start(node)
        address = self.cluster.wait_settled().addresses["s3"]
        self.s3, self.tables, self.sqs = (boto(service, address, key=None, region="us-east-1",
                                               retries={"max_attempts": 8}) for service in ("s3", "dynamodb", "sqs"))
        self.s3.create_bucket(Bucket="data")
        self.tables.create_table(TableName="data", BillingMode="PAY_PER_REQUEST",
                                 KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                 AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
        self.queue = self.sqs.create_queue(QueueName="data")["QueueUrl"]
        self.values = {}
        self.messages = set()

    def start(self, node):
        node.addresses["metrics"] = f"{node.host()}:{free_ports(node.host(), 1)[0]}"
        self.cluster.arguments = [*FLAGS, "--metrics-listen", node.addresses["metrics"]]
        self.cluster.start_node(node)

    def write(self, numbers):
        for number in numbers:
            key = str(number)
            text = self.values[key] = self.chance.randbytes(400 if number % 10 else 50_000).hex()
            self.s3.put_object(Bucket="data", Key=key, Body=text)
            self.tables.put_item(TableName="data", Item={"id": {"S": key}, "text": {"S": text}})
            self.sqs.send_message(QueueUrl=self.queue, MessageBody=text)
            self.messages.add(text)

    def compact(self):
        for node in self.cluster.nodes:
            self.cluster.ctl("snapshot", node=node)

    def files(self, node):
        paths = sorted(pathlib.Path(self.cluster.data_directory(node)).rglob("*"))
        return [path for path in paths if path.is_file() and path.read_bytes().strip(b"\0")]

    def damage_value(self, text):
        """Overwrites the text with zeros in the large values of the only node, while the node runs."""
        [node] = self.cluster.nodes
        wal = pathlib.Path(self.cluster.data_directory(node), "wal")

        def has_left_log():
            self.compact()  # An entry that arrives meanwhile keeps the segment in the log.
            return not any(text in path.read_bytes() for path in wal.glob("0*"))

        wait_until("the value has left the log", has_left_log, 30)
        paths = [path for path in wal.glob("kept-*") if text in path.read_bytes()]
        assert paths, "no large value has the text"
        for path in paths:
            with path.open("r+b") as file:  # The scrub would take a truncated file for the loss of other values.
                file.write(path.read_bytes().replace(text, bytes(len(text))))

    def flip_a_bit(self, node):
        """Large files come more often, but do not crowd out the small ones. Unused space is left out."""
        files = self.files(node)
        path = self.chance.choices(files, [len(path.read_bytes().strip(b"\0")) ** 0.25 for path in files])[0]
        content = bytearray(path.read_bytes())
        at = self.chance.randrange(len(content))
        while not any(content[at:at + 16]):
            at = self.chance.randrange(len(content))
        content[at] ^= 1 << self.chance.randrange(8)
        path.write_bytes(content)
        print(f"{node}: {path.name} at {at}")

    def is_well(self):
        """Starts the nodes that have ended, as a service manager does. True once all are scrubbed and well."""
        for node in self.cluster.nodes:
            if node.process.poll() is not None:
                self.start(node)
        for node in self.cluster.nodes:
            metrics = request(node.addresses["metrics"], "GET", "/metrics")
            passes = metrics.status == 200 and re.search(rb"^keelson_scrub_passes_total (\d+)", metrics.body, re.M)
            if not passes or int(passes[1]) < 2:
                return False
        overview = self.cluster.nodes[0].request("admin", "GET", "/admin/api/v1/overview")
        return overview.status == 200 and b'"reasons":[]' in overview.body

    def check(self):
        assert {key: self.s3.get_object(Bucket="data", Key=key)["Body"].read().decode()
                for key in self.values} == self.values
        pages = self.tables.get_paginator("scan").paginate(TableName="data")
        assert {item["id"]["S"]: item["text"]["S"] for page in pages for item in page["Items"]} == self.values
        received = set()
        while got := self.sqs.receive_message(QueueUrl=self.queue, MaxNumberOfMessages=10).get("Messages"):
            received |= {message["Body"] for message in got}
        assert received == self.messages


@pytest.mark.parametrize("seed", range(int(os.environ.get("KEELSON_DAMAGE_TRIALS", "1"))))
def test_one_wrong_bit_on_each_node_needs_no_operator(children, programs, seed):
    trial = Trial(children, programs, seed)
    for numbers in (range(25), range(25, 27)):
        trial.write(numbers)
        trial.compact()
    trial.write(range(20, 35))
    trial.cluster.kill(*trial.cluster.nodes)
    for node in trial.cluster.nodes:
        trial.flip_a_bit(node)
    wait_until("all is well again", trial.is_well, 90, pause=0.3)
    trial.check()
    trial.cluster.kill(*trial.cluster.nodes)


def test_a_stopped_node_has_its_rows_in_its_state(children, programs):
    trial = Trial(children, programs, "stop", nodes=1)
    [node] = trial.cluster.nodes
    trial.write([1, 2])
    node.process.terminate()
    assert node.process.wait() == 0
    state = pathlib.Path(trial.cluster.data_directory(node), "state", "state.db").read_bytes()
    assert all(text[:32].encode() in state for text in trial.values.values())


def test_a_backup_that_lacks_a_value_fails_but_is_kept(children, programs, tmp_path):
    trial = Trial(children, programs, "backup", nodes=1)
    trial.write([0])
    trial.damage_value(trial.values["0"][:32].encode())
    trial.cluster.ctl("backup", "--out", str(tmp_path / "backup"), expect=1)
    assert "object data/0" in trial.cluster.ctl("verify", str(tmp_path / "backup"), expect=1).stdout


def test_the_advice_promises_nothing_about_an_empty_state(children, programs):
    trial = Trial(children, programs, "advice", nodes=1)
    [node] = trial.cluster.nodes
    trial.write([1])
    trial.compact()
    assert "an id that the last repair lists" in trial.cluster.ctl("recover", "--discard", "12", expect=1).stderr
    trial.cluster.kill(node)
    for name in ("state.db", "state.db-wal"):
        os.truncate(pathlib.Path(trial.cluster.data_directory(node), "state", name), 0)
    trial.start(node)
    wait_until("a group is lost", lambda: b'"lost":[{' in node.request("admin", "GET", "/admin/api/v1/recovery").body,
               30)
    advice = trial.cluster.ctl("recover").stdout
    assert re.search("ALL ITS DATA (IS|MAY BE) LOST", advice) and "your last backup" in advice


def test_another_sqlite_refuses_the_state(children, programs):
    trial = Trial(children, programs, "look", nodes=1)
    trial.write([1])
    trial.compact()
    state = pathlib.Path(trial.cluster.data_directory(trial.cluster.nodes[0]), "state")
    with contextlib.closing(sqlite3.connect(state / "state.db")) as database, pytest.raises(sqlite3.Error):
        database.execute("SELECT count(*) FROM kv")
    assert (state / "state.db-wal").exists()
    trial.check()


def test_every_reader_stops_at_a_loss_until_it_is_accepted(children, programs):
    trial = Trial(children, programs, "readers", nodes=1)
    node, tables = trial.cluster.nodes[0], trial.tables
    keys = [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}]
    arn = tables.create_table(
        TableName="revisions", BillingMode="PAY_PER_REQUEST", KeySchema=keys,
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "n")],
        LocalSecondaryIndexes=[{"IndexName": "keys", "KeySchema": keys, "Projection": {"ProjectionType": "KEYS_ONLY"}}],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )["TableDescription"]["LatestStreamArn"]
    for n in "123":
        tables.put_item(TableName="revisions", Item={"id": {"S": "a"}, "n": {"S": n}, "text": {"S": n * 100_000}})
    trial.damage_value(b"2" * 64)
    tables, streams = (boto(service, node.addresses["s3"], key=None, region="us-east-1", retries={"max_attempts": 0})
                       for service in ("dynamodb", "dynamodbstreams"))

    def pages(operation, **members):
        return tables.get_paginator(operation).paginate(TableName="revisions", **members).search("Items[]")

    def query(**members):
        return pages("query", KeyConditionExpression="id = :a", ExpressionAttributeValues={":a": {"S": "a"}}, **members)

    def statement(**token):
        page = tables.execute_statement(Statement="SELECT * FROM revisions", **token)
        yield from page["Items"]
        if "NextToken" in page:
            yield from statement(NextToken=page["NextToken"])

    def stream():
        for shard in streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]:
            at = streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"],
                                            ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
            while (page := streams.get_records(ShardIterator=at))["Records"]:
                yield from (record["dynamodb"]["Keys"] for record in page["Records"])
                at = page["NextShardIterator"]

    def readers():
        return [pages("scan"), query(), query(ScanIndexForward=False), query(IndexName="keys", Select="ALL_ATTRIBUTES"),
                statement(), stream()]

    for reader in readers():
        next(reader)
        with pytest.raises(ClientError, match="no replica has a good copy"):
            next(reader)
    assert "a stream record of table revisions" in trial.cluster.ctl("recover", "--accept-lost-values").stdout
    for reader in readers():
        assert sorted(item["n"]["S"] for item in reader) == ["1", "3"]
