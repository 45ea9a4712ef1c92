#!/usr/bin/env -S PYTHONPATH=. python3
"""boto3 and the AWS CLI, with everything that people do with DynamoDB, at a follower of three nodes.

The last test kills the leader again and again while counters are counted up by clients that try again: each step
counts once.
"""

import sys
import threading
from decimal import Decimal

from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, aws_cli, signed_cluster
from tests.support.processes import RealTest, main, require_programs, wait_until

try:
    import boto3
    from boto3.dynamodb.conditions import Attr, Key
    from botocore.config import Config
    from botocore.exceptions import ClientError
except ImportError:
    boto3 = None


def connect(kind, node, **config):
    """A boto3 client or resource, as `kind` says, that speaks to one node."""
    config = {"retries": {"max_attempts": 10, "mode": "standard"}, "read_timeout": 15, **config}
    return getattr(boto3, kind)(
        "dynamodb", endpoint_url=f"http://{node.addresses['dynamodb']}", region_name="us-west-2",
        aws_access_key_id=ACCESS_KEY, aws_secret_access_key=SECRET_KEY, config=Config(**config))


def schema(name, sort=None, **more):
    """What create_table wants for a table with the keys p and, of type `sort`, s."""
    keys, types = [{"AttributeName": "p", "KeyType": "HASH"}], {"p": "S", **more.pop("types", {})}
    if sort:
        keys.append({"AttributeName": "s", "KeyType": "RANGE"})
        types["s"] = sort
    return {"TableName": name, "KeySchema": keys, "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": n, "AttributeType": t} for n, t in types.items()],
            **more}


class DynamoDb(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = signed_cluster(cls.children, cls.binary)
        cls.follower = cls.cluster.others(cls.cluster.wait_settled())[0]
        cls.client = connect("client", cls.follower)
        cls.resource = connect("resource", cls.follower)

    def create(self, name, sort=None, **more):
        table = self.resource.create_table(**schema(name, sort, **more))
        table.wait_until_exists()
        return table

    def expect_refused(self, code, call, *arguments, **options):
        with self.assertRaises(ClientError) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.response["Error"]["Code"], code)
        return caught.exception.response

    def test_items_of_every_type_come_back(self):
        table = self.create("types")
        item = {"p": "ä/+ %", "n": Decimal("-12345678901234567890.123456789012345678"), "b": b"\0\xff",
                "t": True, "z": None, "l": [Decimal(1), "a", [], {}], "m": {"": "", "x.y": {"deep": [b""]}},
                "ss": {"a", "b"}, "ns": {Decimal(1), Decimal("2.5")}, "bs": {b"a", b"\0"}}
        table.put_item(Item=item)
        self.assertEqual(table.get_item(Key={"p": "ä/+ %"}, ConsistentRead=True)["Item"], item)
        self.assertNotIn("Item", table.get_item(Key={"p": "none"}))
        self.assertEqual(table.delete_item(Key={"p": "ä/+ %"}, ReturnValues="ALL_OLD")["Attributes"], item)

    def test_conditions_and_updates(self):
        table = self.create("updates")
        table.put_item(Item={"p": "a", "n": 1}, ConditionExpression=Attr("p").not_exists())
        response = self.expect_refused(
            "ConditionalCheckFailedException", table.put_item, Item={"p": "a"},
            ConditionExpression=Attr("p").not_exists(), ReturnValuesOnConditionCheckFailure="ALL_OLD")
        self.assertEqual(response["Item"], {"p": {"S": "a"}, "n": {"N": "1"}})
        changed = table.update_item(
            Key={"p": "a"}, ReturnValues="ALL_NEW", ConditionExpression="#n < :two",
            UpdateExpression="SET #n = #n + :two, l = list_append(if_not_exists(l, :none), :l) ADD c :two",
            ExpressionAttributeNames={"#n": "n"},
            ExpressionAttributeValues={":two": 2, ":none": [], ":l": ["x"]})["Attributes"]
        self.assertEqual(changed, {"p": "a", "n": 3, "l": ["x"], "c": 2})
        self.expect_refused("ValidationException", table.update_item, Key={"p": "a"},
                            UpdateExpression="SET name = :v", ExpressionAttributeValues={":v": 1})

    def test_queries_and_scans_in_pages(self):
        table = self.create("pages", "N", types={"g": "S"}, GlobalSecondaryIndexes=[{
            "IndexName": "by_g", "Projection": {"ProjectionType": "ALL"},
            "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}]}])
        with table.batch_writer() as batch:
            for i in range(250):
                batch.put_item(Item={"p": f"p{i % 2}", "s": i, "g": "g", "text": "x" * 5000})
        query = self.client.get_paginator("query")
        for index, values, wanted in (
                ({}, {":p": {"S": "p1"}}, list(range(1, 250, 2))),
                ({"IndexName": "by_g"}, {":p": {"S": "g"}}, list(range(250)))):
            for forward in (True, False):
                pages = list(query.paginate(
                    TableName="pages", KeyConditionExpression="g = :p" if index else "p = :p",
                    ExpressionAttributeValues=values, ScanIndexForward=forward, PaginationConfig={"PageSize": 90},
                    **index))
                found = [int(item["s"]["N"]) for page in pages for item in page["Items"]]
                self.assertEqual(found, wanted if forward else wanted[::-1])
        found = table.query(KeyConditionExpression=Key("p").eq("p0") & Key("s").between(10, 20),
                            FilterExpression=Attr("text").begins_with("x"),
                            ProjectionExpression="s")["Items"]
        self.assertEqual([int(item["s"]) for item in found], list(range(10, 21, 2)))
        scanned = []
        for segment in range(3):
            for page in self.client.get_paginator("scan").paginate(
                    TableName="pages", TotalSegments=3, Segment=segment, ProjectionExpression="s"):
                scanned += [int(item["s"]["N"]) for item in page["Items"]]
        self.assertEqual(sorted(scanned), list(range(250)))

    def test_an_index_is_added_and_dropped(self):
        table = self.create("indexed")
        with table.batch_writer() as batch:
            for i in range(100):
                batch.put_item(Item={"p": str(i), "k": f"k{i % 4}"})
        self.client.update_table(
            TableName="indexed", AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}],
            GlobalSecondaryIndexUpdates=[{"Create": {
                "IndexName": "by_k", "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "KEYS_ONLY"}}}])

        def status():
            indexes = self.client.describe_table(TableName="indexed")["Table"].get("GlobalSecondaryIndexes", [])
            return [index["IndexStatus"] for index in indexes]
        wait_until("the index is filled", lambda: status() == ["ACTIVE"], 60)
        self.assertEqual(table.query(IndexName="by_k", KeyConditionExpression=Key("k").eq("k1"))["Count"], 25)
        self.client.update_table(TableName="indexed",
                                 GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by_k"}}])
        wait_until("the index is gone", lambda: status() == [], 60)
        table.delete()
        table.wait_until_not_exists()

    def test_transactions(self):
        for name in ("from", "into"):
            self.create(name).put_item(Item={"p": "a", "n": 5})

        def move(amount, token):
            step = {"TableName": "from", "Key": {"p": {"S": "a"}}, "ExpressionAttributeValues": {
                ":n": {"N": str(amount)}}}
            return self.client.transact_write_items(ClientRequestToken=token, TransactItems=[
                {"Update": {**step, "UpdateExpression": "SET n = n - :n", "ConditionExpression": "n >= :n"}},
                {"Update": {**step, "TableName": "into", "UpdateExpression": "ADD n :n"}}])
        move(3, "one")
        move(3, "one")
        response = self.expect_refused("TransactionCanceledException", move, 3, "two")
        self.assertEqual([reason["Code"] for reason in response["CancellationReasons"]],
                         ["ConditionalCheckFailed", "None"])
        self.expect_refused("IdempotentParameterMismatchException", move, 1, "one")
        read = self.client.transact_get_items(TransactItems=[
            {"Get": {"TableName": name, "Key": {"p": {"S": "a"}}}} for name in ("from", "into")])
        self.assertEqual([item["Item"]["n"]["N"] for item in read["Responses"]], ["2", "8"])

    def test_settings_that_tools_ask_for(self):
        self.create("settings", Tags=[{"Key": "team", "Value": "a"}])
        arn = self.client.describe_table(TableName="settings")["Table"]["TableArn"]
        self.assertEqual(self.client.list_tags_of_resource(ResourceArn=arn)["Tags"], [{"Key": "team", "Value": "a"}])
        ttl = {"AttributeName": "expires", "Enabled": True}
        self.client.update_time_to_live(TableName="settings", TimeToLiveSpecification=ttl)
        self.assertEqual(self.client.describe_time_to_live(TableName="settings")["TimeToLiveDescription"],
                         {"TimeToLiveStatus": "ENABLED", "AttributeName": "expires"})
        self.client.describe_continuous_backups(TableName=arn)
        self.client.describe_limits()
        self.client.describe_endpoints()
        self.assertIn("settings", self.client.list_tables()["TableNames"])
        self.expect_refused("ResourceNotFoundException", self.client.describe_table, TableName="no-such-table")

    def test_the_command_line(self):
        def aws(*arguments):
            return aws_cli(self.children.folder, self.follower.addresses["dynamodb"], "dynamodb", *arguments).stdout
        aws("create-table", "--table-name", "shell", "--attribute-definitions", "AttributeName=p,AttributeType=S",
            "--key-schema", "AttributeName=p,KeyType=HASH", "--provisioned-throughput",
            "ReadCapacityUnits=1,WriteCapacityUnits=1")
        aws("wait", "table-exists", "--table-name", "shell")
        item = self.children.write("item.json", '{"p": {"S": "é"}, "n": {"N": "1e3"}}')
        aws("put-item", "--table-name", "shell", "--item", f"file://{item}")
        self.assertIn('"Count": 1', aws("scan", "--table-name", "shell"))
        self.assertIn('"1000"', aws("get-item", "--table-name", "shell", "--key", '{"p": {"S": "é"}}'))

    def test_strangers_are_refused(self):
        stranger = boto3.client(
            "dynamodb", endpoint_url=f"http://{self.follower.addresses['dynamodb']}", region_name=REGION,
            aws_access_key_id=ACCESS_KEY, aws_secret_access_key="guess")
        self.expect_refused("InvalidSignatureException", stranger.list_tables)

    def test_zz_every_step_of_a_counter_counts_once_while_leaders_die(self):
        self.create("counters", "N")
        done, failures, is_over = [0, 0], [], threading.Event()

        def count(number):
            client = connect("client", self.cluster.nodes[number], connect_timeout=1, read_timeout=10)
            while not is_over.is_set():
                try:
                    client.update_item(
                        TableName="counters", Key={"p": {"S": "c"}, "s": {"N": str(number % 2)}},
                        UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": {"N": "1"}})
                    done[number] += 1
                except Exception as error:  # pylint: disable=broad-except
                    failures.append(repr(error))
                    return
        writers = [threading.Thread(target=count, args=(number,)) for number in range(2)]
        for writer in writers:
            writer.start()
        for _ in range(4):
            leader = self.cluster.wait_settled()
            self.cluster.kill(leader)
            self.cluster.start_node(leader)
            self.cluster.wait_served(leader)
            before = list(done)
            wait_until("both go on counting",
                       lambda at=before: failures or all(now > then + 20 for now, then in zip(done, at)), 90)
        is_over.set()
        for writer in writers:
            writer.join()
        self.assertEqual(failures, [])
        items = connect("resource", self.follower).Table("counters").scan(ConsistentRead=True)["Items"]
        self.assertEqual([int(item["n"]) for item in sorted(items, key=lambda item: item["s"])], done)


if __name__ == "__main__":
    if boto3 is None:
        print("boto3 is not installed")
        sys.exit(77)
    require_programs("aws")
    main()
