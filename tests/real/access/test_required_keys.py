"""Whether access keys are required is a fact of the cluster, which one node's flags cannot change by accident."""

import json
import os
import shutil

import pytest

from tests.support.browser import Browser
from tests.support.clients import CREDENTIALS, boto
from tests.support.cluster import ADMIN_TOKEN, Cluster, loopback_nodes
from tests.support.http_client import Connection
from tests.support.processes import Children, wait_until

PATIENCE_S = 60
OBJECT = "/data/pay"
REQUESTS = [("s3", "GET", OBJECT), ("s3", "PUT", OBJECT), ("s3", "GET", "/?Action=GetSessionToken"),
            ("dynamodb", "POST", "/"), ("sqs", "GET", "/?Action=ListQueues"), ("sqs", "GET", "/?Action=ListTopics")]


@pytest.fixture
def children():
    with Children() as started:
        yield started


@pytest.fixture
def keys(children):
    return ["--credentials", children.write("keys.toml", CREDENTIALS)]


def found(children, programs, *flags):
    cluster = Cluster(children, str(programs / "keelson"), arguments=flags)
    cluster.needs_token = True  # All nodes have it before the first gets its keys.
    cluster.start()
    s3 = boto("s3", cluster.wait_settled().addresses["s3"], region="us-east-1")
    s3.create_bucket(Bucket="data")
    s3.put_object(Bucket="data", Key="pay", Body=b"salaries")
    return cluster


def restart(cluster, node, *flags):
    cluster.kill(node)
    cluster.arguments = list(flags)
    cluster.start_node(node)
    cluster.wait_served(node)


def unsigned_status(node):
    return node.request("s3", "GET", OBJECT, timeout=PATIENCE_S).status


def expect_named_in_overview(asked, nodes):
    def named():
        answer = asked.request("admin", "GET", "/admin/api/v1/overview", timeout=PATIENCE_S)
        reasons = json.loads(answer.body)["reasons"] if answer.status == 200 else []
        return [reason["node"] for reason in reasons if reason["code"] == "keys"]
    wait_until(f"the overview names {nodes}", lambda: named() == [node.name for node in nodes], PATIENCE_S)


def expect_refusals(node):
    for listener, method, path in REQUESTS:
        answer = node.request(listener, method, path)
        assert answer.status == 503 and b"--credentials" in answer.body and b"--allow-unsigned" in answer.body
    assert node.request("s3", "GET", "/healthz/ready").status == node.probe_leader().status == 503


@pytest.mark.parametrize("loses_disk", [False, True])
def test_a_node_that_has_lost_its_keys_serves_nobody(children, programs, keys, loses_disk):
    cluster = found(children, programs, *keys)
    node = cluster.nodes[2]
    cluster.kill(node)
    if loses_disk:
        shutil.rmtree(cluster.data_directory(node))
    restart(cluster, node)
    expect_refusals(node)
    expect_named_in_overview(cluster.nodes[0], [node])
    assert "n3 refuses all clients" in children.log_of("n3")
    cluster.kill(*cluster.nodes)
    for each in reversed(cluster.nodes):
        restart(cluster, each)
        expect_refusals(each)


def test_the_console_marks_a_node_that_refuses_its_clients(children, programs, keys):
    cluster = found(children, programs, *keys)
    restart(cluster, cluster.nodes[2])
    with Browser() as browser:
        browser.visit(f"http://{cluster.nodes[0].addresses['admin']}/admin")
        browser.wait_for("it asks for the token", "return document.querySelector('[name=token]') !== null")
        browser.click("summary")
        browser.type("[name=token]", ADMIN_TOKEN)
        browser.click("details button")
        browser.wait_for("only the third card is marked", """return [...document.querySelectorAll('#nodes article')]
            .map((card) => card.textContent.includes('Refuses all clients')).join() === 'false,false,true'""")


@pytest.mark.parametrize("has_keys", [True, False])
def test_a_restore_names_the_keys_and_keeps_their_requirement(children, programs, keys, has_keys):
    old = found(children, programs, *(keys if has_keys else []))
    old.ctl("user", "add", "shop")
    key = json.loads(old.nodes[0].request("admin", "POST", "/admin/api/v1/users/shop/keys", timeout=PATIENCE_S).body)
    boto("sts", old.nodes[0].addresses["s3"], region="us-east-1").get_session_token()
    backup = os.path.join(children.folder, "backup")
    old.ctl("backup", "--out", backup)
    old.kill(*old.nodes)
    node = loopback_nodes(1)[0]
    node.bootstraps = False
    new = Cluster(children, str(programs / "keelson"), [node], name="restored", cluster_id="restored")
    said = new.ctl("restore", "--from", backup, "--cluster-id", "restored",
                   "--node", f"n1={new.data_directory(node)}").output
    assert f"user shop: {key['access_key']}" in said and key["secret_key"] not in said
    assert "temporary sessions: 1" in said and ("Access keys are required" in said) == has_keys
    new.start_node(node)
    new.wait_served(node)
    if has_keys:
        expect_refusals(node)
        assert node.request("admin", "GET", "/admin/api/v1/cluster/backup").status == 403
        restart(new, node, "--allow-unsigned")
    assert unsigned_status(node) == 200


def test_leadership_goes_to_a_node_with_keys(children, programs, keys):
    cluster = found(children, programs, *keys)
    survivor = cluster.others(cluster.wait_settled())[0]
    # The survivor misses a write, so that one of the others must be elected.
    cluster.kill(survivor)
    boto("s3", cluster.others(survivor)[0].addresses["s3"], region="us-east-1").create_bucket(Bucket="later")
    for node in cluster.others(survivor):
        restart(cluster, node)
    restart(cluster, survivor, *keys)
    wait_until("a balancer finds the node with keys", lambda: survivor.probe_leader().status == 200, PATIENCE_S)


def test_a_request_that_waited_for_the_peers_is_not_served(children, programs, keys):
    cluster = found(children, programs, *keys)
    node = cluster.nodes[2]
    cluster.kill(*cluster.nodes)
    # The directory is now like that of a node which was away while keys were switched on.
    os.remove(os.path.join(cluster.data_directory(node), "KEYS_REQUIRED"))
    restart(cluster, node)
    with Connection(node.addresses["s3"], PATIENCE_S) as early:
        early.send("GET", OBJECT)
        for other in cluster.others(node):
            restart(cluster, other, *keys)
        assert early.receive().status in (None, 503)
    wait_until("the node has heard a peer", lambda: "refuses all clients" in children.log_of("n3"), PATIENCE_S)
    expect_refusals(node)


def test_keys_are_switched_on_and_off_one_node_at_a_time(children, programs, keys):
    cluster = found(children, programs)
    open_nodes = set(cluster.nodes)
    for flags in (keys, ["--allow-unsigned"]):
        for node in cluster.nodes:
            restart(cluster, node, *flags)
            open_nodes ^= {node}
            cluster.wait_settled()
            for each in cluster.nodes:
                assert unsigned_status(each) == (200 if each in open_nodes else 403)
            expect_named_in_overview(node, sorted(open_nodes, key=str) if len(open_nodes) < 3 else [])
    restart(cluster, cluster.nodes[0])
    cluster.wait_settled()
    assert unsigned_status(cluster.nodes[0]) == 200


def test_a_node_without_keys_warns_of_a_public_address(children, programs, keys):
    cluster = Cluster(children, str(programs / "keelson"))
    # Without its peers the node never opens that listener.
    public = ["--listen", "0.0.0.0:0"]
    for name, flags in (("public", [*public, "--allow-unsigned"]), ("local", []), ("signed", public + keys)):
        cluster.arguments = flags
        cluster.start_node(cluster.nodes[0], name)
        wait_until("the node has started", lambda: "no session with" in children.log_of(name), PATIENCE_S)
        cluster.kill(cluster.nodes[0])
        assert ("warning: without --credentials" in children.log_of(name)) == (name == "public")
