#!/usr/bin/env -S PYTHONPATH=. python3
"""tools/monitoring asks for what real nodes tell: every metric, label and value; and its rules do what they say.

    monitoring_test.py KEELSON [--patient] [unittest's arguments]

--patient also waits for what a node tells first after a minute, and is otherwise taken on trust.
"""

import argparse
import json
import os
import re
import sys
from collections import defaultdict

from tests.support import ROOT
from tests.support.cluster import Cluster
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import (RealTest, find_program, free_ports, main, own_loopback_host, require_programs,
                                     wait_until)
from tests.support.rolling_load import sqs

FOLDER = os.path.join(ROOT, "tools", "monitoring")
LATE = {"keelson_sqs_oldest_message_age_seconds": {"queue": {"seen"}}}
PROMETHEUS_LABELS = {"job", "instance", "le"}  # It adds the first two itself.
SELECTOR = re.compile(r"\b((?:keelson_\w+)|up)\b(?:\{([^}]*)\})?")


def read(name):
    with open(os.path.join(FOLDER, name), encoding="utf-8") as file:
        return file.read()


def panels():
    return [panel for panel in json.loads(read("grafana_dashboard.json"))["panels"] if panel["type"] != "row"]


def dashboard_queries():
    """As Grafana would ask them."""
    return [target["expr"].replace("$__rate_interval", "5m").replace("$job", "keelson")
            for panel in panels() for target in panel["targets"]]


def alert_queries():
    return re.findall(r"expr: (?:\|\n)?((?:.|\n)*?)\n +(?:for|labels):", read("keelson_alerts.yml"))


options = argparse.Namespace(patient=False)


class Monitoring(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.told = defaultdict(lambda: defaultdict(set))  # Metric -> label -> values.
        cluster = Cluster(cls.children, cls.binary)
        host = own_loopback_host()
        listeners = [f"{host}:{port}" for port in free_ports(host, len(cluster.nodes))]
        for node, address in zip(cluster.nodes, listeners):
            cluster.arguments = ["--metrics-listen", address]
            cluster.start_node(node)
        leader = cluster.wait_settled()
        for asked in (sqs("CreateQueue", QueueName="seen"),
                      sqs("SendMessage", QueueUrl="http://x/000000000000/seen", MessageBody="x")):
            assert request(leader.addresses["sqs"], *asked).status == 200

        def ask():
            for address in listeners:
                for line in request(address, "GET", "/metrics").body.decode().splitlines():
                    found = re.match(r"(\w+)(?:\{(.*)\})? ", line)
                    if found and not line.startswith("#"):
                        for name, value in re.findall(r'(\w+)="([^"]*)"', found[2] or "") or [("", "")]:
                            cls.told[found[1]][name].add(value)
            return all(metric in cls.told for metric in LATE)
        if options.patient:
            wait_until(f"{', '.join(LATE)} is told", ask, 90, pause=1.0)
        else:
            ask()
            cls.told.update(LATE)

    def expect_told(self, query):
        """Each metric with the labels, and their values, that the query selects or groups by."""
        selected = SELECTOR.findall(query)
        self.assertTrue(selected, query)
        for metric, labels in selected:
            if metric == "up":
                continue
            self.assertIn(metric, self.told, query)
            for label, value in re.findall(r'(\w+)\s*=\s*"([^"]*)"', labels):
                if label not in PROMETHEUS_LABELS:
                    self.assertIn(value, self.told[metric][label], query)
        known = PROMETHEUS_LABELS.union(*(self.told[metric] for metric, _ in selected))
        for grouped in re.findall(r"\bby \(([^)]*)\)", query):
            self.assertLessEqual(set(re.split(r",\s*", grouped)), known, query)
        return known

    def promtool(self, *arguments):
        run("promtool", *arguments, cwd=FOLDER)

    def test_1_alerts_and_panels_ask_for_what_is_told(self):
        queries = alert_queries()
        self.assertEqual(len(queries), read("keelson_alerts.yml").count("- alert:"))
        for query in queries + dashboard_queries():
            self.expect_told(query)
        for panel in panels():
            for target in panel["targets"]:
                known = self.expect_told(target["expr"].replace("$job", "keelson"))
                self.assertLessEqual(set(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"])), known, panel["title"])

    def test_2_texts_name_labels_that_are_there_and_pages_that_exist(self):
        for rule in read("keelson_alerts.yml").split("- alert: ")[1:]:
            known = self.expect_told(rule.split("annotations:")[0])
            self.assertLessEqual(set(re.findall(r"\$labels\.(\w+)", rule)), known, rule)
            page = re.search(r"runbook: (\S+)", rule)[1]
            self.assertTrue(os.path.exists(os.path.join(ROOT, page)), page)
            if "runbooks" not in page:
                self.assertIn(f"**{rule.split()[0]}**", read(os.path.join(ROOT, page)))

    def test_3_prometheus_understands_all_of_it(self):
        if find_program("promtool") is None:
            self.skipTest("not installed: promtool (tools/setup --all)")
        self.promtool("check", "config", "prometheus.yml")
        self.promtool("test", "rules", "keelson_alerts_test.yml")
        rules = [{"record": f"panel:query:{number}", "expr": query} for number, query in enumerate(dashboard_queries())]
        self.promtool("check", "rules", self.children.write(
            "panels.yml", json.dumps({"groups": [{"name": "panels", "rules": rules}]})))


if __name__ == "__main__":
    require_programs("setpriv")
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--patient", action="store_true")
    options, rest = parser.parse_known_args()
    sys.argv[1:] = rest
    main(failfast=False)
