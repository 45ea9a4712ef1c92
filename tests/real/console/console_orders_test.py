#!/usr/bin/env -S PYTHONPATH=. python3
"""A change of the cluster that meets an election happens once, or the console says that it failed or is unknown.

    console_orders_test.py KEELSON [--patient] [unittest's arguments]

Without --patient, one change of each page runs. "Drain" and "Cut the logs" are left out: they act on the node that was
asked, and need no leader. Skipped (77) where console_test.py is.
"""

import sys

from tests.real.console.console_election import ElectionTest
from tests.real.console.console_reader import YES
from tests.support.cluster import loopback_nodes
from tests.support.processes import main, wait_until


class Orders(ElectionTest):
    node_count = 4  # Three voters remain while one is a learner.

    def roles(self):
        return {member["id"]: member["role"] for member in self.admin("GET", "cluster/groups/g0", {})["members"]}

    def set_role(self, name, role, **more):
        """Gives the next case its starting point, whatever the outcome of the last one was."""
        wait_until("no change is under way", lambda: not self.admin("GET", "cluster/groups/g0", {})["is_joint"], 30)
        present = self.roles().get(name)
        if present == role:
            return
        verb = "learners" if present is None else {"voter": "promote", "learner": "demote", None: "remove"}[role]
        index = self.admin("GET", "cluster/groups/g0", {})["configuration_index"]
        self.admin("POST", f"cluster/groups/g0/{verb}", {"node": name, "configuration_index": index, **more})

    def bystanders(self):
        return self.cluster.others(self.node, self.distant_leader())

    def shards(self):
        return self.admin("GET", "cluster/shards", {})

    def growth(self):
        return self.admin("GET", "growth", {})

    def machine(self, name):
        return next(machine for machine in self.growth()["machines"] if machine["id"] == name)

    def test_1_shards(self):
        self.check_write("shards", ["Split a shard", {"at": "%A7b"}, YES], lambda: len(self.shards()["shards"]), 1)
        if not self.is_patient:
            return
        last = self.shards()["shards"][-1]
        target = "g1" if last["group"] == "g0" else "g0"

        def has_moved():
            shards = wait_until("no shard moves", lambda: (now := self.shards())["move"] is None and now["shards"], 60)
            return shards[-1]["group"] == target
        self.check_write("shards", ["Move a shard", ("from", last["from"]), ("group", target), YES], has_moved, 1)

    def test_2_members(self):
        address = loopback_nodes(1)[0].addresses["raft"]  # No node is ever started there.
        self.check_write("groups/g0", ["Add a learner", {"node": "n9", "address": address}, YES],
                         lambda: len(self.roles()), 1)
        if self.is_patient:
            self.set_role("n9", "learner", address=address)
            self.check_write("groups/g0", ["Remove n9", YES], lambda: len(self.roles()), -1)
        self.set_role("n9", None)
        if not self.is_patient:
            return
        name = self.bystanders()[0].name
        self.check_write("groups/g0", [f"Demote {name}", YES], lambda: self.roles()[name] == "learner", 1)
        self.set_role(name, "voter")
        name = self.bystanders()[0].name
        self.set_role(name, "learner")
        self.check_write("groups/g0", [f"Promote {name}", YES], lambda: self.roles()[name] == "voter", 1)
        self.set_role(name, "voter")

    def test_3_a_handover_that_is_done_has_its_leader(self):
        if not self.is_patient:
            return
        leader, target = self.distant_leader(), self.bystanders()[0]
        self.prepare("groups/g0", [f"Let {target.name} lead", YES])
        if self.write_during_election(leader) == "done":
            self.assertIs(self.cluster.wait_settled(60), target)

    def test_4_placement(self):
        self.check_write("placement", ["Set zone of n2", {"zone": "east"}, YES],
                         lambda: self.machine("n2")["zone"] == "east", 1)
        if not self.is_patient:
            return
        for verb, is_pinned in (("Pin", True), ("Unpin", False)):
            self.admin("PUT", "growth/groups/g1", {"pinned": not is_pinned})
            self.check_write("placement", [f"{verb} g1", YES], lambda: self.growth()["groups"][1]["pinned"],
                             1 if is_pinned else -1)
        self.admin("PUT", "growth/groups/g1", {"pinned": False})
        self.admin("PUT", "growth", {"groups_per_machine": 0})  # Only g1 takes part in moves.
        self.check_write("placement", ["Turn placement on", YES], lambda: self.growth()["on"], 1)
        self.admin("PUT", "growth", {"on": True})
        (task,) = wait_until("the fourth replica of g1 has gone", lambda: [
            task for task in self.growth()["tasks"]
            if (task["rule"], task["group"], task["state"]) == ("surplus", "g1", "done")], 120)
        self.admin("PUT", "growth/groups/g1", {"pinned": True})
        wait_until("nothing moves", lambda: all(task["state"] != "open" for task in self.growth()["tasks"]), 120)
        self.check_write("placement", ["Pause moves", YES], lambda: self.growth()["repair_paused"], 1)
        self.admin("PUT", "growth", {"repair_paused": True, "balance_paused": True})
        self.check_write("placement", [f"Undo move {task['number']}", YES],
                         lambda: sum(task["rule"] == "undo" for task in self.growth()["tasks"]), 1)
        for verb, is_leaving in (("Remove", True), ("Keep", False)):
            self.admin("PUT", "growth/machines/n4", {"leaving": not is_leaving})
            self.check_write("placement", [f"{verb} n4", YES], lambda: self.machine("n4")["leaving"],
                             1 if is_leaving else -1)
        self.admin("PUT", "growth/machines/n4", {"leaving": False})
        self.check_write("placement", ["Resume moves", YES], lambda: self.growth()["repair_paused"], -1)
        self.admin("PUT", "growth", {"on": False})

    def test_5_a_voter_is_replaced(self):
        if not self.is_patient:
            return
        for node in self.cluster.nodes:
            self.set_role(node.name, "voter")
        voter, learner = (node.name for node in self.bystanders())
        self.set_role(learner, "learner")
        self.check_write("groups/g0", ["Replace a voter", ("voter", voter), YES],
                         lambda: self.roles()[learner] == "voter", 1)


if __name__ == "__main__":
    Orders.is_patient = "--patient" in sys.argv
    sys.argv = [argument for argument in sys.argv if argument != "--patient"]
    main()
