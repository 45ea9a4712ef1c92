#!/usr/bin/env -S PYTHONPATH=. python3
"""The console in a real browser, served by three real nodes: what a person sees and can do.

    console_test.py KEELSON [--patient] [unittest's arguments]

Some changes are made while whoever leads is killed; with --patient all that are asked of three voters. Skipped (77)
where there is no Chromium (tools/setup --all), or where the server was built without the console.
"""

import argparse
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
import urllib.parse
import warnings
from concurrent.futures import ThreadPoolExecutor

from tests.real.console.console_reader import ELSEWHERE
from tests.real.console.console_story import TOKEN, ConsoleTest
from tests.support.clients import OPERATORS
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import main, wait_until

PILES = 101  # Buckets; a page of the list has a hundred.
TABS = 7     # A browser has six connections to one host, for all its pages.
VIEWS = ("", "groups/g0", "buckets", "buckets/warm", "tables", "tables/people", "tables/people/new", "queues",
         "queues/jobs", "heat?of=writes", "shards", "connect", "audit")


def certificate(folder, name):
    """A certificate that signs itself, and its key: PATH.pem and PATH.key."""
    path = os.path.join(folder, name)
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-subj", "/CN=" + name, "-days", "2", "-keyout", path + ".key", "-out", path + ".pem"],
                   check=True, capture_output=True, timeout=30)
    return path


def read(path):
    with open(path, encoding="ascii") as file:
        return file.read()


class Console(ConsoleTest):
    records_requests = True

    def test_10_the_verdict_is_the_first_thing_to_see(self):
        browser = self.browser
        browser.log_in(f"{ELSEWHERE}:{self.address.split(':')[1]}", "alice", "wonderland")
        browser.reads("your browser keeps no session: this page came over plain HTTP from another machine")
        browser.requests()  # Those of the other name are forgotten.
        browser.log_in(self.address, "alice", "wrong")
        browser.reads("No such access key, or another secret.")
        browser.log_in(self.address, "alice", "wonderland")
        browser.reads("All is well")
        browser.reads("As of ")
        for node in self.cluster.nodes:
            self.assertIn(node.name, browser.text("#nodes"))
        self.assertIn(f"g0 {self.leader.name}", browser.text("#groups").replace("\n", " "))
        browser.save_downloads()
        browser.press_on("Download a backup")
        self.assertTrue(browser.downloaded("keelson.backup"))

    def test_20_a_bucket_and_an_object_come_and_go(self):
        browser = self.browser
        browser.press_on("Buckets", "a")
        browser.press_on("Create a bucket", "summary")
        browser.fill("[name=bucket_name]", "holiday")
        self.change("Create a bucket", as_the_leader_dies=True)
        browser.press_on("holiday", "a")
        path = self.children.write("sea & sand.txt", "waves\n" * 50_000)
        browser.wait_for("uploads are offered", "return document.querySelector('#upload:enabled') !== null")
        browser.type("#upload", path)
        browser.reads("300 kB")
        # It is there for every other client, and comes back by the link.
        stored = self.node.request("s3", "GET", "/holiday/" + urllib.parse.quote("sea & sand.txt"))
        self.assertEqual((stored.status, len(stored.body)), (200, 300_000))
        size = browser.run("""
            const link = [...document.querySelectorAll('#objects a')].find((each) => each.download !== '');
            const request = new XMLHttpRequest();
            request.open('GET', link.href, false);
            request.send();
            return [request.status, request.responseText.length]""")
        self.assertEqual(size, [200, 300_000])
        browser.press_on("Settings", "a")
        for button, after in (("Let everybody read it", "Everybody may read it."),
                              ("Make it private", "It is private.")):
            browser.press_on(button)
            self.change()
            browser.reads(after)
        browser.press_on("Back to holiday", "a")
        browser.reads("300 kB")
        browser.press_on("Delete the bucket")
        self.change("Delete the bucket holiday")
        browser.reads("The bucket you tried to delete is not empty.")
        browser.press_on("Cancel")
        self.assertEqual(browser.by_text("button", "Delete").accessible_name, "Delete sea & sand.txt")
        browser.press_on("Delete")
        browser.reads("Delete sea & sand.txt?")
        browser.press_on("Cancel")
        browser.wait_for("the button has the focus", "return document.activeElement.innerText === 'Delete'")
        browser.press_on("Delete")
        self.change("Delete sea & sand.txt")
        browser.reads("There is nothing in it yet.")
        browser.reads("Done: Delete sea & sand.txt.")
        browser.press_on("Delete the bucket")
        self.change("Delete the bucket holiday")
        browser.wait_for("the list of buckets", "return location.pathname === '/admin/buckets'")

    def test_21_many_names_are_filtered_and_paged(self):
        browser = self.browser
        with ThreadPoolExecutor(8) as pool:
            made = pool.map(lambda i: self.node.request("s3", "PUT", f"/pile-{i:03}", timeout=20).status, range(PILES))
            self.assertEqual(set(made), {200})
        browser.press_on("Tables", "a")
        browser.press_on("Buckets", "a")
        browser.press_on("Next page", "a")
        browser.reads(f"pile-{PILES - 1}")
        self.assertNotIn("pile-000", browser.text("#buckets"))
        browser.press_on("First page", "a")
        browser.reads("pile-000")
        browser.type("[type=search]", "pile-07")
        browser.wait_for("ten are left", "return document.querySelectorAll('#buckets tbody tr').length === 10")
        self.assertEqual(browser.run("return location.search"), "?prefix=pile-07")

    def test_30_a_table_and_an_item_come_and_go(self):
        browser = self.browser
        browser.press_on("Tables", "a")
        browser.press_on("Create a table", "summary")
        for table in ("people", "shortlived"):
            browser.fill("[name=table_name]", table)
            browser.fill("[name=partition]", "id")
            self.change("Create a table")
            browser.wait_for(f"{table} is there", f"return document.querySelector('a[href$={table}]') !== null")
        browser.press_on("shortlived", "a")
        browser.press_on("Delete the table")
        self.change("Delete the table shortlived")
        browser.press_on("people", "a")
        browser.press_on("New item", "a")
        browser.wait_for("the editor", "return document.querySelector('textarea') !== null")
        browser.fill("textarea", '{"id": {"S": "ann"}, "likes": {"S": "tea"')
        browser.press_on("Save")
        browser.wait_for("what is wrong", "return document.querySelector('form .problem') !== null")
        for drink in ("tea", "coffee"):
            browser.fill("textarea", f'{{"id": {{"S": "ann"}}, "likes": {{"S": "{drink}"}}}}')
            self.change("Save", as_the_leader_dies=drink == "tea")
            browser.reads(drink)
            browser.press_on("ann", "a")
            browser.wait_for("the editor", "return document.querySelector('textarea') !== null")
        browser.press_on("Delete")
        self.change("Delete this item")
        browser.reads("There is nothing in it yet.")

    def test_40_a_queue_shows_what_is_in_it_and_is_purged(self):
        browser = self.browser
        browser.press_on("Queues", "a")
        browser.press_on("Create a queue", "summary")
        for queue in ("jobs", "dead"):
            browser.fill("[name=queue_name]", queue)
            self.change("Create a queue")
            browser.wait_for(f"{queue} is there", f"return document.querySelector('a[href$={queue}]') !== null")
        browser.press_on("jobs", "a")
        browser.press_on("How to connect", "summary")
        url = browser.text("details .command")
        self.assertIn(b"MessageId", self.sqs("SendMessage", QueueUrl=url, MessageBody="by its URL").body)
        browser.reads("by its URL")
        taken = json.loads(self.sqs("ReceiveMessage", QueueUrl=url).body)["Messages"][0]
        self.sqs("DeleteMessage", QueueUrl=url, ReceiptHandle=taken["ReceiptHandle"])
        browser.press_on("Send a message", "summary")
        browser.fill("[name=body]", "resize cat.jpg")
        self.change("Send a message", as_the_leader_dies=True)
        browser.reads("resize cat.jpg")
        browser.wait_for("it waits", "return document.querySelector('#counters')?.innerText.startsWith('1')")
        # Whoever looks has taken nothing: a worker gets it, and the page says so.
        received = self.sqs("ReceiveMessage", QueueUrl="jobs")
        self.assertIn(b"resize cat.jpg", received.body)
        self.assertIn(b"MD5OfBody", received.body)
        browser.reads("with a worker until")
        browser.press_on("Purge")
        browser.reads("1 message will be lost: 0 that wait, 1 that workers have")
        self.change("Purge jobs")
        browser.reads("There is nothing in it.")
        browser.press_on("Purge")
        browser.press_on("Purge jobs")
        browser.reads("Only one PurgeQueue operation on jobs is allowed every 60 seconds.")
        browser.press_on("Cancel")

    def test_41_settings_of_a_queue_are_changed_and_dead_letters_go_back(self):
        browser = self.browser
        browser.press_on("Change its settings", "summary")
        browser.fill("[name=VisibilityTimeout]", "0")
        browser.fill("[name=target]", "dead")
        browser.fill("[name=receives]", "1")
        self.change("Change its settings")
        wait_until("they are changed", lambda: b"maxReceiveCount" in self.sqs(
            "GetQueueAttributes", QueueUrl="jobs", AttributeNames=["All"]).body, 30)
        self.assertEqual(self.sqs("SendMessage", QueueUrl="jobs", MessageBody="resize dog.jpg").status, 200)
        # A worker gets it once, and not again.
        wait_until("it was received", lambda: b"dog.jpg" in self.sqs("ReceiveMessage", QueueUrl="jobs").body, 10)
        wait_until("it is given up", lambda: b"dog.jpg" not in self.sqs("ReceiveMessage", QueueUrl="jobs").body, 10)
        browser.press_on("Queues", "a")
        browser.reads("1 in dead")
        browser.press_on("dead", "a")
        browser.reads("resize dog.jpg")
        browser.press_on("Move them back")
        browser.reads("Each goes to the queue that it came from (jobs)")
        self.change("Move 1 message back", as_the_leader_dies=True)
        browser.reads("1 of 1 were moved back: completed", 30)
        browser.reads("There is nothing in it.")
        # Somebody moves many slowly, and somebody else thinks better of it.
        for i in range(10):
            self.sqs("SendMessage", QueueUrl="dead", MessageBody=f"job {i}")
        self.admin("POST", "sqs/queues/dead/redrive", {"destination": "jobs", "messages_per_second": 1})
        browser.press_on("Stop moving them")
        self.change()
        browser.reads("were moved back: cancel")
        browser.press_on("Delete the queue")
        self.change("Delete the queue dead")
        browser.wait_for("the list of queues", "return location.pathname === '/admin/queues'")

    def test_50_the_heat_map_has_names(self):
        browser = self.browser
        self.assertEqual(self.node.request("s3", "PUT", "/warm").status, 200)
        for node in self.cluster.nodes:  # Each counts what it is asked.
            for i in range(10):
                self.assertEqual(node.request("s3", "PUT", f"/warm/{i}", body=b"x" * 100).status, 200)
        browser.press_on("Heat map", "a")
        browser.press_on("writes", "a")
        browser.reads("warm")
        browser.reads("jobs")
        self.assertIn("bucket warm", browser.text("#heat"))
        browser.press_on("warm", "a")
        browser.reads("100 B")

    def test_60_the_lead_is_handed_over_by_a_button_that_says_so(self):
        browser = self.browser
        if self.node.probe_leader().status == 200:
            self.let_lead(self.cluster.others(self.node)[0])
        browser.press_on("Overview", "a")
        browser.press_on("g0", "a")
        browser.press_on(f"Let {self.node.name} lead")
        browser.reads(f"keelsonctl transfer-leader --group g0 --to {self.node.name}")
        browser.press("Escape")
        browser.wait_for("nothing was done", "return document.querySelector('dialog') === null")
        browser.press_on(f"Let {self.node.name} lead")
        browser.wait_for("the question", "return document.querySelector('dialog') !== null")
        self.assertIsNotNone(browser.has("Cancel"))
        browser.click("#do")
        wait_until("it leads", lambda: self.node.probe_leader().status == 200, 20)
        browser.reads(f"{self.node.name} leads in term")
        browser.press_on("Cut the logs of this node")
        self.change()
        browser.wait_for("it is done", "return document.querySelector('dialog') === null")

    def expect_member(self, node, role):
        row = f"[...document.querySelectorAll('#members tr')].find((row) => row.innerText.startsWith('{node.name}'))"
        self.browser.wait_for(f"{node} is {role}", f"return ({row}?.innerText ?? 'nobody').includes('{role}')")

    def test_61_members_come_go_and_change_places(self):
        browser = self.browser
        first, second = self.cluster.others(self.node)
        browser.press_on(f"Demote {first.name}")
        browser.reads("Then 2 nodes vote, and 0 of them may fail.")
        browser.reads(f"keelsonctl demote {first.name} --group g0 --expect ")
        self.change()
        self.expect_member(first, "learner")
        # What the question says is true, or nothing is done.
        browser.press_on(f"Promote {first.name}")
        group = self.admin("GET", "cluster/groups/g0", {})
        self.admin("POST", "cluster/groups/g0/learners", {
            "node": "n9", "address": "127.0.0.1:9", "configuration_index": group["configuration_index"]})
        browser.say_yes()
        browser.wait_for("it is refused", "return document.querySelector('dialog .problem') !== null")
        browser.press_on("Cancel")
        browser.press_on("Remove n9")
        self.change()
        browser.wait_for("n9 is gone", "return !document.querySelector('#members').innerText.includes('n9')")
        browser.press_on("Replace a voter")
        browser.choose("[name=voter]", second.name)
        browser.reads(f"keelsonctl replace {second.name} {first.name} --group g0 --expect ")
        self.change(f"Replace {second.name} by {first.name}")
        self.expect_member(first, "voter")
        self.expect_member(second, "nobody")
        browser.press_on("Add a learner")
        browser.fill("[name=node]", second.name)
        browser.reads(f"keelsonctl add-learner {second.name} --group g0 --expect ")
        self.change(f"Add {second.name}")
        self.expect_member(second, "caught up")
        browser.press_on(f"Promote {second.name}")
        self.change()
        self.expect_member(second, "voter")

    def test_62_a_shard_is_split_and_moved(self):
        browser = self.browser
        browser.press_on("Shards", "a")
        browser.press_on("Split a shard")
        browser.fill("[name=at]", "%A7b")
        browser.reads("keelsonctl split %A7b --expect ")
        self.change("Split at %A7b", as_the_leader_dies=True)
        browser.wait_for("it is there", "return document.querySelector('#shards').innerText.includes('%A7b')")
        browser.press_on("Move a shard")
        browser.choose("[name=from]", "%A7b")
        browser.choose("[name=group]", "g0")
        browser.reads("keelsonctl move %A7b g0 --expect ")
        self.change("Move %A7b to g0")
        browser.wait_for("it is served by g0", """
            return [...document.querySelectorAll('#shards tr')].some((row) => /^%A7b.*g0/s.test(row.innerText))""")

    def test_63_the_audit_says_who_it_was(self):
        browser = self.browser
        browser.press_on("Audit", "a")
        browser.fill("[name=text]", "shards/move")
        browser.press_on("Find")
        browser.reads("Begin to move a shard")
        browser.lists("#records td[title*=transfer]", [])
        self.assertIn("alice full", browser.text("#records"))

    def test_64_a_dead_leader_is_seen_and_named_and_its_election_is_no_alarm(self):
        browser = self.browser
        browser.press_on("Overview", "a")
        browser.reads("All is well", 30)
        victim = self.cluster.others(self.node)[0]
        self.let_lead(victim)
        self.cluster.kill(victim)
        browser.reads("Something is wrong")
        browser.reads(f"{victim.name} does not answer.")
        self.assertNotIn("has no leader", browser.text("#verdict"))
        self.cluster.start_node(victim)
        browser.reads("All is well", 30)

    def test_65_what_nobody_confirms_says_how_old_it_is(self):
        browser = self.browser
        self.cluster.kill(self.node)
        browser.reads("All was well at ")
        browser.reads("This node gives no answer now.")
        self.cluster.start_node(self.node)
        browser.reads("All is well", 30)

    def test_71_the_keyboard_is_enough(self):
        browser = self.browser
        browser.visit(f"http://{self.address}/admin")
        browser.reads("All is well", 30)
        focused = "return document.activeElement.innerText"
        browser.press("Tab")
        self.assertEqual(browser.run(focused), "Skip the menu")
        for _ in range(3):
            browser.press("Tab")
        self.assertEqual(browser.run(focused), "Tables")
        browser.press("Enter")
        browser.press_on("people", "a")
        self.assertEqual(browser.run("return document.activeElement.id"), "view")  # Where the new view begins.

    def test_72_tabs_that_nobody_sees_keep_no_connection(self):
        browser = self.browser
        first = browser.driver.current_window_handle
        opened = []
        for _ in range(TABS):
            browser.driver.switch_to.new_window("tab")
            opened.append(browser.driver.current_window_handle)
            browser.visit(f"http://{self.address}/admin")
            browser.reads("All is well")
        for tab in opened:
            browser.driver.switch_to.window(tab)
            browser.driver.close()
        browser.driver.switch_to.window(first)

    def test_80_whoever_may_only_read_sees_what_it_would_take(self):
        browser = self.browser
        browser.press_on("Log out")
        browser.log_in(self.address, "bob", "builder")
        browser.reads("You may look, not change.")
        self.assertIsNone(browser.has("Audit", "a"))
        self.assertIsNone(browser.has(f"Drain {self.node.name}"))  # It is there, and disabled.
        self.assertIn(f"Drain {self.node.name}", browser.text("#nodes"))
        for view in VIEWS[:-1]:
            browser.visit(f"http://{self.address}/admin/{view}")
            browser.wait_for(f"{view} is shown", "return document.querySelector('main .card, main form') !== null")
            self.assertEqual(browser.run("""
                return [...document.querySelectorAll('main button:enabled, #upload:enabled')]
                    .map((each) => each.textContent)
                    .filter((text) => !['Find', 'Add a filter', 'Export', 'Copy'].includes(text))"""), [], view)

    def test_81_roles_are_read_again_without_a_restart(self):
        self.children.write("operators.toml", OPERATORS.replace("read_only", "full"))
        self.node.process.send_signal(signal.SIGHUP)
        begin = time.monotonic()
        self.browser.wait_for("bob may do everything", """
            const request = new XMLHttpRequest();
            request.open('GET', '/admin/api/v1/cluster', false);
            request.send();
            return request.getResponseHeader('X-Admin-Role') === 'full'""")
        self.assertLess(time.monotonic() - begin, 10)

    def test_82_the_admin_token_will_do(self):
        browser = self.browser
        browser.press_on("Log out")
        browser.press_on("I have the admin token", "summary")
        browser.fill("[name=token]", TOKEN)
        browser.press_on("Use the token")
        browser.press_on("Buckets", "a")
        browser.type("[type=search]", "warm")
        browser.press_on("warm", "a")
        folder = os.path.join(self.children.folder, "downloads")
        os.makedirs(folder, exist_ok=True)
        browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=folder)
        browser.press_on("7", "a")
        path = os.path.join(folder, "7")
        wait_until("the object is there", lambda: os.path.exists(path) and read(path) == "x" * 100, 30)

    def test_83_the_page_asks_nobody_else_and_breaks_no_policy(self):
        urls = [urllib.parse.urlsplit(url) for url in self.browser.requests() if url.startswith("http")]
        self.assertEqual({url.netloc for url in urls}, {self.address})
        strange = [url.path for url in urls if not url.path.startswith(("/admin/api/v1/", "/admin/assets/"))]
        self.assertEqual([path for path in strange if path.removeprefix("/admin").strip("/").split("/")[0] not in
                          {view.split("/")[0].split("?")[0] for view in VIEWS}], [])
        loud = [line for line in self.browser.console() if "Content Security Policy" in line or "Uncaught" in line]
        self.assertEqual(loud, [])

    def test_84_a_node_is_drained(self):
        browser = self.browser
        self.cluster.wait_settled()
        browser.press_on("Overview", "a")
        browser.press_on(f"Drain {self.node.name}")
        browser.reads("This page then stops working: open the console of another node.")
        browser.say_yes()  # With another node dead it would be refused.
        self.assertEqual(self.node.process.wait(30), 0)

    def test_90_over_tls_it_is_the_same_and_certificates_are_renewed(self):
        node = loopback_nodes(1)[0]
        address = node.addresses["admin"]
        first, second = (certificate(self.children.folder, name) for name in ("first", "second"))
        known = read(first + ".pem") + read(second + ".pem")
        cluster = Cluster(self.children, self.binary, [node], name="tls", arguments=[
            "--admin-credentials", self.keys, "--admin-session-key-file", self.session_key,
            "--admin-tls-cert", first + ".pem", "--admin-tls-key", first + ".key"])
        cluster.start()

        def name_shown(version=None):
            context = ssl.create_default_context(cadata=known)
            context.check_hostname = False
            if version is not None:
                context.set_ciphers("ALL:@SECLEVEL=0")
                context.minimum_version = context.maximum_version = version
            host, port = address.split(":")
            with socket.create_connection((host, int(port)), 5) as stream, context.wrap_socket(stream) as secured:
                secured.sendall(b"GET /admin/healthz HTTP/1.0\r\n\r\n")
                self.assertIn(b"200 OK", secured.recv(100))
                return dict(entry[0] for entry in secured.getpeercert()["subject"])["commonName"]

        self.assertEqual(name_shown(), "first")
        self.assertEqual(name_shown(ssl.TLSVersion.TLSv1_2), "first")
        with self.assertRaises(OSError), warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            name_shown(ssl.TLSVersion.TLSv1_1)
        self.assertIsNone(node.request("admin", "GET", "/admin/healthz").status)  # In plain text.
        # The key may arrive a moment after the certificate, and after the signal.
        shutil.copy(second + ".pem", first + ".pem")
        node.process.send_signal(signal.SIGHUP)
        wait_until("it was looked at", lambda: "does not belong to the certificate" in
                   self.children.log_of(node.name), 10)
        self.assertEqual(name_shown(), "first")
        shutil.copy(second + ".key", first + ".key")
        wait_until("it shows the new certificate", lambda: name_shown() == "second", 10)
        # One that is none changes nothing.
        self.children.write("first.pem", "half a certificate")
        node.process.send_signal(signal.SIGHUP)
        wait_until("it was looked at", lambda: name_shown() == "second" and
                   "keeping the old certificate" in self.children.log_of(node.name), 10)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--patient", action="store_true")
    options, rest = parser.parse_known_args()
    Console.is_patient = options.patient
    sys.argv[1:] = rest
    main()
