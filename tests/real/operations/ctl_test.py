#!/usr/bin/env -S PYTHONPATH=. python3
"""keelsonctl over HTTPS, to the right server alone; and its word on whether the cluster is well.

    ctl_test.py KEELSON [unittest's arguments]        (keelsonctl lies beside it)
"""

import os

from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import RealTest, free_ports, main, require_programs, wait_until


class Authority:
    """Signs certificates of servers, by openssl."""

    def __init__(self, folder, name):
        self.folder = folder
        self.certificate = os.path.join(folder, name + ".pem")
        self._key = os.path.join(folder, name + ".key")
        self._openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
                      "/CN=" + name, "-days", "2", "-keyout", self._key, "-out", self.certificate)

    def _openssl(self, *arguments):
        run("openssl", *arguments)

    def sign(self, name, host):
        """`host` as openssl writes it: DNS:NAME or IP:ADDRESS. The paths of a certificate and its key."""
        path = os.path.join(self.folder, name)
        with open(path + ".ext", "w", encoding="ascii") as file:
            file.write(f"subjectAltName={host}\n")
        self._openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=x",
                      "-keyout", path + ".key", "-out", path + ".request")
        self._openssl("x509", "-req", "-in", path + ".request", "-CA", self.certificate, "-CAkey", self._key,
                      "-CAcreateserial", "-days", "2", "-extfile", path + ".ext", "-out", path + ".pem")
        return path + ".pem", path + ".key"


class Ctl(RealTest):
    def ctl(self, *arguments, expect=0, environment=None):
        """What it said, on both outputs."""
        variables = {**os.environ, **(environment or {})}
        return run(self.program("keelsonctl"), *arguments, expect=expect, env=variables).output

    def serve(self, name, host, *arguments):
        """A node of its own whose admin listener is at `host`; its address there."""
        node = loopback_nodes(1)[0]
        node.addresses["admin"] = f"{host}:{free_ports(host, 1)[0]}"
        cluster = Cluster(self.children, self.binary, [node], name=name, arguments=arguments)
        cluster.start()
        cluster.wait_settled()
        self.addCleanup(cluster.kill, node)
        return node.addresses["admin"]

    def test_1_https_is_spoken_to_the_right_server_alone(self):
        folder = self.children.folder
        ours, others = Authority(folder, "ours"), Authority(folder, "others")
        certificate, key = ours.sign("server", "DNS:localhost")
        token = self.children.write("token", "a token of sixteen octets\n")
        port = self.serve("secured", "127.0.0.1", "--admin-tls-cert", certificate, "--admin-tls-key", key,
                          "--admin-token-file", token).split(":")[1]
        url, known = f"https://localhost:{port}", ["--ca-file", ours.certificate, "--token-file", token]
        self.assertIn("g0", self.ctl("--admin", url, *known, "status"))
        # Its own certificate will do, or whom the machine trusts; and all of it may stand in the environment.
        self.ctl("--admin", url, "--ca-file", certificate, "--token-file", token, "status")
        self.ctl("--admin", url, "--token-file", token, "status", environment={"SSL_CERT_FILE": ours.certificate})
        self.ctl("status", environment={"KEELSON_ADMIN": url, "KEELSON_ADMIN_CA_FILE": ours.certificate,
                                        "KEELSON_ADMIN_TOKEN_FILE": token})
        backup = os.path.join(folder, "secured.backup")
        self.ctl("--admin", url, *known, "backup", "--out", backup)
        self.ctl("verify", backup)
        for who, said, *arguments in (
                ("signed by a stranger", "unable to get local issuer certificate", url, "--ca-file",
                 others.certificate),
                ("trusted by nobody", "unable to get local issuer certificate", url),
                ("asked by another name", "IP address mismatch", f"https://127.0.0.1:{port}", "--ca-file",
                 ours.certificate)):
            told = self.ctl("--token-file", token, "--admin", *arguments, "status", expect=1)
            self.assertIn(said, told, who)
            self.assertIn("give --ca-file with the authority", told, who)
        self.assertIn("give --token-file", self.ctl("--admin", url, "--ca-file", ours.certificate, "status", expect=1))
        self.ctl("--admin", url, "--ca-file", token, "status", expect=2)
        self.assertIn("closed the connection early",
                      self.ctl("--admin", f"http://localhost:{port}", "status", expect=3))
        self.assertIn("https://HOST:PORT", self.ctl("--admin", f"ftp://localhost:{port}", "status", expect=2))

    def test_2_https_where_there_is_none_is_said(self):
        address = self.serve("plain", "127.0.0.1")
        self.assertIn("TLS", self.ctl("--admin", f"https://{address}", "status", expect=1))

    def test_3_another_listener_is_told_from_an_admin_listener(self):
        cluster = Cluster(self.children, self.binary, loopback_nodes(1), name="others")
        cluster.start()
        cluster.wait_settled()
        node = cluster.nodes[0]
        for listener in ("s3", "dynamodb", "sqs"):
            told = self.ctl("--admin", f"http://{node.addresses[listener]}", "status", expect=1)
            self.assertIn("is not an admin listener", told, listener)
            self.assertIn("--admin-listen", told, listener)

    def test_4_overview_says_whether_the_cluster_is_well_and_waits_for_it(self):
        cluster = Cluster(self.children, self.binary, loopback_nodes(3), name="seen")
        cluster.start()
        cluster.wait_settled()
        asked, lost = cluster.nodes[0], cluster.nodes[2]
        admin = ["--admin", f"http://{asked.addresses['admin']}"]
        self.assertIn("all is well", self.ctl(*admin, "overview", "--wait"))
        # A learner that does not run is named as the cause, however short the time is.
        self.ctl(*admin, "add-learner", "n9", "--address", "127.0.0.1:1")
        told = self.ctl(*admin, "promote", "n9", "--timeout", "2", expect=4)
        self.assertIn("n9 has not connected yet", told)
        self.assertNotIn("cannot connect to", told)
        for _ in range(2):  # An order that is given again finds its work done.
            self.ctl(*admin, "remove", "n9")
        self.assertIn("all is well", self.ctl(*admin, "overview", "--wait"))
        cluster.kill(lost)
        wait_until("it is missed", lambda: "all is well" not in self.ctl(*admin, "overview", expect=None), 20)
        self.assertIn(f"{lost} does not answer", self.ctl(*admin, "overview", expect=1))
        self.assertIn(f"{lost} does not answer", self.ctl(*admin, "--timeout", "1", "overview", "--wait", expect=1))
        for number in range(30):
            asked.request("s3", "PUT", "/seen" if number == 0 else f"/seen/{number}", body=b"x")
        cluster.start_node(lost)
        told = self.ctl(*admin, "overview", "--wait")
        self.assertIn("all is well", told)
        group = asked.group()
        self.assertGreaterEqual(lost.group()["applied_index"] + 16, group["applied_index"])
        for node in cluster.nodes:
            self.assertIn(node.name, told)


if __name__ == "__main__":
    require_programs("openssl", "setpriv")
    main(failfast=False)
