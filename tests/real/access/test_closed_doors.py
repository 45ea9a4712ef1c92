"""A node that requires access keys gives its data to nobody else, not even on loopback."""

import signal
from pathlib import Path

import pytest

from tests.support.clients import boto, signed_cluster
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.http_client import request
from tests.support.processes import Children, wait_until

PATIENCE_S = 60


def expect_stranger_refused(children: Children, cluster: Cluster, name: str) -> None:
    member, stranger = cluster.nodes[0], loopback_nodes(2)[1]
    stranger.bootstraps = False
    stranger.peers = [member, stranger]
    others = Cluster(children, cluster.binary, [stranger], ["--advertise", stranger.addresses["raft"]], name=name,
                     is_sealed=False)
    others.start_node(stranger, name)
    wait_until("the stranger is refused", lambda: "secret" in children.log_of(name), PATIENCE_S)
    others.kill(stranger)
    assert "n2" not in cluster.ctl("members").stdout


@pytest.mark.parametrize("cores", ["1", "2"])
def test_a_lone_node_needs_no_peer_secret_and_admits_nobody(programs: Path, cores: str) -> None:
    with Children() as children:
        cluster = signed_cluster(children, programs / "keelson", "--cores", cores, nodes=loopback_nodes(1),
                                 is_sealed=False)
        node = cluster.wait_settled()
        node.process.send_signal(signal.SIGHUP)
        wait_until("each core has reloaded", lambda: children.log_of("n1").count("were read again") == int(cores),
                   PATIENCE_S)
        boto("s3", node.addresses["s3"]).list_buckets()
        cluster.ctl("growth", "on", "--replicas", "1")
        wait_until("the cores reach each other", lambda: cores == "1" or "n1.1" in cluster.ctl("members").stdout,
                   PATIENCE_S)
        assert "admits no other machine" in children.log_of("n1")
        assert request(node.addresses["admin"], "GET", "/admin/api/v1/cluster/backup").status == 401
        assert request(node.addresses["admin"], "GET", "/admin/healthz/leader").status == 200
        expect_stranger_refused(children, cluster, "stranger")


def test_the_doors_stay_closed_when_the_settings_are_lost(programs: Path) -> None:
    with Children() as children:
        cluster = signed_cluster(children, programs / "keelson", nodes=loopback_nodes(1), is_sealed=False)
        node = cluster.wait_settled()
        cluster.kill(node)
        cluster.arguments = []
        cluster.start()
        expect_stranger_refused(children, cluster, "stranger")
        cluster.kill(node)
        cluster.needs_token = False
        cluster.start()
        answer = node.request("admin", "GET", "/admin/api/v1/cluster/backup")
        assert answer.status == 403 and b"--credentials" in answer.body
