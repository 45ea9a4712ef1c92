#!/usr/bin/env -S PYTHONPATH=. python3
"""Access to tables, as boto3 finds it at three nodes: callers x policies x calls.

usage: dynamodb_access_test.py KEELSON-PROGRAM
"""

from tests.real.access.access_story import AccessStory, outcome, policy
from tests.support.clients import REGION
from tests.support.processes import main, wait_until

ORDERS = f"arn:aws:dynamodb:{REGION}:000000000000:table/orders"
KEY = {"id": {"S": "a"}}
DENIED = "AccessDeniedException"
BOTH = ("orders", "secrets")

CALLS = {
    "get": ("get_item", {"TableName": "orders", "Key": KEY}),
    "put": ("put_item", {"TableName": "orders", "Item": KEY}),
    "other": ("get_item", {"TableName": "secrets", "Key": KEY}),
    "index": ("scan", {"TableName": "orders", "IndexName": "by_id"}),
    "batch": ("batch_write_item", {"RequestItems": {name: [{"PutRequest": {"Item": KEY}}] for name in BOTH}}),
    "transact": ("transact_write_items",
                 {"TransactItems": [{"Put": {"TableName": name, "Item": KEY}} for name in BOTH]}),
    "select": ("execute_statement", {"Statement": "SELECT * FROM orders"}),
    "update": ("batch_execute_statement", {"Statements": [{"Statement": "UPDATE orders SET v = 1 WHERE id = 'a'"}]}),
    "list": ("list_tables", {}),
}
EVERYTHING = " ".join([*CALLS, "stream"])


def rule(effect, actions, resource="*", **more):
    return {"Effect": effect, "Action": [f"dynamodb:{name}" for name in actions.split()], "Resource": resource, **more}


ALL = rule("Allow", "*")
# The statements of each policy, and the calls that they allow.
POLICIES = {
    "all": ([ALL], EVERYTHING),
    "s3-only": ([{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}], ""),
    "read-only": ([rule("Allow", "Get* Scan List* PartiQLSelect")], "get other index select list stream"),
    "puts": ([rule("Allow", "PutItem")], "put transact"),
    "one-table": ([rule("Allow", "*", ORDERS)], "get put select update"),
    "indexes": ([rule("Allow", "*", ORDERS + "/index/*")], "index"),
    "streams": ([rule("Allow", "*", ORDERS + "/stream/*")], "stream"),
    "no-secrets": ([ALL, rule("Deny", "*", "arn:aws:dynamodb:*:*:table/secrets")],
                   "get put index select update list stream"),
    "from-here": ([rule("Allow", "*", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}})], EVERYTHING),
    "tls-only": ([ALL, rule("Deny", "*", Condition={"Bool": {"aws:SecureTransport": "false"}})], ""),
}


class TableAccess(AccessStory):
    def session(self, caller, *statements):
        limit = {"Policy": policy(*statements)} if statements else {}
        given = self.client(caller, "sts").assume_role(
            RoleArn="arn:aws:iam::000000000000:role/any", RoleSessionName="job", **limit)["Credentials"]
        return given["AccessKeyId"], given["SecretAccessKey"], given["SessionToken"]

    def allowed(self, caller, refusal=DENIED):
        """Returns the calls that succeed. All others must fail with `refusal`."""
        tables = self.client(caller, "dynamodb")
        found = {name: outcome(getattr(tables, call), **arguments) for name, (call, arguments) in CALLS.items()}
        found["stream"] = outcome(self.client(caller, "dynamodbstreams").get_records, ShardIterator=self.iterator)
        self.assertLessEqual(set(found.values()), {200, refusal}, found)
        return " ".join(name for name, status in found.items() if status == 200)

    def test_1_root_may_do_everything_and_anonymous_callers_nothing(self):
        schema = [{"AttributeName": "id", "KeyType": "HASH"}]
        for name in BOTH:
            self.client("root", "dynamodb").create_table(
                TableName=name, BillingMode="PAY_PER_REQUEST", KeySchema=schema,
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
                GlobalSecondaryIndexes=[
                    {"IndexName": "by_id", "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}])
        streams = self.client("root", "dynamodbstreams")
        arn = streams.list_streams(TableName="orders")["Streams"][0]["StreamArn"]
        shard = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"][0]["ShardId"]
        type(self).iterator = streams.get_shard_iterator(
            StreamArn=arn, ShardId=shard, ShardIteratorType="LATEST")["ShardIterator"]
        self.assertEqual(self.allowed("root"), EVERYTHING)
        self.assertEqual(self.allowed("everyone", "MissingAuthenticationTokenException"), "")

    def test_2_users_and_sessions_under_each_policy(self):
        for name, (statements, expected) in POLICIES.items():
            user = self.user(name, *statements)
            callers = {"user": user, "the user's session that asks for everything": self.session(user, ALL),
                       "root's session with the policy": self.session("root", *statements)}
            for kind, caller in callers.items():
                self.assertEqual(self.allowed(caller), expected, f"{name}: {kind}")

    def test_3_a_refused_batch_or_transaction_writes_nothing(self):
        root = self.client("root", "dynamodb")
        root.delete_item(TableName="orders", Key=KEY)
        limited = self.client(self.session("root", rule("Allow", "*", ORDERS)), "dynamodb")
        for call, arguments in (CALLS["batch"], CALLS["transact"]):
            self.assertEqual(outcome(getattr(limited, call), **arguments), DENIED)
        self.assertEqual(root.scan(TableName="orders")["Items"], [])

    def test_4_a_session_needs_its_token_and_ends_with_its_user(self):
        session = self.session(self.user("leaving", ALL))
        unknown = "UnrecognizedClientException"
        self.assertEqual(self.allowed(session), EVERYTHING)
        self.assertEqual(self.allowed((*session[:2], "another token"), unknown), "")
        self.ctl("disable", "leaving")
        wait_until("the session has ended", lambda: self.allowed(session, unknown) == "", 30)


if __name__ == "__main__":
    main()
