#!/usr/bin/env -S PYTHONPATH=. python3
"""HTTPS on the S3, DynamoDB, SQS and shared listeners, and what policies learn about a connection.

usage: https_test.py KEELSON-PROGRAM
"""

import os
import signal
import ssl

from tests.real.access.access_story import INSECURE, ROOT, policy, rights
from tests.real.access.https_cluster import HttpsTest
from tests.support.commands import run
from tests.support.http_client import Connection, request
from tests.support.processes import main, wait_until

PROXY, STRANGER = "127.0.0.2", "127.0.0.3"
DATA_LISTENERS = ("s3", "dynamodb", "sqs")


class Https(HttpsTest):
    flags = ("--trusted-proxy", f"192.0.2.0/24, {PROXY}")

    def connect(self, address, source=STRANGER, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.create_default_context(cafile=self.authorities)
        context.maximum_version = version
        connection = Connection(address, timeout=20, tls=context, source=source)
        self.addCleanup(connection.close)
        connection.open()
        return connection

    def test_1_probes_answer_and_plain_http_does_not(self):
        for node in self.cluster.nodes:
            for listener in DATA_LISTENERS:
                self.assertIsNone(request(node.addresses[listener], "GET", "/healthz").status)
                self.assertEqual(node.request(listener, "GET", "/healthz/ready").status, 200)

    def test_2_all_services_work_and_hand_out_https_urls(self):
        self.make_bucket("secure")
        for node in (0, 1):
            s3, dynamodb, sqs = (self.client(ROOT, service, node) for service in DATA_LISTENERS)
            name, body = {"Bucket": "secure", "Key": "k"}, os.urandom(3 << 20)
            upload = {**name, "UploadId": s3.create_multipart_upload(**name)["UploadId"]}
            part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=body)["ETag"]}
            done = s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
            self.assertEqual(done["Location"], s3.meta.endpoint_url + "/secure/k")
            self.assertTrue(s3.get_object(**name)["Body"].read() == body)
            self.assertEqual(dynamodb.list_tables()["TableNames"], [])
            url = sqs.create_queue(QueueName=f"queue-{node}")["QueueUrl"]
            sqs.send_message(QueueUrl=url, MessageBody="late", DelaySeconds=1)
            self.assertEqual(sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20)["Messages"][0]["Body"], "late")
            self.assertTrue(url.startswith(sqs.meta.endpoint_url + "/"), url)

    def test_3_policies_see_the_connection_and_believe_only_trusted_proxies(self):
        self.make_bucket("facts")
        old_tls = {"NumericLessThan": {"s3:TlsVersion": 1.3}}
        outside = {"NotIpAddress": {"aws:SourceIp": "203.0.113.0/24"}}
        for denied, connection, headers, status in (
                (INSECURE, {}, {}, 200),
                (INSECURE, {}, {"X-Forwarded-Proto": "http"}, 200),
                (INSECURE, {"source": PROXY}, {"X-Forwarded-Proto": "http"}, 403),
                (INSECURE, {"source": PROXY}, {"X-Forwarded-Proto": "https"}, 200),
                (outside, {}, {"X-Forwarded-For": "203.0.113.7"}, 403),
                (outside, {"source": PROXY}, {"X-Forwarded-For": "203.0.113.7"}, 200),
                (outside, {"source": PROXY}, {"X-Forwarded-For": "203.0.113.7, 198.51.100.1"}, 403),
                (old_tls, {}, {}, 200),
                (old_tls, {"version": ssl.TLSVersion.TLSv1_2}, {}, 403)):
            self.root.put_bucket_policy(Bucket="facts", Policy=policy(
                rights("Allow", "ListBucket", "facts", Principal="*"),
                rights("Deny", "*", "facts", Principal="*", Condition=denied)))
            client = self.connect(self.cluster.nodes[1].addresses["s3"], **connection)
            answer = client.request("GET", "/facts", headers=headers)
            self.assertEqual(answer.status, status, (denied, connection, headers))

    def test_4_certificates_are_renewed_without_a_restart(self):
        nodes = self.cluster.nodes

        def names_shown():
            return {self.connect(node.addresses[listener]).open().getpeercert()["subject"][0][0][1]
                    for node in nodes for listener in DATA_LISTENERS}
        earlier = self.connect(nodes[0].addresses["s3"])
        self.children.write("tls.pem", self.second[0])
        for node in nodes:
            node.process.send_signal(signal.SIGHUP)
            wait_until("half a pair is refused", lambda: "tls-key: does not" in self.children.log_of(node.name), 20)
        self.assertEqual(names_shown(), {"first"})
        self.children.write("tls.key", self.second[1])
        wait_until("every listener shows the new certificate", lambda: names_shown() == {"second"}, 20, pause=0.5)
        self.assertEqual(earlier.request("GET", "/healthz").status, 200)

    def test_5_bad_flags_are_named(self):
        empty, words = self.children.write("empty", ""), self.children.write("words", "no certificate")
        for flags, message in ((["--tls-cert", words], "give --tls-key"),
                               (["--tls-cert", empty, "--tls-key", empty], "is empty"),
                               (["--tls-cert", words, "--tls-key", words], "tls-cert: is not a PEM certificate"),
                               (["--trusted-proxy", "10.0.0.0/33"], 'trusted-proxy: "10.0.0.0/33"')):
            node = self.cluster.nodes[1]
            done = run(self.binary, "serve", "--node-id", "n1", "--cluster-id", "bad", "--peers",
                       f"n1={node.addresses['raft']}", "--data-dir", empty + "-data", *flags, expect=None, timeout=30)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    main(failfast=False)
