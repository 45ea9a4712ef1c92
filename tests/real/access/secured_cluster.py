"""Three nodes that have every kind of secret, and clients that use all of them without retries."""

import contextlib
import json
import pathlib
import secrets
import signal
import ssl
import threading
import time

from tests.real.access.access_story import policy, rights
from tests.support.clients import REGION, boto, signature_of
from tests.support.cluster import Cluster, Node, loopback_nodes
from tests.support.commands import run
from tests.support.http_client import Connection
from tests.support.processes import free_ports, wait_until

PATIENCE_S = 60
EMPTY_SHA256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"


def root_entry(key):
    return f'[[credential]]\naccess_key = "{key[0]}"\nsecret_key = "{key[1]}"\n'


def operator_entry(key):
    return f'[[operator]]\naccess_key = "{key[0]}"\nsecret_key = "{key[1]}"\nrole = "full"\n'


def new_key():
    return secrets.token_hex(8), secrets.token_hex(20), None


def bearer(token):
    return {"Authorization": "Bearer " + token}


class KeptConnections:
    """Stands for a node, and keeps its connections open. Handshakes would leave no processor time for load."""

    def __init__(self, node):
        self.addresses = node.addresses
        self._open = {name: Connection(node.addresses[name], PATIENCE_S, node.name, node.tls)
                      for name in ("s3", "admin")}

    def request(self, listener, method, path, timeout, **options):
        return self._open[listener].request(method, path, **options)

    def close(self):
        for connection in self._open.values():
            connection.close()


class SecuredCluster(Cluster):
    """`files` has the text of each flag's file. The clients use `root`, `user`, `token` and `login`."""

    def __init__(self, children, binary):
        super().__init__(children, binary, is_sealed=False)
        self.timing = []  # An election on a busy machine could fail a request for another reason.
        self.root, self.operator, self.token = new_key(), new_key(), secrets.token_hex(32)
        self.files = {"credentials": root_entry(self.root), "admin-credentials": operator_entry(self.operator),
                      "admin-token-file": self.token, "admin-session-key-file": secrets.token_hex(64),
                      "peer-secret-file": secrets.token_hex(32)}
        self.trusted = ""
        for prefix in ("tls", "admin-tls", "peer"):
            self.files.update(self.new_certificate(prefix))
        self.files["peer-ca"] = self.files["peer-cert"]
        self.failures = []
        self.rounds = dict.fromkeys(self.nodes, 0)
        for node in self.nodes:
            self.start_with(node, self.files)
        self.wait_settled(PATIENCE_S)
        self.client("s3", self.root).create_bucket(Bucket="data")
        assert self.s3(self.nodes[0], self.root, "PUT").status == 200
        self.change("POST", "users", '{"user_name": "app"}')
        self.change("PUT", "users/app/policies/all", policy(rights("Allow", "*", "data")))
        self.user = self.new_user_key()
        self.login = self.log_in(self.operator)

    def write_files(self, node, files):
        return [f"--{flag}={self.children.write(f'{node}-{flag}', text)}" for flag, text in files.items()]

    def start_with(self, node, files):
        metrics = node.addresses.setdefault("metrics", f"{node.host()}:{free_ports(node.host(), 1)[0]}")
        self.arguments = ["--region", REGION, "--metrics-listen", metrics, *self.write_files(node, files)]
        self.start_node(node)

    def start_outsider(self, name, files):
        """Starts a fourth node, which knows the secrets and is no member."""
        node = Node(name, loopback_nodes(1)[0].addresses)
        node.peers, node.bootstraps = [*self.nodes, node], False
        self.start_with(node, {**self.files, **files})
        return node

    def new_certificate(self, prefix):
        """Returns the files of a new pair, which the clients trust from now on."""
        key = pathlib.Path(self.children.folder, "made.key")
        names = ",".join([f"IP:{self.nodes[0].host()}", *(f"DNS:n{number}" for number in range(1, 6))])
        made = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                   "-subj", f"/CN={secrets.token_hex(4)}", "-addext", f"subjectAltName={names}", "-keyout", key).stdout
        self.trusted += made
        for node in self.nodes:
            node.tls = ssl.create_default_context(cadata=self.trusted)
        return {f"{prefix}-cert": made, f"{prefix}-key": key.read_text()}

    def reload_node(self, node, files, said="were read again"):
        before = self.children.log_of(node.name).count(said)
        self.write_files(node, files)
        node.process.send_signal(signal.SIGHUP)
        wait_until(f"{node} logs '{said}'", lambda: self.children.log_of(node.name).count(said) > before, PATIENCE_S)

    def reload(self, files):
        """Gives the files to one node after the other, and lets all clients meet each mixed state."""
        self.files.update(files)
        self.let_clients_work()
        for node in self.nodes:
            self.reload_node(node, files)
            self.let_clients_work()

    def client(self, service, key):
        return boto(service, f"https://{self.nodes[0].addresses['s3']}", key, signature_version="v4" if service == "sts"
                    else "s3v4", verify=self.children.write("trusted.pem", self.trusted))

    def s3(self, node, key, method="GET", path="/data/key"):
        headers = {"Host": node.addresses["s3"], "X-Amz-Date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
                   "X-Amz-Content-Sha256": EMPTY_SHA256, **({"X-Amz-Security-Token": key[2]} if key[2] else {})}
        headers["Authorization"] = signature_of(path, b"", headers, key[1], method, "s3", key[0])
        return node.request("s3", method, path, headers=headers, timeout=PATIENCE_S)

    def admin(self, node, proof, method="GET", path="users", body=None):
        return node.request("admin", method, "/admin/api/v1/" + path, body=body, timeout=PATIENCE_S,
                            headers={"Content-Type": "application/json", **proof})

    def change(self, method, path, body=None):
        answer = self.admin(self.nodes[0], bearer(self.token), method, path, body)
        assert answer.status in (200, 201, 204), answer
        return json.loads(answer.body or "{}")

    def new_user_key(self):
        key = self.change("POST", "users/app/keys")
        return key["access_key"], key["secret_key"], None

    def try_login(self, node, key):
        return self.admin(node, {}, "POST", "auth/login", json.dumps({"access_key": key[0], "secret_key": key[1]}))

    def log_in(self, key):
        """Returns the headers of a new session."""
        answer = self.try_login(self.nodes[0], key)
        session, csrf = (cookie.split(";")[0] for cookie in answer.headers.get_all("Set-Cookie"))
        return {"Cookie": f"{session}; {csrf}", "X-Admin-CSRF": csrf.split("=")[1]}

    @contextlib.contextmanager
    def under_load(self):
        stop = threading.Event()
        threads = [threading.Thread(target=self._work, args=(node, stop)) for node in self.nodes]
        self.failures = []
        for thread in threads:
            thread.start()
        try:
            yield
            self.let_clients_work()
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    def let_clients_work(self):
        """Waits until each client has begun and finished a round."""
        before = dict(self.rounds)
        wait_until("the clients work", lambda: all(self.rounds[n] >= before[n] + 2 for n in before), PATIENCE_S)

    def _work(self, node, stop):
        kept = KeptConnections(node)
        while not stop.is_set():
            answers = [self.s3(kept, self.root, "PUT", f"/data/{node}"), self.s3(kept, self.user),
                       self.admin(kept, bearer(self.token), "POST", "s3/buckets", f'{{"bucket_name": "of-{node}"}}'),
                       self.admin(kept, self.login, "DELETE", f"s3/buckets/of-{node}")]
            self.failures += [answer for answer in answers if answer.status not in (200, 201, 204)]
            self.rounds[node] += 1
        kept.close()
