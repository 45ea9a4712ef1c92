"""Clients that write through a balancer all the time while nodes come and go behind it.

They do what every AWS client does: what is answered with 503 is sent again, the same request. Any
other failure is written down, and must not be. What was acknowledged is asked for afterwards.
"""

import json
import time

from tests.support.http_client import Connection, request
from tests.support.processes import Threads

# A node answers or gives up within ten seconds, and a balancer may wait for a leader before.
PATIENCE_S = 30.0
PAUSE_S = 0.01


class Client:
    """One thread's writes, numbered from 1. Subclasses know a protocol."""

    listener = None
    enough = 30  # Writes that show that it is served again.
    sign = None  # Gives a request its signature: (service, address, method, path, body, headers) -> headers.

    def __init__(self, address):
        self.address = address
        self.acknowledged = []
        self.retried = 0
        self.failures = []  # Of any other kind than a 503: there must be none.
        self.ends = []
        self._connection = Connection(address, PATIENCE_S)

    @classmethod
    def ask(cls, address, *asked, **options):
        return request(address, *cls.signed(address, *asked), **options)

    @classmethod
    def signed(cls, address, method, path, body=b"", headers=None):
        """The parts of a request, with a signature where the nodes want one."""
        if cls.sign is not None:
            headers = cls.sign(cls.listener, address, method, path, body, headers or {})
        return method, path, body, headers or {}

    def write(self, number):
        """The request that writes it: method, path, body, headers."""
        raise NotImplementedError

    def missing_at(self, node):
        """Which of the acknowledged writes `node` does not have as they were written."""
        raise NotImplementedError

    def run(self, stop):
        number = 0
        while not stop.wait(PAUSE_S):
            number += 1
            if self._write_until_it_is_known(number):
                self.acknowledged.append(number)
                self.ends.append(time.monotonic())
        self._connection.close()

    def _write_until_it_is_known(self, number):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            answer = self._connection.request(*self.signed(self.address, *self.write(number)))
            if answer.status is None:
                self.failures.append(f"{type(self).__name__} {number}: {answer.error!r}")
                return False
            if answer.status == 200:
                return True
            if answer.status != 503:
                self.failures.append(f"{type(self).__name__} {number}: {answer.status} {answer.body[:300]}")
                return False
            self.retried += 1
            time.sleep(0.05)
        self.failures.append(f"{type(self).__name__} {number}: 503 for {PATIENCE_S} s")
        return False


class ObjectClient(Client):
    """S3. Objects of many sizes, so that a node which was away needs a snapshot."""

    listener = "s3"
    prefix = ""
    SIZES = (20, 3000, 5000, 30_000)

    @classmethod
    def prepare(cls, address):
        return cls.ask(address, "PUT", "/rolling")

    @classmethod
    def _content(cls, number):
        return (b"%08d" % number) * (cls.SIZES[number % len(cls.SIZES)] // 8)

    def write(self, number):
        return "PUT", f"/rolling/{self.prefix}{number}", self._content(number), {}

    def missing_at(self, node):
        address = node.addresses["s3"]
        answers = ((number, self.ask(address, "GET", f"/rolling/{self.prefix}{number}", timeout=PATIENCE_S))
                   for number in self.acknowledged)
        return [(number, answer.status) for number, answer in answers
                if (answer.status, answer.body) != (200, self._content(number))]


class PinnedObjectClient(ObjectClient):
    """For a balancer that passes on connections, not requests: each stays at its node until that sends it away."""

    prefix = "pinned-"


class SlowObjectClient(ObjectClient):
    """Uploads that take half a second, so that there is always one under way when its node is asked to stop."""

    prefix = "slow-"
    enough = 1
    SIZES = (400_000,)

    def write(self, number):
        content = self._content(number)

        def pieces():
            for start in range(0, len(content), 40_000):
                time.sleep(0.05)
                yield content[start:start + 40_000]
        method, path, _, _ = super().write(number)
        return method, path, pieces(), {"Content-Length": str(len(content))}


def dynamodb(action, **members):
    return "POST", "/", json.dumps(members), {
        "X-Amz-Target": f"DynamoDB_20120810.{action}", "Content-Type": "application/x-amz-json-1.0"}


class ItemClient(Client):
    """DynamoDB."""

    listener = "dynamodb"

    @classmethod
    def prepare(cls, address):
        return cls.ask(address, *dynamodb(
            "CreateTable", TableName="rolling", BillingMode="PAY_PER_REQUEST",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}]))

    def write(self, number):
        item = {"id": {"N": str(number)}, "twice": {"N": str(2 * number)}}
        return dynamodb("PutItem", TableName="rolling", Item=item)

    def missing_at(self, node):
        missing = []
        for number in self.acknowledged:
            asked = dynamodb("GetItem", TableName="rolling", Key={"id": {"N": str(number)}}, ConsistentRead=True)
            answer = self.ask(node.addresses["dynamodb"], *asked, timeout=PATIENCE_S)
            item = json.loads(answer.body).get("Item") if answer.status == 200 else None
            if item is None or item["twice"] != {"N": str(2 * number)}:
                missing.append((number, answer.status))
        return missing


def sqs(action, **members):
    return "POST", "/", json.dumps(members), {
        "X-Amz-Target": f"AmazonSQS.{action}", "Content-Type": "application/x-amz-json-1.0"}


class MessageClient(Client):
    """SQS. A message that was sent again after a 503 may be there twice, and must be there once."""

    listener = "sqs"
    URL = "http://sqs.invalid/000000000000/rolling"  # Only its path counts.

    @classmethod
    def prepare(cls, address):
        return cls.ask(address, *sqs("CreateQueue", QueueName="rolling"))

    def write(self, number):
        return sqs("SendMessage", QueueUrl=self.URL, MessageBody=str(number))

    def missing_at(self, node):
        """REQUIRES: asked once, as what is received is hidden from then on."""
        came = set()
        while True:
            asked = sqs("ReceiveMessage", QueueUrl=self.URL, MaxNumberOfMessages=10, VisibilityTimeout=600,
                        WaitTimeSeconds=2)
            answer = self.ask(node.addresses["sqs"], *asked, timeout=PATIENCE_S)
            messages = json.loads(answer.body).get("Messages", []) if answer.status == 200 else []
            if not messages:
                return sorted(set(self.acknowledged) - came)
            came.update(int(message["Body"]) for message in messages)


class Load(Threads):
    """Runs a client of each kind: `with Load(...) as load: ...`; judge it after the end."""

    def __init__(self, clients):
        self.clients = clients
        super().__init__(client.run for client in clients)

    def failures(self):
        return [failure for client in self.clients for failure in client.failures]

    def counts(self):
        return [len(client.acknowledged) for client in self.clients]

    def told(self):
        """In words, for people."""
        return "; ".join(
            f"{client.listener}: {len(client.acknowledged)} writes, {client.retried} answered 503 and sent again, "
            f"longest pause {1000 * max((b - a for a, b in zip(client.ends, client.ends[1:])), default=0):.0f} ms"
            for client in self.clients)
