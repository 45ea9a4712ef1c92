#!/usr/bin/env -S PYTHONPATH=. python3
"""A write of the console during an election happens exactly once, or the page says that it failed or is unknown.

    console_elections_test.py KEELSON [--patient] [unittest's arguments]

Each write gets an election of its own. The writes that would show a repetition always run; --patient adds the other
writes of data. console_orders_test.py has the changes of the cluster. Skipped (77) where console_test.py is.
"""

import json
import sys
import urllib.parse

from tests.real.console.console_election import UPLOAD, VERDICT, ElectionTest
from tests.real.console.console_reader import YES
from tests.support.processes import main, wait_until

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


class Elections(ElectionTest):
    """buckets(), tables(), queues() and users() make a fresh one, and return the functions that read its facts."""

    is_signed = True  # Only then does a link need a user and its key.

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

    def test_1_the_page_tells_the_truth_about_each_write(self):
        for bucket in ("bare", "plain"):
            self.create_bucket(bucket)
        for at, (view, steps, fact, change) in enumerate(REPEATABLE + (OTHERS if self.is_patient else [])):
            name = f"case-{at}"
            read = getattr(self, view.split("/")[0])(name)[fact]
            self.check_write(view.format(name), steps, read, change)
        self.assertGreater(self.verdicts["done"], 0)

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

    def test_3_dead_letters_go_back_once(self):
        sqs = self.client("sqs")
        self.queues("letters")
        url = sqs.get_queue_url(QueueName="letters")["QueueUrl"]
        arn = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]["QueueArn"]
        policy = json.dumps({"deadLetterTargetArn": arn, "maxReceiveCount": 1})
        sqs.create_queue(QueueName="source", Attributes={"RedrivePolicy": policy})

        def states():
            tasks = sqs.list_message_move_tasks(SourceArn=arn, MaxResults=10).get("Results", [])
            return [task["Status"] for task in tasks]
        self.check_write("queues/letters", ["Move them back", {"destination": "source"}, YES], lambda: len(states()), 1)
        if not self.is_patient:
            return
        wait_until("no move is running", lambda: "RUNNING" not in states(), 60)
        for _ in range(30):  # Enough for five minutes.
            sqs.send_message_batch(QueueUrl=url, Entries=[{"Id": f"m{i}", "MessageBody": "job"} for i in range(10)])
        self.admin("POST", "sqs/queues/letters/redrive", {"destination": "source", "messages_per_second": 1})
        self.check_write("queues/letters", ["Stop moving them", YES], lambda: states().count("RUNNING"), -1)

    def test_4_the_first_link_works_and_makes_one_key(self):
        self.create_bucket("shared", b"picture")
        verdict = None
        for _ in range(5):
            leader = self.distant_leader()
            self.prepare("buckets/shared", ["Share", YES])
            verdict = self.write_during_election(leader)
            if verdict == "done":
                break
        self.assertEqual(verdict, "done")
        link = urllib.parse.urlsplit(self.browser.text("#result code"))
        self.assertEqual(self.node.request("s3", "GET", f"{link.path}?{link.query}", timeout=60).body, b"picture")
        self.assertEqual(len(self.admin("GET", "users/console-links", {})["keys"]), 1)

    def test_5_a_logout_ends_the_session_or_says_that_it_failed(self):
        cookies = self.browser.driver.get_cookies()
        cookie = {"Cookie": "; ".join(f"{each['name']}={each['value']}" for each in cookies)}

        def status():
            return self.node.request("admin", "GET", "/admin/api/v1/cluster", headers=cookie).status
        leader = self.distant_leader()
        self.prepare("connect", ["Log out"])
        self.assertEqual(status(), 200)
        verdict = self.write_during_election(leader, """
            if (document.querySelector('[name=access_key]')) return 'done';
            return document.body.innerText.includes('could not be ended') && 'failed';""")
        if verdict == "done":
            self.assertEqual(status(), 401)


if __name__ == "__main__":
    Elections.is_patient = "--patient" in sys.argv
    sys.argv = [argument for argument in sys.argv if argument != "--patient"]
    main()
