"""Three nodes with credentials, users and boto3 clients, for tests of access control."""

import json
import os
import subprocess

from processes import RealTest, skip
from s3_client import ACCESS_KEY, REGION, SECRET_KEY, signed_cluster

try:
    import boto3
    from botocore import UNSIGNED
    from botocore.config import Config
    from botocore.exceptions import ClientError
except ImportError:
    skip("not installed: boto3 (tools/setup --all)")


def outcome(call, **arguments):
    """The status, or the error's code."""
    try:
        return call(**arguments)["ResponseMetadata"]["HTTPStatusCode"]
    except ClientError as error:
        return error.response["Error"]["Code"]


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


class AccessStory(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = signed_cluster(cls.children, cls.binary)
        cls.cluster.wait_settled()
        cls.turn = 0

    def next_node(self):
        type(self).turn += 1
        return self.cluster.nodes[self.turn % len(self.cluster.nodes)]

    def client(self, caller="root", service="s3"):
        """A client of the next node in turn. The caller is root, everyone, or the three parts of a key."""
        if caller == "everyone":
            options = {"config": Config(signature_version=UNSIGNED)}
        else:
            key = (ACCESS_KEY, SECRET_KEY, None) if caller == "root" else caller
            options = dict(zip(("aws_access_key_id", "aws_secret_access_key", "aws_session_token"), key))
        listener = {"sts": "s3", "dynamodbstreams": "dynamodb"}.get(service, service)
        client = boto3.client(service, endpoint_url=f"http://{self.next_node().addresses[listener]}",
                              region_name=REGION, **options)
        self.addCleanup(client.close)
        return client

    def ctl(self, *arguments):
        """What keelsonctl prints, as JSON."""
        program = os.path.join(os.path.dirname(self.binary), "keelsonctl")
        address = f"http://{self.next_node().addresses['admin']}"
        done = subprocess.run([program, "--admin", address, "--json", "user", *arguments], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False, timeout=60)
        self.assertEqual(done.returncode, 0, done.stdout)
        return json.loads(done.stdout) if done.stdout else None

    def user(self, name, *statements):
        """Makes a user with that policy; gives its key."""
        self.ctl("add", name)
        self.ctl("put-policy", name, "rights", self.children.write(f"{name}.json", policy(*statements)))
        key = self.ctl("add-key", name)
        return key["access_key"], key["secret_key"], None
