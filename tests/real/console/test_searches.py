"""A filter on a table and a search of the audit find what the page shows, and nothing else."""

import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

ITEMS = {
    "bern": {"addr": {"M": {"city": {"S": "Bern"}, "zip.code": {"N": "3000"}}}, "tags": {"L": [{"S": "old"}]}},
    "chur": {"addr": {"M": {"city": {"S": "Chur"}}}, "tags": {"L": [{"S": "new"}, {"M": {"by": {"S": "ann"}}}]}},
    "dotted": {"addr.city": {"S": "Bern"}, "a..b": {"N": "1"}, "id.old": {"N": "1"}},
    "none": {"addr": {"S": "unknown"}},
}


@pytest.fixture(scope="module")
def people(console):
    console.create_table("people")
    for name, item in ITEMS.items():
        console.client("dynamodb").put_item(TableName="people", Item={"id": {"S": name}, **item})


@pytest.mark.parametrize("attribute, test, value, found", [
    ("addr.city", "is", "Bern", ["bern", "dotted"]),
    ("addr.city", "is not", "Bern", ["chur", "none"]),
    ("addr.city", "is missing", None, ["none"]),
    ("addr.city", "exists", None, ["bern", "chur", "dotted"]),
    ("addr.city", "begins with", "Ch", ["chur"]),
    ('"addr.city"', "is", "Bern", ["dotted"]),
    ('addr."zip.code"', "is above", "2999", ["bern"]),
    ("tags[0]", "is", "old", ["bern"]),
    ("tags[1].by", "contains", "nn", ["chur"]),
    ("a..b", "is", "1", ["dotted"]),
])
def test_a_filter_follows_a_path(console, people, attribute, test, value, found):
    browser = console.browser
    browser.go_to("tables/people")
    browser.work("Add a filter", {"f1": attribute})
    browser.choose("[name=f1_test]", test)
    browser.work({} if value is None else {"f1_value": value}, "Find")
    browser.expect(f"the table lists {found}", lambda: sorted(browser.texts("#items td:first-child")) == found)


def test_a_query_filters_by_a_name_that_begins_like_its_key(console, people):
    console.browser.go_to("tables/people?key_value=dotted&f1=id.old&f1_test=is&f1_value=1")
    console.browser.lists("#items td:first-child", ["dotted"])


def test_a_filter_without_an_attribute_is_not_left_out_silently(console, people):
    browser = console.browser
    browser.go_to("tables/people")
    browser.work("Add a filter", {"f1_value": "Bern"}, "Find")
    browser.shows("[name=f1]:invalid:focus")
    assert browser.run("return location.search") == ""


def test_the_audit_finds_the_words_that_it_shows(console):
    browser = console.browser
    browser.go_to("users")
    browser.work("Create a user", {"user_name": "backup"}, "Create a user", "backup", "New key")
    browser.say_yes()
    browser.work("Close")
    browser.go_to("users")
    browser.work("Create a user", {"user_name": "backup"}, "Create a user")
    browser.complains("already exists")
    # These push the records above out of the first page that the console reads.
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: console.node.request("admin", "POST", "/admin/api/v1/auth/login"), range(1100)))
    browser.go_to("audit")
    browser.reads("These are the newest 200 records.")
    user, key = "Create user\nbackup", "Create access key\nbackup"
    for text, who, found in (("Create user", "", [user, user]), ("BACKUP", "Alice", [user, key, user]),
                             ("Alice create refused", "", [user]), ("/keys", "", [key]), ("backup", "ali", []),
                             ("POST backup", "", [user, key, user]), ("backup", "token", [])):
        browser.work({"text": text, "who": who}, "Find")
        browser.lists("#records td:nth-child(3)", found)
    browser.reads("No record matches.")
    browser.go_to("audit?name=backup&operation=/keys")
    browser.lists("#records td:nth-child(3)", [key])


def test_names_that_differ_in_their_spaces_look_different(console):
    browser = console.browser
    shown = {" a b": "␣a b", "a  b": "a␣␣b", "a b": "a b", "a b ": "a b␣", "a\u00a0b": "a[U+00A0]b",
             "a␣␣b": "a[U+2423][U+2423]b"}
    console.create_bucket("spaces")
    for key in shown:
        assert console.node.request("s3", "PUT", "/spaces/" + urllib.parse.quote(key), body=b"x").status == 200
    browser.go_to("buckets/spaces")
    browser.lists("#objects tbody th", list(shown.values()))
    browser.work("Delete a␣␣b")
    browser.say_yes()
    browser.reads("Done: Delete a␣␣b.")
    for text in ('"a  b"', "a␣␣b"):
        browser.go_to("audit?" + urllib.parse.urlencode({"text": text}))
        browser.lists("#records .name", ["spaces/a␣␣b"])
