"""Every action of SQS and every rule about queues that clients lean on, as cells: each is told to one client, in queues
of its own, and raises if what it finds is not as it should be. What one request is refused for is in REFUSED."""

import json
import threading
import time

from tests.real.queues.sqs_client import Refused
from tests.real.s3.s3_client import Failed
from tests.support.processes import wait_until

ARN = "arn:aws:sqs:eu-central-1:000000000000:"
SERVICE = "AWS.SimpleQueueService."
LONG = "x" * (600 << 10)


def demand(holds, what):
    if not holds:
        raise Failed(what)


def demand_equal(found, wanted, what="found"):
    demand(found == wanted, f"{what}: {found!r}, not {wanted!r}")


def rows(count, **more):
    return [{"Id": f"e{number}", "MessageBody": f"body {number}", **more} for number in range(count)]


# name, action, request, code of the refusal, and status if it is not 400. "plain" and "ordered.fifo" are there.
REFUSED = [
    ("a queue that is not there", "GetQueueUrl", {"QueueName": "none"}, SERVICE + "NonExistentQueue"),
    ("a message for none", "SendMessage", {"QueueUrl": "none", "MessageBody": "a"}, SERVICE + "NonExistentQueue"),
    ("a queue with other attributes", "CreateQueue", {"QueueName": "plain", "Attributes": {"DelaySeconds": "9"}},
     "QueueAlreadyExists"),
    ("a name with a blank", "CreateQueue", {"QueueName": "a b"}, "InvalidParameterValue"),
    ("a name of 81 characters", "CreateQueue", {"QueueName": 81 * "a"}, "InvalidParameterValue"),
    ("a FIFO queue without .fifo", "CreateQueue", {"QueueName": "a", "Attributes": {"FifoQueue": "true"}},
     "InvalidParameterValue"),
    ("no name", "CreateQueue", {}, "MissingParameter"),
    ("an unknown attribute", "CreateQueue", {"QueueName": "a", "Attributes": {"Nope": "1"}}, "InvalidAttributeName"),
    ("an attribute to read that there is none of", "GetQueueAttributes",
     {"QueueUrl": "plain", "AttributeNames": ["Nope"]}, "InvalidAttributeName"),
    *((f"{name} of {value}", "SetQueueAttributes", {"QueueUrl": "plain", "Attributes": {name: value}},
       "InvalidAttributeValue") for name, value in (
           ("VisibilityTimeout", "43201"), ("MessageRetentionPeriod", "59"), ("DelaySeconds", "901"),
           ("ReceiveMessageWaitTimeSeconds", "21"), ("MaximumMessageSize", "1023"), ("MaximumMessageSize", "1048577"),
           ("RedrivePolicy", "nonsense"))),
    ("no body", "SendMessage", {"QueueUrl": "plain"}, "MissingParameter"),
    ("an empty body", "SendMessage", {"QueueUrl": "plain", "MessageBody": ""}, "MissingParameter"),
    ("a control character", "SendMessage", {"QueueUrl": "plain", "MessageBody": "a\x01"}, "InvalidMessageContents"),
    ("a control character in an attribute", "SendMessage",
     {"QueueUrl": "plain", "MessageBody": "a",
      "MessageAttributes": {"a": {"DataType": "String", "StringValue": "\x08"}}},
     "InvalidParameterValue"),
    ("a key of KMS", "SetQueueAttributes", {"QueueUrl": "plain", "Attributes": {"KmsMasterKeyId": "alias/mine"}},
     "InvalidAttributeValue"),
    ("more than a MiB", "SendMessage", {"QueueUrl": "plain", "MessageBody": LONG + LONG}, "InvalidParameterValue"),
    ("a delay of 901 s", "SendMessage", {"QueueUrl": "plain", "MessageBody": "a", "DelaySeconds": 901},
     "InvalidParameterValue"),
    ("a FIFO message without a group", "SendMessage", {"QueueUrl": "ordered.fifo", "MessageBody": "a"},
     "MissingParameter"),
    ("a FIFO message that nothing tells apart", "SendMessage",
     {"QueueUrl": "ordered.fifo", "MessageBody": "a", "MessageGroupId": "g"}, "InvalidParameterValue"),
    ("no entries", "SendMessageBatch", {"QueueUrl": "plain", "Entries": []}, SERVICE + "EmptyBatchRequest"),
    ("11 entries", "SendMessageBatch", {"QueueUrl": "plain", "Entries": rows(11)},
     SERVICE + "TooManyEntriesInBatchRequest"),
    ("entries of one id", "SendMessageBatch", {"QueueUrl": "plain", "Entries": rows(1) + rows(1)},
     SERVICE + "BatchEntryIdsNotDistinct"),
    ("an id with a blank", "DeleteMessageBatch",
     {"QueueUrl": "plain", "Entries": [{"Id": "a b", "ReceiptHandle": "r"}]}, SERVICE + "InvalidBatchEntryId"),
    ("a batch of more than a MiB", "SendMessageBatch",
     {"QueueUrl": "plain", "Entries": [{"Id": name, "MessageBody": LONG} for name in "ab"]},
     SERVICE + "BatchRequestTooLong"),
    ("11 messages at once", "ReceiveMessage", {"QueueUrl": "plain", "MaxNumberOfMessages": 11},
     "InvalidParameterValue"),
    ("a wait of 21 s", "ReceiveMessage", {"QueueUrl": "plain", "WaitTimeSeconds": 21}, "InvalidParameterValue"),
    ("a receipt that is none", "DeleteMessage", {"QueueUrl": "plain", "ReceiptHandle": "garbage"},
     "ReceiptHandleIsInvalid", 404),
    ("a move from where no queue is", "StartMessageMoveTask", {"SourceArn": ARN + "none"},
     "ResourceNotFoundException", 404),
    ("the end of a move that there is none of", "CancelMessageMoveTask", {"TaskHandle": "garbage"},
     "ResourceNotFoundException", 404),
    ("an action that there is none of", "Nope", {}, "InvalidAction"),
]


class Operations:
    """`first` and `second` are clients of two nodes: what one has done the other one sees."""

    def __init__(self, first, second, prefix):
        self.first, self.second, self.prefix = first, second, prefix
        self.ask = first.ask
        self.made = 0

    def create(self, suffix="", **attributes):
        """A queue of this cell; returns its URL."""
        self.made += 1
        name = f"{self.prefix}-{self.made}{suffix}"
        if suffix:
            attributes["FifoQueue"] = "true"
        return self.ask("CreateQueue", QueueName=name, Attributes=attributes)["QueueUrl"]

    def with_dead_letters(self, receives, suffix=""):
        dead = self.create(suffix)
        policy = json.dumps({"deadLetterTargetArn": self.attributes(dead)["QueueArn"], "maxReceiveCount": receives})
        return self.create(suffix, RedrivePolicy=policy), dead

    def attributes(self, queue, *names):
        answer = self.second.ask("GetQueueAttributes", QueueUrl=queue, AttributeNames=list(names) or ["All"])
        return answer["Attributes"]

    def counters(self, queue):
        """How many are visible, hidden and delayed."""
        found = self.attributes(queue)
        return [int(found["ApproximateNumberOfMessages" + state]) for state in ("", "NotVisible", "Delayed")]

    def receive(self, queue, **more):
        return self.second.ask("ReceiveMessage", QueueUrl=queue, **more).get("Messages", [])

    def receive_one(self, queue, **more):
        messages = self.receive(queue, **more)
        demand_equal(len(messages), 1, "messages received")
        return messages[0]

    def refused(self, code, action, **request):
        try:
            answer = self.ask(action, **request)
        except Refused as refusal:
            demand_equal(refusal.code, code, f"the refusal ({refusal})")
            return
        raise Failed(f"{action} was not refused, but answered {answer}")

    # --- queues ---

    def op_create_queue_is_idempotent(self):
        queue = self.create(VisibilityTimeout="7")
        name = queue.rsplit("/", 1)[1]
        for attributes in ({"VisibilityTimeout": "7"}, {}):
            again = self.second.ask("CreateQueue", QueueName=name, Attributes=attributes)["QueueUrl"]
            demand_equal(again.split("/")[3:], queue.split("/")[3:], "the same queue")

    def op_a_url_has_the_host_that_was_asked(self):
        queue = self.create()
        demand(queue.startswith(f"http://{self.first.address}/"), queue)
        account = queue.split("/")[3]
        demand(len(account) == 12 and account.isdigit(), queue)
        found = self.second.ask("GetQueueUrl", QueueName=queue.rsplit("/", 1)[1])["QueueUrl"]
        demand(found.startswith(f"http://{self.second.address}/"), found)

    def op_list_queues_in_pages(self):
        made = {self.create().rsplit("/", 1)[1] for _ in range(5)}
        found, token = [], {}
        while True:
            page = self.second.ask("ListQueues", QueueNamePrefix=self.prefix, MaxResults=2, **token)
            found += [url.rsplit("/", 1)[1] for url in page.get("QueueUrls", [])]
            if "NextToken" not in page:
                break
            token = {"NextToken": page["NextToken"]}
        demand_equal(sorted(found), sorted(made))

    def op_delete_queue_frees_the_name(self):
        queue = self.create()
        self.ask("SendMessage", QueueUrl=queue, MessageBody="old")
        self.ask("DeleteQueue", QueueUrl=queue)
        self.refused(SERVICE + "NonExistentQueue", "GetQueueAttributes", QueueUrl=queue, AttributeNames=["All"])
        self.second.ask("CreateQueue", QueueName=queue.rsplit("/", 1)[1], Attributes={"DelaySeconds": "0"})
        demand_equal(self.receive(queue), [], "messages of the new queue")

    def op_set_queue_attributes_are_read_back(self):
        queue = self.create()
        wanted = {"VisibilityTimeout": "43200", "MessageRetentionPeriod": "60", "DelaySeconds": "0",
                  "ReceiveMessageWaitTimeSeconds": "1", "MaximumMessageSize": "1024", "SqsManagedSseEnabled": "false"}
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes=wanted)
        found = self.attributes(queue)
        demand_equal({name: found.get(name) for name in wanted}, wanted)
        demand_equal(self.attributes(queue, "DelaySeconds"), {"DelaySeconds": "0"}, "one alone")

    def op_attributes_are_written_as_tools_write_them(self):
        queue = self.create(".fifo", ContentBasedDeduplication="True")
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes={"FifoQueue": "TRUE", "DelaySeconds": " 1 ",
                                                                   "KmsMasterKeyId": ""})
        found = self.attributes(queue)
        demand_equal((found["ContentBasedDeduplication"], found["DelaySeconds"]), ("true", "1"))
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes=found)
        policy = json.dumps({"Version": "2012-10-17", "Statement": [{
            "Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Resource": found["QueueArn"],
            "Condition": {"Bool": {"aws:SecureTransport": "false"}}}]})
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes={"Policy": policy})
        demand_equal(json.loads(self.attributes(queue)["Policy"]), json.loads(policy))
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes={"Policy": ""})  # It would deny the clean-up.

    def op_a_policy_is_cleared_by_nothing(self):
        policy = json.dumps({"Version": "2012-10-17", "Statement": [
            {"Sid": "s", "Effect": "Allow", "Principal": "*", "Action": "SQS:SendMessage", "Resource": "*"}]})
        queue = self.create(Policy=policy)
        demand_equal(json.loads(self.attributes(queue)["Policy"]), json.loads(policy))
        self.ask("SetQueueAttributes", QueueUrl=queue, Attributes={"Policy": ""})
        demand("Policy" not in self.attributes(queue), "the policy is still there")

    def op_permissions(self):
        queue = self.create()
        self.ask("AddPermission", QueueUrl=queue, Label="others", AWSAccountIds=["123456789012"],
                 Actions=["SendMessage"])
        demand("others" in self.attributes(queue)["Policy"], "the policy names the permission")
        self.ask("RemovePermission", QueueUrl=queue, Label="others")
        demand("others" not in self.attributes(queue).get("Policy", ""), "the permission is gone")

    def op_tags(self):
        queue = self.create()
        self.ask("TagQueue", QueueUrl=queue, Tags={"a": "1", "ä b": "", "c": "3"})
        self.ask("UntagQueue", QueueUrl=queue, TagKeys=["c"])
        demand_equal(self.second.ask("ListQueueTags", QueueUrl=queue).get("Tags"), {"a": "1", "ä b": ""})

    def op_purge_once_a_minute(self):
        queue = self.create()
        for body in "ab":
            self.ask("SendMessage", QueueUrl=queue, MessageBody=body)
        self.receive_one(queue)
        self.ask("PurgeQueue", QueueUrl=queue)
        demand_equal(self.counters(queue), [0, 0, 0])
        self.refused(SERVICE + "PurgeQueueInProgress", "PurgeQueue", QueueUrl=queue)

    def op_counters_are_exact(self):
        queue = self.create()
        self.ask("SendMessageBatch", QueueUrl=queue, Entries=rows(10))
        self.ask("SendMessageBatch", QueueUrl=queue, Entries=rows(3, DelaySeconds=60))
        taken = len(self.receive(queue, MaxNumberOfMessages=4))
        demand_equal(self.counters(queue), [10 - taken, taken, 3])

    # --- messages ---

    def op_a_message_comes_as_it_was_sent(self):
        queue = self.create()
        attributes = {"text": {"DataType": "String", "StringValue": "ü & <b>"},
                      "number": {"DataType": "Number.int", "StringValue": "12"},
                      "octets": {"DataType": "Binary", "BinaryValue": self.first.octets}}
        sent = self.ask("SendMessage", QueueUrl=queue, MessageBody="<a>&\"ü\n\U0001f600", MessageAttributes=attributes)
        got = self.receive_one(queue, MessageAttributeNames=["All"], AttributeNames=["All"])
        demand_equal((got["MessageId"], got["Body"]), (sent["MessageId"], "<a>&\"ü\n\U0001f600"))
        demand_equal(got["MessageAttributes"], attributes)
        system = got["Attributes"]
        demand_equal(system["ApproximateReceiveCount"], "1")
        for name in ("SentTimestamp", "ApproximateFirstReceiveTimestamp"):
            demand(abs(int(system[name]) / 1000 - time.time()) < 60, f"{name} {system[name]} is not now in ms")

    def op_a_mib_passes(self):
        queue = self.create()
        body = "ü" * (1 << 19)
        self.ask("SendMessage", QueueUrl=queue, MessageBody=body)
        demand(self.receive_one(queue)["Body"] == body, "another body")

    def op_batches(self):
        queue = self.create(VisibilityTimeout="60")
        sent = self.ask("SendMessageBatch", QueueUrl=queue, Entries=rows(9) + [{"Id": "bad", "MessageBody": "a",
                                                                               "DelaySeconds": 901}])
        demand_equal(sorted(entry["Id"] for entry in sent["Successful"]), [f"e{number}" for number in range(9)])
        demand_equal([(entry["Id"], entry["Code"]) for entry in sent["Failed"]], [("bad", "InvalidParameterValue")])
        held = []
        while len(held) < 9:
            messages = self.receive(queue, MaxNumberOfMessages=10)
            demand(messages, "there are more")
            held += messages
        entries = [{"Id": f"e{number}", "ReceiptHandle": each["ReceiptHandle"]} for number, each in enumerate(held)]
        changed = self.ask("ChangeMessageVisibilityBatch", QueueUrl=queue,
                           Entries=[{**entry, "VisibilityTimeout": 0} for entry in entries[:2]])
        demand_equal(len(changed["Successful"]), 2)
        demand_equal(int(self.attributes(queue)["ApproximateNumberOfMessages"]), 2, "visible again")
        entries.append({"Id": "bad", "ReceiptHandle": "garbage"})
        deleted = self.ask("DeleteMessageBatch", QueueUrl=queue, Entries=entries)
        demand_equal((len(deleted["Successful"]), [entry["Code"] for entry in deleted["Failed"]]),
                     (9, ["ReceiptHandleIsInvalid"]))
        demand_equal(self.attributes(queue)["ApproximateNumberOfMessagesNotVisible"], "0")

    def op_a_hidden_message_comes_back(self):
        queue = self.create(VisibilityTimeout=str(self.first.next_request_s))
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a")
        first = self.receive_one(queue)
        demand_equal(self.receive(queue), [], "while it is hidden")
        second = self.receive_one(queue, WaitTimeSeconds=20, VisibilityTimeout=60,
                                  AttributeNames=["ApproximateReceiveCount"])
        demand_equal(second["Attributes"], {"ApproximateReceiveCount": "2"})
        # The first receiver is late: it deletes nothing, and may still change the visibility.
        self.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=first["ReceiptHandle"])
        self.ask("ChangeMessageVisibility", QueueUrl=queue, ReceiptHandle=first["ReceiptHandle"],
                 VisibilityTimeout=60)
        demand_equal(self.attributes(queue)["ApproximateNumberOfMessagesNotVisible"], "1")
        self.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=second["ReceiptHandle"])
        demand_equal(self.attributes(queue)["ApproximateNumberOfMessagesNotVisible"], "0")
        self.refused("InvalidParameterValue", "ChangeMessageVisibility", QueueUrl=queue,
                     ReceiptHandle=second["ReceiptHandle"], VisibilityTimeout=0)

    def op_a_busy_tenant_does_not_delay_the_others(self):
        queue = self.create(VisibilityTimeout="300")
        for _ in range(20):
            self.ask("SendMessageBatch", QueueUrl=queue, Entries=rows(10, MessageGroupId="busy"))
        for _ in range(4):
            self.receive(queue, MaxNumberOfMessages=10)
        self.ask("SendMessage", QueueUrl=queue, MessageBody="quiet", MessageGroupId="quiet")
        # The other node may hear of it a little later.
        found = [message["Body"] for _ in range(5) for message in self.receive(queue, MaxNumberOfMessages=10)]
        demand("quiet" in found, f"received {found}")

    def op_empty_lists_are_as_none(self):
        queue = self.create()
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a")
        message = self.receive_one(queue, AttributeNames=[], MessageAttributeNames=[])
        demand_equal(sorted(message), ["Body", "MD5OfBody", "MessageId", "ReceiptHandle"])

    def op_a_waiting_receive_is_woken_by_a_message(self):
        queue = self.create()
        found = []
        waits = threading.Thread(target=lambda: found.extend(self.receive(queue, WaitTimeSeconds=20)))
        begun = time.monotonic()
        waits.start()
        time.sleep(0.3)  # So that it waits already, most likely: if not, it finds the message all the same.
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a")
        waits.join()
        demand_equal([message["Body"] for message in found], ["a"])
        demand(time.monotonic() - begun < 15, "it was not woken")

    def op_a_delay_ends(self):
        queue = self.create()
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a", DelaySeconds=self.first.next_request_s)
        demand_equal(self.receive(queue), [], "while it is delayed")
        demand_equal(self.receive_one(queue, WaitTimeSeconds=20)["Body"], "a")

    # --- FIFO ---

    def op_fifo_has_one_batch_of_a_group_under_way(self):
        queue = self.create(".fifo", ContentBasedDeduplication="true", VisibilityTimeout="300")
        for body in "abd":
            self.ask("SendMessage", QueueUrl=queue, MessageBody=body, MessageGroupId="g")
        first = self.receive_one(queue, MaxNumberOfMessages=1)
        self.ask("SendMessage", QueueUrl=queue, MessageBody="c", MessageGroupId="h")
        others = self.receive(queue, MaxNumberOfMessages=10)
        demand_equal((first["Body"], [message["Body"] for message in others]), ("a", ["c"]))
        self.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=first["ReceiptHandle"])
        rest = self.receive(queue, MaxNumberOfMessages=10, AttributeNames=["All"])
        demand_equal([message["Body"] for message in rest], ["b", "d"])
        numbers = [int(message["Attributes"]["SequenceNumber"]) for message in rest]
        demand(numbers[0] < numbers[1], f"{numbers} grow")

    def op_fifo_hands_out_the_oldest_group_first(self):
        queue = self.create(".fifo", ContentBasedDeduplication="true", VisibilityTimeout="300")
        for number in range(6):
            self.ask("SendMessage", QueueUrl=queue, MessageBody=str(number), MessageGroupId=f"customer-{number}")
        found = [self.receive_one(queue)["Body"] for _ in range(6)]
        demand_equal(found, sorted(found))

    def op_fifo_refuses_a_batch_whole(self):
        queue = self.create(".fifo")
        entries = rows(2, MessageGroupId="g", MessageDeduplicationId="d")
        del entries[1]["MessageGroupId"]
        self.refused("InvalidParameterValue", "SendMessageBatch", QueueUrl=queue, Entries=entries)
        demand_equal(self.receive(queue), [], "what was sent of it")

    def op_fifo_knows_again_what_is_sent_twice(self):
        queue = self.create(".fifo")
        request = {"QueueUrl": queue, "MessageBody": "a", "MessageGroupId": "g", "MessageDeduplicationId": "d"}
        sent = self.ask("SendMessage", **request)
        message = self.receive_one(queue)
        self.ask("DeleteMessage", QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
        again = self.second.ask("SendMessage", **request)
        demand_equal(again["MessageId"], sent["MessageId"])
        demand_equal(self.receive(queue), [], "after it was deleted")

    def op_fifo_repeats_an_attempt(self):
        queue = self.create(".fifo", ContentBasedDeduplication="true")
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a", MessageGroupId="g")
        first, second = (self.receive_one(queue, ReceiveRequestAttemptId="attempt") for _ in range(2))
        demand_equal(second["ReceiptHandle"], first["ReceiptHandle"])

    def op_fifo_refuses_a_late_receipt(self):
        queue = self.create(".fifo", ContentBasedDeduplication="true")
        self.ask("SendMessage", QueueUrl=queue, MessageBody="a", MessageGroupId="g")
        late = self.receive_one(queue, VisibilityTimeout=0)["ReceiptHandle"]
        self.refused("InvalidParameterValue", "DeleteMessage", QueueUrl=queue, ReceiptHandle=late)
        told = self.ask("DeleteMessageBatch", QueueUrl=queue, Entries=[{"Id": "a", "ReceiptHandle": late}])
        demand_equal([entry["Code"] for entry in told["Failed"]], ["ReceiptHandleIsInvalid"])

    # --- dead letters ---

    def dead_letter(self, suffix=""):
        """A queue, its dead letters, and one message that has just become one."""
        queue, dead = self.with_dead_letters(2, suffix)
        group = {"MessageGroupId": "g", "MessageDeduplicationId": "d"} if suffix else {}
        sent = self.ask("SendMessage", QueueUrl=queue, MessageBody="a", **group)
        for _ in range(2):
            self.receive_one(queue, VisibilityTimeout=0)
        demand_equal(self.receive(queue), [], "the receive that would be one too many")
        return queue, dead, sent

    def op_dead_letters(self):
        for suffix in ("", ".fifo"):
            queue, dead, sent = self.dead_letter(suffix)
            message = self.receive_one(dead, AttributeNames=["All"])
            demand_equal((message["MessageId"], message["Body"]), (sent["MessageId"], "a"))
            demand_equal(message["Attributes"]["DeadLetterQueueSourceArn"], self.attributes(queue)["QueueArn"])
            sources = self.second.ask("ListDeadLetterSourceQueues", QueueUrl=dead)["QueueUrls"]
            demand_equal([url.rsplit("/", 1)[1] for url in sources], [queue.rsplit("/", 1)[1]])
            count = json.loads(self.attributes(queue)["RedrivePolicy"])["maxReceiveCount"]
            demand_equal(count, 2, "maxReceiveCount, a number")

    def op_move_tasks(self):
        queue, dead, _ = self.dead_letter()
        arn = self.attributes(dead)["QueueArn"]
        handle = self.ask("StartMessageMoveTask", SourceArn=arn, MaxNumberOfMessagesPerSecond=10)["TaskHandle"]
        demand(handle, "no handle")
        moved = wait_until("the message is back", lambda: self.receive(queue, AttributeNames=["All"]), 30)
        demand_equal((moved[0]["Body"], moved[0]["Attributes"]["ApproximateReceiveCount"]), ("a", "1"))

        def completed():
            tasks = self.second.ask("ListMessageMoveTasks", SourceArn=arn)["Results"]
            return tasks[0] if tasks[0]["Status"] == "COMPLETED" else None
        demand_equal(int(wait_until("the task is completed", completed, 30)["ApproximateNumberOfMessagesMoved"]), 1)

    def op_move_tasks_are_cancelled(self):
        queue, dead = self.with_dead_letters(1)
        for part in range(3):
            self.ask("SendMessageBatch", QueueUrl=queue, Entries=[
                {"Id": f"e{number}", "MessageBody": f"{part} {number}"} for number in range(10)])

        def all_dead():
            self.receive(queue, MaxNumberOfMessages=10, VisibilityTimeout=0)
            return self.attributes(dead)["ApproximateNumberOfMessages"] == "30"
        wait_until("all are dead letters", all_dead, 30)
        arn = self.attributes(dead)["QueueArn"]
        handle = self.ask("StartMessageMoveTask", SourceArn=arn, MaxNumberOfMessagesPerSecond=1)["TaskHandle"]
        self.second.ask("CancelMessageMoveTask", TaskHandle=handle)

        def cancelled():
            return self.ask("ListMessageMoveTasks", SourceArn=arn)["Results"][0]["Status"] == "CANCELLED"
        wait_until("the task is cancelled", cancelled, 30)
        demand(int(self.attributes(dead)["ApproximateNumberOfMessages"]) > 0, "all were moved")
