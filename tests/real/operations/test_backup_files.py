"""Backups that meet at one path, and backups and restores that are given up."""

import fcntl
import os
import shutil
import subprocess

import pytest

from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import wait_until


@pytest.fixture
def cluster(request, children, programs):
    """n1 has no replica of g1, so it reads that group from its leader."""
    made = Cluster(children, str(programs / "keelson"), loopback_nodes(3), name=request.node.name,
                   arguments=["--groups", "2", "--wal-preallocate-bytes", "65536"])
    made.start()
    made.create_bucket("bucket-b")
    made.ctl("transfer-leader", "--group", "g1", "--to", "n3")
    made.ctl("remove", "n1", "--group", "g1")
    yield made
    made.kill(*made.nodes)


def begin_backup(cluster, programs, out):
    admin = f"http://{cluster.nodes[0].addresses['admin']}"
    return subprocess.Popen([programs / "keelsonctl", "--admin", admin, "backup", "--out", out],
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def test_a_good_backup_is_never_replaced_by_a_worse_one(cluster, programs, tmp_path):
    file, neighbour = tmp_path / "backup", tmp_path / "backup.partial"
    (tmp_path / ".backup.unfinished-killed").write_text("left over")
    cluster.ctl("backup", "--out", neighbour)
    rivals = [begin_backup(cluster, programs, file) for _ in range(3)]
    for rival in rivals:
        rival.communicate()
    assert 0 in [rival.returncode for rival in rivals]
    for each in (file, neighbour):
        cluster.ctl("verify", each)
    good = file.read_bytes()

    cluster.ctl("transfer-leader", "--group", "g0", "--to", "n1")
    cluster.kill(cluster.nodes[2])
    assert "it lacks the keys of g1" in cluster.ctl("backup", "--partial", "--out", file, expect=1).stderr
    assert file.read_bytes() == good
    cluster.ctl("verify", *tmp_path.glob("backup.partial-*"))

    cluster.kill(*cluster.nodes[:2])
    for node in cluster.nodes:
        shutil.rmtree(cluster.data_directory(node))
    cluster.start()
    assert "another cluster with the same name" in cluster.ctl("backup", "--out", file).stderr
    assert "kept" not in cluster.ctl("backup", "--out", file).stderr
    assert good in [each.read_bytes() for each in tmp_path.glob("backup.kept-*")]
    assert not list(tmp_path.glob(".*"))


def test_a_backup_ignores_the_locks_of_its_caller_and_keeps_a_file_that_it_cannot_read(cluster, tmp_path):
    file = tmp_path / "backup"
    cluster.ctl("backup", "--out", file)
    unreadable = file.read_bytes()[:-1]
    file.write_bytes(unreadable)
    locks = [os.open(path, os.O_RDONLY) for path in (tmp_path, file)]
    for lock in locks:
        fcntl.flock(lock, fcntl.LOCK_EX)
    cluster.ctl("backup", "--out", file)
    for lock in locks:
        os.close(lock)
    assert [each.read_bytes() for each in tmp_path.glob("backup.kept-*")] == [unreadable]


def test_no_node_starts_after_an_interrupted_restore_until_it_is_repeated(cluster, programs, tmp_path):
    cluster.ctl("backup", "--out", tmp_path / "backup")
    backup = (tmp_path / "backup").read_bytes()
    for exists, is_killed in ((False, False), (False, True), (True, False), (True, True)):
        directory = tmp_path / f"data-{exists}-{is_killed}"
        if exists:
            directory.mkdir()
        restore = [programs / "keelsonctl", "restore", "--from", "-", "--cluster-id", "new",
                   "--node", f"n1={directory}/"]
        with subprocess.Popen(restore, stdin=subprocess.PIPE, bufsize=0) as first:
            first.stdin.write(backup[:-20])
            wait_until("the restore has begun", lambda: list(tmp_path.glob("**/*restoring/LOCK")), 30)
            rival = subprocess.run(restore, input=backup, capture_output=True, check=False)
            assert b"already being restored" in rival.stderr
            if is_killed:
                first.kill()
        node = subprocess.run([programs / "keelson", "serve", "--node-id", "n1", "--cluster-id", "new", "--bootstrap",
                               "--peers", f"n1={cluster.nodes[0].addresses['raft']}", "--data-dir", directory],
                              capture_output=True, timeout=30, check=False)
        assert node.returncode == 1 and b"has not finished" in node.stderr
        subprocess.run(restore, input=backup, check=True)
        assert (directory / "IDENTITY").exists() and not list(tmp_path.glob("**/*restoring"))


@pytest.mark.parametrize("node_dies", [False, True])
def test_abandoned_backups_do_not_block_the_next(cluster, programs, tmp_path, node_dies):
    n1 = cluster.nodes[0]
    for number in range(16):
        wait_until("a put succeeds", lambda key=number: n1.request(
            "s3", "PUT", f"/bucket-b/{key}", body=os.urandom(1 << 20), timeout=15.0).status == 200, 30)
    unread = [begin_backup(cluster, programs, "-") for _ in range(3)]
    for backup in unread:
        assert backup.stdout.read(1000)
    if node_dies:
        cluster.kill(n1)
        cluster.start_node(n1)
        cluster.wait_served(n1)
    for backup in unread:
        backup.stdout.close()
        assert backup.wait() != 0
    cluster.ctl("backup", "--out", tmp_path / "backup")
