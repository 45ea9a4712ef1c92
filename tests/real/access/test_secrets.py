"""Replaces each secret as docs/node/runbooks/leaked-secret.md says, on three nodes under load.

A row of the table is a generator. It first yields the uses of the old secret, each a function that says whether a node
accepts it. Then it replaces the secret.
"""

import functools
import re
import secrets
import ssl
import urllib.parse

import pytest

from tests.real.access.secured_cluster import PATIENCE_S, SecuredCluster, bearer, new_key, operator_entry, root_entry
from tests.support.commands import run
from tests.support.http_client import Connection, request
from tests.support.processes import wait_until


@pytest.fixture(scope="module")
def cluster(children, programs):
    return SecuredCluster(children, str(programs / "keelson"))


def both(first, second):
    return f"{first}\n---\n{second}\n"


def is_accepted(answer):
    assert answer.status in (200, 401, 403), answer
    return answer.status == 200


def use_of_link(url):
    parts = urllib.parse.urlsplit(url)
    return lambda node: is_accepted(
        node.request("s3", "GET", f"{parts.path}?{parts.query}", headers={"Host": parts.netloc}, timeout=PATIENCE_S))


def uses_of_key(cluster, key):
    """The key, its session and that session's session, each with a presigned URL."""
    uses = {}
    for name in ("key", "session", "inner session"):
        uses[name] = lambda node, key=key: is_accepted(cluster.s3(node, key))
        uses[f"link of the {name}"] = use_of_link(
            cluster.client("s3", key).generate_presigned_url("get_object", {"Bucket": "data", "Key": "key"}))
        made = cluster.client("sts", key).get_session_token()["Credentials"]
        key = made["AccessKeyId"], made["SecretAccessKey"], made["SessionToken"]
    return uses


def use_of_proof(cluster, proof):
    return lambda node: is_accepted(cluster.admin(node, proof))


def use_of_peer(cluster, outsider):
    def is_connected(node):
        events = re.findall(rf"(connected to|disconnected from) {outsider}", cluster.children.log_of(node.name))
        return events[-1:] == ["connected to"]
    return is_connected


def root_key(cluster):
    old, new = cluster.root, new_key()
    yield uses_of_key(cluster, old)
    cluster.reload({"credentials": root_entry(old) + root_entry(new)})
    cluster.root = new
    cluster.reload({"credentials": root_entry(new)})


def root_secret_under_the_same_id(cluster):
    old = new_key()
    cluster.reload({"credentials": root_entry(cluster.root) + root_entry(old)})
    yield uses_of_key(cluster, old)
    cluster.reload({"credentials": root_entry(cluster.root) + root_entry((old[0], "another secret"))})


def user_key(cluster):
    old = cluster.user
    yield uses_of_key(cluster, old)
    cluster.user = cluster.new_user_key()
    cluster.let_clients_work()
    cluster.change("DELETE", f"users/app/keys/{old[0]}")


def key_of_shared_links(cluster):
    def share():
        return cluster.change("POST", "s3/buckets/data/links/a2V5", '{"endpoint": "https://s3.example"}')["url"]
    yield {"link": use_of_link(share())}
    cluster.change("DELETE", "users/console-links")
    assert use_of_link(share())(cluster.nodes[0])


def admin_token(cluster):
    old, new = cluster.token, secrets.token_hex(32)
    yield {"token": use_of_proof(cluster, bearer(old))}
    cluster.reload({"admin-token-file": both(old, new)})
    cluster.token = new
    cluster.reload({"admin-token-file": new})


def operator_secret(cluster):
    old, new = cluster.operator, new_key()
    yield {"secret": lambda node: is_accepted(cluster.try_login(node, old)),
           "session": use_of_proof(cluster, cluster.login)}
    cluster.reload({"admin-credentials": operator_entry(old) + operator_entry(new)})
    cluster.operator, cluster.login = new, cluster.log_in(new)
    cluster.reload({"admin-credentials": operator_entry(new) + operator_entry((old[0], "another secret"))})


def session_key(cluster):
    flag = "admin-session-key-file"
    old, new = cluster.files[flag], secrets.token_hex(64)
    yield {"session": use_of_proof(cluster, cluster.login)}
    cluster.reload({flag: both(old, new)})
    cluster.reload({flag: both(new, old)})
    cluster.login = cluster.log_in(cluster.operator)
    cluster.reload({flag: new})


def peer_secret(cluster):
    flag = "peer-secret-file"
    old, new = cluster.files[flag], secrets.token_hex(32)
    # The outsider accepts the new secret too, so that it never ends a session itself.
    yield {"connection": use_of_peer(cluster, cluster.start_outsider("n4", {flag: both(old, new)}))}
    for text in (both(old, new), both(new, old), new):
        cluster.reload({flag: text})


def peer_key(cluster):
    new = cluster.new_certificate("peer")
    authorities = {"peer-ca": cluster.files["peer-ca"] + new["peer-cert"]}
    yield {"connection": use_of_peer(cluster, cluster.start_outsider("n5", authorities))}
    for files in (authorities, new, {"peer-ca": new["peer-cert"]}):
        cluster.reload(files)


def https_key(prefix, listener, cluster):
    old = ssl.create_default_context(cadata=cluster.files[f"{prefix}-cert"])
    yield {"certificate": lambda node: request(node.addresses[listener], "GET", "/", tls=old).status is not None}
    cluster.reload(cluster.new_certificate(prefix))
    assert all(node.request(listener, "GET", "/").status is not None for node in cluster.nodes)


SECRETS = {
    "root key": root_key,
    "root secret under the same id": root_secret_under_the_same_id,
    "user key": user_key,
    "key of shared links": key_of_shared_links,
    "admin token": admin_token,
    "operator secret": operator_secret,
    "session key": session_key,
    "HTTPS key": functools.partial(https_key, "tls", "s3"),
    "admin HTTPS key": functools.partial(https_key, "admin-tls", "admin"),
    "peer secret": peer_secret,
    "peer key": peer_key,
}


def expect_on_all_nodes(cluster, uses, works):
    for name, use in uses.items():
        for node in cluster.nodes:
            wait_until(f"{node} {'accepts' if works else 'refuses'} the {name}", lambda: use(node) == works, PATIENCE_S)


@pytest.mark.parametrize("secret", SECRETS)
def test_a_secret_is_replaced_under_load(cluster, secret):
    with cluster.under_load():
        row = SECRETS[secret](cluster)
        uses = next(row)
        expect_on_all_nodes(cluster, uses, True)
        next(row, None)
        expect_on_all_nodes(cluster, uses, False)
    assert cluster.failures == []
    assert [name for name, use in uses.items() if any(map(use, cluster.nodes))] == []


def expect_reported(cluster, *phrases):
    """Waits until the first node's overview has one reason about the last node for each phrase, and no other."""
    def is_reported():
        reasons = [each for each in cluster.change("GET", "overview")["reasons"] if each["code"] == "secrets"]
        return len(reasons) == len(phrases) and all(
            each["node"] == "n3" and phrase in each["text"] for each, phrase in zip(reasons, phrases))
    wait_until(f"the overview reports {phrases}", is_reported, PATIENCE_S)


def gauge(node, name):
    text = request(node.addresses["metrics"], "GET", "/metrics", timeout=PATIENCE_S).body.decode()
    return int(re.search(rf"^{name} (\d+)$", text, re.MULTILINE)[1])


OTHER_FILES = {
    "credentials": lambda files: files["credentials"] + root_entry(new_key()),
    "admin-credentials": lambda files: files["admin-credentials"].replace('secret_key = "', 'secret_key = "x'),
    "admin-token-file": lambda files: secrets.token_hex(32),  # The node then refuses the overview's questions.
    "admin-session-key-file": lambda files: secrets.token_hex(64),
    "peer-secret-file": lambda files: both(files["peer-secret-file"], secrets.token_hex(32)),
    "peer-ca": lambda files: files["peer-ca"] + files["tls-cert"],
}


@pytest.mark.parametrize("flag", OTHER_FILES)
def test_a_node_with_other_secrets_is_named(cluster, flag):
    first, _, last = cluster.nodes
    cluster.reload_node(last, {flag: OTHER_FILES[flag](cluster.files)})
    expect_reported(cluster, f"differ in --{flag},")
    wait_until("the metric tells", lambda: gauge(first, "keelson_secrets_differ") == 1, PATIENCE_S)
    cluster.reload_node(last, {flag: cluster.files[flag] + "\n"})
    expect_reported(cluster)
    assert gauge(first, "keelson_secrets_differ") == 0


@pytest.mark.parametrize("flag", ["credentials", "tls-key"])
def test_a_failed_reload_is_named_until_one_succeeds(cluster, flag):
    node = cluster.nodes[2]
    cluster.reload_node(node, {flag: cluster.files["peer-key"]}, said="reload failed")
    expect_reported(cluster, "reload of n3 failed")
    assert gauge(node, "keelson_reload_failed") == 1
    cluster.reload_node(node, cluster.files)
    expect_reported(cluster)
    assert gauge(node, "keelson_reload_failed") == 0


def test_a_stream_of_events_ends_with_its_token(cluster):
    node, token = cluster.nodes[0], secrets.token_hex(32)
    cluster.reload_node(node, {"admin-token-file": both(cluster.token, token)})
    with Connection(node.addresses["admin"], PATIENCE_S, tls=node.tls) as connection:
        connection.send("GET", "/admin/api/v1/events", headers={**bearer(token), "Connection": "close"})
        stream = connection.open().makefile("rb")
        assert b" 200 " in stream.readline()
        cluster.reload_node(node, {"admin-token-file": cluster.token})
        assert stream.read().count(b": beat") < 4, "the stream has lasted its whole minute"


def test_keelsonctl_sends_the_first_token_of_a_file(cluster, children, programs):
    run(programs / "keelsonctl", "--admin", f"https://{cluster.nodes[0].addresses['admin']}",
        "--ca-file", children.write("trusted.pem", cluster.trusted),
        "--token-file", children.write("tokens", both(cluster.token, "x" * 32)), "user", "list")


@pytest.mark.parametrize("flag, text", [
    ("admin-token-file", "\n"), ("admin-token-file", both("a" * 32, "short")),
    ("admin-token-file", ("a" * 32 + "\n") * 2),
    ("peer-secret-file", "\n"), ("peer-secret-file", both("a" * 32, "short")), ("credentials", ""),
    ("admin-session-key-file", both("a" * 128, "short"))], ids=range(7))
def test_a_bad_file_is_named_and_opens_nothing(cluster, flag, text):
    node = cluster.nodes[0]
    with cluster.under_load():
        cluster.reload_node(node, {flag: text}, said=f"{flag}: ")
        assert not is_accepted(cluster.admin(node, {})) and not is_accepted(node.request("s3", "GET", "/data/key"))
    cluster.reload_node(node, cluster.files)
    assert cluster.failures == []
