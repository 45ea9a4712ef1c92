"""The console says "Done" only for work that it has seen done, and the overview says what to do."""

from tests.real.console.console_reader import YES
from tests.support.cluster import loopback_nodes

# Lets the page's clock run ahead, so that its patience ends.
SKIP_TIME = "const now = Date.now; Date.now = () => now() + arguments[0] * 1000;"
# Lets the page see a learner that answers and never catches up.
NEVER_CATCHES_UP = """
    const send = fetch;
    window.fetch = async (url, options) => {
        const answer = await send(url, options);
        if (!answer.ok || !url.endsWith('/groups/g0')) return answer;
        const group = await answer.json();
        return Response.json({...group, last_log_index: group.last_log_index + 1000});
    };"""


def members(console, group):
    return {each["id"]: each["role"] for each in console.admin("GET", f"cluster/groups/{group}", {})["members"]}


def notice(browser):
    return browser.expect("a notice", lambda: browser.text(".notice"))


def test_work_that_goes_on_in_the_cluster_is_not_called_done(console):
    browser = console.browser
    console.create_table("orders")
    console.admin("POST", "sqs/queues", {"queue_name": "dead"})
    policy = '{"deadLetterTargetArn": "%s", "maxReceiveCount": 1}' % console.admin("GET", "sqs/queues/dead", {})["arn"]
    console.admin("POST", "sqs/queues", {"queue_name": "jobs", "attributes": {"RedrivePolicy": policy}})
    last = console.admin("GET", "cluster/shards", {})["shards"][-1]
    target = "g1" if last["group"] == "g0" else "g0"
    for view, steps, told in (
            ("tables/orders", ["Create an index", {"index_name": "by-day", "partition": "day"}, "Create an index"],
             "The table has begun to fill the index."),
            ("queues/dead", ["Move them back", YES], "The messages have begun to move."),
            ("shards", ["Move a shard", ("from", last["from"]), ("group", target), YES],
             "The shard has begun to move."),
            ("groups/g0", ["Add a learner", {"node": "n9", "address": loopback_nodes(1)[0].addresses["raft"]}, YES],
             "n9 is a learner of g0 now.")):
        browser.go_to(view)
        browser.work(*steps)
        assert notice(browser).startswith(told)
    browser.work("Remove n9", YES)
    browser.reads("Done: Remove n9.")


def test_the_overview_says_what_a_stopped_node_means(console):
    dead = console.cluster.others(console.node)[0]
    console.cluster.kill(dead)
    advice = (f"{dead} does not answer. Requests still work, but one more failure stops them. Start {dead}, or restore "
              "its network. Replace it only if it is lost for good.")
    console.browser.go_to("")
    console.browser.reads(advice)
    token = f"{console.children.folder}/token"
    assert advice in console.cluster.ctl("--token-file", token, "overview", node=console.node, expect=1).stdout
    console.cluster.start_node(dead)
    console.browser.reads("All is well")


def test_a_replacement_without_a_majority_is_refused(console):
    browser = console.browser
    dead = console.cluster.others(console.node)
    refusal = ("A replacement needs a majority. Reads and writes fail in g0, g1: there is no majority without "
               f"{dead[0]}, {dead[1]}.")
    console.cluster.kill(dead[0])
    browser.go_to("")
    browser.work(f"Replace {dead[0]}", {"address": loopback_nodes(1)[0].addresses["raft"]})
    console.cluster.kill(dead[1])
    browser.work(YES)
    browser.complains(refusal)
    assert browser.text(".notice") == ""
    browser.work("Cancel")
    browser.reads(f"{dead[1]} does not answer.")
    assert "Requests still work" not in browser.text("#verdict")
    browser.work(f"Replace {dead[0]}")
    assert notice(browser).startswith(refusal)
    assert browser.find_all("dialog") == []
    for node in dead:
        console.cluster.start_node(node)
    browser.reads("All is well")
    assert "n4" not in members(console, "g0")


def test_a_replacement_that_times_out_fails_and_can_be_repeated(console):
    browser, cluster = console.browser, console.cluster
    dead = cluster.others(console.node)[0]
    alive = cluster.others(dead)
    spare = loopback_nodes(4)[3]
    before = members(console, "g0")
    cluster.kill(dead)
    browser.go_to("")
    browser.work(f"Replace {dead}", {"node": alive[0].name, "address": spare.addresses["raft"]}, YES)
    browser.complains(f"{alive[0]} is a member already.")
    browser.work("Cancel", f"Replace {dead}")
    browser.reads("--node-id n4")

    browser.work({"address": spare.addresses["raft"]}, YES)
    browser.reads("g0: waits for n4 to answer")
    browser.run(SKIP_TIME, 61)
    assert browser.complains("n4 has not answered") == (
        f"The replacement of {dead} is not done in g0, g1. n4 has not answered at {spare.addresses['raft']} for a "
        "minute. It was removed from g0 again. Start n4, and try again.")
    assert browser.text(".notice") == ""
    assert members(console, "g0") == before

    spare.peers, spare.bootstraps = [*alive, spare], False
    cluster.start_node(spare)
    browser.run(NEVER_CATCHES_UP)
    browser.work(YES)
    browser.reads("g0: n4 lacks 10")
    (voter,) = (node for node in alive if node is not console.node)
    cluster.kill(voter)
    browser.reads("g0: waits for a majority")
    browser.run(SKIP_TIME, 31)
    browser.complains("A replacement needs a majority.")
    cluster.start_node(voter)
    browser.reads("Requests still work")
    browser.work(YES)
    browser.reads("g0: n4 lacks 10")
    cluster.kill(voter)
    browser.reads("g0: waits for a majority")
    cluster.start_node(voter)
    browser.reads("g0: n4 lacks 10")
    browser.work("Close: it goes on")
    browser.run(SKIP_TIME, 601)
    browser.complains("n4 has not caught up with g0 in ten minutes")
    assert members(console, "g0") == {**before, "n4": "learner"}

    browser.driver.refresh()
    browser.work(f"Replace {dead}", YES)
    assert notice(browser) == f"Done: Replace {dead}."
    for group in ("g0", "g1"):
        assert members(console, group) == {node.name: "voter" for node in (*alive, spare)}
    cluster.nodes = [*alive, spare]
    browser.reads("All is well")


def test_a_drain_has_only_begun_when_the_node_answers(console):
    console.browser.go_to("")
    console.browser.work(f"Drain {console.node}", YES)
    assert notice(console.browser) == f"{console.node} has begun to drain, and stops when that is over."
    assert console.node.process.wait(30) == 0
