"""The console from another machine: over the node's own HTTPS, and behind a proxy at which TLS ends."""

import base64
import gzip
import hashlib
import pathlib

import pytest

from tests.real.console.console_reader import ELSEWHERE, YES, Reader
from tests.support.clients import OPERATORS
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import free_ports, require_programs, skip

PROXY = """listen console
    mode http
    timeout connect 1s
    timeout client 1m
    timeout server 1m
    retries 0
    bind {address} ssl crt {pair}
    option forwardfor
    http-request set-header X-Forwarded-Proto https
    server node {node}
"""


@pytest.fixture(scope="module")
def pair(children):
    """A file with a certificate for the name ELSEWHERE, and its key."""
    key, certificate = (pathlib.Path(children.folder, name) for name in ("console.key", "console.crt"))
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90",
        "-subj", f"/CN={ELSEWHERE}", "-addext", f"subjectAltName=DNS:{ELSEWHERE}", "-keyout", key, "-out", certificate)
    return children.write("console.pem", certificate.read_text() + key.read_text())


@pytest.fixture(scope="module")
def browser(pair):
    """A browser that trusts that key."""
    lines = run("openssl", "x509", "-pubkey", "-noout", "-in", pair).stdout.splitlines()
    digest = base64.b64encode(hashlib.sha256(base64.b64decode("".join(lines[1:-1]))).digest()).decode()
    with Reader(flags=["--no-proxy-server", f"--ignore-certificate-errors-spki-list={digest}"]) as opened:
        yield opened


def start_node(children, programs, name, *flags):
    cluster = Cluster(children, str(programs / "keelson"), loopback_nodes(1), [
        "--admin-credentials", children.write("operators.toml", OPERATORS),
        "--admin-session-key-file", children.write("session-key", "0123456789abcdef" * 8), *flags], name)
    cluster.start()
    return cluster


def do_a_days_work(browser, cluster, address):
    (node,) = cluster.nodes
    browser.driver.get(f"https://{ELSEWHERE}:{address.split(':')[1]}/admin/buckets")
    if browser.run("return document.contentType") != "text/html":
        skip("the server was built without the console (tools/setup --all, then build again)")
    browser.work({"access_key": "alice", "secret_key": "wonderland"}, "Log in",
                 "Create a bucket", {"bucket_name": "photos"}, "Create a bucket", "photos")
    assert browser.run("return isSecureContext")
    assert {cookie["secure"] for cookie in browser.driver.get_cookies()} == {True}

    browser.shows("#upload:enabled")
    browser.type("#upload", cluster.children.write("sea & sand.txt", "waves\n" * 50_000))
    browser.reads("Done: the upload.")
    packed = gzip.compress(b"calm")
    assert node.request("s3", "PUT", "/photos/a.gz", body=packed, headers={"Content-Encoding": "gzip"}).status == 200
    browser.driver.refresh()
    browser.save_downloads()
    browser.work("sea & sand.txt")
    assert browser.downloaded("sea & sand.txt") == b"waves\n" * 50_000
    browser.work("View a.gz")
    browser.lists("#preview pre", ["calm"])
    browser.work("Download")
    assert browser.downloaded("a.gz") == packed

    browser.work("Back to photos", "Delete a.gz", YES)
    browser.reads("Done: Delete a.gz.")
    assert node.request("s3", "GET", "/photos/a.gz").status == 404
    browser.work("Overview", "Download a backup")
    assert browser.downloaded("keelson.backup")
    cluster.ctl("verify", str(browser.downloads / "keelson.backup"))
    browser.reads("All is well")
    assert browser.run("""return new Promise((done) => {
        const events = new EventSource('/admin/api/v1/events');
        events.onopen = events.onerror = ({type}) => { events.close(); done(type); };
    })""") == "open"
    assert [line for line in browser.console() if "Uncaught" in line or "Content Security" in line] == []


def test_over_https(browser, children, programs, pair):
    cluster = start_node(children, programs, "https", "--admin-tls-cert", pair, "--admin-tls-key", pair)
    do_a_days_work(browser, cluster, cluster.nodes[0].addresses["admin"])
    browser.work("Log out")
    browser.shows(".login")
    assert browser.driver.get_cookies() == []


def test_behind_a_proxy(browser, children, programs, pair):
    require_programs("haproxy")
    cluster = start_node(children, programs, "proxied", "--trusted-proxy", "127.0.0.0/8")
    (node,) = cluster.nodes
    address = f"{node.host()}:{free_ports(node.host(), 1)[0]}"
    settings = children.write("proxy.cfg", PROXY.format(address=address, pair=pair, node=node.addresses["admin"]))
    children.start_server("proxy", ["haproxy", "-db", "-f", settings], address)
    do_a_days_work(browser, cluster, address)

    # The proxy answers for a node that has died, and cannot know what has happened.
    browser.work("Buckets", "Create a bucket", {"bucket_name": "late"})
    cluster.kill(node)
    browser.work("Create a bucket")
    browser.complains("It may have taken effect anyway")
    browser.reads("If there is a proxy in front of this node, check that it reaches the node.")
    cluster.start_node(node)
    browser.shows(".banner", False)
    browser.work("Create a bucket")
    browser.reads("Done: Create a bucket.")
