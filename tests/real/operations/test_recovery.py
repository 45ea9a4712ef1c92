"""Five machines lose two or three for good: partial backups, the recovery, and old replicas that return."""

import json
import shutil
import signal
import subprocess

import pytest

from tests.support.clients import boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import Threads, wait_until

BUCKETS = [f"bucket-{number}" for number in range(16)]
# The machines that leave each group. With n4 and n5 lost, g2 has one replica and g0 and g1 have their majority.
LEAVERS = {"g1": ("n4", "n5"), "g2": ("n1", "n2"), "g3": ("n2", "n3")}


@pytest.fixture
def five(request, children, programs):
    """Five machines with four groups and a few objects in each bucket."""
    cluster = Cluster(children, str(programs / "keelson"), loopback_nodes(5), name=request.node.name,
                      arguments=["--groups", "4", "--wal-preallocate-bytes", "65536"])
    cluster.start()
    for bucket in BUCKETS:
        cluster.create_bucket(bucket)
        wait_until("a put succeeds", lambda name=bucket: put(cluster.nodes[0], f"/{name}/first"), 30)
    for group, leavers in LEAVERS.items():
        for name in leavers:
            cluster.ctl("remove", name, "--group", group)
    yield cluster
    cluster.kill(*cluster.nodes)


def put(node, path, timeout=15.0):
    return node.request("s3", "PUT", path, body=path.encode(), timeout=timeout).status == 200


def read(node, path):
    """Returns whether the object exists, once the node gives an answer."""
    answers = []

    def is_answered():
        answers.append(node.request("s3", "GET", path, timeout=15.0))
        return answers[-1].status in (200, 404)
    wait_until(f"{node} answers for {path}", is_answered, 60)
    return answers[-1].status == 200 and answers[-1].body == path.encode()


def has_state(node, group):
    status = json.loads(node.request("admin", "GET", "/admin/api/v1/cluster").body)
    return status["groups"][group]["applied_index"] > 0


def losses(cluster):
    return json.loads(cluster.ctl("recover", "--json").stdout)


def listed(node):
    return {bucket["Name"] for bucket in boto("s3", node.addresses["s3"]).list_buckets()["Buckets"]}


def confirm(cluster):
    """Runs the command that `recover` prints."""
    printed = cluster.ctl("recover").stdout.splitlines()[-1].split()
    assert printed[:2] == ["keelsonctl", "recover"] and printed[-2] == "--plan"
    return cluster.ctl(*printed[1:])


def test_two_of_five_are_lost_under_load_and_return(five):
    n1, n2, n3, n4, n5 = five.nodes
    boto("sqs", n1.addresses["sqs"]).create_queue(QueueName="jobs")
    boto("dynamodb", n1.addresses["dynamodb"]).create_table(
        TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    five.ctl("growth", "on", "--groups-per-machine", "0")
    five.ctl("growth", "pause", "balance")
    assert "nothing to recover" in five.ctl("recover").stdout
    assert "has a majority" in five.ctl("recover", "--accept-data-loss", "g2", expect=1).stderr
    # The survivors lead, so they have every write that their groups acknowledge.
    five.ctl("transfer-leader", "--group", "g2", "--to", "n3")
    five.ctl("transfer-leader", "--group", "g3", "--to", "n1")
    written = []

    def write(stop):
        for number in range(10**6):
            path = f"/{BUCKETS[number % len(BUCKETS)]}/{number}"
            if put(n2, path, timeout=0.3):
                written.append(path)
            if stop.wait(0.01):
                return

    with Threads([write]):
        wait_until("objects are written", lambda: len(written) > 32, 60)
        five.kill(n4, n5)
        lost = losses(five)
        assert [(group["id"], group["replica"]["node"]) for group in lost["lost"]] == [("g2", "n3"), ("g3", "n1")]
        assert lost["affected"]["tables"] == ["orders"]
        healthy = sorted(set(BUCKETS) - set(lost["affected"]["buckets"]))
        assert 0 < len(healthy) < len(BUCKETS)
        assert all(read(n1, f"/{bucket}/first") for bucket in healthy)
        assert "n5 does not answer" in five.ctl("recover", "--lost", "n4", "--accept-data-loss", "g2", expect=1).stderr
        order = ("recover", "--lost", "n4,n5", "--accept-data-loss", "g2", "--plan")
        assert "is not in the order's plan" in five.ctl(*order, lost["lost"][1]["plan"], expect=1).stderr
        assert "--plan is empty" in five.ctl(*order, "", expect=2).stderr
        assert "g2 continues on n3" in confirm(five).stdout
    assert all(put(n1, f"/{bucket}/after") for bucket in BUCKETS)
    assert all(read(n3, path) for path in written)
    five.ctl("recover", "--lost", "n4,n5", "--accept-data-loss", "g2,g3")  # A repetition changes nothing.

    # Together they are a majority of the old g2 and g3.
    for node in (n4, n5):
        five.start_node(node)
    assert all(read(node, f"/{bucket}/after") for bucket in BUCKETS for node in (n4, n5))
    five.ctl("overview", "--wait")


def test_the_default_group_and_a_group_without_replicas(five):
    n1, n2, n3, n4, n5 = five.nodes
    five.ctl("transfer-leader", "--group", "g0", "--to", "n4")
    wait_until("n1 and n2 have dropped g2", lambda: not has_state(n1, 2) and not has_state(n2, 2), 30)
    for node in (n3, n4, n5):
        node.process.send_signal(signal.SIGSTOP)
    lost = losses(five)
    assert {group["id"]: bool(group["replica"]) for group in lost["lost"]} == {"g0": True, "g2": False, "g3": True}
    assert "g0 has lost its majority, too" in five.ctl("recover", "--accept-data-loss", "g2", expect=1).stderr
    five.kill(n3, n4, n5)
    assert "g2 continues on n2, empty" in confirm(five).stdout
    gone = [bucket for bucket in BUCKETS if not read(n2, f"/{bucket}/first")]
    assert gone and set(gone) <= set(lost["affected"]["buckets"]) or "buckets" in lost["affected"]["unknown"]
    assert listed(n1) == set(BUCKETS) - set(gone)
    for bucket in gone:
        assert n1.request("s3", "PUT", "/" + bucket).status == 200
        assert put(n1, f"/{bucket}/again")

    # They have the only copies of g2's objects, so they keep those, and the recovered side goes on without them.
    for node in (n3, n4, n5):
        five.start_node(node)
    wait_until("the overview names the returned machines", lambda: {"n3", "n4", "n5"} <= {
        each.get("node") for each in json.loads(n1.request("admin", "GET", "/admin/api/v1/overview").body)["reasons"]
        if each["code"] == "diverged"}, 60)
    assert has_state(n4, 2)
    for bucket in gone:
        assert n4.request("s3", "GET", f"/{bucket}/first", timeout=15.0).status == 503
        assert [read(n1, f"/{bucket}/first"), read(n2, f"/{bucket}/again")] == [False, True]


def test_the_repair_after_a_recovery_from_a_stale_replica(five):
    n1, n2, n3, n4, n5 = five.nodes
    five.ctl("transfer-leader", "--group", "g0", "--to", "n1")
    five.ctl("transfer-leader", "--group", "g1", "--to", "n1")
    five.ctl("transfer-leader", "--group", "g2", "--to", "n4")
    s3, tables = boto("s3", n1.addresses["s3"]), boto("dynamodb", n1.addresses["dynamodb"])
    tables.create_table(
        TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "state")],
        GlobalSecondaryIndexes=[{"IndexName": "states", "Projection": {"ProjectionType": "ALL"},
                                 "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}]}])

    def write_items(state):
        for number in range(32):
            tables.put_item(TableName="orders", Item={"id": {"S": str(number)}, "state": {"S": f"{state}{number}"}})

    def scan(**index):
        return sorted(map(json.dumps, tables.scan(TableName="orders", **index)["Items"]))
    write_items("open")
    five.ctl("overview", "--wait")
    five.kill(n3)  # It is the only survivor of g2, and misses all that follows.
    tables.update_time_to_live(TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
    write_items("paid")
    body = bytes(range(256)) * 100
    for source, target in zip(BUCKETS, BUCKETS[1:]):
        s3.put_object(Bucket=source, Key="source", Body=body)
        s3.copy_object(Bucket=target, Key="copy", CopySource=f"{source}/source")
    five.kill(n4, n5)
    five.start_node(n3)
    wait_until("n3 answers", lambda: "n3" in losses(five)["answered"], 30)
    healthy = set(BUCKETS[1:]) - set(losses(five)["affected"]["buckets"])

    assert "table orders: this index disagreed with the items, and was corrected: states" in confirm(five).stdout
    assert len(scan()) == 32 and scan(IndexName="states") == scan()
    assert healthy and all(s3.get_object(Bucket=bucket, Key="copy")["Body"].read() == body for bucket in healthy)
    assert "index_corrected" in [finding["what"] for finding in losses(five)["repair"]["findings"]]
    assert "no rows that disagree" in five.ctl("recover", "--repair").stdout


def test_buckets_that_are_only_in_the_log_are_named(children, programs):
    cluster = Cluster(children, str(programs / "keelson"), name="log", arguments=["--wal-preallocate-bytes", "65536"])
    cluster.start()
    n1 = cluster.nodes[0]
    try:
        for bucket in BUCKETS:
            cluster.create_bucket(bucket)
        cluster.ctl("transfer-leader", "--group", "g0", "--to", "n1")
        cluster.kill(*cluster.nodes)
        cluster.start_node(n1)
        wait_until("n1 answers", lambda: n1.request("admin", "GET", "/admin/api/v1/recovery").status == 200, 30)
        assert losses(cluster)["affected"]["buckets"] == sorted(BUCKETS)
    finally:
        cluster.kill(*cluster.nodes)


def test_a_partial_backup_is_streamed_and_restored_with_placement(five, programs, tmp_path):
    five.kill(*five.nodes[3:])
    affected = losses(five)["affected"]["buckets"]
    file = tmp_path / "backup"
    refusal = five.ctl("backup", "--out", file, expect=4).stderr
    assert "g2, g3" in refusal and "--partial" in refusal and "waiting" not in refusal
    ctl = programs / "keelsonctl"
    with open(file, "wb") as out:
        subprocess.run([ctl, "--admin", f"http://{five.nodes[0].addresses['admin']}", "backup", "--partial",
                        "--out", "-"], stdout=out, check=True)
    assert "PARTIAL: it lacks the keys of g2, g3" in run(ctl, "verify", file).stdout

    five.kill(*five.nodes)
    five.cluster_id = "restored"
    for node in five.nodes:
        shutil.rmtree(five.data_directory(node))
        subprocess.run([ctl, "restore", "--from", "-", "--cluster-id", "restored", "--machines", "n1,n2,n3,n4,n5",
                        "--node", f"{node}={five.data_directory(node)}"], input=file.read_bytes(), check=True)
    five.start()
    for bucket in BUCKETS:
        assert read(five.nodes[4], f"/{bucket}/first") == (bucket not in affected)
    five.ctl("overview", "--wait")
    wait_until("the repair is done", lambda: losses(five)["repair"]["state"] == "done", 30)
    assert listed(five.nodes[0]) == set(BUCKETS) - set(affected)
    growth = json.loads(five.ctl("growth", "--json").stdout)
    assert growth["on"] and [len(group["voters"]) for group in growth["groups"][:4]] == [5, 3, 3, 3]


def test_machines_with_two_cores(children, programs):
    cluster = Cluster(children, str(programs / "keelson"), name="cores",
                      arguments=["--groups", "3", "--cores", "2", "--wal-preallocate-bytes", "65536"])
    cluster.start()
    n1, n2, n3 = cluster.nodes
    try:
        for bucket in BUCKETS:
            cluster.create_bucket(bucket)
            wait_until("a put succeeds", lambda name=bucket: put(n1, f"/{name}/first"), 30)
        cluster.ctl("growth", "on", "--groups-per-machine", "0")
        wait_until("n1.1 votes", lambda: any(
            "n1.1" in group["voters"] for group in json.loads(cluster.ctl("growth", "--json").stdout)["groups"]),
            120, pause=0.3)
        cluster.ctl("growth", "pause")
        cluster.ctl("overview", "--wait")
        cluster.kill(n2, n3)
        assert "continues on n1.1" in confirm(cluster).stdout
        assert all(read(n1, f"/{bucket}/first") and put(n1, f"/{bucket}/after") for bucket in BUCKETS)
    finally:
        cluster.kill(*cluster.nodes)
