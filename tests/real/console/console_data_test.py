#!/usr/bin/env -S PYTHONPATH=. python3
"""Daily work with tables, objects, queues, users and the audit in the console, and the clicks that it takes.

    console_data_test.py KEELSON [unittest's arguments]

Each test stands alone. boto3 checks what the console has done. Skipped (77) where console_test.py is.
"""

import json
import os
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.real.console.console_reader import YES
from tests.real.console.console_story import PAGE, PDF, PICTURE, ConsoleTest
from tests.support.processes import main, wait_until

# Holds the second batch of a deletion until the test calls release().
HOLD = """
    const send = fetch;
    let batches = 0;
    window.fetch = async (url, options) => {
        if (url.endsWith('/deletions') && ++batches === 2) await new Promise((go) => { window.release = go; });
        return send(url, options);
    };"""
# What a person types, and what DynamoDB stores.
VALUES = [
    ('"a \\" 7"', {"S": 'a " 7'}),
    ("-1.5", {"N": "-1.5"}),
    ("12345678901234567890123", {"N": "12345678901234567890123"}),
    ("[true, null]", {"L": [{"BOOL": True}, {"NULL": True}]}),
    ('{"SS": ["a"]}', {"SS": ["a"]}),
    ('{"B": "AQI="}', {"B": b"\1\2"}),
    ('{"M": 5}', {"M": {"M": {"N": "5"}}}),
    ('{"M": {"S": "small"}}', {"M": {"S": {"S": "small"}}}),
    ('{"__proto__": {}}', {"M": {"__proto__": {"M": {}}}}),
]


def allowing(action, bucket, **more):
    return json.dumps({"Statement": [{"Effect": "Allow", "Action": action, "Resource": f"arn:aws:s3:::{bucket}/*",
                                      **more}]})


class Data(ConsoleTest):
    is_signed = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.s3, cls.dynamodb = cls.client("s3"), cls.client("dynamodb")
        cls.enter()

    def keys_of(self, bucket):
        return [each["Key"] for each in self.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def fill_bucket(self, bucket, keys):
        """Unsigned requests cost far less than boto3's."""
        self.create_bucket(bucket)
        self.s3.put_bucket_policy(Bucket=bucket, Policy=allowing("s3:PutObject", bucket, Principal="*"))

        def put(key):
            wait_until(f"{key} is stored",
                       lambda: self.leader.request("s3", "PUT", f"/{bucket}/{key}", body=b"x").status == 200, 60)
        with ThreadPoolExecutor(32) as pool:
            list(pool.map(put, keys))

    def fill_orders(self, table):
        self.create_table(table, sort_key={"name": "line", "type": "N"})
        for line in range(60):
            item = {"id": {"S": "o-1"}, "line": {"N": str(line)}, "customer": {"S": "ann" if line == 42 else "bob"},
                    "total": {"N": str(line % 10)}}
            self.dynamodb.put_item(TableName=table, Item=item)
        self.browser.go_to(f"tables/{table}")

    def expect_lines(self, lines):
        self.browser.lists("#items td:nth-child(2)", [str(line) for line in lines])

    def test_an_order_is_found_through_an_index_in_four_clicks(self):
        browser = self.browser
        self.fill_orders("orders")
        browser.work("Create an index", {"index_name": "by-customer", "partition": "customer"}, "Create an index")
        browser.reads("Ready")
        browser.go_to("")
        browser.work("Tables", "orders", "by-customer")
        browser.shows("[name=key_value]:focus")
        browser.work({"key_value": "ann"}, "Find")
        self.expect_lines([42])
        self.assertEqual(browser.clicks, 4)
        browser.work({"key_value": "bob"}, "Find", "Next page")
        self.expect_lines([line for line in range(25, 51) if line != 42])
        browser.work("Delete the index by-customer", YES)
        browser.reads("This table has no index.")

    def test_items_are_queried_filtered_paged_and_exported(self):
        browser = self.browser
        self.fill_orders("lines")
        browser.work({"key_value": "o-1"}, "Find")
        for link, first in (("Next page", 25), ("Next page", 50), ("Previous page", 25), ("Previous page", 0)):
            browser.work(link)
            self.expect_lines(range(first, min(60, first + 25)))
        self.assertEqual([item["line"] for item in json.loads(self.export("JSON", "lines.json"))], list(range(60)))
        browser.work({"sort_value": " 7"}, "Find")
        self.expect_lines([7])
        browser.choose("[name=sort_test]", "is between")
        browser.click("[name=order]")
        browser.work({"sort_end": "40"}, "Add a filter", {"f1": "total", "f1_value": "3"}, "Find")
        self.expect_lines([33, 23, 13])
        browser.work("Columns: 4 of 4")
        browser.click("[value=customer]")
        browser.driver.refresh()
        browser.lists("#items th", ["id", "line", "total"])
        self.expect_lines([33, 23, 13])
        browser.work({"f1_value": '"3"'}, "Find")
        browser.reads("No item matches.")

    def test_plain_json_loses_nothing(self):
        browser = self.browser
        self.create_table("kinds")
        text = '{"id": "one", ' + ", ".join(f'"v{at}": {typed}' for at, (typed, _) in enumerate(VALUES)) + "}"
        key = {"id": {"S": "one"}}
        browser.go_to("tables/kinds/new")
        for step in ({"item": text}, "one"):  # The second round saves what the editor shows.
            browser.work(step, "Save")
            browser.reads("Done: the item is saved.")
            self.assertEqual(self.dynamodb.get_item(TableName="kinds", Key=key)["Item"],
                             {**key, **{f"v{at}": stored for at, (_, stored) in enumerate(VALUES)}})

    def test_a_picture_is_shared_for_an_hour_in_four_clicks(self):
        browser = self.browser
        self.create_bucket("photos")
        self.s3.put_object(Bucket="photos", Key="sea & ü+.svg", Body=PICTURE)
        browser.go_to("")
        browser.work("Buckets", "photos", "Share", YES)
        browser.reads("The link works until")
        self.assertEqual(browser.clicks, 4)
        link = urllib.parse.urlsplit(browser.text("#result code"))
        self.assertEqual(link.netloc, self.address)
        self.assertIn("X-Amz-Expires=3600&", link.query)
        self.assertEqual(self.node.request("s3", "GET", f"{link.path}?{link.query}", timeout=60).body, PICTURE)
        self.assertEqual(self.node.request("s3", "GET", link.path, timeout=60).status, 403)

    def test_5000_old_objects_are_deleted_in_four_clicks(self):
        browser = self.browser
        self.fill_bucket("logs", ["2019.txt", *(f"2019/{i % 12}/{i}" for i in range(5000))])
        browser.go_to("")
        browser.work("Buckets", "logs", "Delete the folder 2019/", YES)
        browser.reads("Deleted 5,000 objects.", 300)
        self.assertEqual(browser.clicks, 4)
        self.assertEqual(self.keys_of("logs"), ["2019.txt"])

    def test_emptying_shows_progress_and_stops(self):
        browser = self.browser
        self.fill_bucket("heap", range(410))
        browser.go_to("buckets/heap")
        browser.work("Empty the bucket", {"days": "1"}, YES)
        browser.reads("Deleted 0 objects.")
        browser.run(HOLD)
        browser.work("Empty the bucket", YES)
        browser.reads("Deleted 200 of 410 objects.")
        browser.shows("dialog progress")
        browser.work("Stop")
        browser.run("release()")
        browser.reads("Stopped. Deleted 400 objects.")
        self.assertEqual(len(self.keys_of("heap")), 10)

    def test_a_selection_is_deleted_unless_it_has_changed(self):
        browser = self.browser
        self.fill_bucket("mixed", ["a", "b", "c", "d/", "d/e"])
        browser.go_to("buckets/mixed")
        browser.work("Select all on this page", "Select c", "Delete 2 objects and 1 folder")
        self.s3.put_object(Bucket="mixed", Key="b", Body=b"new")
        browser.work(YES)
        browser.reads("Deleted 3 objects. Kept 1 object, such as b: It was replaced")
        self.assertEqual(self.keys_of("mixed"), ["b", "c"])

    def test_previews_run_no_script(self):
        browser = self.browser
        self.create_bucket("files")
        for key, content, shown in (("a.svg", PICTURE, "querySelector('img')?.naturalWidth === 480"),
                                    ("a.html", PAGE, "innerText.includes('<h1>Hello')"),
                                    ("a.pdf", PDF,
                                     "querySelector('iframe')?.contentDocument?.contentType === 'application/pdf'"),
                                    ("a.log", b"line\n" * 30_000, "innerText.includes('the first 100 kB')"),
                                    ("a.bin", b"\0\1", "innerText.includes('Only images')")):
            self.s3.put_object(Bucket="files", Key=key, Body=content, ContentType="text/html")
            browser.go_to("buckets/files")
            browser.work(f"View {key}")
            browser.wait_for(f"{key} is shown", f"return document.querySelector('#preview')?.{shown}")
            self.assertIsNone(browser.run("return window.ran"))
        self.assertEqual([line for line in browser.console() if "Content Security Policy" in line], [])

    def test_files_and_folders_are_dropped(self):
        browser = self.browser
        self.create_bucket("inbox")
        folder = os.path.join(self.children.folder, "trip")
        os.makedirs(folder)
        self.children.write("trip/sea.txt", "waves")
        dragged = {"items": [], "files": [folder, self.children.write("note.txt", "hi")], "dragOperationsMask": 1}
        browser.go_to("buckets/inbox?prefix=new/")
        browser.reads("No name begins")
        for kind in ("dragEnter", "dragOver", "drop"):
            browser.command("Input.dispatchDragEvent", type=kind, x=400, y=300, data=dragged)
        browser.reads("Done: 2 uploads.")
        self.assertEqual(self.keys_of("inbox"), ["new/note.txt", "new/trip/sea.txt"])

    def test_versions_are_restored_and_locked(self):
        browser = self.browser
        self.create_bucket("vault", b"first")
        browser.go_to("buckets/vault/settings")
        browser.work("Enable versioning", YES, "Enable object lock", YES, "Back to vault", "Delete a.txt", YES,
                     "Show deleted objects", "View a.txt", "Restore", YES)
        browser.lists("#preview pre", ["first"])
        browser.work("Place a legal hold", YES, "Set a retention", {"days": "1"}, YES)
        browser.reads("(GOVERNANCE). It has a legal hold.")
        browser.work("Back to vault", "Empty the bucket", YES)
        browser.reads("Deleted 2 versions. Kept 1 version")
        stored = self.s3.get_object(Bucket="vault", Key="a.txt")
        self.assertEqual((stored["Body"].read(), stored["ObjectLockMode"], stored["ObjectLockLegalHoldStatus"]),
                         (b"first", "GOVERNANCE", "ON"))

    def test_a_lifecycle_rule_leaves_the_others_alone(self):
        browser = self.browser
        self.create_bucket("ruled")
        theirs = {"ID": "theirs", "Status": "Enabled", "Filter": {"Tag": {"Key": "k", "Value": "v"}},
                  "Transitions": [{"Days": 40, "StorageClass": "GLACIER"}]}
        ours = {"ID": "a/b", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}
        self.s3.put_bucket_lifecycle_configuration(Bucket="ruled", LifecycleConfiguration={"Rules": [theirs]})
        browser.go_to("buckets/ruled/settings")
        browser.work("Add a rule", {"name": "a/b", "prefix": "logs/", "days": "30"}, "Add a rule")
        browser.reads("objects after 30 days")
        self.assertEqual(self.s3.get_bucket_lifecycle_configuration(Bucket="ruled")["Rules"], [theirs, ours])
        browser.work("Delete the rule a/b", YES, "Delete the rule theirs", YES)
        browser.reads("This bucket has no rule.")

    def test_a_message_with_attributes_is_received_and_deleted(self):
        browser, sqs = self.browser, self.client("sqs")
        url = sqs.create_queue(QueueName="jobs")["QueueUrl"]
        browser.go_to("queues/jobs")
        browser.work("Send a message", {"body": "resize", "attributes": '{"kind": "photo", "size": 7}'},
                     "Send a message")
        browser.reads("Done: Send a message.")
        browser.work("Queues")
        browser.wait_for("its figures", r"return /jobs\s+1\s+0\s+\d+ s/.test(document.body.innerText)")
        browser.work("jobs", "Receive a message")
        browser.lists(".received :is(dt, dd)", ["kind String", "photo", "size Number", "7"])
        self.assertFalse(sqs.receive_message(QueueUrl=url).get("Messages"))
        browser.work("Put message 1 back", "Receive a message", "Delete message 1")
        browser.reads("There is nothing in it.")
        browser.work("Receive a message")
        browser.reads("No message is waiting.")

    def test_the_audit_names_who_deleted_a_bucket_in_two_clicks(self):
        browser = self.browser
        self.admin("POST", "s3/buckets", {"bucket_name": "invoices"})
        browser.go_to("buckets/invoices")
        browser.work("Delete the bucket", YES)
        browser.reads("Done: Delete the bucket")
        browser.go_to("")
        browser.work("Audit", {"text": "Invoice\n"})
        browser.lists("#records td:is(:nth-child(2), :nth-child(3))",
                      ["alice full", "Delete bucket\ninvoices", "token full", "Create bucket\ninvoices"])
        self.assertEqual(browser.clicks, 2)
        browser.reads("Changes by S3, DynamoDB and SQS clients are not included.")

    def test_a_user_gets_a_key_and_a_policy_which_outlives_the_session(self):
        browser = self.browser
        self.create_bucket("nightly", b"dump")
        browser.go_to("users")
        browser.work("Create a user", {"user_name": "backup"}, "Create a user", "backup", "New key", YES)
        browser.shows("#result")
        theirs = self.client("s3", *(line.split("=", 1)[1] for line in browser.text("#result code").splitlines()))

        def may_read():
            try:
                return theirs.get_object(Bucket="nightly", Key="a.txt")["Body"].read() == b"dump"
            except theirs.exceptions.ClientError:
                return False
        self.assertFalse(may_read())
        browser.work("Close", "New policy", {"name": "read", "document": allowing("s3:GetObject", "nightly")})
        browser.driver.delete_all_cookies()
        browser.reads("Your session is over.")
        browser.shows("dialog[open]", False)
        self.admin("PUT", "users/backup/policies/read", json.loads(allowing("s3:GetObject", "other")))
        browser.work({"access_key": "alice", "secret_key": "wonderland"}, "Log in", YES)
        browser.reads("Nothing was saved. Press again")
        browser.work(YES)
        browser.expect("the policy holds", may_read)
        browser.work("Disable the user", YES)
        browser.expect("the user is refused", lambda: not may_read())

    def test_the_connect_page_has_all_addresses_and_commands(self):
        self.browser.go_to("connect")
        self.browser.reads(f"aws --endpoint-url http://{self.address} --region us-east-1 s3 ls")
        for node in self.cluster.nodes:
            self.browser.reads(f"http://{node.addresses['sqs']}")
        self.browser.work("Copy the Python code")
        self.browser.reads("Copied.")


if __name__ == "__main__":
    main(failfast=False)
