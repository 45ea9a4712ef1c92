"""Everything that crosses a node's threads happens under load. tools/sanitize runs this under ThreadSanitizer."""

import functools
import hashlib
import json
import signal
import ssl
import time
from collections import Counter

import pytest

from tests.support.clients import CREDENTIALS, REGION, SECRET_KEY, signature_of
from tests.support.cluster import Cluster, loopback_nodes, peer_tls
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import Children, Threads, free_ports, wait_until

PATIENCE_S = 240
ROUNDS = 10  # Each client has at least this many successes after each action of the operator.
BUCKETS = [f"busy{number}" for number in range(6)]
TABLE = {"TableName": "busy", "BillingMode": "PAY_PER_REQUEST",
         "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "S"}]}
ADMIN_PAGES = ["overview", "cluster", "cluster/shards", "audit", "keyviz/hotkeys", "s3/buckets", "sqs/queues"]


class BusyCluster:
    """n1 and n2 have two cores. n3 has one, so it has a processor left for the thread that computes digests."""

    def __init__(self, children, binary, disk_io):
        nodes = loopback_nodes(3)
        host = nodes[0].host()
        self.certificate, key = f"{children.folder}/tls.pem", f"{children.folder}/tls.key"
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
            "/CN=busy", "-addext", f"subjectAltName=IP:{host}", "-days", "90", "-keyout", key, "-out", self.certificate)
        for node, cores, port in zip(nodes, (2, 2, 1), free_ports(host, 3)):
            node.addresses["metrics"] = f"{host}:{port}"
            node.prefix = ["env", f"KEELSON_CORES={cores}", f"KEELSON_METRICS_LISTEN={host}:{port}"]
            node.tls = ssl.create_default_context(cafile=self.certificate)
        self.cluster = Cluster(children, binary, nodes, [
            "--disk-io", disk_io, "--credentials", children.write("credentials.toml", CREDENTIALS), "--region", REGION,
            "--tls-cert", self.certificate, "--tls-key", key, "--admin-tls-cert", self.certificate,
            "--admin-tls-key", key, *peer_tls(children.folder)])
        self.cluster.timing = ["--drain-grace-ms", "200", "--drain-timeout-ms", "5000"]
        self.clients = [self.use_objects, self.use_items, self.use_queue, self.watch]
        self.successes = Counter()
        self.written = {}

    def start(self):
        self.cluster.start()
        self.cluster.wait_settled(PATIENCE_S)

    def node(self, turn):
        return self.cluster.nodes[turn % 3]

    def send(self, turn, service, method, path, body=b"", headers=None):
        node = self.node(turn)
        headers = {"Host": node.addresses[service], "X-Amz-Date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
                   "X-Amz-Content-Sha256": hashlib.sha256(body).hexdigest(), **(headers or {})}
        headers["Authorization"] = signature_of(path, body, headers, SECRET_KEY, method, service)
        return node.request(service, method, path, body=body, headers=headers, timeout=30)

    def call(self, turn, service, operation, **members):
        target = {"dynamodb": "DynamoDB_20120810", "sqs": "AmazonSQS"}[service]
        headers = {"X-Amz-Target": f"{target}.{operation}", "Content-Type": "application/x-amz-json-1.0"}
        return self.send(turn, service, "POST", "/", json.dumps(members).encode(), headers).status == 200

    def use_objects(self, turn):
        bucket = "/" + BUCKETS[turn % len(BUCKETS)]
        path, body = f"{bucket}/{turn}", b"%8d" % turn * (20_000 if turn % 7 == 0 else 10)
        if self.send(turn, "s3", "PUT", path, body).status != 200:
            self.send(turn, "s3", "PUT", bucket)
            return False
        self.written[path] = body
        return self.send(turn + 1, "s3", "GET", path).body == body

    def use_items(self, turn):
        writes = [{"Put": {"TableName": "busy", "Item": {"k": {"S": f"{side}{turn % 10}"}}}} for side in "ab"]
        if not self.call(turn, "dynamodb", "TransactWriteItems", TransactItems=writes):
            self.call(turn, "dynamodb", "CreateTable", **TABLE)
            return False
        return self.call(turn + 1, "dynamodb", "Scan", TableName="busy")

    def use_queue(self, turn):
        url = f"https://{self.node(turn).addresses['sqs']}/000000000000/busy"
        if not self.call(turn, "sqs", "SendMessage", QueueUrl=url, MessageBody=str(turn)):
            self.call(turn, "sqs", "CreateQueue", QueueName="busy")
            return False
        return self.call(turn + 1, "sqs", "ReceiveMessage", QueueUrl=url)

    def watch(self, turn):
        page = self.node(turn).request("admin", "GET", "/admin/api/v1/" + ADMIN_PAGES[turn % len(ADMIN_PAGES)])
        metrics = request(self.node(turn // 2 % 2).addresses["metrics"], "GET", f"/metrics?core={turn % 2}")
        return self.node(turn).probe_leader().status in (200, 503) and page.status == metrics.status == 200

    def repeat(self, client, stop):
        turn = 0
        while not stop.wait(0.1):
            turn += 1
            self.successes[client] += client(turn)

    def await_clients(self):
        before = self.successes.copy()
        for client in self.clients:
            wait_until(f"{client.__name__} succeeds", lambda: self.successes[client] >= before[client] + ROUNDS,
                       PATIENCE_S)

    def ctl(self, *words):
        command = [self.cluster.binary.with_name("keelsonctl"), "--admin", f"https://{self.node(0).addresses['admin']}",
                   "--ca-file", self.certificate, *self.node(0).token_flags(), *words]
        wait_until(f"{words} succeeds", lambda: run(*command, expect=None).returncode == 0, PATIENCE_S, pause=0.5)

    def admin_page(self, name):
        answer = self.node(0).request("admin", "GET", f"/admin/api/v1/{name}", timeout=30)
        return json.loads(answer.body) if answer.status == 200 else {}

    def has_moved_data_to_all_cores(self):
        owners = {shard["group"] for shard in self.admin_page("cluster/shards").get("shards", [])}
        groups = self.admin_page("growth").get("groups", [])
        return len(owners) > 2 and {"n1.1", "n2.1"} <= {voter for group in groups for voter in group["voters"]}

    def reload(self):
        def count():
            return [self.cluster.children.log_of(name[:2]).count(f"{name} node: access keys and certificates were read")
                    for name in ("n1", "n1.1", "n2", "n2.1", "n3")]
        before = count()
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGHUP)
        wait_until("each core reads its files", lambda: all(a < b for a, b in zip(before, count())), PATIENCE_S)

    def stop(self):
        for node in self.cluster.nodes:
            node.process.terminate()
        assert [node.process.wait(PATIENCE_S) for node in self.cluster.nodes] == [0, 0, 0]


@pytest.fixture
def children():
    with Children() as started:
        yield started


@pytest.mark.parametrize("disk_io", ["io_uring", "threads"])
def test_no_write_is_lost(children, programs, disk_io):
    busy = BusyCluster(children, programs / "keelson", disk_io)
    busy.start()
    with Threads([functools.partial(busy.repeat, client) for client in busy.clients]):
        busy.await_clients()
        busy.ctl("growth", "on", "--groups-per-machine", "1")
        wait_until("shards and replicas have moved", busy.has_moved_data_to_all_cores, PATIENCE_S, pause=0.5)
        for order in (["transfer-leader", "--to", "n2", "--group", "g0"], ["user", "add", "alice"],
                      ["backup", "--out", f"{children.folder}/backup"]):
            busy.ctl(*order)
            busy.reload()
            busy.await_clients()
        busy.stop()
    busy.start()
    for turn, (path, body) in enumerate(busy.written.items()):
        wait_until(f"{path} is read", lambda: busy.send(turn, "s3", "GET", path).body == body, PATIENCE_S)
    busy.stop()
