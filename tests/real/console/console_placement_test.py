#!/usr/bin/env -S PYTHONPATH=. python3
"""The console shows machines, zones and moves, and steers the placement of four nodes.

    console_placement_test.py KEELSON [unittest's arguments]

Skipped (77) where console_test.py is.
"""

from tests.real.console.console_reader import YES
from tests.real.console.console_story import ConsoleTest
from tests.support.processes import main


class Placement(ConsoleTest):
    node_count = 4

    def test_a_move_is_shown_and_undone(self):
        browser = self.browser
        self.admin("PUT", "growth", {"groups_per_machine": 0})  # Only g1 takes part in moves.
        self.enter()
        browser.work("Placement", "Set zone of n2", {"zone": "east"}, YES)
        browser.lists(".zone :is(h2, h3)", ["Machines without a zone", "n1", "n3", "n4", "Zone east", "n2"])
        browser.work("Remove n4", YES)
        browser.reads("Growth is off, so nothing would move.")
        browser.work("Cancel", "Turn placement on", YES)
        # Four founders hold g1, and three replicas are enough.
        (task,) = browser.expect("a replica has gone", lambda: [
            task for task in self.admin("GET", "growth", {})["tasks"]
            if (task["rule"], task["group"], task["state"]) == ("surplus", "g1", "done")])
        browser.reads(f"g1: {task['from']} → removed")
        browser.expect("the shards have left g0", lambda: all(
            shard["group"] == "g1" for shard in self.admin("GET", "cluster/shards", {})["shards"]))
        self.admin("PUT", "growth/groups/g1", {"pinned": True})  # No other move may come between.
        browser.reads("Unpin g1")
        browser.reads("Nothing is moving.")
        browser.work("Pause moves", YES, f"Undo move {task['number']}", YES)
        browser.lists("#moves tbody th", [f"g1: new → {task['from']} undo"])
        browser.work("Resume moves", YES)
        browser.expect("the replica is back",
                       lambda: task["from"] in self.admin("GET", "growth", {})["groups"][1]["voters"])


if __name__ == "__main__":
    main()
