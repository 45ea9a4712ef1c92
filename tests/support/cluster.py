"""Three `keelson serve` processes, and the requests that tests send them."""

import json
import os
import signal

from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import free_ports, own_loopback_host, wait_until

LISTENERS = ("s3", "dynamodb", "sqs", "admin")
ELECTION_MS = 1000  # Stalls of half a second are common where many tests share a core.
HEARTBEAT_MS = 100
DRAIN_GRACE_MS = 800
DRAIN_TIMEOUT_MS = 5000
ADMIN_TOKEN = "the-token-of-a-cluster-with-credentials"


def leader_path(listener):
    return "/admin/healthz/leader" if listener == "admin" else "/healthz/leader"


class Node:
    """One server: fixed addresses and data over any number of processes."""

    def __init__(self, name, addresses, prefix=()):
        self.name = name
        self.addresses = addresses  # Listener -> host:port, "raft" among them.
        self.prefix = list(prefix)  # What the command line begins with: entering a namespace.
        self.peers = None           # The nodes that --peers names; None: all of the cluster's.
        self.tls = None             # The ssl context for requests, if the node speaks HTTPS.
        self.token_file = None      # The file of ADMIN_TOKEN, if the cluster has given it to this node.
        self.bootstraps = True
        self.process = None

    def __repr__(self):
        return self.name

    def host(self):
        return self.addresses["raft"].rsplit(":", 1)[0]

    def shares_address(self):
        """Whether clients of every service come to one address."""
        return len({self.addresses[listener] for listener in LISTENERS}) == 1

    def request(self, listener, method, path, **options):
        if listener == "admin" and self.token_file:
            options["headers"] = {"Authorization": f"Bearer {ADMIN_TOKEN}", **(options.get("headers") or {})}
        return request(self.addresses[listener], method, path, node=self.name, tls=self.tls, **options)

    def token_flags(self):
        """Returns the flags with which keelsonctl is admitted."""
        return ["--token-file", self.token_file] if self.token_file else []

    def probe_leader(self, listener="s3", timeout=2.0):
        return self.request(listener, "GET", leader_path(listener), timeout=timeout)

    def group(self, timeout=2.0):
        """What the node says of its default group, or None."""
        answer = self.request("admin", "GET", "/admin/api/v1/cluster", timeout=timeout)
        return json.loads(answer.body)["groups"][0] if answer.status == 200 else None


class Cluster:
    """The servers of one test. `children` ends them; their data is told apart by `name`."""

    def __init__(self, children, binary, nodes=None, arguments=(), name="data", cluster_id="real",
                 is_sealed=True):
        self.children = children
        self.binary = binary
        self.nodes = nodes or loopback_nodes(3)
        self.arguments = list(arguments)
        self.name = name
        self.cluster_id = cluster_id
        self.is_sealed = is_sealed  # Whether nodes share a secret, and seal what they send each other.
        self.needs_token = False    # It stays true once a node has had credentials and no token or operators.
        # Shorter than by default, so that tests are; empty: the defaults.
        self.timing = ["--election-timeout-ms", str(ELECTION_MS), "--heartbeat-ms", str(HEARTBEAT_MS),
                       "--drain-grace-ms", str(DRAIN_GRACE_MS), "--drain-timeout-ms", str(DRAIN_TIMEOUT_MS)]

    def start(self):
        for node in self.nodes:
            self.start_node(node)
        for node in self.nodes:
            self.wait_served(node)

    def data_directory(self, node):
        return os.path.join(self.children.folder, f"{self.name}-{node.name}")

    def secret_file(self):
        path = os.path.join(self.children.folder, f"{self.name}-secret")
        if not os.path.exists(path):
            with open(path, "w") as file:
                file.write("a secret of sixteen octets and more\n")
        return path

    def start_node(self, node, log_name=None):
        """Always with the same command line: --bootstrap founds no second cluster."""
        peers = ",".join(f"{each.name}={each.addresses['raft']}" for each in node.peers or self.nodes)
        has_credentials = "--credentials" in self.arguments
        if has_credentials and not {"--admin-token-file", "--admin-credentials"} & set(self.arguments):
            self.needs_token = True
        node.token_file = self.children.write("admin-token-of-" + node.name, ADMIN_TOKEN) if self.needs_token else None
        command = [
            self.binary, "serve", "--node-id", node.name, "--cluster-id", self.cluster_id,
            *(["--bootstrap"] if node.bootstraps else []),
            "--data-dir", self.data_directory(node),
            "--peers", peers, "--raft-listen", node.addresses["raft"],
            *(["--peer-secret-file", self.secret_file()] if self.is_sealed else []), *self.timing,
            *(["--admin-token-file", node.token_file] if node.token_file else []),
        ]
        for listener in LISTENERS:
            own = f"{node.host()}:0" if node.shares_address() else node.addresses[listener]
            command += [f"--{listener}-listen", own]
        if node.shares_address():
            command += ["--listen", node.addresses["s3"]]
        node.process = self.children.start(log_name or node.name,
                                           node.prefix + command + self.arguments)

    def wait_served(self, node, seconds=20):
        def served():
            if node.process.poll() is not None:
                raise AssertionError(f"{node} ended with {node.process.returncode} at its start")
            return node.request("s3", "GET", "/healthz", timeout=1.0).status == 200
        wait_until(f"{node} serves", served, seconds)

    def others(self, *nodes):
        return [node for node in self.nodes if node not in nodes]

    def wait_settled(self, seconds=30):
        """Waits until one node says yes, all others no, and every node is ready; returns the one."""
        def settled():
            answers = [node.probe_leader() for node in self.nodes]
            ready = [n.request("s3", "GET", "/healthz/ready", timeout=2.0).status for n in self.nodes]
            green = [n for n, answer in zip(self.nodes, answers) if answer.status == 200]
            red = [n for n, answer in zip(self.nodes, answers) if answer.status == 503]
            is_settled = len(green) == 1 and len(red) == len(self.nodes) - 1
            return green[0] if is_settled and all(status == 200 for status in ready) else None
        return wait_until("one leader, and every node ready", settled, seconds, pause=0.05)

    def kill(self, *nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGKILL)
        for node in nodes:
            node.process.wait()

    def ctl(self, *arguments, node=None, expect=0):
        """Runs keelsonctl against that node, or the first."""
        return keelsonctl(self.binary, node or self.nodes[0], *arguments, expect=expect)

    def create_bucket(self, name, seconds=20):
        def created():
            return any(n.request("s3", "PUT", "/" + name).status == 200 for n in self.nodes)
        wait_until(f"bucket {name} is created", created, seconds)


def keelsonctl(binary, node, *arguments, expect=0):
    """Runs the keelsonctl that lies beside `binary` against a node."""
    return run(os.path.join(os.path.dirname(binary), "keelsonctl"), "--admin", f"http://{node.addresses['admin']}",
               *node.token_flags(), *arguments, expect=expect)


def peer_tls(folder):
    """Makes one certificate for n1, n2 and n3, and returns the flags that name it."""
    certificate, key = (os.path.join(folder, name) for name in ("peers.pem", "peers.key"))
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
        "-nodes", "-subj", "/CN=peers", "-addext", "subjectAltName=DNS:n1,DNS:n2,DNS:n3",
        "-days", "90", "-keyout", key, "-out", certificate)
    return ["--peer-cert", certificate, "--peer-key", key, "--peer-ca", certificate]


def loopback_nodes(count, shares_address=False):
    """Nodes with an address for each listener, or with one for all that serve clients."""
    host = own_loopback_host()
    names = LISTENERS + ("raft",)
    nodes = []
    for i in range(count):
        ports = free_ports(host, 2 if shares_address else len(names))
        if shares_address:
            ports = [ports[0]] * len(LISTENERS) + ports[1:]
        nodes.append(Node(f"n{i + 1}", {name: f"{host}:{port}" for name, port in zip(names, ports)}))
    return nodes
