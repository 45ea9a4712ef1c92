"""An operator's ordinary day. After each row the cluster must serve without `recover`, and have every write.

    tools/pytest tests/real/operations/test_day.py --programs DIR      runs it with another release's programs
    tools/pytest tests/real/operations/test_day.py --old-programs DIR  lets the row `upgrade` begin with those

The rows mostly wait, so they run side by side.
"""

import concurrent.futures
import json
import os
import shutil
import signal
import time

import pytest

from tests.real.operations.day import PATIENCE, Day, has, new_nodes
from tests.support.cluster import ELECTION_MS, peer_tls
from tests.support.commands import run
from tests.support.late_clock import late_clock
from tests.support.processes import Children, wait_until

ELECTION = ELECTION_MS / 1000
AGE = 1.5  # After so many seconds, peers know that an image is old, also in an idle cluster.
ROWS_AT_ONCE = 5


def restart(day):
    nodes = day.begin()
    with day.writing():
        day.restart_in_turn()
        day.cluster.kill(*nodes)
    day.start(*nodes)


def suspend(day):
    day.begin()
    leader = day.cluster.wait_settled()
    with day.writing(), day.frozen(leader):
        day.write(day.cluster.others(leader)[0])


def suspend_while_certificates_are_renewed(day):
    folder = day.children.folder
    prefix, late = late_clock(day.children, 2 * 86400)
    os.mkdir(f"{folder}/new")
    _, new, _, key, _, _ = peer_tls(f"{folder}/new")
    old, both = f"{folder}/peers.pem", f"{folder}/both.pem"
    run(*prefix, "openssl", "req", "-x509", "-key", key, "-subj", "/CN=old", "-out", old,
        "-addext", "subjectAltName=DNS:n1,DNS:n2,DNS:n3")
    day.children.write("both.pem", run("cat", old, new).stdout)
    n1, n2, n3 = day.begin(flags=["--peer-cert", old, "--peer-key", key, "--peer-ca", both], prefix=prefix)
    day.wait_well()
    with day.frozen(n3):
        time.sleep(3 * ELECTION)  # Its sessions end before the two days pass.
        os.remove(late)
        shutil.copy(new, old)
        for node in (n1, n2):
            node.process.send_signal(signal.SIGHUP)
        time.sleep(3 * ELECTION)  # So do the handshakes with the old certificate.


def rehearse(day, node):
    """Recovers a copy of the node elsewhere, and restarts the original beside it."""
    day.write()
    time.sleep(AGE)
    spare = day.start_copies(node)
    copy = spare.nodes[day.cluster.nodes.index(node)]
    time.sleep(ELECTION)  # A copy that dials its original has done so by now.
    spare.ctl(*spare.ctl("recover", node=copy).stdout.splitlines()[-1].split()[1:], node=copy)
    day.stop(node)
    time.sleep(ELECTION)
    day.start(node)
    day.cluster.wait_served(node)
    spare.kill(copy)


def copy_one(day):
    n1, _, _ = day.begin()
    day.take_images(n1)
    rehearse(day, n1)


def copy_one_after_a_machine_was_added(day):
    _, n2, _ = day.begin()
    day.cluster.nodes.append(day.add_machine())
    day.take_images(n2)
    rehearse(day, n2)


def rehearse_as_the_runbook_says(day):
    """The copies have another secret and new addresses, and their images are of different ages."""
    nodes = day.begin()
    promised = snapshot(day, nodes)
    day.write()
    spare = day.start_copies(*nodes, secret="the secret of the rehearsal, which is long enough\n")
    spare.ctl("overview", "--wait", "--timeout", str(PATIENCE))
    assert all(has(spare.nodes[0], path) for path in promised)
    spare.kill(*spare.nodes)


def copy_all_with_two_cores(day):
    nodes = day.begin(flags=["--cores", "2"])
    use_second_cores(day)
    day.take_images(*nodes)
    day.write()
    time.sleep(AGE)
    spare = day.start_copies(*nodes)
    spare.wait_settled(PATIENCE)
    spare.create_bucket("rehearsal")
    day.restart_in_turn()
    assert nodes[0].request("s3", "HEAD", "/rehearsal").status == 404
    spare.kill(*spare.nodes)


def use_second_cores(day):
    def votes():
        groups = json.loads(day.cluster.ctl("growth", "--json").stdout)["groups"]
        return any(voter.endswith(".1") for group in groups for voter in group["voters"])
    day.cluster.ctl("growth", "on", "--groups-per-machine", "0")
    wait_until("a second core votes", votes, 2 * PATIENCE, pause=0.3)
    day.cluster.ctl("growth", "pause")
    day.wait_well()


def move_one(day):
    """The others keep their outdated --peers, also when they restart."""
    n1, n2, n3 = day.begin()
    day.stop(n3)
    moved = new_nodes(3)[2]
    moved.bootstraps, moved.peers = False, [n1, n2, moved]
    day.cluster.nodes[2] = moved
    day.start(moved)
    day.write(moved)
    day.stop(n1, n2)
    day.start(n1, n2)


def move_all(day):
    day.stop(*day.begin())
    day.cluster.nodes = new_nodes(3)
    for node in day.cluster.nodes:
        node.bootstraps = False
    day.start(*day.cluster.nodes)


def snapshot(day, nodes):
    """Each image is seconds newer than the last. The writes after the first are not promised."""
    promised = list(day.written)
    for node in nodes:
        time.sleep(AGE)
        day.take_images(node)
    return promised


def snapshot_idle(day):
    nodes = day.begin()
    snapshot(day, nodes)
    day.start_from_images(*nodes)


def snapshot_two_voters(day):
    nodes = day.begin(2)
    snapshot(day, nodes)
    day.start_from_images(*nodes)


def snapshot_under_writes_with_a_late_voter(day):
    n1, n2, n3 = day.begin()
    with day.writing():
        snapshot(day, [n2, n1])
        promised = list(day.written)  # Only the newest image has the last of these.
        day.wait_well()
        snapshot(day, [n3])
    day.written = promised
    day.start_from_images(n1, n2, n3)
    day.cluster.kill(n3)
    time.sleep(2 * ELECTION)
    day.start(n3)


def snapshot_with_placement_and_two_cores(day):
    nodes = day.begin(flags=["--cores", "2"])
    use_second_cores(day)
    with day.writing():
        promised = snapshot(day, nodes)
    day.written = promised
    day.start_from_images(*nodes)


def restore_one_image(day):
    _, _, n3 = day.begin()
    day.take_images(n3)
    day.write()
    time.sleep(AGE)
    day.start_from_images(n3)


def restore_images_beside_a_newer_machine(day):
    nodes = day.begin()
    day.take_images(*nodes)
    promised = list(day.written)
    n4 = day.add_machine()
    day.write(count=40)
    time.sleep(AGE)
    day.stop(n4)
    day.written = promised
    day.start_from_images(*nodes)
    day.write()
    day.wait_well()
    day.start(n4)
    time.sleep(2 * ELECTION)


def replace_a_disk_beside_a_refused_learner(day):
    nodes = n1, _, _ = day.begin()
    n4 = day.add_machine()
    day.take_images(*nodes)
    promised = list(day.written)
    day.write(count=40)
    time.sleep(AGE)
    day.stop(n4)
    day.written = promised
    day.start_from_images(*nodes)
    for node in nodes:  # A node that has not served since its start would give up its vote.
        day.write(node)
    time.sleep(ELECTION)
    day.start(n4)
    day.empty(n1)
    day.start(n1)
    wait_until("n1 leads", lambda: day.cluster.ctl("transfer-leader", "--to", "n1", expect=None).returncode == 0,
               PATIENCE)
    time.sleep(4 * ELECTION)
    assert not any("was rolled back" in day.children.log_of(node.name) for node in nodes)
    assert n4.request("s3", "GET", day.written[-1], timeout=2 * ELECTION).status != 200, "n4 has got in"
    day.empty(n4)
    day.start(n4)


def restore_images_beside_a_newer_machine_with_two_cores(day):
    """Its second core has no data, but remembers more of the newest image than that has."""
    nodes = n1, _, n3 = day.begin(flags=["--cores", "2"])
    n4 = day.add_machine()
    promised = snapshot(day, nodes)
    day.write(count=40)
    time.sleep(AGE)
    day.stop(n4)
    day.written = promised
    day.start_from_images(*nodes)
    day.write()
    for node in nodes:
        wait_until(f"{node} is ready", lambda node=node: node.request("s3", "GET", "/healthz/ready").status == 200,
                   PATIENCE)
    day.stop(n1)
    day.start(n4)
    time.sleep(4 * ELECTION)
    day.write(n3)
    day.empty(n4)
    day.start(n1, n4)


def restore_a_backup(day):
    nodes = day.begin()
    file = f"{day.children.folder}/backup"
    day.cluster.ctl("backup", "--out", file)
    day.empty(*nodes)
    day.cluster.cluster_id = "restored"
    day.cluster.ctl("restore", "--from", file, "--cluster-id", "restored",
                    *(word for node in nodes for word in ("--node", f"{node}={day.cluster.data_directory(node)}")))
    day.start(*nodes)


def replace_a_disk(day):
    n1, _, _ = day.begin()
    with day.writing():
        day.empty(n1)
        day.start(n1)
        day.wait_well()


def replace_a_machine(day):
    _, _, n3 = day.begin()
    with day.writing():
        day.cluster.nodes[2] = day.add_machine()
        day.cluster.ctl("replace", "n3", "n4")
        day.stop(n3)


def rotate_secrets(day):
    nodes = day.begin()
    old, new = run("cat", day.cluster.secret_file()).stdout, "the next secret, which is long enough\n"
    with day.writing():
        for secrets in ((old, new), (new, old), (new,)):
            day.children.write(day.cluster.secret_file(), "---\n".join(secrets))
            for node in nodes:
                node.process.send_signal(signal.SIGHUP)
            day.write()
            day.wait_well()


def upgrade(day):
    day.begin(program=day.old_program)
    day.cluster.binary = day.program
    with day.writing():
        day.restart_in_turn()


def move_with_only_a_retired_peer(day):
    _, _, n3 = day.begin()
    n4, moved = new_nodes(4)[3], new_nodes(4)[3]
    n4.bootstraps = moved.bootstraps = False
    n4.peers, moved.peers = [n3, n4], [n3, moved]
    day.start(n4)
    day.cluster.ctl("add-learner", "n4", "--address", n4.addresses["raft"], "--wait")
    day.cluster.ctl("replace", "n3", "n4")
    day.cluster.nodes[2] = n4
    day.stop(n3)
    day.wait_well()
    time.sleep(ELECTION)  # A node stores the addresses that it has learned twice a second.
    day.stop(n4)
    day.cluster.nodes[2] = moved
    day.start(moved)


def add_a_machine_after_all_have_moved(day):
    old = day.begin()
    day.stop(*old)
    day.cluster.nodes = new_nodes(3)
    for node in day.cluster.nodes:
        node.bootstraps, node.peers = False, list(day.cluster.nodes)
    day.start(*day.cluster.nodes)
    day.write()
    day.wait_well()
    n4 = new_nodes(4)[3]
    n4.bootstraps, n4.peers = False, [*old, n4]
    day.start(n4)
    day.cluster.ctl("add-learner", "n4", "--address", n4.addresses["raft"], "--wait")
    day.cluster.nodes.append(n4)


def return_after_a_recovery_from_an_image(day):
    n1, n2, n3 = day.begin()
    day.take_images(n1)
    day.write()
    time.sleep(AGE)
    day.cluster.kill(n2, n3)
    day.start_from_images(n1)
    day.cluster.wait_served(n1)
    day.cluster.ctl(*day.cluster.ctl("recover").stdout.splitlines()[-1].split()[1:])
    wait_until("the survivor leads", lambda: n1.probe_leader().status == 200, PATIENCE)
    day.start(n2, n3)
    wait_until("the old majority is superseded",
               lambda: all("does not serve while n1" in day.cluster.children.log_of(node.name) for node in (n2, n3)),
               PATIENCE)
    assert [node.probe_leader().status for node in (n1, n2, n3)] == [200, 503, 503]
    day.empty(n1)
    day.start(n1)


# The longest come first.
ROWS = [restore_images_beside_a_newer_machine_with_two_cores,
        replace_a_disk_beside_a_refused_learner, return_after_a_recovery_from_an_image, move_with_only_a_retired_peer,
        rehearse_as_the_runbook_says, add_a_machine_after_all_have_moved,
        copy_all_with_two_cores, snapshot_with_placement_and_two_cores, snapshot_under_writes_with_a_late_voter,
        suspend_while_certificates_are_renewed, snapshot_idle, snapshot_two_voters, copy_one,
        copy_one_after_a_machine_was_added, restore_images_beside_a_newer_machine, restart, upgrade, suspend, move_one,
        move_all, restore_one_image, restore_a_backup, replace_a_disk, replace_a_machine, rotate_secrets]


def play(row, program, old_program):
    processes = Children()
    try:
        day = Day(processes, program, old_program)
        row(day)
        day.check()
    except Exception as error:
        raise AssertionError(f"{error}\n{processes.log_tails(25)}") from error
    finally:
        processes.stop()


@pytest.fixture(scope="module")
def outcomes(request, programs):
    """The future of each row that was asked for."""
    old = os.path.abspath(request.config.getoption("old_programs") or programs)
    asked = [item.callspec.params["row"] for item in request.session.items if item.module is request.module]
    with concurrent.futures.ThreadPoolExecutor(ROWS_AT_ONCE) as pool:
        yield {row: pool.submit(play, row, programs / "keelson", f"{old}/keelson") for row in asked}


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.__name__)
def test_the_cluster_serves_and_has_every_write_after(row, outcomes):
    outcomes[row].result()
