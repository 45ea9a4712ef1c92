"""A deletion takes what was chosen and says so, and a figure that cannot be read is unknown."""

import pytest

from tests.real.console.console_reader import YES


def create_queue(console, name, *bodies):
    console.admin("POST", "sqs/queues", {"queue_name": name})
    for body in bodies:
        console.admin("POST", f"sqs/queues/{name}/messages", {"body": body})


def set_versioning(s3, bucket, status):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def test_a_double_click_deletes_one_message(console):
    browser = console.browser
    create_queue(console, "jobs", "a", "b", "c")
    browser.go_to("queues/jobs")
    for number in (1, 2, 3):
        browser.work("Receive a message")
        browser.reads(f"Received message {number}")
    browser.double_click(browser.by_text("button", "Delete message 1"))
    browser.reads("Done: message 1 is deleted.")
    browser.lists(".received button.grave:enabled", ["Delete message 2", "Delete message 3"])
    left = console.admin("GET", "sqs/queues/jobs/messages", {})["messages"]
    assert sorted(each["body"] for each in left) == sorted(browser.texts(".received pre")[1:])


def test_a_double_click_does_not_answer_the_question_that_it_opens(console):
    browser = console.browser
    create_queue(console, "mail", "a")
    browser.go_to("queues/mail")
    browser.work("Purge")
    browser.shows("dialog[open]")
    place = browser.find("#do").rect
    browser.work("Cancel")
    # Where the buttons of a page lie depends on the window, so the test moves this one under the dialog's.
    opener = browser.by_text("button", "Purge")
    browser.run("Object.assign(arguments[0].style, {position: 'fixed', left: arguments[1], top: arguments[2]})",
                opener, f"{place['x']}px", f"{place['y']}px")
    browser.double_click(opener)
    assert browser.run("return document.querySelector('#do')?.matches(':enabled:hover')")
    browser.work("Cancel")
    assert console.admin("GET", "sqs/queues/mail", {})["visible"] == 1


def test_quick_clicks_on_one_button_all_count(console):
    browser = console.browser
    create_queue(console, "quick", "a", "b", "c")
    browser.go_to("queues/quick")
    browser.lists("#messages summary", ["a", "b", "c"])
    browser.work("Receive a message")
    browser.reads("Received a message.")  # The first notice moves the button.
    browser.double_click(browser.by_text("button", "Receive a message"))
    browser.lists(".received h3", [f"Received message {number}" for number in (1, 2, 3)])


@pytest.mark.parametrize("then", ["replaced", "deleted"])
def test_emptying_takes_the_object_from_before_versioning_too(console, then):
    s3 = console.client("s3")
    console.create_bucket(then, b"first")
    set_versioning(s3, then, "Enabled")
    if then == "replaced":
        s3.put_object(Bucket=then, Key="a.txt", Body=b"second")
    else:
        s3.delete_object(Bucket=then, Key="a.txt")
    console.browser.go_to(f"buckets/{then}")
    console.browser.work("Empty the bucket", YES)
    console.browser.reads("Deleted 2 versions.")
    assert not {"Versions", "DeleteMarkers"} & s3.list_object_versions(Bucket=then).keys()


def test_a_version_that_was_replaced_meanwhile_is_kept(console):
    s3 = console.client("s3")
    console.create_bucket("paused", b"seen")
    set_versioning(s3, "paused", "Suspended")
    console.browser.go_to("buckets/paused/object?key=a.txt")
    console.browser.work("Delete")
    s3.put_object(Bucket="paused", Key="a.txt", Body=b"unseen")
    console.browser.work(YES)
    console.browser.complains("The version was not deleted. It was replaced after it was listed.")
    assert s3.get_object(Bucket="paused", Key="a.txt")["Body"].read() == b"unseen"


def test_a_delete_marker_that_was_replaced_meanwhile_takes_no_object_along(console):
    s3, browser = console.client("s3"), console.browser
    console.create_bucket("marked")
    set_versioning(s3, "marked", "Suspended")
    for key in ("replaced", "plain"):
        s3.delete_object(Bucket="marked", Key=key)
    browser.go_to("buckets/marked/object?key=replaced")
    browser.work("Delete")
    s3.put_object(Bucket="marked", Key="replaced", Body=b"unseen")
    browser.work(YES)
    browser.complains("The version was not deleted. It was replaced after it was listed.")
    assert s3.get_object(Bucket="marked", Key="replaced")["Body"].read() == b"unseen"
    browser.go_to("buckets/marked/object?key=plain")
    browser.work("Delete", YES)
    browser.reads("Done: Delete")
    assert "DeleteMarkers" not in s3.list_object_versions(Bucket="marked")


def test_placement_shows_no_size_that_it_has_not_measured(console):
    browser = console.browser
    console.create_bucket("heavy", bytes(2_000_000))
    browser.go_to("placement")
    browser.reads("Placement is off")

    def is_measured():
        cards = browser.texts(".node")
        assert not any("\n0 B of data" in card for card in cards)
        return all(" MB of data" in card for card in cards)
    browser.expect("every machine has its size", is_measured)


def test_the_log_of_a_stopped_node_is_unknown(console):
    # A new leader knows nothing of the log of a node that has stopped before.
    dead = console.cluster.others(console.node)[0]
    console.let_lead(dead)
    console.cluster.kill(dead)
    console.browser.go_to("groups/g0")
    console.browser.reads(f"{dead}\tvoter\tunknown: it does not answer")
    console.cluster.start_node(dead)
    console.browser.reads(f"{dead}\tvoter\tcaught up")


def test_a_list_of_queues_says_which_figures_it_cannot_read(console):
    browser = console.browser
    for name in ("list-bad", "list-good"):
        create_queue(console, name)
    browser.command("Network.enable")
    browser.command("Network.setBlockedURLs", urls=["*/sqs/queues/list-bad"])
    browser.go_to("queues?prefix=list-")
    browser.lists("#queues td.number", ["unknown"] * 3 + ["0", "0", ""])
    browser.command("Network.setBlockedURLs", urls=[])


def test_a_queue_that_cannot_be_read_loses_an_unknown_number_of_messages(console):
    browser = console.browser
    create_queue(console, "late")
    browser.go_to("queues/late")
    browser.reads("There is nothing in it.")
    console.admin("POST", "sqs/queues/late/messages", {"body": "unseen"})
    console.cluster.kill(*console.cluster.others(console.node))
    browser.reads("Reads and writes fail")
    for _ in ("with old figures", "without any"):
        for button in ("Purge", "Delete the queue"):
            browser.work(button)
            browser.shows("dialog[open]")
            assert "All its messages will be lost. Their number is unknown" in browser.text("dialog")
            browser.work("Cancel")
        browser.go_to("queues/late")
