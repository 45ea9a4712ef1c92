"""What pages in a real browser can do to a node: uploaded pages, and those of other sites."""

import functools
import http.server
import json
import os
import threading

import pytest

from tests.support import ROOT
from tests.support.browser import Browser
from tests.support.clients import JAVASCRIPT_CLIENTS, OPERATORS, boto, signed_cluster
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import free_ports, own_loopback_host, require_programs

ESBUILD = os.path.join(ROOT, "admin", "web", "node_modules", ".bin", "esbuild")
HTML = {"Content-Type": "text/html"}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
JSON = {"Content-Type": "application/json"}
LIST_TABLES = {"method": "POST", "body": "{}", "headers": {
    "X-Amz-Target": "DynamoDB_20120810.ListTables", "Content-Type": "application/x-amz-json-1.0"}}
SCRIPT = "<script>window.hasRun = true</script>"
PAGES = {"text/html": SCRIPT, "unknown/unknown": SCRIPT, "video/mp4, text/html": SCRIPT,
         "video/webm;codecs=vp8,text/html": SCRIPT,
         "image/svg+xml": f'<svg xmlns="http://www.w3.org/2000/svg">{SCRIPT}</svg>',
         "text/xml": f'<html xmlns="http://www.w3.org/1999/xhtml">{SCRIPT}</html>'}


@pytest.fixture(scope="module")
def browser():
    """Every name below .example leads to this test's own servers."""
    with Browser(flags=[f"--host-resolver-rules=MAP *.example {own_loopback_host()}", "--no-proxy-server"]) as opened:
        yield opened


@pytest.fixture(scope="module")
def site(children):
    """The port of a web server with an empty page."""
    children.write("index.html", "<p>a page</p>")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=children.folder)
    with http.server.ThreadingHTTPServer((own_loopback_host(), 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def start_keyless(children, programs, name, *flags):
    """Returns a node without keys, which has an address for each service and a shared one."""
    node = loopback_nodes(1)[0]
    node.addresses["shared"] = f"{node.host()}:{free_ports(node.host(), 1)[0]}"
    cluster = Cluster(children, str(programs / "keelson"), [node], ["--listen", node.addresses["shared"], *flags], name)
    cluster.start()
    cluster.create_bucket("private")
    assert node.request("s3", "PUT", "/private/page", body="salaries", headers=HTML).status == 200
    return node


@pytest.fixture(scope="module")
def node(children, programs):
    return start_keyless(children, programs, "keyless")


def url(node, listener, path="/"):
    return f"http://{node.addresses[listener]}{path}"


def fetch(browser, target, **options):
    """Returns the status that the page sees, or 0 if the browser hides it."""
    return browser.run("return fetch(...arguments).then((r) => r.status, () => 0)", target, options)


def embed(browser, tag, target, **attributes):
    return browser.run("""return new Promise((done) => document.body.append(Object.assign(
        document.createElement(arguments[0]), arguments[1],
        {onload: () => done(true), onerror: () => done(false)})))""",
                       tag, {**attributes, "src": target})


def follow_link(browser, target):
    browser.run("location = arguments[0]", target)
    browser.wait_for("the link is open", f"return location.href === '{target}' && document.readyState === 'complete'")
    return browser.driver.page_source


def upload_form(browser, target):
    browser.run("""const body = new FormData();
        body.append('key', 'posted');
        body.append('file', new Blob(['x']));
        return fetch(arguments[0], {method: 'POST', mode: 'no-cors', body}).then(() => 0, () => 0)""", target)


@pytest.mark.parametrize("listener", ["shared", "s3"])
def test_an_uploaded_page_cannot_use_an_open_admin_api(browser, node, listener):
    node.request("admin", "POST", "/admin/api/v1/users", body='{"user_name": "ada"}', headers=JSON)
    keys = "/admin/api/v1/users/ada/keys"
    for number, (content_type, page) in enumerate(PAGES.items()):
        node.request("s3", "PUT", f"/private/{number}", body=page,
                     headers={"Content-Type": content_type, "Content-Security-Policy": "img-src *"})
        browser.visit(url(node, listener, f"/private/{number}"))
        assert browser.run("return [window.hasRun, window.origin === 'null']") == [True, listener == "shared"]
        for admin in ("shared", "admin"):
            assert fetch(browser, url(node, admin, "/admin/api/v1/users")) == 0
            fetch(browser, url(node, admin, keys), method="POST", mode="no-cors")
    assert json.loads(node.request("admin", "GET", "/admin/api/v1/users/ada").body)["keys"] == []
    browser.visit(url(node, "shared", "/admin"))
    assert fetch(browser, keys, method="POST", mode="no-cors") == 201
    assert fetch(browser, "/admin/api/v1/users/ada", method="DELETE") == 204


def test_a_presigned_page_cannot_use_a_login(browser, children, programs):
    cluster = signed_cluster(children, programs / "keelson", "--admin-credentials", children.write("staff", OPERATORS),
                             "--admin-session-key", "ab" * 64, nodes=loopback_nodes(1, shares_address=True))
    node = cluster.wait_settled()
    browser.visit(url(node, "admin", "/admin"))
    assert fetch(browser, "/admin/api/v1/auth/login", method="POST", headers=JSON,
                 body='{"access_key": "alice", "secret_key": "wonderland"}') == 200
    assert fetch(browser, "/admin/api/v1/users") == 200
    # The console's cookies have the path of this bucket.
    s3 = boto("s3", node.addresses["s3"], signature_version="s3v4")
    s3.create_bucket(Bucket="admin")
    s3.put_object(Bucket="admin", Key="page", Body=SCRIPT, ContentType="application/pdf")
    browser.visit(s3.generate_presigned_url(
        "get_object", {"Bucket": "admin", "Key": "page", "ResponseContentType": "text/html"}))
    assert browser.run("return window.hasRun")
    assert browser.run("try { return document.cookie } catch (error) { return error.name }") == "SecurityError"
    assert fetch(browser, "/admin/api/v1/users", credentials="include") == 0


@pytest.mark.parametrize("is_shared", [True, False])
@pytest.mark.parametrize("is_local", [True, False])
def test_only_a_page_from_loopback_has_an_effect(browser, node, site, is_local, is_shared):
    s3, dynamodb, sqs = (url(node, "shared" if is_shared else name) for name in ("s3", "dynamodb", "sqs"))
    name = f"made-{is_local}-{is_shared}".lower()
    node.request("s3", "PUT", f"/{name}")
    node.request("s3", "PUT", f"/{name}/script", body="0", headers={"Content-Type": "text/javascript"})
    browser.visit(f"http://{node.host() if is_local else 'news.example'}:{site}/")
    effects = {"tables": fetch(browser, dynamodb, **LIST_TABLES) == 200,
               "script": embed(browser, "script", f"{s3}{name}/script"),
               "session": fetch(browser, s3, method="POST", headers=FORM, body="Action=GetSessionToken") == 200}
    upload_form(browser, s3 + name)
    effects["upload"] = node.request("s3", "GET", f"/{name}/posted").status == 200
    create = f"Action=CreateQueue&QueueName={name}"
    fetch(browser, sqs, method="POST", mode="no-cors", headers=FORM, body=f"{create}-form")
    fetch(browser, sqs, method="POST", mode="no-cors", headers=FORM, body=f"Action=CreateTopic&Name={name}-topic")
    embed(browser, "img", f"{sqs}?{create}-image", referrerPolicy="no-referrer")
    embed(browser, "iframe", f"{sqs}?{create}-frame")
    follow_link(browser, f"{sqs}?{create}-link")
    made = b"".join(node.request("sqs", "GET", f"/?Action=List{kind}").body for kind in ("Queues", "Topics")).decode()
    effects.update({way: f"{name}-{way}" in made for way in ("form", "topic", "image", "frame", "link")})
    assert effects == dict.fromkeys(effects, is_local)


def test_a_recorded_video_plays(browser, node, site):
    browser.visit(f"http://{node.host()}:{site}/")
    kind, recorded = browser.run("""const canvas = document.createElement('canvas'), pen = canvas.getContext('2d');
        setInterval(() => pen.fillRect(0, 0, 99 * Math.random(), 99), 30);
        const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm;codecs=vp8'}), parts = [];
        recorder.ondataavailable = ({data}) => parts.push(data) && new Blob(parts).size > 500 && recorder.stop();
        recorder.start(100);
        return new Promise((done) => recorder.onstop = done).then(() => new Blob(parts).arrayBuffer())
            .then((bytes) => [parts[0].type, [...new Uint8Array(bytes)]])""")
    assert ";codecs=" in kind
    for number, content_type in enumerate([kind, kind + ",opus"]):
        node.request("s3", "PUT", f"/private/film{number}", body=bytes(recorded),
                     headers={"Content-Type": content_type})
        browser.visit(url(node, "shared", f"/private/film{number}"))
        browser.wait_for("the video has a picture", "return document.querySelector('video')?.videoWidth > 0")


def test_a_page_without_a_referrer_gets_images_but_no_scripts(browser, node, site):
    node.request("s3", "PUT", "/private/logo", body=PAGES["image/svg+xml"], headers={"Content-Type": "image/svg+xml"})
    node.request("s3", "PUT", "/private/code", body="0", headers={"Content-Type": "text/javascript"})
    browser.visit(f"http://news.example:{site}/")
    assert embed(browser, "img", url(node, "s3", "/private/logo"), referrerPolicy="no-referrer")
    assert not embed(browser, "script", url(node, "s3", "/private/code"), referrerPolicy="no-referrer")
    for origin in ("null", "*"):
        refusal = node.request("s3", "GET", "/private/code", headers={"Origin": origin})
        assert refusal.status == 403 and b"--allow-origin" not in refusal.body


def test_an_open_console_writes_behind_a_proxy(browser, children, programs, site):
    require_programs("haproxy")
    node = loopback_nodes(1)[0]
    port = free_ports(node.host(), 1)[0]
    console, other = f"http://devbox.example:{port}", f"http://app.example:{site}"
    Cluster(children, str(programs / "keelson"), [node], ["--allow-origin", f"{console},{other}"], "proxied").start()
    children.start_server("proxy", ["haproxy", "-db", "-f", children.write("proxy.cfg", f"""listen console
        mode http
        bind {node.host()}:{port}
        http-request set-header Host {node.addresses["admin"]}
        server node {node.addresses["admin"]}\n""")], f"{node.host()}:{port}")
    users = f"{console}/admin/api/v1/users"
    browser.visit(f"{console}/admin")
    assert fetch(browser, users, method="POST", headers=JSON, body='{"user_name": "ada"}') == 201
    assert fetch(browser, f"{users}/ada/keys", method="POST", headers={"Idempotency-Key": "a" * 32}) == 201
    browser.visit(other)
    fetch(browser, f"{users}/ada/keys", method="POST", mode="no-cors", headers=JSON)
    fetch(browser, f"{users}/ada/keys", method="POST", headers=JSON)
    assert len(json.loads(node.request("admin", "GET", "/admin/api/v1/users/ada").body)["keys"]) == 1


def test_a_link_from_another_site_opens_an_object(browser, node, site):
    browser.visit(f"http://news.example:{site}/")
    assert "salaries" in follow_link(browser, url(node, "shared", "/private/page"))


def test_a_foreign_host_name_serves_programs_only(browser, node, children):
    host = node.addresses["s3"].replace(node.host(), "news.example")
    browser.visit(f"http://{host}/private/page")
    assert f"--allow-origin http://{host}" in browser.driver.page_source
    assert f"--allow-origin http://{host}" in children.log_of("n1")
    disguised = {"referrerPolicy": "no-referrer", "headers": {"User-Agent": "curl/8"}}
    for method in ("GET", "HEAD", "DELETE"):
        assert fetch(browser, "/private/page", method=method, **disguised) == 403
    assert request(node.addresses["s3"], "GET", "/private/page", headers={"Host": host}).body == b"salaries"


def test_cors_rules_open_only_the_objects_of_their_bucket(browser, node, site):
    origin = f"http://news.example:{site}"
    s3 = boto("s3", node.addresses["s3"], region="us-east-1")
    s3.create_bucket(Bucket="open")
    s3.put_bucket_cors(Bucket="open", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": [origin], "AllowedMethods": ["GET", "PUT"], "AllowedHeaders": ["*"]}]})
    browser.visit(origin)
    bucket = url(node, "shared", "/open")
    assert fetch(browser, f"{bucket}/key", method="PUT", body="x") == 200
    assert fetch(browser, f"{bucket}/key") == fetch(browser, bucket) == 200
    assert fetch(browser, f"{bucket}/copy", method="PUT", headers={"x-amz-copy-source": "open/key"}) == 200
    assert fetch(browser, f"{bucket}/stolen", method="PUT", headers={"x-amz-copy-source": "private/page"}) == 403
    assert fetch(browser, f"{bucket}?acl", method="PUT", headers={"x-amz-acl": "public-read"}) == 403
    upload_form(browser, bucket)
    assert [each["Key"] for each in s3.list_objects(Bucket="open")["Contents"]] == ["copy", "key"]


@pytest.mark.parametrize("where", ["everywhere", "nowhere"])
def test_flags_name_an_origin_and_move_the_sandbox(browser, children, programs, site, where):
    node = start_keyless(children, programs, where, "--allow-origin", f"http://app.example:{site}",
                         "--sandbox-objects", where)
    for name, status in (("app", 200), ("news", 0)):
        browser.visit(f"http://{name}.example:{site}/")
        assert fetch(browser, url(node, "shared"), **LIST_TABLES) == status
    for listener in ("s3", "shared"):
        browser.visit(url(node, listener, "/private/page"))
        assert browser.run("return window.origin === 'null'") == (where == "everywhere")


@pytest.mark.skipif(not (os.path.exists(ESBUILD) and os.path.isdir(JAVASCRIPT_CLIENTS)), reason="tools/setup --all")
def test_the_sdk_of_aws_works_in_a_page_from_loopback(browser, node, site, children):
    entry = children.write("entry.js", """export {DynamoDB} from '@aws-sdk/client-dynamodb';
                                          export {SQS} from '@aws-sdk/client-sqs';""")
    run(ESBUILD, entry, "--bundle", "--global-name=aws", f"--outfile={children.folder}/aws.js",
        env={**os.environ, "NODE_PATH": os.path.join(JAVASCRIPT_CLIENTS, "node_modules")})
    browser.visit(f"http://{node.host()}:{site}/")
    assert embed(browser, "script", "/aws.js")
    tables, queue = browser.run(
        "return Promise.all([new aws.DynamoDB(arguments[0]).listTables({}),"
        "                    new aws.SQS(arguments[0]).createQueue({QueueName: 'by-sdk'})])",
        {"endpoint": url(node, "shared"), "region": "us-east-1",
         "credentials": {"accessKeyId": "any", "secretAccessKey": "any"}})
    assert tables["TableNames"] == [] and queue["QueueUrl"].endswith("/by-sdk")
