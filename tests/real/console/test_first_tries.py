"""Ordinary work in the console succeeds at the first try, or the message names the cause."""

import gzip
import os

import pytest

from tests.real.console.console_reader import YES
from tests.real.console.console_story import PICTURE, TOKEN


def test_a_new_fifo_queue_takes_messages_and_explains_a_blocked_group(console):
    browser = console.browser
    browser.go_to("queues")
    browser.work("Create a queue", {"queue_name": "orders.fifo"}, "Create a queue", "orders.fifo", "Send a message")
    for count in (1, 2):
        browser.work({"body": "same", "group": "ann"}, "Send a message")
        browser.lists("#messages summary", ["same"] * count)
    for _ in range(2):
        browser.work({"body": "once", "group": "ann", "deduplication_id": "7"}, "Send a message")
        browser.reads("The queue drops it if it has had the same deduplication id")
    browser.work("Receive a message", "Receive a message")
    browser.complains("The queue has 2 waiting messages, but has handed out none. A message group is blocked")
    assert browser.text(".notice") == ""


@pytest.mark.parametrize("queue", ["plain", "grouped.fifo"])
def test_a_peek_is_in_the_order_of_sending(console, queue):
    browser = console.browser
    console.admin("POST", "sqs/queues", {"queue_name": queue})
    sent = [f"job {i}" for i in range(25)]
    for i, body in enumerate(sent):
        fifo = {"group": f"group-{i % 4}", "deduplication_id": str(i)} if queue.endswith(".fifo") else {}
        console.admin("POST", f"sqs/queues/{queue}/messages", {"body": body, **fifo})
    console.admin("POST", f"sqs/queues/{queue}/receipts", {})
    browser.go_to(f"queues/{queue}")
    browser.lists("#messages summary", sent[:20])
    browser.work("Next page")
    browser.lists("#messages summary", sent[20:])


@pytest.mark.parametrize("key, content, shown", [
    ("short.txt.gz", b"waves", "innerText === 'waves'"),
    ("long.log.gz", os.urandom(200_000).hex().encode(), "innerText.includes('These are the first 100 kB.')"),
    ("dense.log.gz", b"line\n" * 5_000_000, "innerText.includes('These are the first 100 kB.')"),
    ("boat.svg", PICTURE, "querySelector('img')?.naturalWidth === 480"),
], ids=["short", "long", "dense", "picture"])
def test_a_packed_object_is_shown_unpacked_and_downloaded_as_stored(console, key, content, shown):
    browser = console.browser
    packed = gzip.compress(content)
    console.create_bucket("packed")
    console.client("s3").put_object(Bucket="packed", Key=key, Body=packed, ContentEncoding="gzip")
    browser.go_to(f"buckets/packed/object?key={key}")
    browser.wait_for("the preview", f"return document.querySelector('#preview')?.{shown}")
    browser.save_downloads()
    browser.work("Download")
    assert browser.downloaded(key) == packed


def test_bad_input_gets_the_rule_that_it_breaks(console):
    browser = console.browser
    console.create_table("people")
    console.client("dynamodb").put_item(TableName="people", Item={"id": {"S": "ann"}})
    console.admin("POST", "users", {"user_name": "backup"})
    for view, steps, cause in (
            ("buckets", ["Create a bucket", {"bucket_name": "My Photos"}, "Create a bucket"],
             "3 to 63 lower-case letters, digits, dots and hyphens"),
            ("tables", ["Create a table", {"table_name": "my people", "partition": "id"}, "Create a table"], "a-z"),
            ("queues", ["Create a queue", {"queue_name": "my jobs"}, "Create a queue"], "hyphens"),
            ("users", ["Create a user", {"user_name": "my user"}, "Create a user"], "letters, digits"),
            ("tables/people", ["ann", {"item": '{"id": "bob"}'}, "Save"],
             'id is a key attribute, so it cannot change. Set it back to "ann".'),
            ("users/backup", ["New policy", {"name": "read", "document": '{\n"Version": "1"\n"Statement": []}'}, YES],
             "line 3 column 1"),
            ("users/backup", ["New policy", {"name": "read", "document": '{"Statement": [{"Action": "s3:*"}]}'}, YES],
             "has no Effect")):
        browser.go_to(view)
        browser.work(*steps)
        browser.complains(cause)


def test_a_download_that_fails_says_why(console):
    browser = console.browser
    console.create_bucket("gone", b"soon")
    browser.go_to("buckets/gone")
    browser.reads("a.txt")
    console.client("s3").delete_object(Bucket="gone", Key="a.txt")
    browser.save_downloads()
    browser.work("a.txt")
    browser.complains("It may have been deleted meanwhile.")
    assert list(browser.downloads.iterdir()) == []


def test_a_wrong_token_is_called_wrong_and_the_right_one_saves_a_backup(console):
    browser = console.browser
    browser.go_to("")
    browser.work("Log out", "I have the admin token")
    for wrong in ("another token", "“quoted”"):
        browser.work({"token": wrong}, "Use the token")
        browser.shows(".login fieldset:enabled")
        browser.complains("This node does not accept that token.")
    browser.save_downloads()
    browser.work({"token": TOKEN}, "Use the token", "Download a backup")
    browser.reads("The browser has received the whole backup")
    assert browser.downloaded("keelson.backup")
    console.cluster.ctl("verify", str(browser.downloads / "keelson.backup"))
    console.enter()


def test_a_large_backup_is_streamed_by_the_browser(console):
    browser = console.browser
    console.create_bucket("large", os.urandom(24_000_000))
    browser.go_to("")
    browser.save_downloads()
    browser.work("Download a backup")
    browser.reads("The backup is large, so the browser downloads keelson.backup by itself.")
    browser.driver.refresh()
    assert len(browser.downloaded("keelson.backup")) > 24_000_000
    console.cluster.ctl("verify", str(browser.downloads / "keelson.backup"))


def test_an_upload_replaces_an_object_whose_content_cannot_be_read(console):
    browser = console.browser
    console.create_bucket("damaged", b"old")
    browser.go_to("buckets/damaged")
    browser.shows("#upload:enabled")
    browser.run("""
        const {open} = XMLHttpRequest.prototype;
        XMLHttpRequest.prototype.open = function (method, url) {
            open.call(this, method, method === 'GET' ? url + '?version=unreadable' : url);
        };""")
    browser.type("#upload", console.children.write("a.txt", "new"))
    browser.work(YES)
    browser.reads("Done: Replace a.txt.")
    assert console.client("s3").get_object(Bucket="damaged", Key="a.txt")["Body"].read() == b"new"
    browser.driver.refresh()


def test_an_upload_and_a_backup_without_a_majority_name_the_missing_nodes(console):
    browser = console.browser
    console.create_bucket("inbox")
    browser.go_to("buckets/inbox")
    browser.shows("#upload:enabled")
    dead = console.cluster.others(console.node)
    console.cluster.kill(*dead)
    cause = f"there is no majority without {dead[0]}, {dead[1]}."
    browser.reads(cause)
    browser.type("#upload", "\n".join(console.children.write(name, "hello") for name in ("a.txt", "b.txt")))
    assert cause in browser.complains("The upload of a.txt has failed, and the console has skipped 1 more file.")
    browser.go_to("")
    browser.save_downloads()
    browser.work("Download a backup")
    assert cause in browser.complains("No backup was saved.")
    assert list(browser.downloads.iterdir()) == []
