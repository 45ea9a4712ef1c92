"""The alerts and panels of tools/monitoring, and the alerts of 0.9.0, against what real nodes tell.

Each state of a cluster is scraped twice. promtool then evaluates the rules as if it had gone on like that for long.
"""

import json
import re

from tests.real.operations.monitoring_test import panels, read
from tests.support import releases
from tests.support.cluster import Cluster
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import free_ports, own_loopback_host, require_programs, wait_until

MINUTES = 35  # This is longer than any alert waits.
PATIENCE_S = 60
RELEASE_0_9_0 = "6029b5e4"
RULES = read("keelson_alerts.yml")
ASKED = set(re.findall(r"keelson_\w+", RULES + read("grafana_dashboard.json"))) | {
    "keelson_http_answers_total", "keelson_probe_requests_total"}


class Watched(Cluster):
    """Three machines with metrics."""

    def __init__(self, children, programs, cores):
        super().__init__(children, str(programs / "keelson"), name=f"cores-{cores}")
        host = own_loopback_host()
        for node, port in zip(self.nodes, free_ports(host, len(self.nodes))):
            node.addresses["metrics"] = f"{host}:{port}"
            self.arguments = ["--metrics-listen", node.addresses["metrics"], "--cores", str(cores),
                              "--wal-preallocate-bytes", str(64 << 10)]
            self.start_node(node)
        self.wait_settled()
        self.create_bucket("watched")
        wait_until("all cores have started", lambda: not self.has_any("silent_cores"), PATIENCE_S)

    def has_any(self, *names):
        return any(value for series, value in self.scrape().items()
                   if series.startswith(tuple(f"keelson_{name}{{" for name in names)))

    def scrape(self):
        found = {}
        for node in self.nodes:
            answer = node.request("metrics", "GET", "/metrics")
            target = f'job="keelson",instance="{node.name}"'
            found[f"up{{{target}}}"] = int(answer.status == 200)
            for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", (answer.body or b"").decode(), re.M):
                if name in ASKED:
                    found[f"{name}{{{target},{labels}}}"] = int(float(value))
        return found

    def go_on(self):
        """Returns promtool's series for a cluster that gets one request and many probes each minute."""
        before = self.scrape()
        alive = [node for node in self.nodes if node.process.poll() is None]
        request(alive[0].addresses["s3"], "PUT", "/watched/key", b"x", timeout=PATIENCE_S)
        if alive == self.nodes:
            assert request(alive[0].addresses["s3"], "POST", "/watched/key?select", timeout=PATIENCE_S).status == 501
        for node in alive * 100:
            node.probe_leader()
        after = self.scrape()
        # Latencies, and the elections that a stall causes, would say more about the host than about the node.
        steps = {series: after[series] - before.get(series, 0)
                 for series in after if re.match("keelson_(http|probe).*_total", series)}
        return [{"series": series, "values": f"{value}+{steps.get(series, 0)}x{MINUTES}"}
                for series, value in after.items()]

    def expect(self, series, values, rules=RULES):
        """`values` maps each query to its result: labels and value."""
        checks = [{"expr": query, "eval_time": f"{MINUTES}m",
                   "exp_samples": [{"labels": labels, "value": value} for labels, value in result.items()]}
                  for query, result in values.items()]
        run("promtool", "test", "rules", self.children.write("test.yml", json.dumps({
            "rule_files": [self.children.write("rules.yml", rules)], "evaluation_interval": "1m",
            "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": checks}]})))


def alerts(*names):
    return {"group by (alertname) (ALERTS)": {f'{{alertname="Keelson{name}"}}': 1 for name in names}}


def healthy_panels():
    """Each panel but those of queues has lines, and no two lines have the same legend."""
    values = {}
    for panel in panels():
        for target in panel["targets"]:
            query = target["expr"].replace("$__rate_interval", "5m").replace("$job", "keelson")
            legend = ",".join(re.findall(r"\{\{(\w+)\}\}", target["legendFormat"]))
            if "_sqs_" not in query:
                values[f"max(count by ({legend}) ({query}))"] = {"{}": 1}
            if panel["title"] == "Groups with a leader":
                values[query] = {"{}": 1}
            if panel["title"].startswith("Who leads"):
                values[f"({query}) < 1 or ({query}) > 3"] = {}
    return values


def spread_over_cores(cluster):
    def is_led_by_a_second_core():
        groups = json.loads(cluster.ctl("--json", "growth").stdout)["groups"]
        return any("." in (group.get("leader") or "") for group in groups)
    cluster.ctl("growth", "on", "--groups-per-machine", "1")
    wait_until("a second core leads", is_led_by_a_second_core, PATIENCE_S, 0.3)
    cluster.ctl("growth", "pause")
    cluster.ctl("overview", "--wait")
    cluster.wait_settled()


def test_alerts_are_silent_for_a_healthy_cluster_with_one_core(children, programs):
    require_programs("promtool")
    cluster = Watched(children, programs, 1)
    cluster.expect(cluster.go_on(), alerts() | healthy_panels())
    cluster.kill(*cluster.nodes)


def test_alerts_are_silent_for_healthy_cores_and_fire_for_a_lost_majority(children, programs):
    require_programs("promtool")
    released = releases.git("show", f"{RELEASE_0_9_0}:tools/monitoring/keelson_alerts.yml")
    cluster = Watched(children, programs, 2)
    cluster.expect(cluster.go_on(), alerts() | healthy_panels())
    spread_over_cores(cluster)
    series = cluster.go_on()
    cluster.expect(series, alerts() | healthy_panels())
    cluster.expect(series, alerts(), released)

    survivor, *others = cluster.nodes
    cluster.kill(*others)
    wait_until("the survivor has given up", lambda: not cluster.has_any("raft_is_leader", "ready"), PATIENCE_S)
    series = cluster.go_on()
    cluster.expect(series, alerts("NoLeader", "NodeDown", "NodeNotReady", "RequestsFail"))
    cluster.expect(series, alerts("NoLeader", "NodeDown"), released)  # The probes hide the failures from these.
    cluster.kill(survivor)


def test_the_first_core_keeps_its_series_and_each_can_be_asked_alone(children, programs):
    require_programs("promtool")
    cluster = Watched(children, programs, 3)
    node = cluster.nodes[0]
    text = node.request("metrics", "GET", "/metrics").body.decode()
    assert re.findall(r"^keelson_disk_full(\S*) 0$", text, re.M) == ["", '{core="1"}', '{core="2"}']
    assert "error" not in run("promtool", "check", "metrics", stdin=text, expect=None).output
    for core in range(3):
        alone = node.request("metrics", "GET", f"/metrics?core={core}").body.decode()
        assert "\nkeelson_disk_full 0\n" in alone and "core=" not in alone
    cluster.kill(*cluster.nodes)
