"""Lets one write of the console meet an election, and compares what the page says with what has happened."""

import json
import signal
from collections import Counter

from tests.real.console.console_story import ConsoleTest
from tests.support.processes import wait_until

UPLOAD = object()
# Makes the page's next write wait for release(), so that the election meets the write and not a read before it.
HOLD = """
    const [plainFetch, plainSend] = [fetch, XMLHttpRequest.prototype.send];
    window.release = undefined;
    const held = () => new Promise((go) => {
        [window.fetch, XMLHttpRequest.prototype.send, window.release] = [plainFetch, plainSend, go];
    });
    window.fetch = async (url, options) => {
        if (!['GET', 'HEAD'].includes(options.method)) await held();
        return plainFetch(url, options);
    };
    XMLHttpRequest.prototype.send = async function (body) {
        if (body) await held();
        plainSend.call(this, body);
    };"""
VERDICT = """
    const problem = document.querySelector(':is(form, fieldset, .drop) .problem')?.innerText;
    if (problem) return problem.includes('It may have taken effect') ? 'unknown' : 'failed';
    const notice = document.querySelector('.notice').innerText;
    return notice && (notice === 'No message is waiting.' ? 'failed' : 'done');"""


class ElectionTest(ConsoleTest):
    """By turns the leader freezes before the click and wakes up deposed, or is killed right after the click."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.enter()
        cls.verdicts = Counter()

    @classmethod
    def tearDownClass(cls):
        print(f"\n  {json.dumps(cls.verdicts)}", flush=True)
        super().tearDownClass()

    def distant_leader(self):
        """Returns the leader. The node that shows the console must outlive the election, so it hands over first."""
        if self.cluster.wait_settled(60) is self.node:
            self.let_lead(self.cluster.others(self.node)[0])
        return self.cluster.wait_settled(60)

    def prepare(self, view, steps):
        """Takes all steps, and leaves the write of the last one waiting in the page."""
        browser = self.browser
        browser.go_to(view)
        browser.work(*steps[:-1])
        browser.run(HOLD)
        if steps[-1] is UPLOAD:
            browser.shows("#upload:enabled")
            browser.type("#upload", self.children.write("new.txt", "new"))
        else:
            browser.work(steps[-1])
        browser.wait_for("the write waits", "return window.release !== undefined")

    def release_into_election(self, leader):
        freezes = self.verdicts.total() % 2 == 0
        if freezes:
            leader.process.send_signal(signal.SIGSTOP)
        self.browser.run("release()")
        if not freezes:
            self.cluster.kill(leader)
        wait_until("another node leads",
                   lambda: any(node.probe_leader().status == 200 for node in self.cluster.others(leader)), 60)
        if freezes:
            leader.process.send_signal(signal.SIGCONT)
        else:
            self.cluster.start_node(leader)
        wait_until("the old leader is back",
                   lambda: leader.request("s3", "GET", "/healthz/ready", timeout=2.0).status == 200, 60)

    def write_during_election(self, leader, verdict_script=VERDICT):
        """Sends the write that prepare() has left waiting. Returns "done", "failed" or "unknown"."""
        self.release_into_election(leader)
        verdict = self.browser.wait_for("the page tells the outcome", verdict_script)
        self.verdicts[verdict] += 1
        return verdict

    def check_write(self, view, steps, read, change):
        """The last step changes what read() returns by that much, once, unless the page says otherwise."""
        leader = self.distant_leader()
        self.prepare(view, steps)
        before = read()
        verdict = self.write_during_election(leader)
        allowed = {"done": [change], "failed": [0], "unknown": [0, change]}[verdict]
        self.assertIn(read() - before, allowed, f"{view} {steps}: the page says {verdict}")
