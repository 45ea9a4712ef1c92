"""What `keelson serve` tells a service manager, and that a reload never ends it."""

import os
import pathlib
import re
import signal
import socket

import pytest

from tests.support import ROOT
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import wait_until

PATIENCE_S = 30


@pytest.fixture
def one(request, children, programs):
    """A cluster of one node that is not started yet."""
    cluster = Cluster(children, str(programs / "keelson"), loopback_nodes(1), name=re.sub(r"\W", "", request.node.name))
    yield cluster
    cluster.kill(*[node for node in cluster.nodes if node.process])


@pytest.fixture
def manager(request, children, monkeypatch):
    """The socket that NOTIFY_SOCKET names."""
    name = getattr(request, "param", "") + os.path.join(children.folder, "notify")
    monkeypatch.setenv("NOTIFY_SOCKET", name)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind(re.sub("^@", "\0", name))
        listener.settimeout(PATIENCE_S)
        yield listener
    pathlib.Path(name).unlink(missing_ok=True)


def test_the_unit_waits_for_the_report():
    assert "\nType=notify\n" in pathlib.Path(ROOT, "tools/package/keelson.service").read_text()


@pytest.mark.parametrize("manager, cores", [("", "1"), ("@", "2")], indirect=["manager"])
def test_a_start_is_reported_while_the_node_waits_for_a_cluster_or_when_it_serves(one, manager, cores):
    node, = one.nodes
    one.arguments, node.bootstraps = ["--cores", cores], False
    one.start_node(node)
    assert manager.recv(100) == b"READY=1"
    one.ctl("bootstrap", "--data-dir", one.data_directory(node))
    one.wait_settled()
    one.kill(node)
    one.start_node(node)
    assert manager.recv(100) == b"READY=1"
    assert node.request("admin", "GET", "/admin/healthz").status == 200


@pytest.mark.parametrize("change", [{"arguments": ["--lease-ms", "9000"]}, {"cluster_id": "other"},
                                    {"cluster_id": "other", "arguments": ["--cores", "2"]}])
def test_a_refused_start_is_not_reported(one, manager, change):
    node, = one.nodes
    one.start()
    assert manager.recv(100) == b"READY=1"
    one.kill(node)
    vars(one).update(change)
    one.start_node(node)
    assert node.process.wait(PATIENCE_S) == 2
    manager.setblocking(False)
    with pytest.raises(BlockingIOError):
        manager.recv(100)


def holds_back_hangups(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return "Name:\tkeelson" in status and int(re.search(r"SigBlk:\s+(\w+)", status)[1], 16) & 1


@pytest.mark.parametrize("cores", ["1", "2"])
def test_a_reload_is_harmless_from_the_start_to_the_end(one, children, cores):
    node, = one.nodes
    # The node waits for this file's writer, so it is certain to be at the beginning of its start.
    configuration = os.path.join(children.folder, f"{one.name}.toml")
    os.mkfifo(configuration)
    one.arguments = ["--cores", cores, "--config", configuration]
    one.start_node(node, one.name)
    wait_until("SIGHUP is blocked", lambda: holds_back_hangups(node.process), PATIENCE_S)
    node.process.send_signal(signal.SIGHUP)
    pathlib.Path(configuration).write_text("groups = 1\n")
    wait_until("the reload is carried out", lambda: "were read again" in children.log_of(one.name), PATIENCE_S)
    node.process.terminate()
    wait_until("it has ended", lambda: node.process.send_signal(signal.SIGHUP) or node.process.poll() is not None,
               PATIENCE_S, 0.0005)
    assert node.process.returncode == 0


def test_a_read_only_directory_is_refused_with_the_cure(one, children, tmp_path):
    mount = ["unshare", "--map-root-user", "--mount",
             "sh", "-c", f'mount -t tmpfs -o ro none {tmp_path} && exec "$@"', "sh"]
    if run(*mount, "true", expect=None).returncode != 0:
        pytest.skip("this host permits no mounts")
    refused = run(*mount, one.binary, "serve", "--node-id", "n1", "--cluster-id", "real", "--peers",
                  f"n1={one.nodes[0].addresses['raft']}", "--data-dir", str(tmp_path / "new" / "data"), expect=1)
    assert "read-only" in refused.output and "ReadWritePaths" in refused.output
