"""Escape closes what is open, and a narrow window shows the whole menu."""

import pytest

from tests.real.console.console_reader import YES


def test_escape_closes_a_menu_and_keeps_what_was_typed(console):
    browser = console.browser
    console.create_table("people")
    console.client("dynamodb").put_item(TableName="people", Item={"id": {"S": "ann"}, "age": {"N": "7"}})
    browser.go_to("tables/people")
    browser.work("Columns: 2 of 2", "Create an index", {"index_name": "by-age"})
    browser.press("Escape")
    browser.lists("details[open] summary", ["Columns: 2 of 2"])
    assert browser.run("return document.activeElement.innerText") == "Create an index"
    assert browser.find("[name=index_name]").get_property("value") == "by-age"
    browser.work("Export")
    browser.shows("dialog[open]")
    browser.press("Escape")
    browser.shows("dialog", False)
    browser.lists("details[open] summary", ["Columns: 2 of 2"])
    browser.press("Escape")
    browser.shows("details[open]", False)


@pytest.mark.parametrize("width", [320, 390, 700])
def test_a_narrow_window_cuts_off_no_link_of_the_menu_and_no_message(console, width):
    browser = console.browser
    browser.emulate(width, 800, "light")
    browser.go_to("groups/g0")
    browser.work("Add a learner", {"node": "n" * 80}, YES)
    browser.complains("is not a node id")
    assert browser.run("""
        const {clientWidth, scrollWidth} = document.documentElement;
        return [...document.querySelectorAll('header a, header button, dialog *')]
            .filter((each) => each.getBoundingClientRect().right > clientWidth || scrollWidth > clientWidth)
            .map((each) => each.outerHTML);""") == []
