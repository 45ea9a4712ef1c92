#!/usr/bin/env -S PYTHONPATH=. python3
"""The console does what a person asks once, keeps what they type, and tells at once when the cluster is in trouble.

    console_actions_test.py KEELSON [unittest's arguments]

Skipped (77) where console_test.py is.
"""

import json
import signal
import time

from tests.real.console.console_story import ConsoleTest
from tests.support.browser import WebDriverException
from tests.support.processes import main

# Whether the browser would ask before it leaves the page.
WARNS = """
    const leaving = new Event('beforeunload', {cancelable: true});
    dispatchEvent(leaving);
    return leaving.defaultPrevented"""


class Actions(ConsoleTest):
    def throttle(self, octets_per_second):
        """Uploads of the browser; -1: as fast as they can."""
        self.browser.command("Network.emulateNetworkConditions", offline=False, latency=0, downloadThroughput=-1,
                             uploadThroughput=octets_per_second)

    def test_10_a_reload_during_an_upload_warns(self):
        browser = self.browser
        self.assertEqual(self.node.request("s3", "PUT", "/holiday").status, 200)
        browser.log_in(self.address, "alice", "wonderland")
        browser.press_on("Buckets", "a")
        browser.press_on("holiday", "a")
        browser.reads("There is nothing in it yet.")
        browser.wait_for("uploads are offered", "return document.querySelector('#upload:enabled') !== null")
        browser.command("Network.enable")
        self.throttle(100_000)
        browser.type("#upload", self.children.write("sea.txt", "waves\n" * 50_000))
        browser.wait_for("a reload would warn", WARNS)
        self.throttle(-1)
        browser.reads("Done: the upload.")
        browser.reads("300 kB")
        self.assertFalse(browser.run(WARNS))

    def test_11_an_upload_replaces_only_what_it_is_told_to(self):
        browser = self.browser
        browser.type("#upload", self.children.write("sea.txt", "calm\n"))
        browser.reads("There already: sea.txt.")
        self.assertEqual(len(self.node.request("s3", "GET", "/holiday/sea.txt").body), 300_000)
        browser.say_yes()
        browser.reads("Done: Replace sea.txt.")
        self.assertEqual(self.node.request("s3", "GET", "/holiday/sea.txt").body, b"calm\n")
        browser.reads("5 B")
        # Somebody else replaces it while the question is open.
        browser.press_on("Delete")
        self.assertEqual(self.node.request("s3", "PUT", "/holiday/sea.txt", body=b"storm").status, 200)
        browser.say_yes()
        browser.wait_for("it is refused", "return document.querySelector('dialog .problem') !== null")
        self.assertEqual(self.node.request("s3", "GET", "/holiday/sea.txt").body, b"storm")
        browser.press_on("Cancel")
        browser.press_on("Queues", "a")
        browser.press_on("Buckets", "a")
        browser.press_on("holiday", "a")
        browser.reads("sea.txt")

    def test_12_the_focus_returns_and_a_button_says_what_it_deletes(self):
        browser = self.browser
        self.assertEqual(browser.by_text("button", "Delete").accessible_name, "Delete sea.txt")
        browser.press_on("Delete")
        browser.reads("Delete sea.txt?")
        browser.press_on("Cancel")
        browser.wait_for("the button has the focus", "return document.activeElement.innerText === 'Delete'")
        browser.press_on("Delete")
        browser.say_yes()
        browser.reads("Done: Delete sea.txt.")
        browser.reads("There is nothing in it yet.")
        browser.wait_for("the view has the focus", "return document.activeElement.id === 'view'")

    def test_13_long_names_leave_the_buttons_in_reach(self):
        browser = self.browser
        self.assertEqual(self.node.request("s3", "PUT", "/long").status, 200)
        self.assertEqual(self.node.request("s3", "PUT", "/long/" + "x" * 1024, body=b"x").status, 200)
        self.assertEqual(self.node.request("s3", "PUT", "/long/holiday-%E2%80%AEgpj.exe", body=b"x").status, 200)
        browser.visit(f"http://{self.address}/admin/buckets/long")
        browser.wait_for("the button", "return document.querySelector('#objects .grave') !== null")
        right, height, width = browser.run("""
            const {right, height} = document.querySelector('#objects .grave').getBoundingClientRect();
            return [right, height, innerWidth];""")
        self.assertLess(right, width)
        self.assertLess(height, 50)
        # This mark would show the name as "holiday-exe.jpg".
        browser.reads("holiday-[U+202E]gpj.exe")

    def test_20_a_double_click_sends_one_message(self):
        browser = self.browser
        self.admin("POST", "sqs/queues", {"queue_name": "jobs"})
        browser.press_on("Queues", "a")
        browser.press_on("jobs", "a")
        browser.press_on("Send a message", "summary")
        browser.fill("[name=body]", "resize bird.jpg")
        browser.run("""
            const button = document.querySelector('[name=body]').form.querySelector('button');
            button.click();
            button.click();""")
        browser.reads("Done: Send a message.")
        received = json.loads(self.sqs("ReceiveMessage", QueueUrl="jobs", MaxNumberOfMessages=10).body)["Messages"]
        self.assertEqual([message["Body"] for message in received], ["resize bird.jpg"])

    def put_item(self, drink):
        """What somebody else saves meanwhile."""
        item = {"TableName": "people", "Item": {"id": {"S": "ann"}, "likes": {"S": drink}}}
        answer = self.node.request("dynamodb", "POST", "/", body=json.dumps(item),
                                   headers={"X-Amz-Target": "DynamoDB_20120810.PutItem"})
        self.assertEqual(answer.status, 200, answer.body)

    def write_item(self, likes):
        """Types it into the editor."""
        self.browser.wait_for("the editor", "return document.querySelector('textarea:enabled') !== null")
        self.browser.fill("textarea", json.dumps({"id": {"S": "ann"}, "likes": {"S": likes}}))

    def test_30_nobody_replaces_what_they_have_not_seen(self):
        browser = self.browser
        self.admin("POST", "dynamo/tables", {"table_name": "people", "partition_key": {"name": "id", "type": "S"}})
        browser.press_on("Tables", "a")
        browser.press_on("people", "a")
        browser.press_on("New item", "a")
        self.write_item("tea")
        self.put_item("coffee")
        browser.press_on("Save")
        browser.reads("There is an item with this key already, and it was not replaced.")
        self.assertIn("coffee", browser.text("#other"))
        browser.press_on("Save")
        browser.reads("Done: the item is saved.")
        browser.press_on("ann", "a")
        self.write_item("milk")
        self.put_item("water")
        browser.press_on("Save")
        browser.reads("Another client has changed or deleted this item since it was read.")
        self.assertIn("water", browser.text("#other"))
        self.assertIn("milk", browser.run("return document.querySelector('textarea').value"))

    def test_31_what_was_typed_outlives_the_session(self):
        browser = self.browser
        browser.run("document.querySelector('textarea').value = arguments[0]",
                    json.dumps({"id": {"S": "ann"}, "likes": {"S": "milk" * 25_000}}))
        save = browser.by_text("button", "Save")
        browser.driver.delete_all_cookies()
        try:
            save.click()
        except WebDriverException:
            pass  # A poll has noticed the end of the session first, and the login hides the button.
        browser.reads("Your session is over.")
        browser.fill("[name=access_key]", "alice")
        browser.fill("[name=secret_key]", "wonderland")
        browser.press_on("Log in")
        browser.press_on("Save")
        browser.reads("Done: the item is saved.")
        browser.reads("milkmilk")

    def test_32_a_page_of_items_is_saved_for_other_programs(self):
        browser = self.browser
        # A spreadsheet must not calculate what somebody has written.
        self.put_item('=1+1 "cup"')
        browser.press_on("Queues", "a")
        browser.press_on("Tables", "a")
        browser.press_on("people", "a")
        browser.reads("=1+1")
        self.assertEqual(self.export("CSV", "people.csv"), 'id,likes\r\nann,"\'=1+1 ""cup"""\r\n')
        self.assertEqual(json.loads(self.export("DynamoDB JSON", "people.json")),
                         [{"id": {"S": "ann"}, "likes": {"S": '=1+1 "cup"'}}])

    def test_40_a_failed_logout_says_so(self):
        browser = self.browser
        browser.command("Network.setBlockedURLs", urls=["*/auth/logout"])
        browser.press_on("Log out")
        browser.reads("You are still logged in.")
        browser.command("Network.setBlockedURLs", urls=[])

    def test_50_two_dead_nodes_are_told_within_five_seconds(self):
        browser = self.browser
        dead = self.cluster.others(self.node)
        browser.press_on("Buckets", "a")
        begin = time.monotonic()
        self.cluster.kill(*dead)
        browser.reads("Reads and writes fail", 5)
        print(f"\n  told after {time.monotonic() - begin:.1f} s", flush=True)
        names = ", ".join(node.name for node in dead)
        browser.reads(f"there is no majority without {names}. Start what has stopped, or restore the network. "
                      "If it is lost for good, run `keelsonctl recover`. since ")
        links = browser.run("return [...document.querySelectorAll('.banner a')].map((each) => each.href)")
        for node in dead:
            self.assertIn(f"http://{node.addresses['admin']}/admin/buckets", links)
        for node in dead:
            self.cluster.start_node(node)
        browser.wait_for("the alarm is over", "return document.querySelector('.banner') === null")
        browser.press_on("Overview", "a")
        browser.reads("All is well", 30)

    def test_51_frozen_nodes_are_told_too(self):
        for frozen, words in ((self.cluster.others(self.node), "Reads and writes fail"),
                              ([self.node], "All was well at")):
            self.browser.reads("All is well")
            begin = time.monotonic()
            for node in frozen:
                node.process.send_signal(signal.SIGSTOP)
            try:
                self.browser.reads(words)
                print(f"\n  {words!r} after {time.monotonic() - begin:.1f} s", flush=True)
            finally:
                for node in frozen:
                    node.process.send_signal(signal.SIGCONT)


if __name__ == "__main__":
    main()
