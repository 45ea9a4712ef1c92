"""Three nodes with credentials, users and boto3 clients, for tests of access control."""

import functools
import json

from tests.support.clients import ACCESS_KEY, SECRET_KEY, boto, signed_cluster
from tests.support.commands import run
from tests.support.processes import RealTest, skip

try:
    from botocore.exceptions import ClientError
except ImportError:
    skip("not installed: boto3 (tools/setup --all)")

ROOT = (ACCESS_KEY, SECRET_KEY, None)
INSECURE = {"Bool": {"aws:SecureTransport": "false"}}


def outcome(call, **arguments):
    """The status, or the error's code."""
    try:
        return call(**arguments)["ResponseMetadata"]["HTTPStatusCode"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def rights(effect, actions, bucket, **more):
    """Returns a statement about a bucket and its objects. `actions` are separated by blanks."""
    return {"Effect": effect, "Action": ["s3:" + action for action in actions.split()],
            "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"], **more}


@functools.cache
def boto_client(service, url, key, authorities=None):
    """Without a key the client does not sign. An S3 client never retries, so that a stray 503 is seen."""
    return boto(service, url, key, verify=authorities, retries={"total_max_attempts": 1} if service == "s3" else None)


class AccessStory(RealTest):
    flags = ()  # More flags for the nodes.
    authorities = None  # The file of trusted certificates, if the nodes speak HTTPS.

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = cls.start_cluster()
        cls.cluster.wait_settled()
        cls.turn = 0

    @classmethod
    def start_cluster(cls):
        return signed_cluster(cls.children, cls.binary, *cls.flags)

    def url(self, node, listener):
        return f"{'https' if self.authorities else 'http'}://{node.addresses[listener]}"

    def admin_flags(self):
        node = self.next_node()
        return ["--admin", self.url(node, "admin"), *node.token_flags()]

    def next_node(self):
        type(self).turn += 1
        return self.cluster.nodes[self.turn % len(self.cluster.nodes)]

    def client(self, caller="root", service="s3", node=None):
        """A client of that node, or of the next in turn. The caller is root, everyone, or the three parts of a key."""
        listener = {"sts": "s3", "s3control": "s3", "dynamodbstreams": "dynamodb"}.get(service, service)
        url = self.url(self.next_node() if node is None else self.cluster.nodes[node], listener)
        client = boto_client(service, url, {"root": ROOT, "everyone": None}.get(caller, caller), self.authorities)
        self.addCleanup(client.close)
        return client

    def ctl(self, *arguments):
        """What keelsonctl prints, as JSON."""
        done = run(self.program("keelsonctl"), *self.admin_flags(), "--json", "user", *arguments)
        return json.loads(done.stdout) if done.stdout else None

    def user(self, name, *statements):
        """Makes a user with that policy; gives its key."""
        self.ctl("add", name)
        self.ctl("put-policy", name, "rights", self.children.write(f"{name}.json", policy(*statements)))
        key = self.ctl("add-key", name)
        return key["access_key"], key["secret_key"], None
