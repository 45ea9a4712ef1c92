"""What each operation of DynamoDB does, one method an operation or a group of them; dynamodb_matrix.py calls them all.

`self.client` is boto3's, and takes and returns values as Python has them.
"""

from decimal import Decimal

from botocore.exceptions import ClientError

from tests.real.dynamodb.dynamodb_test import schema
from tests.support.processes import wait_until


class Failed(Exception):
    """What a cell found wrong."""


def demand_equal(found, wanted, what=""):
    if found != wanted:
        raise Failed(f"{what or 'found'}: {found!r} in place of {wanted!r}")


def index(name, key, sort=None, projection="ALL", **more):
    keys = [{"AttributeName": key, "KeyType": "HASH"}]
    if sort:
        keys.append({"AttributeName": sort, "KeyType": "RANGE"})
    return {"IndexName": name, "KeySchema": keys, "Projection": {"ProjectionType": projection, **more}}


class Operations:
    def __init__(self, client):
        self.client = client

    def refused(self, code, operation, **request):
        """The refusal. It must have that code."""
        try:
            answer = getattr(self.client, operation)(**request)
        except ClientError as error:
            demand_equal(error.response["Error"]["Code"], code, f"the refusal ({error})")
            return error.response
        raise Failed(f"{operation} was done, not refused: {answer}")

    def create(self, name, sort=None, **more):
        self.client.create_table(**schema(name, sort, **more))
        self.client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1})
        return name

    def get(self, table, **key):
        return self.client.get_item(TableName=table, Key=key, ConsistentRead=True).get("Item")

    def describe(self, table):
        return self.client.describe_table(TableName=table)["Table"]

    # --- tables ---

    def op_create_describe_delete_table(self):
        made = self.client.create_table(**schema("made", "N"))["TableDescription"]
        demand_equal(made["TableStatus"] in ("CREATING", "ACTIVE"), True, "its state")
        self.client.get_waiter("table_exists").wait(TableName="made", WaiterConfig={"Delay": 1})
        table = self.describe("made")
        missing = {"TableArn", "TableId", "CreationDateTime", "ItemCount", "TableSizeBytes", "ProvisionedThroughput",
                   "DeletionProtectionEnabled", "WarmThroughput", "BillingModeSummary"} - set(table)
        demand_equal(missing, set(), "not described")
        demand_equal(self.describe(table["TableArn"])["TableName"], "made", "by its ARN")
        self.client.delete_table(TableName="made")
        self.client.get_waiter("table_not_exists").wait(TableName="made", WaiterConfig={"Delay": 1})
        self.refused("ResourceNotFoundException", "describe_table", TableName="made")

    def op_list_tables(self):
        for i in range(3):
            self.create(f"listed-{i}")
        names = []
        for page in self.client.get_paginator("list_tables").paginate(PaginationConfig={"PageSize": 2}):
            names += page["TableNames"]
        demand_equal([name for name in names if name.startswith("listed-")], [f"listed-{i}" for i in range(3)])
        demand_equal(names, sorted(names), "their order")

    def op_deletion_protection(self):
        self.create("protected", DeletionProtectionEnabled=True)
        self.refused("ValidationException", "delete_table", TableName="protected")
        self.client.update_table(TableName="protected", DeletionProtectionEnabled=False)
        self.client.delete_table(TableName="protected")

    def op_update_billing(self):
        self.create("billed")
        self.client.update_table(TableName="billed", BillingMode="PROVISIONED", ProvisionedThroughput={
            "ReadCapacityUnits": 3, "WriteCapacityUnits": 4})
        wait_until("it is ACTIVE", lambda: self.describe("billed")["TableStatus"] == "ACTIVE", 30)
        throughput = self.describe("billed")["ProvisionedThroughput"]
        demand_equal((throughput["ReadCapacityUnits"], throughput["WriteCapacityUnits"]), (3, 4))

    def op_add_and_drop_an_index(self):
        self.create("grown")
        for i in range(10):
            self.client.put_item(TableName="grown", Item={"p": str(i), "g": f"g{i % 2}"})
        self.client.update_table(
            TableName="grown", AttributeDefinitions=[{"AttributeName": "g", "AttributeType": "S"}],
            GlobalSecondaryIndexUpdates=[{"Create": index("by_g", "g")}])
        wait_until("the index is ACTIVE", lambda: [
            each["IndexStatus"] for each in self.describe("grown").get("GlobalSecondaryIndexes", [])] == ["ACTIVE"], 60)
        found = self.client.query(TableName="grown", IndexName="by_g", KeyConditionExpression="g = :g",
                                  ExpressionAttributeValues={":g": "g1"})
        demand_equal(sorted(item["p"] for item in found["Items"]), ["1", "3", "5", "7", "9"])
        self.client.update_table(TableName="grown", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by_g"}}])
        wait_until("the index is gone", lambda: "GlobalSecondaryIndexes" not in self.describe("grown"), 60)

    def op_tags(self):
        self.create("tagged", Tags=[{"Key": "a", "Value": "1"}])
        arn = self.describe("tagged")["TableArn"]
        self.client.tag_resource(ResourceArn=arn, Tags=[{"Key": "b", "Value": "2"}])
        self.client.untag_resource(ResourceArn=arn, TagKeys=["a"])
        demand_equal(self.client.list_tags_of_resource(ResourceArn=arn)["Tags"], [{"Key": "b", "Value": "2"}])

    def op_time_to_live(self):
        self.create("mortal")
        on = {"AttributeName": "end", "Enabled": True}
        answer = self.client.update_time_to_live(TableName="mortal", TimeToLiveSpecification=on)
        demand_equal(answer["TimeToLiveSpecification"], on)
        demand_equal(self.client.describe_time_to_live(TableName="mortal")["TimeToLiveDescription"],
                     {"TimeToLiveStatus": "ENABLED", "AttributeName": "end"})
        self.refused("ValidationException", "update_time_to_live", TableName="mortal", TimeToLiveSpecification=on)

    def op_what_tools_probe(self):
        demand_equal("Endpoints" in self.client.describe_endpoints(), True, "endpoints")
        demand_equal(self.client.describe_limits()["TableMaxReadCapacityUnits"] > 0, True, "limits")
        backups = self.client.describe_continuous_backups(TableName="items")["ContinuousBackupsDescription"]
        demand_equal(backups["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"], "DISABLED")

    # --- single items ---

    def op_put_get_delete_item(self):
        item = {"p": "put", "n": Decimal("1.50"), "b": b"\0", "l": [{}, None, True], "ss": {"a"}}
        demand_equal(self.client.put_item(TableName="items", Item=item, ReturnValues="ALL_OLD").get("Attributes"), None)
        demand_equal(self.get("items", p="put"), item)
        changed = self.client.put_item(TableName="items", Item={"p": "put"}, ReturnValues="ALL_OLD")
        demand_equal(changed["Attributes"], item)
        gone = self.client.delete_item(TableName="items", Key={"p": "put"}, ReturnValues="ALL_OLD")
        demand_equal(gone["Attributes"], {"p": "put"})
        demand_equal(self.get("items", p="put"), None)
        self.client.delete_item(TableName="items", Key={"p": "put"})

    def op_update_item_returns(self):
        wanted = {"NONE": None, "ALL_OLD": {"p": "r", "a": 1, "b": 2}, "UPDATED_OLD": {"a": 1},
                  "ALL_NEW": {"p": "r", "a": 5, "b": 2, "c": 5}, "UPDATED_NEW": {"a": 5, "c": 5}}
        for values, attributes in wanted.items():
            self.client.put_item(TableName="items", Item={"p": "r", "a": 1, "b": 2})
            answer = self.client.update_item(TableName="items", Key={"p": "r"}, ReturnValues=values,
                                             UpdateExpression="SET a = :v, c = :v", ExpressionAttributeValues={":v": 5})
            demand_equal(answer.get("Attributes"), attributes, values)

    def op_update_item_makes_one(self):
        self.client.update_item(TableName="items", Key={"p": "made"})
        demand_equal(self.get("items", p="made"), {"p": "made"})

    def op_a_failed_condition_returns_the_item(self):
        self.client.put_item(TableName="items", Item={"p": "c", "n": 1})
        refusal = self.refused("ConditionalCheckFailedException", "delete_item", TableName="items", Key={"p": "c"},
                               ConditionExpression="n > :n", ExpressionAttributeValues={":n": 1},
                               ReturnValuesOnConditionCheckFailure="ALL_OLD")
        demand_equal(refusal["Error"]["Message"], "The conditional request failed")
        demand_equal("Item" in refusal, True, "an item")

    def op_consumed_capacity(self):
        large = {"p": "large", "x": "x" * 5000}
        put = {"TableName": "items", "Item": large, "ReturnConsumedCapacity": "TOTAL"}
        get = {"TableName": "items", "Key": {"p": "large"}, "ReturnConsumedCapacity": "TOTAL"}
        demand_equal(self.client.put_item(**put)["ConsumedCapacity"], {"TableName": "items", "CapacityUnits": 5})
        demand_equal(self.client.get_item(**get)["ConsumedCapacity"]["CapacityUnits"], 1)
        demand_equal(self.client.get_item(**get, ConsistentRead=True)["ConsumedCapacity"]["CapacityUnits"], 2)
        told = self.client.transact_write_items(TransactItems=[{"Put": {"TableName": "items", "Item": large}}],
                                                ReturnConsumedCapacity="TOTAL")
        demand_equal(told["ConsumedCapacity"][0]["CapacityUnits"], 10)

    def op_item_collection_metrics(self):
        told = self.client.put_item(TableName="ranged", Item={"p": "m", "s": 1}, ReturnItemCollectionMetrics="SIZE")
        demand_equal(told["ItemCollectionMetrics"]["ItemCollectionKey"], {"p": "m"})

    def op_older_members(self):
        self.client.put_item(TableName="items", Item={"p": "old", "n": 1})
        self.client.update_item(TableName="items", Key={"p": "old"},
                                AttributeUpdates={"n": {"Action": "ADD", "Value": 2}, "x": {"Value": "a"}},
                                Expected={"n": {"ComparisonOperator": "EQ", "AttributeValueList": [1]}})
        found = self.client.get_item(TableName="items", Key={"p": "old"}, AttributesToGet=["n", "x"])["Item"]
        demand_equal(found, {"n": 3, "x": "a"})
        self.refused("ConditionalCheckFailedException", "delete_item", TableName="items", Key={"p": "old"},
                     Expected={"n": {"Value": 1}})
        page = self.client.query(
            TableName="items", KeyConditions={"p": {"ComparisonOperator": "EQ", "AttributeValueList": ["old"]}},
            QueryFilter={"n": {"ComparisonOperator": "GT", "AttributeValueList": [3]},
                         "x": {"ComparisonOperator": "NOT_NULL"}}, ConditionalOperator="OR")
        demand_equal(page["Count"], 1)

    # --- many items ---

    def op_batches(self):
        keys = [{"p": f"batch-{i}"} for i in range(25)]
        told = self.client.batch_write_item(RequestItems={"items": [{"PutRequest": {"Item": key}} for key in keys]})
        demand_equal(told["UnprocessedItems"], {})
        found = self.client.batch_get_item(RequestItems={"items": {"Keys": [*keys, {"p": "no such"}]}})
        demand_equal(sorted(item["p"] for item in found["Responses"]["items"]), sorted(key["p"] for key in keys))
        demand_equal(found["UnprocessedKeys"], {})
        self.client.batch_write_item(RequestItems={"items": [{"DeleteRequest": {"Key": key}} for key in keys]})
        found = self.client.batch_get_item(RequestItems={"items": {"Keys": keys}})
        demand_equal(found["Responses"], {"items": []})

    def op_transactions(self):
        key = {"TableName": "items", "Key": {"p": "t"}}
        put = {"Put": {"TableName": "items", "Item": {"p": "t", "n": 1}}}
        other = {"Put": {"TableName": "ranged", "Item": {"p": "t", "s": 1}}}
        for _ in range(2):
            self.client.transact_write_items(TransactItems=[put, other], ClientRequestToken="once")
        self.refused("IdempotentParameterMismatchException", "transact_write_items", TransactItems=[put],
                     ClientRequestToken="once")
        check = {"ConditionExpression": "n = :n", "ExpressionAttributeValues": {":n": 2}}
        refusal = self.refused("TransactionCanceledException", "transact_write_items", TransactItems=[
            other, {"ConditionCheck": {**key, **check, "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}}])
        demand_equal([reason["Code"] for reason in refusal["CancellationReasons"]], ["None", "ConditionalCheckFailed"])
        demand_equal("[None, ConditionalCheckFailed]" in refusal["Error"]["Message"], True, "its message")
        refusal = self.refused("TransactionCanceledException", "transact_write_items", TransactItems=[
            {"Update": {**key, "UpdateExpression": "SET n = p + :n", "ExpressionAttributeValues": {":n": 1}}}])
        demand_equal(refusal["CancellationReasons"][0]["Code"], "ValidationError")
        found = self.client.transact_get_items(TransactItems=[
            {"Get": key}, {"Get": {**key, "Key": {"p": "no such"}}},
            {"Get": {"TableName": "ranged", "Key": {"p": "t", "s": 1}, "ProjectionExpression": "s"}}])
        demand_equal([each.get("Item") for each in found["Responses"]], [{"p": "t", "n": 1}, None, {"s": 1}])

    def op_query_in_pages(self):
        with_text = {"p": "pages", "x": "x" * 1000}
        for s in range(7):
            self.client.put_item(TableName="ranged", Item={**with_text, "s": s})
        request = {"TableName": "ranged", "KeyConditionExpression": "p = :p",
                   "ExpressionAttributeValues": {":p": "pages"}}
        for forward in (True, False):
            sizes, found = [], []
            for page in self.client.get_paginator("query").paginate(
                    **request, ScanIndexForward=forward, PaginationConfig={"PageSize": 3}):
                sizes.append(page["Count"])
                found += [int(item["s"]) for item in page["Items"]]
            demand_equal((sizes, found), ([3, 3, 1], sorted(range(7), reverse=not forward)))
        exact = self.client.query(**request, Limit=7)
        demand_equal(exact.get("LastEvaluatedKey"), {"p": "pages", "s": 6}, "where a page that is full ends")
        request["ExpressionAttributeValues"][":s"] = "y"
        filtered = self.client.query(**request, FilterExpression="x = :s", Limit=4)
        demand_equal((filtered["Count"], filtered["ScannedCount"], filtered["LastEvaluatedKey"]["s"]), (0, 4, 3))

    def op_pages_of_a_megabyte(self):
        for s in range(5):
            self.client.put_item(TableName="ranged", Item={"p": "big", "s": s, "x": "x" * 300_000})
        page = self.client.query(TableName="ranged", KeyConditionExpression="p = :p",
                                 ExpressionAttributeValues={":p": "big"}, Select="COUNT")
        demand_equal((page["Count"], "Items" in page, "LastEvaluatedKey" in page), (4, False, True))

    def op_scan_in_segments(self):
        self.create("scanned")
        for i in range(40):
            self.client.put_item(TableName="scanned", Item={"p": str(i)})
        found = []
        for segment in range(4):
            for page in self.client.get_paginator("scan").paginate(
                    TableName="scanned", Segment=segment, TotalSegments=4, PaginationConfig={"PageSize": 7}):
                found += [int(item["p"]) for item in page["Items"]]
        demand_equal(sorted(found), list(range(40)))

    def op_indexes(self):
        for s, more in enumerate(({"g": "one", "t": "b"}, {"g": "one", "t": "a"}, {"t": "c"}, {"g": "two"})):
            self.client.put_item(TableName="ranged", Item={"p": "indexed", "s": s, "x": s, **more})
        by_g = self.client.query(TableName="ranged", IndexName="by_g", KeyConditionExpression="g = :g",
                                 ExpressionAttributeValues={":g": "one"})
        demand_equal(sorted(item["s"] for item in by_g["Items"]), [0, 1])
        demand_equal(sorted(by_g["Items"][0]), ["g", "p", "s"], "what KEYS_ONLY has")
        by_t = self.client.query(TableName="ranged", IndexName="by_t", KeyConditionExpression="p = :p",
                                 ExpressionAttributeValues={":p": "indexed"}, Select="ALL_ATTRIBUTES")
        demand_equal([(item["t"], item["x"]) for item in by_t["Items"]], [("a", 1), ("b", 0), ("c", 2)])
        self.client.update_item(TableName="ranged", Key={"p": "indexed", "s": 0}, UpdateExpression="REMOVE g")
        by_g = self.client.scan(TableName="ranged", IndexName="by_g", FilterExpression="g = :g",
                                ExpressionAttributeValues={":g": "one"})
        demand_equal([item["s"] for item in by_g["Items"]], [1])

    # --- PartiQL ---

    def execute(self, statement, *parameters):
        more = {"Parameters": list(parameters)} if parameters else {}
        return self.client.execute_statement(Statement=statement, **more)["Items"]

    def op_statements(self):
        self.execute("INSERT INTO items VALUE {'p': ?, 'n': 1, 'l': [1, 'a']}", "sql")
        self.refused("DuplicateItemException", "execute_statement", Statement="INSERT INTO items VALUE {'p': 'sql'}")
        demand_equal(self.execute("SELECT n, l[1] FROM items WHERE p = 'sql'")[0]["n"], 1)
        changed = self.execute("UPDATE items SET n = n + 1 REMOVE l WHERE p = ? RETURNING ALL NEW *", "sql")
        demand_equal(changed, [{"p": "sql", "n": 2}])
        self.refused("ConditionalCheckFailedException", "execute_statement",
                     Statement="UPDATE items SET n = 1 WHERE p = 'sql' AND n = 7")
        self.execute("DELETE FROM items WHERE p = 'sql'")
        demand_equal(self.execute("SELECT * FROM items WHERE p = 'sql'"), [])

    def op_statements_in_batches(self):
        self.client.put_item(TableName="items", Item={"p": "b1"})
        told = self.client.batch_execute_statement(Statements=[
            {"Statement": "SELECT * FROM items WHERE p = 'b1'"}, {"Statement": "SELECT * FROM nothing WHERE p = 'b1'"}])
        demand_equal(told["Responses"][0]["Item"], {"p": "b1"})
        demand_equal(told["Responses"][1]["Error"]["Code"], "ResourceNotFound")

    def op_statements_in_a_transaction(self):
        self.client.execute_transaction(TransactStatements=[
            {"Statement": "INSERT INTO items VALUE {'p': 'x1'}"}, {"Statement": "INSERT INTO items VALUE {'p': 'x2'}"}])
        refusal = self.refused("TransactionCanceledException", "execute_transaction", TransactStatements=[
            {"Statement": "DELETE FROM items WHERE p = 'x2'"}, {"Statement": "INSERT INTO items VALUE {'p': 'x1'}"}])
        demand_equal([reason["Code"] != "None" for reason in refusal["CancellationReasons"]], [False, True])
        demand_equal(self.get("items", p="x2"), {"p": "x2"})
