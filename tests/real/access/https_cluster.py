"""The cluster of access_story.py with HTTPS on its data listeners."""

import ssl
import subprocess

from tests.real.access.access_story import INSECURE, AccessStory, policy, rights
from tests.support.clients import REGION, signed_cluster
from tests.support.cluster import loopback_nodes


class HttpsTest(AccessStory):
    @classmethod
    def certificate(cls, name, host):
        """Makes a self-signed certificate. Returns the texts of it and of its key."""
        made = subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
             "-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:{host}", "-days", "2", "-keyout", "-"],
            check=True, capture_output=True, text=True, timeout=30).stdout
        start = made.index("-----BEGIN CERTIFICATE")
        return made[start:], made[:start]

    @classmethod
    def start_cluster(cls):
        """The first node has one address for everything, and the others have one for each listener."""
        nodes = loopback_nodes(1, shares_address=True) + loopback_nodes(3)[1:]
        first, cls.second = (cls.certificate(name, nodes[0].host()) for name in ("first", "second"))
        cls.authorities = cls.children.write("authorities.pem", first[0] + cls.second[0])
        for node in nodes:
            node.tls = ssl.create_default_context(cafile=cls.authorities)
        return signed_cluster(cls.children, cls.binary, "--tls-cert", cls.children.write("tls.pem", first[0]),
                              "--tls-key", cls.children.write("tls.key", first[1]), *cls.flags, nodes=nodes)

    def setUp(self):
        self.root = self.client()

    def admin_flags(self):
        node = self.cluster.nodes[0]
        return ["--admin", self.url(node, "admin"), "--ca-file", self.authorities, *node.token_flags()]

    def make_bucket(self, name, **settings):
        """Makes a bucket that refuses plain HTTP."""
        self.root.create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": REGION}, **settings)
        self.root.put_bucket_policy(Bucket=name,
                                    Policy=policy(rights("Deny", "*", name, Principal="*", Condition=INSECURE)))
