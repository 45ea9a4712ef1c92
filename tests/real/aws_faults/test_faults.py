"""`keelson dev --aws-faults`: each fault has its effect on a real SDK, and keeps to what AWS promises."""

import http.client
import json
import re
import time
import urllib.parse
import xml.etree.ElementTree

import pytest

from tests.support import commands
from tests.support.clients import boto
from tests.support.processes import Children, Threads, wait_until

botocore_errors = pytest.importorskip("botocore.exceptions")
ERRORS = (botocore_errors.ClientError, botocore_errors.BotoCoreError)
KEYS = [f"k {n}&" for n in range(5)]


class Aws:
    """One node with a bucket, a table and two queues. Clients try once; those of `true` meet no fault."""

    def __init__(self, children, programs, faults, seed):
        self.children = children
        children.start("dev", [str(programs / "keelson"), "dev", "--nodes", "1", "--json", "--aws-faults",
                               "--aws-seed", str(seed), "--aws-only", faults])
        wait_until("the addresses", lambda: re.search(r'(?m)^\{"nodes".*\n', children.log_of("dev")), 60)
        self.node = json.loads(re.search(r'(?m)^\{"nodes".*', children.log_of("dev"))[0])["nodes"][0]
        wait_until("a leader", lambda: self.request("GET", "/", address="without_faults")[0] == 200, 60)
        self.true("s3").create_bucket(Bucket="bucket")
        index = {"IndexName": "by_v", "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
                 "Projection": {"ProjectionType": "KEYS_ONLY"}}
        self.true("dynamodb").create_table(
            TableName="table", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "v")],
            GlobalSecondaryIndexes=[index])
        queues = self.true("sqs")
        self.queue = queues.create_queue(QueueName="queue")["QueueUrl"]
        self.fifo = queues.create_queue(
            QueueName="queue.fifo", Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true"})["QueueUrl"]

    def client(self, service):
        return boto(service, self.node["shared"], retries={"total_max_attempts": 1}, read_timeout=2)

    def true(self, service):
        return boto(service, self.node["without_faults"])

    def request(self, method, target, body=None, headers=(), address="shared"):
        connection = http.client.HTTPConnection(self.node[address], timeout=30)
        try:
            connection.request(method, target, body, dict(headers))
            reply = connection.getresponse()
            return reply.status, reply.read()
        finally:
            connection.close()

    def form(self, **parameters):
        status, body = self.request("POST", "/", urllib.parse.urlencode(parameters),
                                    {"Content-Type": "application/x-www-form-urlencoded"})
        return status, xml.etree.ElementTree.fromstring(body)

    def keys(self):
        return [each["Key"] for each in self.true("s3").list_objects_v2(Bucket="bucket").get("Contents", [])]

    def fill(self):
        client = self.true("s3")
        for key in KEYS:
            client.put_object(Bucket="bucket", Key=key, Body=b"0123456789")

    def drain(self, queue):
        client, bodies = self.true("sqs"), []
        while messages := client.receive_message(QueueUrl=queue, MaxNumberOfMessages=10).get("Messages"):
            for message in messages:
                bodies.append(message["Body"])
                client.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        return bodies

    def logged(self):
        return re.findall(r"request \d+: .*", self.children.log_of("dev"))

    def fault_of(self, key):
        """The line about the fault that has struck a request for the object."""
        def lines():
            return [line for line in self.logged() if f" bucket/{key}: " in line]
        wait_until("the fault's line", lines, 60)
        return lines()[0]


@pytest.fixture(name="start")
def start_aws(programs):
    started = []

    def start(faults, seed=1):
        started.append(Children())
        return Aws(started[-1], programs, faults, seed)
    yield start
    for children in started:
        children.stop()


def until(attempt):
    """Returns the first result of attempt(0), attempt(1), ... that is true."""
    deadline = time.monotonic() + 240
    for number in range(600):
        if result := attempt(number):
            return result
        if time.monotonic() > deadline:
            break
    raise AssertionError("the fault never had this effect")


def error_of(call, **arguments):
    try:
        call(**arguments)
    except ERRORS as error:
        return error
    return None


def item(name, value="v"):
    return {"id": {"S": str(name)}, "v": {"S": str(value)}}


def key_of(name):
    return {"id": {"S": str(name)}}


def test_a_refused_request_does_nothing_and_a_third_try_succeeds(start):
    aws = start("refused")
    s3, dynamodb, sqs, sns = map(aws.client, ["s3", "dynamodb", "sqs", "sns"])
    key = until(lambda n: error_of(s3.put_object, Bucket="bucket", Key=f"k{n}") and f"k{n}")
    assert key not in aws.keys()
    errors = [until(lambda _: error_of(call)) for call in (dynamodb.list_tables, sqs.list_queues, sns.list_topics)]
    assert all(re.search("Internal|Throttl|Unavailable", error.response["Error"]["Code"]) for error in errors)
    statuses = "".join("." if aws.request("GET", "/bucket")[0] == 200 else "x" for _ in range(100))
    assert "xxx" not in statuses


def test_an_outage_lasts_and_spares_other_services(start):
    aws = start("outage", seed=148)  # Outages are rare. With this seed, the first listing meets one of 5 s.
    assert [aws.request("GET", "/bucket")[0] for _ in range(4)] == [503] * 4
    assert aws.form(Action="ListQueues")[0] == 200
    wait_until("the end", lambda: aws.request("GET", "/bucket")[0] == 200, 30, pause=0.2)


def test_an_unconfirmed_write_has_happened_and_its_retry_acts_again(start):
    aws = start("unconfirmed")
    s3 = aws.client("s3")
    key = until(lambda n: error_of(s3.put_object, Bucket="bucket", Key=f"k{n}") and f"k{n}")
    assert key in aws.keys()
    retrying = boto("dynamodb", aws.node["shared"], read_timeout=2)

    def adds_twice(n):
        return retrying.update_item(TableName="table", Key=key_of(n), UpdateExpression="ADD n :one",
                                    ReturnValues="ALL_NEW",
                                    ExpressionAttributeValues={":one": {"N": "1"}})["Attributes"]["n"]["N"] != "1"
    until(adds_twice)


def test_a_late_write_happens_after_the_client_has_given_up(start):
    aws = start("late", seed=2)
    s3 = aws.client("s3")
    key = until(lambda n: error_of(s3.put_object, Bucket="bucket", Key=f"k{n}") and
                "10 s" not in aws.fault_of(f"k{n}") and f"k{n}")
    wait_until("the write", lambda: any(f"bucket/{key} is carried out now: 200" in line for line in aws.logged()), 60)
    assert key in aws.keys()


def test_a_late_write_can_undo_a_newer_one(start):
    aws = start("late")

    def is_undone(n):
        key = f"k{n}"
        error = error_of(s3.put_object, Bucket="bucket", Key=key, Body=b"old")
        if not error or "after a newer write" not in aws.fault_of(key):
            return False
        is_confirmed = not error_of(s3.put_object, Bucket="bucket", Key=key, Body=b"new")
        return is_confirmed and aws.request("GET", f"/bucket/{key}") == (200, b"old")
    s3 = aws.client("s3")
    until(is_undone)


def test_a_copy_fails_inside_a_200(start):
    aws = start("error_in_200")
    aws.fill()

    def fails(n):
        status, body = aws.request("PUT", f"/bucket/z{n}", headers={"x-amz-copy-source": "/bucket/k%200%26"})
        assert status == 200 and (b"<Error>" in body) == (f"z{n}" not in aws.keys())
        return b"InternalError" in body
    until(fails)
    assert re.search(r"error_in_200 CopyObject bucket/k 0& to bucket/z\d+: .*nothing was copied", aws.logged()[0])


def test_a_batch_of_deletes_says_which_keys_remain(start):
    aws = start("partial_batch")
    s3 = aws.client("s3")

    def fails_in_part(_):
        aws.fill()
        reply = s3.delete_objects(Bucket="bucket", Delete={"Objects": [{"Key": key} for key in KEYS]})
        assert [each["Key"] for each in reply.get("Errors", [])] == aws.keys()
        return reply.get("Errors") and reply.get("Deleted")
    until(fails_in_part)


def test_batches_of_dynamodb_return_what_they_have_left(start):
    aws = start("partial_batch")
    dynamodb, true = aws.client("dynamodb"), aws.true("dynamodb")

    def writes_in_part(n):
        items = [item(f"{n}.{i}") for i in range(4)]
        reply = dynamodb.batch_write_item(RequestItems={"table": [{"PutRequest": {"Item": each}} for each in items]})
        left = [each["PutRequest"]["Item"] for each in reply["UnprocessedItems"].get("table", [])]
        written = true.scan(TableName="table")["Items"]
        assert left == [each for each in items if each not in written] and len(left) < 4
        return left

    def reads_in_part(_):
        asked = {"Keys": [{"id": each["id"]} for each in true.scan(TableName="table")["Items"][:50]],
                 "ConsistentRead": True}
        reply = dynamodb.batch_get_item(RequestItems={"table": asked})
        left = reply["UnprocessedKeys"].get("table", {"Keys": [], "ConsistentRead": True})
        assert left["ConsistentRead"] and len(left["Keys"]) + len(reply["Responses"]["table"]) == len(asked["Keys"])
        return left["Keys"]
    until(writes_in_part)
    dynamodb.put_item(TableName="table", Item=item("more"))
    until(reads_in_part)
    twice = {"table": [{"PutRequest": {"Item": item(1, value)}} for value in "ab"]}
    assert all(error_of(dynamodb.batch_write_item, RequestItems=twice) for _ in range(20))


def test_batches_of_messages_fail_in_part_and_a_fifo_batch_only_at_its_end(start):
    aws = start("partial_batch")
    sqs, sns = aws.client("sqs"), aws.client("sns")
    topic = sns.create_topic(Name="topic")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint="arn:aws:sqs:us-east-1:000000000000:queue",
                  Attributes={"RawMessageDelivery": "true"})

    def ids(reply, name):
        return [each["Id"] for each in reply.get(name, [])]

    def sends(n):
        names = [f"{n}-{i}" for i in range(5)]
        reply = sqs.send_message_batch(
            QueueUrl=aws.fifo, Entries=[{"Id": name, "MessageBody": name, "MessageGroupId": "g"} for name in names])
        sent = aws.drain(aws.fifo)
        assert sent == ids(reply, "Successful") and sent + ids(reply, "Failed") == names
        return sent and ids(reply, "Failed")

    def publishes(_):
        reply = sns.publish_batch(TopicArn=topic, PublishBatchRequestEntries=[{"Id": x, "Message": x} for x in "abc"])
        sent = sorted(aws.drain(aws.queue))
        assert sent == ids(reply, "Successful") and sorted(sent + ids(reply, "Failed")) == list("abc")
        return sent and ids(reply, "Failed")

    def sends_a_form(_):
        entries = {f"SendMessageBatchRequestEntry.{i}.{name}": f"m{i}"
                   for i in (1, 2) for name in ("Id", "MessageBody")}
        _, reply = aws.form(Action="SendMessageBatch", QueueUrl=aws.queue, **entries)
        failed = [each.text for each in reply.findall(".//{*}BatchResultErrorEntry/{*}Id")]
        assert sorted(aws.drain(aws.queue) + failed) == ["m1", "m2"]
        return failed
    for attempt in (sends, publishes, sends_a_form):
        until(attempt)


def test_short_pages_add_up_to_the_whole_listing(start):
    aws = start("short_page")
    aws.fill()
    s3, dynamodb = aws.client("s3"), aws.client("dynamodb")
    for key in KEYS:
        dynamodb.put_item(TableName="table", Item=item(key))

    def pages(client, operation, member, **arguments):
        found = [page.get(member, []) for page in client.get_paginator(operation).paginate(**arguments)]
        assert sorted(each.get("Key") or each["id"]["S"] for page in found for each in page) == KEYS
        return found
    until(lambda _: [] in pages(s3, "list_objects_v2", "Contents", Bucket="bucket"))
    until(lambda _: len(pages(s3, "list_objects", "Contents", Bucket="bucket")) > 1)
    until(lambda _: len(pages(s3, "list_object_versions", "Versions", Bucket="bucket")) > 1)
    until(lambda _: len(pages(dynamodb, "scan", "Items", TableName="table")) > 1)
    until(lambda _: pages(dynamodb, "scan", "Items", TableName="table")[-1] == [])


def test_a_short_poll_may_miss_a_message_and_a_long_poll_does_not(start):
    aws = start("short_page")
    sqs = aws.client("sqs")
    sqs.send_message(QueueUrl=aws.queue, MessageBody="m")
    assert all(sqs.receive_message(QueueUrl=aws.queue, VisibilityTimeout=0, WaitTimeSeconds=20).get("Messages")
               for _ in range(20))
    until(lambda _: not sqs.receive_message(QueueUrl=aws.queue, VisibilityTimeout=0).get("Messages"))
    assert aws.drain(aws.queue) == ["m"]


def test_lists_of_resources_have_short_pages_too(start):
    aws = start("short_page")
    sns = aws.true("sns")
    for name in ("one", "two"):
        aws.true("s3").create_bucket(Bucket=name)
        topic = sns.create_topic(Name=f"{name}.fifo", Attributes={"FifoTopic": "true"})["TopicArn"]
        for queue in ("queue", "queue.fifo"):
            sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=f"arn:aws:sqs:us-east-1:000000000000:{queue}")

    def is_split(service, operation, member, **arguments):
        def pages(client):
            return [[str(each).split("/")[-1] for each in page[member]]
                    for page in client.get_paginator(operation).paginate(**arguments)]
        client, [whole] = aws.client(service), pages(aws.true(service))
        assert sum(until(lambda _: len(found := pages(client)) > 1 and found), []) == whole
    is_split("sqs", "list_queues", "QueueUrls", PaginationConfig={"PageSize": 100})
    is_split("sns", "list_topics", "Topics")
    is_split("sns", "list_subscriptions", "Subscriptions")
    is_split("sns", "list_subscriptions_by_topic", "Subscriptions", TopicArn=topic)

    def buckets(token=""):
        page = xml.etree.ElementTree.fromstring(aws.request("GET", f"/?max-buckets=100{token}")[1])
        more = page.findtext("{*}ContinuationToken")
        rest = buckets(f"&continuation-token={urllib.parse.quote(more)}") if more else []
        return [[each.text for each in page.findall(".//{*}Name")], *rest]
    assert sum(until(lambda _: len(found := buckets()) > 1 and found), []) == ["bucket", "one", "two"]


def test_a_body_is_cut_and_never_looks_whole(start):
    aws = start("cut_body")
    aws.fill()

    def error(_):
        try:
            assert aws.request("GET", "/bucket/k%200%26") == (200, b"0123456789")
        except (ConnectionError, http.client.IncompleteRead) as raised:
            return raised
        return None
    until(lambda n: isinstance(error(n), ConnectionError))
    until(lambda n: isinstance(error(n), http.client.IncompleteRead))
    assert aws.client("s3").head_object(Bucket="bucket", Key=KEYS[0])["ContentLength"] == 10


def test_a_conflict_needs_another_write_under_way(start):
    aws = start("conflict")
    statuses, codes = set(), set()
    dynamodb = aws.client("dynamodb")

    def put(*_):
        for _ in range(30):
            statuses.add(aws.request("PUT", "/bucket/k", b"x" * 100_000, {"If-None-Match": "*"})[0])

    def transact(*_):
        for n in range(30):
            error = error_of(dynamodb.transact_write_items,
                             TransactItems=[{"Put": {"TableName": "table", "Item": item(1, n)}}])
            codes.update(each["Code"] for each in (error.response["CancellationReasons"] if error else []))

    put()
    transact()
    assert statuses == {200, 412} and not codes

    def race(_):
        with Threads([put, transact] * 3):
            pass
        return 409 in statuses and "TransactionConflict" in codes
    until(race)
    assert any("conflict TransactWriteItems" in line for line in aws.logged())


def test_only_reads_that_are_not_consistent_are_old(start):
    aws = start("old_read")
    dynamodb, sqs = aws.client("dynamodb"), aws.client("sqs")

    def read_after_writes(n):
        dynamodb.put_item(TableName="table", Item=item(n, "old"))
        dynamodb.put_item(TableName="table", Item=item(n, "new"))
        assert dynamodb.get_item(TableName="table", Key=key_of(n), ConsistentRead=True)["Item"] == item(n, "new")
        found = dynamodb.get_item(TableName="table", Key=key_of(n), ProjectionExpression="v").get("Item")
        assert found in (None, {"v": {"S": "old"}}, {"v": {"S": "new"}})
        return found

    def index_lacks_item(n):
        dynamodb.put_item(TableName="table", Item={**item(f"i{n}", n), "more": {"S": "x"}})
        page = dynamodb.query(TableName="table", IndexName="by_v", KeyConditionExpression="v = :v",
                              ExpressionAttributeValues={":v": {"S": str(n)}})
        assert page["Items"] in ([], [item(f"i{n}", n)]) and page["Count"] == len(page["Items"])
        return not page["Items"]

    def shows_item_that_has_left(n):
        for state in (f"open{n}", "closed"):
            dynamodb.put_item(TableName="table", Item=item(f"job{n}", state))
        page = dynamodb.query(TableName="table", IndexName="by_v", KeyConditionExpression="v = :v",
                              ExpressionAttributeValues={":v": {"S": f"open{n}"}})
        assert page["Items"] in ([], [item(f"job{n}", f"open{n}")])
        assert page["Count"] == page["ScannedCount"] == len(page["Items"])
        return page["Items"]

    def count_lags(n):
        sqs.send_message(QueueUrl=aws.queue, MessageBody="m")
        attributes = sqs.get_queue_attributes(QueueUrl=aws.queue, AttributeNames=["All"])["Attributes"]
        count = int(attributes["ApproximateNumberOfMessages"])
        assert count <= n + 1
        return count <= n
    until(lambda n: read_after_writes(f"a{n}") is None)
    until(lambda n: read_after_writes(f"b{n}") == {"v": {"S": "old"}})
    until(index_lacks_item)
    until(shows_item_that_has_left)
    until(count_lags)


def test_only_a_standard_queue_delivers_twice_or_out_of_order(start):
    aws = start("duplicate,reorder")
    sqs = aws.client("sqs")

    def round_trip(queue, n, **more):
        bodies = [f"{n}.{i}" for i in range(3)]
        for body in bodies:
            sqs.send_message(QueueUrl=queue, MessageBody=body, **more)
        messages = sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10).get("Messages", [])
        for message in messages:
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        return [message["Body"] for message in messages]
    assert all(round_trip(aws.fifo, n, MessageGroupId="g") == [f"{n}.0", f"{n}.1", f"{n}.2"] for n in range(15))
    assert not aws.logged()
    seen = []
    until(lambda n: seen.extend(round_trip(aws.queue, n)) or len(set(seen)) < len(seen))
    until(lambda n: f"x{n}.0" not in round_trip(aws.queue, f"x{n}") and "s late" in "".join(aws.logged()))


def test_a_duplicate_has_a_handle_of_its_own_that_deletes_the_message(start):
    aws = start("duplicate")
    sqs, true = aws.client("sqs"), aws.true("sqs")
    assert aws.node["shared"] in aws.queue
    sqs.send_message(QueueUrl=aws.queue, MessageBody="m")

    def twice(_):
        messages = sqs.receive_message(QueueUrl=aws.queue, MaxNumberOfMessages=2, VisibilityTimeout=0)["Messages"]
        return len(messages) == 2 and [each["ReceiptHandle"] for each in messages]
    first, second = until(twice)
    true.change_message_visibility(QueueUrl=aws.queue, ReceiptHandle=second, VisibilityTimeout=0)
    assert aws.form(Action="DeleteMessage", QueueUrl=aws.queue, ReceiptHandle=second)[0] == 200
    assert first != second and aws.drain(aws.queue) == []


def test_the_name_of_a_deleted_queue_is_not_free_at_once(start):
    sqs = start("not_ready").client("sqs")

    def make_again(n):
        sqs.delete_queue(QueueUrl=sqs.create_queue(QueueName=f"q{n}")["QueueUrl"])
        return error_of(sqs.create_queue, QueueName=f"q{n}")
    assert isinstance(until(make_again), sqs.exceptions.QueueDeletedRecently)


def test_streams_and_their_shards_come_in_short_pages(start):
    aws = start("short_page")
    for is_enabled in (True, False, True):
        view = {"StreamViewType": "KEYS_ONLY"} if is_enabled else {}
        aws.true("dynamodb").update_table(TableName="table", StreamSpecification={"StreamEnabled": is_enabled, **view})
    streams, true = aws.client("dynamodbstreams"), aws.true("dynamodbstreams")
    arn = until(lambda _: streams.list_streams().get("LastEvaluatedStreamArn"))
    assert len(true.list_streams(ExclusiveStartStreamArn=arn)["Streams"]) == 1
    shard = until(lambda _: streams.describe_stream(StreamArn=arn)["StreamDescription"].get("LastEvaluatedShardId"))
    assert true.describe_stream(StreamArn=arn, ExclusiveStartShardId=shard)["StreamDescription"]["Shards"]


def test_the_same_seed_gives_the_same_faults(start):
    def faults_of(seed):
        aws = start("error_in_200", seed)
        for n in range(40):
            aws.request("PUT", f"/bucket/z{n}", headers={"x-amz-copy-source": "/bucket/a"})
        return aws.logged()
    assert faults_of(5) == faults_of(5) != faults_of(6)


@pytest.mark.parametrize("arguments", [["serve", "--node-id", "1", "--data-dir", "d", "--cluster-id", "c",
                                        "--aws-faults"],
                                       ["dev", "--aws-seed", "1"], ["dev", "--aws-faults", "--aws-only", "meteor"]])
def test_wrong_flags_are_refused(programs, tmp_path, arguments):
    done = commands.run(programs / "keelson", *arguments, cwd=tmp_path, expect=None)
    assert done.returncode != 0 and "--aws-" in done.stderr
