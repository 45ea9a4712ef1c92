#!/usr/bin/env python3
"""A write of the console during an election happens exactly once, or the page says that it failed or is unknown.

    console_elections_test.py KEELSON [--patient] [unittest's arguments]

Each write gets an election of its own. By turns the leader freezes before the click and wakes up deposed with the
request in hand, or is killed right after the click. The writes that would show a repetition always run; --patient adds
the other writes of data. Skipped (77) where console_test.py is.
"""

import json
import signal
import sys
from collections import Counter

from console_reader import YES
from console_story import ConsoleTest
from processes import main, wait_until

UPLOAD = object()
# The page, the steps, the fact that changes, and by how much. "{}" is a fresh bucket, table, queue or user.
REPEATABLE = [
    ("queues/{}", ["Send a message", {"body": "job"}, "Send a message"], "waiting", 1),
    ("queues/{}", ["Receive a message"], "waiting", -1),
    ("buckets/{}", [UPLOAD], "versions", 1),
    ("buckets/{}", ["Select a.txt", "Delete 1 object", YES], "markers", 1),
    ("buckets/{}/object?key=a.txt", ["Restore", YES], "versions", 1),
    ("users/{}", ["New key", YES], "keys", 1),
    ("tables/{}/new", [{"item": '{"id": "new"}'}, "Save"], "items", 1),
]
OTHERS = [
    ("buckets", ["Create a bucket", {"bucket_name": "new"}, "Create a bucket"], "all", 1),
    ("buckets/bare", ["Delete the bucket", YES], "all", -1),
    ("buckets/plain/settings", ["Enable versioning", YES], "versioned", 1),
    ("buckets/{}", ["Delete a.txt", YES], "markers", 1),
    ("buckets/{}/object?key=a.txt", ["Delete", YES], "versions", -1),
    ("buckets/{}/object?key=a.txt", ["Place a legal hold", YES], "held", 1),
    ("buckets/{}/object?key=a.txt", ["Set a retention", {"days": "1"}, YES], "retained", 1),
    ("buckets/{}/settings", ["Let everybody read it", YES], "grants", 1),
    ("buckets/{}/settings", ["Change the default retention", {"days": "1"}, YES], "retains", 1),
    ("buckets/{}/settings", ["Add a rule", {"name": "new", "days": "9"}, "Add a rule"], "rules", 1),
    ("buckets/{}/settings", ["Delete", YES], "rules", -1),
    ("tables", ["Create a table", {"table_name": "new", "partition": "id"}, "Create a table"], "all", 1),
    ("tables/{}", ["Delete the table", YES], "all", -1),
    ("tables/{}", ["old", "Delete this item", YES], "items", -1),
    ("tables/{}", ["Create an index", {"index_name": "new", "partition": "x"}, "Create an index"], "indexes", 1),
    ("tables/{}", ["Delete the index first", YES], "indexes", -1),
    ("queues", ["Create a queue", {"queue_name": "new"}, "Create a queue"], "all", 1),
    ("queues/{}", ["Delete the queue", YES], "all", -1),
    ("queues/{}", ["Purge", YES], "waiting", -2),
    ("queues/{}", ["Change its settings", {"DelaySeconds": "1"}, "Change its settings"], "delay", 1),
    ("queues/{}", ["Receive a message", "Delete message 1"], "received", -1),
    ("queues/{}", ["Receive a message", "Put message 1 back"], "waiting", 1),
    ("users", ["Create a user", {"user_name": "new"}, "Create a user"], "all", 1),
    ("users/{}", ["Delete the user", YES], "all", -1),
    ("users/{}", ["Disable the user", YES], "enabled", -1),
    ("users/{}", ["New key", YES, "Close", "Delete", YES], "keys", -1),
    ("users/{}", ["New policy", {"name": "new"}, YES], "policies", 1),
    ("users/{}", ["New policy", {"name": "new"}, YES, "Delete", YES], "policies", -1),
]
# Makes the page's next write wait for release(), so that the election meets the write and not a read before it.
HOLD = """
    const [plainFetch, plainSend] = [fetch, XMLHttpRequest.prototype.send];
    window.release = undefined;
    const held = () => new Promise((go) => {
        [window.fetch, XMLHttpRequest.prototype.send, window.release] = [plainFetch, plainSend, go];
    });
    window.fetch = async (url, options) => {
        if (!['GET', 'HEAD'].includes(options.method)) await held();
        return plainFetch(url, options);
    };
    XMLHttpRequest.prototype.send = async function (body) {
        if (body) await held();
        plainSend.call(this, body);
    };"""
VERDICT = """
    const problem = document.querySelector(':is(form, fieldset, .drop) .problem')?.innerText;
    if (problem) return problem.includes('It may have happened') ? 'unknown' : 'failed';
    const notice = document.querySelector('.notice').innerText;
    return notice && (notice === 'No message is waiting.' ? 'failed' : 'done');"""


class Elections(ConsoleTest):
    """buckets(), tables(), queues() and users() make a fresh one, and return the functions that read its facts."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.enter()

    def buckets(self, name):
        s3 = self.client("s3")
        self.create_bucket(name, b"first", b"second", has_locks=True)
        for rule in ("one", "two"):
            self.admin("POST", f"s3/buckets/{name}/rules", {"name": rule, "days": 9})
        return {"all": lambda: len(s3.list_buckets()["Buckets"]),
                "versions": lambda: len(s3.list_object_versions(Bucket=name)["Versions"]),
                "markers": lambda: len(s3.list_object_versions(Bucket=name).get("DeleteMarkers", [])),
                "versioned": lambda: "Status" in s3.get_bucket_versioning(Bucket="plain"),
                "held": lambda: "ObjectLockLegalHoldStatus" in s3.head_object(Bucket=name, Key="a.txt"),
                "retained": lambda: "ObjectLockMode" in s3.head_object(Bucket=name, Key="a.txt"),
                "retains": lambda: "Rule" in s3.get_object_lock_configuration(Bucket=name)["ObjectLockConfiguration"],
                "grants": lambda: len(s3.get_bucket_acl(Bucket=name)["Grants"]),
                "rules": lambda: len(s3.get_bucket_lifecycle_configuration(Bucket=name)["Rules"])}

    def tables(self, name):
        dynamodb = self.client("dynamodb")
        key = [{"AttributeName": "id", "KeyType": "HASH"}]
        dynamodb.create_table(TableName=name, KeySchema=key, BillingMode="PAY_PER_REQUEST",
                              AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                              GlobalSecondaryIndexes=[{"IndexName": "first", "KeySchema": key,
                                                       "Projection": {"ProjectionType": "ALL"}}])
        dynamodb.put_item(TableName=name, Item={"id": {"S": "old"}})
        return {"all": lambda: len(dynamodb.list_tables()["TableNames"]),
                "items": lambda: dynamodb.scan(TableName=name)["Count"],
                "indexes": lambda: len(dynamodb.describe_table(TableName=name)["Table"]
                                       .get("GlobalSecondaryIndexes", []))}

    def queues(self, name):
        sqs = self.client("sqs")
        url = sqs.create_queue(QueueName=name)["QueueUrl"]
        for body in ("first", "second"):
            sqs.send_message(QueueUrl=url, MessageBody=body)

        def reader(attribute):
            return lambda: int(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"][attribute])
        return {"all": lambda: len(sqs.list_queues()["QueueUrls"]), "waiting": reader("ApproximateNumberOfMessages"),
                "received": reader("ApproximateNumberOfMessagesNotVisible"), "delay": reader("DelaySeconds")}

    def users(self, name):
        self.admin("POST", "users", {"user_name": name})
        return {"all": lambda: len(self.admin("GET", "users", {})["users"]),
                "keys": lambda: len(self.admin("GET", f"users/{name}", {})["keys"]),
                "policies": lambda: len(self.admin("GET", f"users/{name}", {})["policies"]),
                "enabled": lambda: self.admin("GET", f"users/{name}", {})["enabled"]}

    def prepare(self, view, steps):
        """Takes all steps, and leaves the write of the last one waiting in the page."""
        browser = self.browser
        browser.go_to(view)
        browser.work(*steps[:-1])
        browser.run(HOLD)
        if steps[-1] is UPLOAD:
            browser.shows("#upload:enabled")
            browser.type("#upload", self.children.write("new.txt", "new"))
        else:
            browser.work(steps[-1])
        browser.wait_for("the write waits", "return window.release !== undefined")

    def release_into_election(self, leader, freezes):
        if freezes:
            leader.process.send_signal(signal.SIGSTOP)
        self.browser.run("release()")
        if not freezes:
            self.cluster.kill(leader)
        wait_until("another node leads",
                   lambda: any(node.probe_leader().status == 200 for node in self.cluster.others(leader)), 60)
        if freezes:
            leader.process.send_signal(signal.SIGCONT)
        else:
            self.cluster.start_node(leader)

    def test_1_the_page_tells_the_truth_about_each_write(self):
        for bucket in ("bare", "plain"):
            self.create_bucket(bucket)
        verdicts = Counter()
        for at, (view, steps, fact, change) in enumerate(REPEATABLE + (OTHERS if self.is_patient else [])):
            name = f"case-{at}"
            read = getattr(self, view.split("/")[0])(name)[fact]
            leader = self.cluster.wait_settled(60)
            if leader is self.node:
                leader = self.cluster.others(self.node)[0]
                self.let_lead(leader)
            self.prepare(view.format(name), steps)
            before = read()
            self.release_into_election(leader, freezes=at % 2 == 0)
            verdict = self.browser.wait_for("the page tells the outcome", VERDICT)
            self.cluster.wait_settled(60)
            allowed = {"done": [change], "failed": [0], "unknown": [0, change]}[verdict]
            self.assertIn(read() - before, allowed, f"{view} {steps}: the page says {verdict}")
            verdicts[verdict] += 1
        print(f"\n  {json.dumps(verdicts)}", flush=True)
        self.assertGreater(verdicts["done"], 0)

    def test_2_a_lost_answer_is_unknown_and_a_request_that_is_sent_twice_acts_once(self):
        for at, ending in enumerate(("throw new TypeError('lost')",
                                     "return new Response('Bad Gateway', {status: 502})")):
            waiting = self.queues(f"lost-{at}")["waiting"]
            self.browser.go_to(f"queues/lost-{at}")
            self.browser.run("""
                const send = fetch;
                window.fetch = async (url, options) => {
                    if (options.method !== 'POST') return send(url, options);
                    window.fetch = send;
                    await send(url, options);
                    await send(url, options);""" + ending + "};")
            self.browser.work("Send a message", {"body": "job"}, "Send a message")
            self.assertEqual(self.browser.wait_for("the outcome", VERDICT), "unknown")
            self.assertEqual(waiting(), 3)
            self.assertEqual(self.browser.run("return document.querySelector('[name=body]').value"), "job")


if __name__ == "__main__":
    Elections.is_patient = "--patient" in sys.argv
    sys.argv = [argument for argument in sys.argv if argument != "--patient"]
    main()
