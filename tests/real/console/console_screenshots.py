#!/usr/bin/env -S PYTHONPATH=. python3
"""Takes the screenshots of the console that the manual shows in docs/images.

    console_screenshots.py KEELSON [--minutes 15]

Three real nodes serve some data for so many minutes, as a heat map of one minute says little.
console_pages_test.py --pictures takes all other pages.
"""

import argparse
import json
import os
import sys
import time

from tests.real.console.console_reader import Reader
from tests.support import ROOT
from tests.support.browser import require_browser
from tests.support.cluster import Cluster
from tests.support.processes import Children, wait_until

BYTES_MAX = 150_000
BUCKETS = ("photos", "backups", "web-assets")
TABLES = ("customers", "orders", "sessions")
QUEUES = ("thumbnails", "mail", "mail-dead")
PAGES = {"overview": "", "heat": "/heat?of=writes", "table": "/tables/customers",
         "bucket": "/buckets/photos?prefix=2026/"}


class Company:
    """What a small company asks of its cluster, a little every second."""

    def __init__(self, cluster):
        self.nodes = cluster.nodes
        self.asked = 0

    def ask(self, listener, method, path, body=None, target=None):
        self.asked += 1
        node = self.nodes[self.asked % len(self.nodes)]
        headers = {"Content-Type": "application/json"}
        if target is not None:
            headers["X-Amz-Target"] = target
        text = json.dumps(body) if isinstance(body, dict) else body
        answer = node.request(listener, method, path, body=text, headers=headers, timeout=20)
        if answer.status is None or answer.status >= 300:
            raise AssertionError(f"{method} {path}: {answer.status} {answer.body!r}")

    def found(self):
        for bucket in BUCKETS:
            self.ask("s3", "PUT", f"/{bucket}")
        for table in TABLES:
            self.ask("admin", "POST", "/admin/api/v1/dynamo/tables",
                     {"table_name": table, "partition_key": {"name": "id", "type": "S"}})
        self.ask("admin", "POST", "/admin/api/v1/dynamo/tables/customers/indexes",
                 {"index_name": "by-city", "partition_key": {"name": "city", "type": "S"}})
        for queue in QUEUES:
            self.ask("admin", "POST", "/admin/api/v1/sqs/queues", {"queue_name": queue})
        policy = json.dumps({"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:mail-dead",
                             "maxReceiveCount": 3})
        self.ask("admin", "PUT", "/admin/api/v1/sqs/queues/mail/attributes", {"attributes": {"RedrivePolicy": policy}})
        for i in range(12):
            self.ask("s3", "PUT", f"/photos/2026/harbour-{i:02}.jpg", os.urandom(90_000 + 7_000 * i))

    def live(self, minute):
        """A second of minute `minute`: some things are always busy, others at times."""
        person = f"c-{self.asked % 40}"
        item = {"id": {"S": person}, "name": {"S": f"Customer {person[2:]}"}, "city": {"S": "Bergen"}}
        for i in range(4 + 3 * (minute % 4)):
            self.ask("s3", "GET", f"/photos/2026/harbour-{i % (2 + minute % 3):02}.jpg")
        self.ask("dynamodb", "POST", "/", {"TableName": "customers", "Item": item}, "DynamoDB_20120810.PutItem")
        for _ in range(1 + minute % 3):
            self.ask("dynamodb", "POST", "/", {"TableName": "sessions", "Key": {"id": {"S": person}}},
                     "DynamoDB_20120810.GetItem")
        if minute % 5 < 2:
            self.ask("s3", "PUT", f"/backups/{minute}/{self.asked}.tar", os.urandom(20_000))
        if minute % 3 == 1:
            self.ask("dynamodb", "POST", "/", {"TableName": "orders", "Item": {**item, "id": {"S": str(self.asked)}}},
                     "DynamoDB_20120810.PutItem")
        if self.asked % 3 == 0:
            self.ask("sqs", "POST", "/", {"QueueUrl": "thumbnails", "MessageBody": f"harbour-{self.asked % 12:02}.jpg"},
                     "AmazonSQS.SendMessage")
        if minute % 7 == 3:
            self.ask("s3", "PUT", "/web-assets/site.css", b"x" * 4000)


def photograph(address):
    with Reader() as browser:
        browser.emulate(1200, 760, "light")
        for page, view in PAGES.items():
            browser.visit(f"http://{address}/admin{view}")
            browser.shows("main .card")
            time.sleep(2)  # The page reads more after its first card.
            path = os.path.join(ROOT, "docs", "images", page + ".png")
            browser.save_picture(path)
            print(f"{path}: {os.path.getsize(path)} octets")
            if os.path.getsize(path) > BYTES_MAX:
                raise AssertionError(f"more than {BYTES_MAX} octets")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("keelson")
    parser.add_argument("--minutes", type=int, default=15)
    options = parser.parse_args()
    require_browser()
    with Children() as children:
        cluster = Cluster(children, os.path.abspath(options.keelson), arguments=["--groups", "3"], cluster_id="bergen")
        cluster.start()
        cluster.wait_settled()
        company = Company(cluster)
        company.found()
        begin = time.monotonic()
        while (lived := time.monotonic() - begin) < 60 * options.minutes:
            company.live(int(lived // 60))
            time.sleep(1)
        wait_until("all is well", lambda: json.loads(
            cluster.nodes[0].request("admin", "GET", "/admin/api/v1/overview").body)["well"], 60)
        photograph(cluster.nodes[0].addresses["admin"])


if __name__ == "__main__":
    sys.exit(main())
