"""The only survivor of a recovery starts again after five days, or with a clock that is that fast."""

import json
import time

import pytest

from tests.support.clients import boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.late_clock import late_clock
from tests.support.processes import wait_until


def true_time():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def bodies(sqs, url):
    answer = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10, VisibilityTimeout=0)
    return {message["Body"] for message in answer.get("Messages", [])}


def reasons(node):
    overview = json.loads(node.request("admin", "GET", "/admin/api/v1/overview").body)
    return {reason["code"] for reason in overview["reasons"]}


def recover_running(cluster, survivor):
    cluster.ctl("recover", "--accept-data-loss", "g0", "--lost", "n2,n3")
    cluster.kill(survivor)


def recover_stopped(cluster, survivor):
    cluster.kill(survivor)
    cluster.cluster_id, survivor.peers = "alone", [survivor]
    cluster.ctl("recover", "--node", f"n1={cluster.data_directory(survivor)}", "--cluster-id", "alone")


@pytest.mark.parametrize("recover", [recover_running, recover_stopped])
def test_a_survivor_holds_expiry_back_until_the_date_is_confirmed(recover, children, programs):
    nodes = loopback_nodes(3)
    prefix, _ = late_clock(children, 5 * 86400)
    for node in nodes:
        node.prefix = prefix
    cluster = Cluster(children, str(programs / "keelson"), nodes, name=recover.__name__, arguments=["--groups", "1"])
    cluster.start()
    cluster.wait_settled()
    survivor = nodes[0]
    sqs = boto("sqs", survivor.addresses["sqs"])
    url = sqs.create_queue(QueueName="orders")["QueueUrl"]
    sqs.send_message(QueueUrl=url, MessageBody="old")
    cluster.ctl("overview", "--wait")
    refusal = cluster.ctl("confirm-date", true_time(), expect=1)
    assert "set the wrong clock right" in refusal.stderr

    cluster.kill(*nodes[1:])
    wait_until("the group has no leader", lambda: "no_leader" in reasons(survivor), 30)
    recover(cluster, survivor)
    survivor.prefix = []
    cluster.start_node(survivor)
    cluster.wait_served(survivor)
    wait_until("the overview tells of the hold", lambda: "date" in reasons(survivor), 30)
    sqs.send_message(QueueUrl=url, MessageBody="fresh")
    wait_until("both messages are there", lambda: bodies(sqs, url) == {"old", "fresh"}, 30)

    cluster.ctl("confirm-date", true_time())
    wait_until("only the old message has expired", lambda: bodies(sqs, url) == {"fresh"}, 30)
    assert "date" not in reasons(survivor)
    cluster.kill(survivor)
