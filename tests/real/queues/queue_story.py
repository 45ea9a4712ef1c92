"""A signed cluster and boto3 clients of it, for the tests of events, topics and the rights of SQS."""

import functools
import itertools
import json

from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, boto, signed_cluster
from tests.support.processes import RealTest, skip

try:
    import botocore.exceptions
except ImportError:
    skip("not installed: boto3 (tools/setup --all)")

ROOT = (ACCESS_KEY, SECRET_KEY, None)
ANONYMOUS = (None, None, None)
Refused = botocore.exceptions.ClientError
Unreachable = botocore.exceptions.BotoCoreError


def queue_arn(name):
    return f"arn:aws:sqs:{REGION}:000000000000:{name}"


@functools.cache
def client_of(node, service, key):
    """Returns a client that sends each request once."""
    return boto(service, node.addresses["s3"], None if key == ANONYMOUS else key, retries={"total_max_attempts": 1},
                signature_version="s3v4" if service == "s3" else "v4")


def take(sqs, queue, wait=0):
    """Receives and deletes up to ten messages, and returns them."""
    messages = sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, WaitTimeSeconds=wait,
                                   MessageAttributeNames=["All"]).get("Messages", [])
    if messages:
        sqs.delete_message_batch(QueueUrl=queue, Entries=receipts(messages))
    return messages


def receipts(messages):
    return [{"Id": each["MessageId"], "ReceiptHandle": each["ReceiptHandle"]} for each in messages]


class QueueStory(RealTest):
    flags = ["--groups", "3"]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = signed_cluster(cls.children, cls.binary, *cls.flags)
        cls.cluster.wait_settled()
        cls.turns = itertools.cycle(cls.cluster.nodes)

    def client(self, service, key=ROOT):
        """Returns a client of the next node in turn."""
        return client_of(next(self.turns), service, key)

    def create_bucket(self, name):
        self.client("s3").create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": REGION})

    def ctl(self, *arguments):
        return self.cluster.ctl("--json", *arguments).stdout

    def user(self, name, actions, resource="*"):
        """Makes a user with these rights, and returns the key."""
        rights = json.dumps({"Statement": {"Effect": "Allow", "Action": actions, "Resource": resource}})
        self.ctl("user", "add", name)
        self.ctl("user", "put-policy", name, "rights", self.children.write(name + ".json", rights))
        made = json.loads(self.ctl("user", "add-key", name))
        return made["access_key"], made["secret_key"], None
