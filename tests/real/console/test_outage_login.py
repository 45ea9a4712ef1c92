"""Without a majority, an operator can log in again from the page that refuses the old session."""


def test_a_new_login_reads_the_audit_without_a_majority(console):
    browser = console.browser
    console.create_table("people")
    console.cluster.kill(*console.cluster.others(console.node))
    browser.go_to("audit")
    browser.press_on("Log in again")
    browser.fill("[name=access_key]", "alice")
    browser.fill("[name=secret_key]", "wonderland")
    browser.press_on("Log in")
    browser.reads("Create table")
