#!/usr/bin/env -S PYTHONPATH=. python3
"""How long after its start a cluster answers its first write: one node and three, new and restarted.

    start_times.py KEELSON [--starts 20]

By hand, on an idle machine; every flag that concerns time is at its default. Prints the median and the longest, and the
memory of a single node that nobody asks. fauxqs and dynalite are measured too, if `tools/setup --bench` has run.
"""

import argparse
import os
import shutil
import signal
import statistics
import time

from tests.real.dynamodb import dynamodb_peer
from tests.real.s3 import s3_peers
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.http_client import request
from tests.support.processes import Children, wait_until
from tests.support.rolling_load import dynamodb


def time_to_first_write(cluster, path):
    begin = time.monotonic()
    for node in cluster.nodes:
        cluster.start_node(node)
    first = cluster.nodes[0]
    wait_until("a write is answered", lambda: first.request("s3", "PUT", path).status == 200, 60, pause=0.001)
    return 1000 * (time.monotonic() - begin)


def resident_mib(process):
    with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) / 1024 for line in status if line.startswith("VmRSS"))


def measure(children, binary, count, starts):
    new, again = [], []
    for number in range(starts):
        cluster = Cluster(children, binary, loopback_nodes(count), name=f"start-{count}-{number}")
        cluster.timing = []
        new.append(time_to_first_write(cluster, "/first"))
        if count == 1 and number == 0:
            time.sleep(10)
            print(f"memory of an idle single node: {resident_mib(cluster.nodes[0].process):.1f} MiB", flush=True)
        for node in cluster.nodes:
            node.process.send_signal(signal.SIGTERM)
        for node in cluster.nodes:
            node.process.wait()
        again.append(time_to_first_write(cluster, "/second"))
        cluster.kill(*cluster.nodes)
        for node in cluster.nodes:
            shutil.rmtree(cluster.data_directory(node))
    for what, times in (("new", new), ("restarted", again)):
        report(f"{count} {what}", times)


def report(what, times):
    print(f"{what}: median {statistics.median(times):.0f} ms, longest {max(times):.0f} ms", flush=True)


def time_of_peer(name):
    with Children() as children:
        begin = time.monotonic()
        if name == "fauxqs":
            answer = request(s3_peers.Peer(children, name).address, "PUT", "/first")
        else:
            method, path, body, headers = dynamodb(
                "CreateTable", TableName="first", BillingMode="PAY_PER_REQUEST",
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
            any_signature = {"Authorization": "AWS4-HMAC-SHA256 Credential=a, SignedHeaders=host, Signature=b",
                             "X-Amz-Date": "20260101T000000Z"}
            answer = request(dynamodb_peer.Dynalite(children).address, method, path, body, headers | any_signature)
        assert answer.status == 200, answer
        return 1000 * (answer.end - begin)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--starts", type=int, default=20)
    options = parser.parse_args()
    with Children() as children:
        for count in (1, 3):
            measure(children, os.path.abspath(options.binary), count, options.starts)
    for name in filter(s3_peers.is_installed, ("fauxqs", "dynalite")):
        report(name, [time_of_peer(name) for _ in range(options.starts)])


if __name__ == "__main__":
    main()
