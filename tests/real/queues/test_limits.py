"""The limits of DynamoDB, SQS and SNS, against the figures that AWS documents.

A request at a limit must work on three real nodes. One beyond it must be refused.
"""

import itertools
import json

import pytest
from botocore.exceptions import ClientError

from tests.support.clients import REGION, boto

CLUSTER_FLAGS = ("--groups", "3")
KIB = 1024
NAMES = (f"name{number}" for number in itertools.count())
BOTH_IMAGES = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


def text(size):
    return {"S": "x" * size}


def table(db, indexes=0, **more):
    key = [{"AttributeName": "p", "KeyType": "HASH"}]
    if indexes:
        more["GlobalSecondaryIndexes"] = [
            {"IndexName": next(NAMES), "KeySchema": key, "Projection": {"ProjectionType": "ALL"}}
            for _ in range(indexes)]
    return db.create_table(TableName=next(NAMES), BillingMode="PAY_PER_REQUEST", KeySchema=key,
                           AttributeDefinitions=[{"AttributeName": "p", "AttributeType": "S"}],
                           **more)["TableDescription"]["TableName"]


def put(db, value, **more):
    db.put_item(TableName=table(db, **more), Item={"p": text(1), "v": value})


def nested(levels):
    return text(1) if levels == 1 else {"L": [nested(levels - 1)]}


def update_deep(db, levels):
    name = table(db)
    db.put_item(TableName=name, Item={"p": text(1), "v": {"M": {}}})
    db.update_item(TableName=name, Key={"p": text(1)}, UpdateExpression="SET v.w = :w",
                   ExpressionAttributeValues={":w": nested(levels - 1)})


def insert_deep(db, levels):
    db.execute_statement(Statement=f"INSERT INTO {table(db)} VALUE {{'p': 'x', 'v': [?]}}",
                         Parameters=[nested(levels - 1)])


def transact(db, items, size, **more):
    """Writes the items, and replaces them."""
    name = table(db, **more)
    for letter in "ab":
        db.transact_write_items(TransactItems=[
            {"Put": {"TableName": name, "Item": {"p": {"S": str(i)}, "v": {"S": letter * size}}}}
            for i in range(items)])


def keys(count):
    return [{"p": {"S": str(i)}} for i in range(count)]


def scan(db, expression, values):
    db.scan(TableName=table(db), FilterExpression=expression,
            ExpressionAttributeValues={name: text(1) for name in values})


def tags(count):
    return [{"Key": str(i), "Value": ""} for i in range(count)]


def queue(sqs, name=None, **attributes):
    return sqs.create_queue(QueueName=name or next(NAMES), Attributes=attributes)["QueueUrl"]


def send(sqs, body="x", **more):
    sqs.send_message(QueueUrl=queue(sqs), MessageBody=body, **more)


def attributes(count, value="1"):
    return {f"a{i}": {"DataType": "Number", "StringValue": value} for i in range(count)}


def topic(sns, name=None, **settings):
    return sns.create_topic(Name=name or next(NAMES), Attributes=settings)["TopicArn"]


def queue_arn(name):
    return f"arn:aws:sqs:{REGION}:000000000000:{name}"


def padded(document, size):
    return json.dumps(document).ljust(size)


POLICY = {"Statement": {"Effect": "Allow", "Principal": "*", "Action": "sns:Publish", "Resource": "*"}}

# The service, what is limited, the most that AWS allows, and a request with that amount.
LIMITS = [
    ("dynamodb", "item bytes", 400 * KIB, lambda c, n: put(c, text(n - 3))),
    ("dynamodb", "item bytes with all indexes and a stream", 400 * KIB,
     lambda c, n: put(c, text(n - 3), indexes=20, StreamSpecification=BOTH_IMAGES)),
    ("dynamodb", "key bytes", 2048, lambda c, n: c.put_item(TableName=table(c), Item={"p": text(n)})),
    ("dynamodb", "digits", 38, lambda c, n: put(c, {"N": "1" * n})),
    ("dynamodb", "levels in a put", 32, lambda c, n: put(c, nested(n))),
    ("dynamodb", "levels in an update", 32, update_deep),
    ("dynamodb", "levels in an insert", 32, insert_deep),
    ("dynamodb", "global indexes", 20, lambda c, n: table(c, indexes=n)),
    ("dynamodb", "tags", 50, lambda c, n: table(c, Tags=tags(n))),
    ("dynamodb", "transaction items", 100, lambda c, n: transact(c, n, 1)),
    ("dynamodb", "transaction of large items with a stream", 10,
     lambda c, n: transact(c, n, 399 * KIB, StreamSpecification=BOTH_IMAGES)),
    ("dynamodb", "transaction of large items with indexes", 10, lambda c, n: transact(c, n, 399 * KIB, indexes=2)),
    ("dynamodb", "batch reads", 100, lambda c, n: c.batch_get_item(RequestItems={table(c): {"Keys": keys(n)}})),
    ("dynamodb", "batch writes", 25,
     lambda c, n: c.batch_write_item(RequestItems={table(c): [{"PutRequest": {"Item": k}} for k in keys(n)]})),
    ("dynamodb", "expression bytes", 4096, lambda c, n: scan(c, "v = :v".ljust(n), [":v"])),
    ("dynamodb", "operands of IN", 100, lambda c, n: scan(c, f"v IN ({','.join([':v'] * n)})", [":v"])),
    ("dynamodb", "statement characters", 8192,
     lambda c, n: c.execute_statement(Statement=f"SELECT * FROM {table(c)}".ljust(n))),
    ("sqs", "name", 80, lambda c, n: queue(c, "q" * n)),
    ("sqs", "message bytes", 1024 * KIB, lambda c, n: send(c, "\t" * n)),
    ("sqs", "attributes", 10, lambda c, n: send(c, MessageAttributes=attributes(n))),
    ("sqs", "significant digits", 38, lambda c, n: send(c, MessageAttributes=attributes(1, "1" * n + "000"))),
    ("sqs", "group id", 128, lambda c, n: send(c, MessageGroupId="g" * n)),
    ("sqs", "delay", 900, lambda c, n: send(c, DelaySeconds=n)),
    ("sqs", "batch entries", 10, lambda c, n: c.send_message_batch(
        QueueUrl=queue(c), Entries=[{"Id": str(i), "MessageBody": "x" * 100 * KIB} for i in range(n)])),
    ("sqs", "messages received", 10, lambda c, n: c.receive_message(QueueUrl=queue(c), MaxNumberOfMessages=n)),
    ("sqs", "visibility", 43_200, lambda c, n: queue(c, VisibilityTimeout=str(n))),
    ("sqs", "retention", 1_209_600, lambda c, n: queue(c, MessageRetentionPeriod=str(n))),
    ("sqs", "long poll", 20, lambda c, n: queue(c, ReceiveMessageWaitTimeSeconds=str(n))),
    ("sqs", "tags", 50, lambda c, n: c.tag_queue(QueueUrl=queue(c), Tags={str(i): "" for i in range(n)})),
    ("sns", "name", 256, lambda c, n: topic(c, "t" * n)),
    ("sns", "display name", 100, lambda c, n: topic(c, DisplayName="ä" * n)),
    ("sns", "policy bytes", 30 * KIB, lambda c, n: topic(c, Policy=padded(POLICY, n))),
    ("sns", "tags", 50, lambda c, n: c.tag_resource(ResourceArn=topic(c), Tags=tags(n))),
    ("sns", "subject", 100, lambda c, n: c.publish(TopicArn=topic(c), Message="x", Subject="s" * n)),
    ("sns", "message bytes", 256 * KIB, lambda c, n: c.publish(TopicArn=topic(c), Message="x" * n)),
    ("sns", "message bytes of a large topic", 1024 * KIB,
     lambda c, n: c.publish(TopicArn=topic(c, MaximumMessageSize="1048576"), Message="x" * n)),
    ("sns", "batch entries", 10, lambda c, n: c.publish_batch(TopicArn=topic(c), PublishBatchRequestEntries=[
        {"Id": str(i), "Message": "x", "MessageAttributes": attributes(20)} for i in range(n)])),
    ("sns", "filter bytes", 256 * KIB, lambda c, n: c.subscribe(
        TopicArn=topic(c), Protocol="sqs", Endpoint=queue_arn("q"),
        Attributes={"FilterPolicy": padded({"a": [1]}, n)})),
]


@pytest.mark.parametrize("service, what, most, ask", LIMITS, ids=[f"{row[0]} {row[1]}" for row in LIMITS])
def test_limit(cluster, service, what, most, ask):
    client = boto(service, cluster.nodes[0].addresses["s3"])
    ask(client, most)
    with pytest.raises(ClientError) as refused:
        ask(client, most + 1)
    assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 400, what


@pytest.mark.parametrize("suffix", ["", ".fifo"])
def test_fan_out_is_not_limited(cluster, suffix):
    sqs, sns = (boto(service, node.addresses["s3"]) for service, node in zip(("sqs", "sns"), cluster.nodes))
    arn = topic(sns, "wide" + suffix, FifoTopic=str(bool(suffix)))
    names = [f"wide{i}{suffix}" for i in range(120)]
    for name in names:
        queue(sqs, name, FifoQueue=str(bool(suffix)))
        sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=queue_arn(name))
    for method, asked in (("list_subscriptions_by_topic", {"TopicArn": arn}), ("list_subscriptions", {})):
        pages = sns.get_paginator(method).paginate(**asked)
        listed = [each["Endpoint"] for each in pages.search("Subscriptions[]") if each["TopicArn"] == arn]
        assert sorted(listed) == sorted(map(queue_arn, names))
    order = {"MessageGroupId": "g", "MessageDeduplicationId": "1"} if suffix else {}
    sns.publish(TopicArn=arn, Message="x" * 150 * KIB, **order)
    for name in names:
        [message] = sqs.receive_message(QueueUrl=name, MaxNumberOfMessages=10, WaitTimeSeconds=20)["Messages"]
        assert len(json.loads(message["Body"])["Message"]) == 150 * KIB
