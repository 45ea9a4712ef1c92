#!/usr/bin/env -S PYTHONPATH=. python3
"""Every page of the console in every state: axe-core finds no problem, and nothing is wider than the window.

    console_pages_test.py KEELSON [--pictures FOLDER] [unittest's arguments]

A page with data is checked wide, on a phone and in the dark; the other states take these looks by turns. --pictures
checks every state in every look, and saves a screenshot of each. Skipped (77) where console_test.py is.
"""

import argparse
import itertools
import os
import sys
import time

from tests.real.console.console_reader import YES
from tests.real.console.console_story import PAGE, PDF, PICTURE, ConsoleTest
from tests.support import ROOT
from tests.support.processes import main

AXE = os.path.join(ROOT, "admin", "web", "node_modules", "axe-core", "axe.min.js")
LOOKS = {"wide": (1200, 800, "light"), "phone": (390, 800, "light"), "dark": (1200, 800, "dark")}
PAGES = {
    "overview": "", "group": "groups/g0", "shards": "shards", "heat": "heat?of=writes", "connect": "connect",
    "buckets": "buckets", "bucket": "buckets/photos", "settings": "buckets/photos/settings",
    "object": "buckets/photos/object?key=a.txt", "tables": "tables", "table": "tables/orders",
    "item": "tables/orders/new", "queues": "queues", "queue": "queues/jobs", "users": "users", "user": "users/backup",
    "audit": "audit", "placement": "placement",
}
# Name: the page, the steps, and what appears.
SCENES = {
    "image": ("bucket", ["View boat.svg"], "#preview img"),
    "pdf": ("bucket", ["View plan.pdf"], "#preview iframe"),
    "folder": ("bucket", ["2026/", "Select all on this page"], ".selection"),
    "long": ("bucket", ["Delete " + "x" * 1024], "dialog[open]"),
    "empty": ("bucket", ["Empty the bucket"], "dialog[open]"),
    "share": ("bucket", ["Share boat.svg", YES], "#result"),
    "refused": ("bucket", ["Delete the bucket", YES], "dialog .problem"),
    "rule": ("settings", ["Add a rule"], "details[open]"),
    "search": ("table", ["by-customer", "Add a filter", "Columns: 8 of 103"], "#columns[open]"),
    "editor": ("table", ["o-1"], "textarea"),
    "saved": ("table", ["o-1", "Save"], "#items"),
    "received": ("queue", ["Receive a message"], ".received"),
    "policy": ("user", ["New policy"], "dialog[open]"),
}
# The only frame is the browser's own PDF viewer.
PROBLEMS = """
    for (const each of document.getAnimations()) each.finish();
    const {scrollWidth, clientWidth} = document.documentElement;
    return axe.run({resultTypes: ['violations'], iframes: false, preload: false}).then(({violations}) => [
        ...violations.map(({id, nodes}) => `${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`),
        ...scrollWidth > clientWidth ? [`${scrollWidth} pixels wide`] : []]);"""


class Pages(ConsoleTest):
    is_signed = True
    pictures = None
    turns = itertools.cycle(LOOKS)

    def tearDown(self):
        self.assertEqual([line for line in self.browser.console() if "Uncaught" in line][:1], [])

    def problems(self):
        if self.browser.run("return window.axe === undefined"):
            with open(AXE, encoding="utf-8") as file:
                self.browser.run(file.read())
        return self.browser.run(PROBLEMS)

    def check(self, name, in_all_looks=False):
        for look in LOOKS if in_all_looks or self.pictures else [next(self.turns)]:
            self.browser.emulate(*LOOKS[look])
            with self.subTest(f"{name}, {look}"):
                self.assertEqual(self.problems(), [])
            if self.pictures:
                self.browser.save_picture(os.path.join(self.pictures, f"{name}-{look}.png"))

    def check_pages(self, state, pages=PAGES, sign="main:not(:has(.loading)) :is(.card, form, .problem)"):
        for page in pages:
            self.browser.go_to(PAGES[page])
            self.browser.shows(sign)
            self.check(f"{state}-{page}", state == "full")

    def test_0_the_overview_is_small_and_axe_can_fail(self):
        browser = self.browser
        self.enter()
        files = browser.run("""return performance.getEntries().filter((each) => each.encodedBodySize > 0)
                                   .map((each) => [each.name, each.encodedBodySize, each.decodedBodySize])""")
        size = sum({name: sent for name, sent, _ in files}.values())
        print(f"\n  the overview takes {size} bytes", flush=True)
        self.assertLess(size, 100_000)
        self.assertEqual([sent < whole / 2 for name, sent, whole in files if name.endswith(".js")], [True])
        browser.run("document.querySelector('#verdict').append(document.createElement('button'))")
        self.assertIn("button-name", " ".join(self.problems()))

    def test_1_empty(self):
        self.check_pages("empty", ["buckets", "tables", "queues", "users", "heat", "placement"])
        self.create_bucket("photos", has_locks=True)
        self.create_table("orders")
        self.admin("POST", "sqs/queues", {"queue_name": "jobs"})
        self.admin("POST", "users", {"user_name": "backup"})
        self.check_pages("empty", ["bucket", "settings", "object", "table", "queue", "user"])

    def test_2_full(self):
        s3, dynamodb = self.client("s3"), self.client("dynamodb")
        for key, content in (("a.txt", b"old"), ("a.txt", PAGE), ("boat.svg", PICTURE), ("plan.pdf", PDF),
                             ("2026/", b""),
                             ("x" * 1024, b"x"), ("trip-\u202egpj.exe", b"x")):
            s3.put_object(Bucket="photos", Key=key, Body=content)
        self.admin("POST", "s3/buckets/photos/rules", {"name": "drafts", "prefix": "tmp/", "days": 30})
        self.admin("POST", "dynamo/tables/orders/indexes",
                   {"index_name": "by-customer", "sort_key": {"name": "day", "type": "S"},
                    "partition_key": {"name": "customer", "type": "S"}})
        for i in range(3):
            dynamodb.put_item(TableName="orders",
                              Item={"id": {"S": f"o-{i}"}, "customer": {"S": "ann"}, "day": {"S": "Monday"},
                                    **{f"part{k:02}": {"N": str(k * i)} for k in range(100)}})
            self.admin("POST", "sqs/queues/jobs/messages",
                       {"body": f"resize {i}.jpg",
                        "attributes": {"kind": {"DataType": "String", "StringValue": "photo"}}})
        self.admin("POST", "users/backup/keys", {})
        self.admin("PUT", "users/backup/policies/read",
                   {"Statement": {"Effect": "Allow", "Action": "s3:Get*", "Resource": "*"}})
        self.admin("PUT", "growth", {"on": True})
        self.browser.expect("a move has begun", lambda: self.admin("GET", "growth", {})["tasks"])
        self.check_pages("full")

    def test_3_at_work(self):
        for name, (page, steps, sign) in SCENES.items():
            self.browser.go_to(PAGES[page])
            self.browser.work(*steps)
            self.browser.shows(sign)
            if self.pictures and name == "pdf":
                time.sleep(10)  # The viewer does not tell the page when it has drawn.
            self.check(f"work-{name}")

    def test_4_not_permitted(self):
        self.browser.go_to("")
        self.browser.work("Log out")
        self.browser.shows(".login")
        self.check("full-login", True)
        self.enter("bob", "builder")
        self.check_pages("readonly")
        self.browser.go_to("audit")
        self.browser.reads("This takes the role full")

    def test_5_loading(self):
        self.browser.run("""
            window.send = fetch;
            window.fetch = (url, options) => url.endsWith('/overview') ? send(url, options) : new Promise(() => {});""")
        self.addCleanup(self.browser.run, "window.fetch = send")
        self.check_pages("loading", [page for page in PAGES if page != "connect"], ".loading")

    def test_6_failed(self):
        self.browser.go_to("")
        self.cluster.kill(*self.cluster.others(self.node))
        self.browser.reads("Reads and writes fail")
        self.check("failed-majority", True)
        self.cluster.kill(self.node)
        self.browser.reads("This node gives no answer now.")
        self.check_pages("failed", sign="main .problem, #verdict")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--pictures")
    options, sys.argv[1:] = parser.parse_known_args()
    Pages.pictures = options.pictures
    if options.pictures:
        os.makedirs(options.pictures, exist_ok=True)
    main(failfast=False)
