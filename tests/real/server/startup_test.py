#!/usr/bin/env -S PYTHONPATH=. python3
"""What an operator sees of `keelson serve` when it cannot serve: waiting, refusals, exit codes."""

import os
import signal
import subprocess
import time

from tests.support.clients import OPERATORS
from tests.support.cluster import LISTENERS, Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import RealTest, main, require_programs, wait_until


class Startup(RealTest):
    def refuse(self, *arguments):
        """Runs a `keelson serve` that must end by itself; (exit code, what it said)."""
        done = run(self.binary, "serve", *arguments, expect=None, timeout=30)
        return done.returncode, done.output

    def test_1_a_node_whose_peers_are_missing_says_so_and_stops_when_asked(self):
        nodes = loopback_nodes(3)
        cluster = Cluster(self.children, self.binary, nodes)
        alone = nodes[0]
        cluster.start_node(alone, log_name="alone")
        said = "bootstraps the cluster when all peers have answered; no answer from n2, n3"
        wait_until("it says for whom it waits", lambda: said in self.children.log_of("alone"), 30)
        self.assertIsNone(alone.process.poll())
        self.assertEqual(alone.probe_leader().status, None)  # No listener yet, hence no wrong yes.
        begin = time.monotonic()
        alone.process.send_signal(signal.SIGTERM)
        self.assertEqual(alone.process.wait(timeout=20), 0, self.children.log_of("alone"))
        print(f"stopped after {time.monotonic() - begin:.2f} s", flush=True)
        self.assertIn("was asked to stop before there was a cluster", self.children.log_of("alone"))
        # It has founded nothing: with its peers it still can.
        cluster.start()
        cluster.wait_settled()

    def test_2_a_data_directory_has_one_process(self):
        nodes = loopback_nodes(1)
        cluster = Cluster(self.children, self.binary, nodes, name="owned")
        cluster.start_node(nodes[0], log_name="owner")
        cluster.wait_served(nodes[0])
        intruder = loopback_nodes(1)[0]
        cluster.start_node(intruder, log_name="intruder")
        self.assertEqual(intruder.process.wait(timeout=20), 2)
        said = self.children.log_of("intruder")
        self.assertIn(f"data directory {cluster.data_directory(intruder)} is in use by another node", said)
        self.assertEqual(nodes[0].request("s3", "GET", "/healthz").status, 200)
        # The lock goes with its holder, however that ends.
        cluster.kill(nodes[0])
        cluster.start_node(nodes[0], log_name="owner")
        cluster.wait_served(nodes[0])

    def test_3_a_directory_of_another_cluster_or_node_is_refused(self):
        node = loopback_nodes(1)[0]
        cluster = Cluster(self.children, self.binary, [node], name="foreign")
        cluster.start_node(node, log_name="first")
        cluster.wait_served(node)
        cluster.kill(node)
        listeners = [text for name in LISTENERS for text in (f"--{name}-listen", node.addresses[name])]
        for name, cluster_id, said in (
                ("n1", "other", 'the data directory belongs to cluster "real", not to "other"'),
                ("n2", "real", "the data directory belongs to node n1, not to n2")):
            code, text = self.refuse(
                "--node-id", name, "--cluster-id", cluster_id, "--data-dir", cluster.data_directory(node),
                "--peers", f"{name}={node.addresses['raft']}", *listeners)
            self.assertEqual(code, 2, text)
            self.assertIn(said, text)

    def test_4_nonsense_is_refused_by_the_name_of_its_flag(self):
        folder = os.path.join(self.children.folder, "never-made")
        for flag, value, said in (
                ("--wal-segment-bytes", "100", "must be 4 KiB to 4 GiB"),
                ("--wal-preallocate-bytes", str(1 << 30), "must be at most wal-segment-bytes"),
                ("--wal-bytes-max", str(100 << 20), "must be at least twice wal-segment-bytes"),
                ("--log-bytes-max", "1", "must be at least 1 KiB"),
                ("--snapshot-chunk-bytes", "0", "must be 1 byte to 8 MiB"),
                ("--state-cache-bytes", "4096", "must be at least 64 KiB"),
                ("--disk-reserve-bytes", str(1 << 60), "must be at most 1 PiB"),
                ("--lease-ms", "2000", "must be at most nine tenths of election-timeout-ms"),
                ("--admin-listen", "10.0.0.1:8080", "give --admin-token-file"),
                ("--admin-token-file", self.children.write("short", "secret\n"), "at least 16 bytes"),
                ("--log-format", "xml", "is not one of text, json"),
                ("--s3-listen", ":9000", "expected host:port"),
                ("--metrics-listen", "127.0.0.1", "expected host:port"),
                ("--wal-segment-bytes", "-1", ""),
                ("--log-bytes-max", "lots", "")):
            code, text = self.refuse("--node-id", "n1", "--cluster-id", "real", "--data-dir", folder,
                                     "--peers", "n1=127.0.0.1:1", flag, value)
            self.assertEqual(code, 2, text)
            self.assertIn(flag.lstrip("-"), text)
            self.assertIn(said, text)
            self.assertFalse(os.path.exists(folder))
        code, text = self.refuse("--node-id", "n1", "--cluster-id", "Büro", "--data-dir", folder,
                                 "--peers", "n1=127.0.0.1:1")
        self.assertEqual(code, 2, text)
        self.assertIn('cluster-id: "Büro" is not a valid cluster name', text)

    def refuse_admin(self, *arguments):
        """What is said to these flags of the admin listener. Nothing listens: the lease is wrong as well, which is
        looked at later."""
        code, text = self.refuse("--node-id", "n1", "--cluster-id", "real", "--peers", "n1=127.0.0.1:1", "--data-dir",
                                 os.path.join(self.children.folder, "never-made"), "--lease-ms", "2000", *arguments)
        self.assertEqual(code, 2, text)
        return text

    def test_8_an_admin_listener_that_would_let_in_the_wrong_people_is_refused(self):
        def file(name, text):
            return self.children.write(name, text)
        both = OPERATORS + '[[operator]]\naccess_key = "bob"\nsecret_key = "x"\nrole = "full"\n'
        people, key = file("operators.toml", OPERATORS), file("key", "0123456789abcdef" * 8 + "\n")
        token, short = file("token", "a token of sixteen octets\n"), file("short", "abcd")
        known = ["--admin-credentials", people, "--admin-session-key-file", key]
        outside = ["--admin-listen", "10.0.0.1:8080"]
        for arguments, said in (
                (["--admin-credentials", file("none.toml", "")], "the file has no [[operator]]"),
                (["--admin-credentials", file("empty.toml", OPERATORS.replace("builder", ""))],
                 "secret_key is missing or is not a string"),
                (["--admin-credentials", file("nobody.toml", OPERATORS.replace("alice", ""))],
                 "access_key is missing or is not a string"),
                (["--admin-credentials", file("both.toml", both)], "access_key bob has both roles"),
                (["--admin-credentials", file("role.toml", OPERATORS.replace("read_only", "root"))],
                 "role 'root' is neither full nor read_only"),
                (["--admin-credentials", people], "give --admin-session-key-file"),
                (["--admin-credentials", people, "--admin-session-key-file", short],
                 "--admin-session-key-file: the key has 4 hex digits and needs 128: openssl rand -hex 64"),
                ([*known, "--admin-previous-session-key-file", short], "--admin-previous-session-key-file: the key has 4"),
                (["--admin-credentials", people, "--admin-session-key", "xy" * 64], "must be hex digits"),
                (["--admin-credentials", people, "--admin-session-key", "ab" * 65], "has 130 hex digits and needs 128"),
                (["--admin-tls-cert", people], "a certificate needs its key: give --admin-tls-key"),
                (["--admin-tls-key", people], "a key needs its certificate: give --admin-tls-cert"),
                ([*known, *outside], "give --admin-tls-cert, or allow it with --admin-plaintext-off-loopback"),
                (outside, "give --admin-token-file or --admin-credentials"),
                (["--admin-listen", "0.0.0.0:8080"], "give --admin-token-file or --admin-credentials"),
                (["--admin-listen", "[::]:8080"], "give --admin-token-file or --admin-credentials")):
            text = self.refuse_admin(*arguments)
            self.assertIn(said, text, arguments)
            self.assertIn("--admin-", text, arguments)
        # What is safe, or said to be meant, is let through to the lease.
        for arguments in ([], known, [*outside, "--admin-token-file", token], [*outside, "--admin-open-off-loopback"],
                          [*outside, *known, "--admin-plaintext-off-loopback"],
                          [*outside, *known, "--admin-tls-cert", people, "--admin-tls-key", people]):
            text = self.refuse_admin(*arguments)
            self.assertIn("lease-ms", text, arguments)
            self.assertNotIn("--admin-", text, arguments)

    def serve(self, name, config, *arguments):
        """One node by a configuration file, as somebody's editor saved it."""
        path = os.path.join(self.children.folder, name + ".toml")
        with open(path, "wb") as file:
            file.write(config)
        return self.children.start(name, [self.binary, "serve", "--config", path, *arguments])

    def test_5_a_node_is_run_as_people_run_it(self):
        node = loopback_nodes(1)[0]
        data = os.path.join(self.children.folder, "typed")
        listeners = [f"--{name}-listen={node.addresses[name]}" for name in LISTENERS]
        keys = self.children.write("keys.toml", '[[credential]]\naccess_key = "old"\nsecret_key = "s"\n')
        text = (f'node-id = "n1"\r\ncluster-id = "typed"\r\nbootstrap = true\r\ngroups = 2\r\n'
                f'peers = "n1={node.addresses["raft"]}"\r\ns3-listen = "127.0.0.1:1"\r\n')
        token = self.children.write("typed-token", "a token of sixteen bytes")
        serving = ["--data-dir=" + data, "--credentials=" + keys, "--admin-token-file=" + token, *listeners]
        for number, encoding in enumerate(("utf-8-sig", "utf-8")):
            process = self.serve(f"typed{number}", text.encode(encoding), *serving)
            wait_until("it serves where the flag says", lambda: request(
                node.addresses["s3"], "GET", "/healthz/leader").status == 200, 30)
            if number == 0:
                process.terminate()
                self.assertEqual(process.wait(20), 0)
        # A reload takes the new keys, and nothing else changes.
        self.assertIn(b"InvalidAccessKeyId", self.signed(node, "new").body)
        self.children.write("keys.toml", '[[credential]]\naccess_key = "new"\nsecret_key = "s"\n')
        process.send_signal(signal.SIGHUP)
        wait_until("the new key counts", lambda: b"SignatureDoesNotMatch" in self.signed(node, "new").body, 20)
        self.assertIn(b"InvalidAccessKeyId", self.signed(node, "old").body)
        process.terminate()
        self.assertEqual(process.wait(20), 0)
        # The directory has two groups, whatever is forgotten.
        forgotten = text.replace("groups = 2\r\n", "").encode()
        process = self.serve("forgotten", forgotten, *serving)
        wait_until("it has both groups", lambda: "at the bootstrap: 2;" in self.children.log_of("forgotten"), 20)
        process.terminate()
        self.assertEqual(process.wait(20), 0)

    def signed(self, node, key):
        """A request by that key whose signature is wrong: which of the two is said first tells if the key is known."""
        date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{key}/{date[:8]}/us-east-1/s3/aws4_request"
        return request(node.addresses["s3"], "GET", "/", headers={
            "x-amz-date": date, "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
            "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host;x-amz-content-sha256;x-amz-date, "
                             f"Signature={'0' * 64}"})

    def test_7_a_mistyped_word_is_answered_with_the_right_one(self):
        process = self.serve("mistyped", b's3_listen = "127.0.0.1:0"\n')
        self.assertEqual(process.wait(20), 2)
        self.assertIn("line 1: unknown key 's3_listen'; did you mean 's3-listen'?", self.children.log_of("mistyped"))
        code, text = self.refuse("--node-id", "n1", "--cluster", "real")
        self.assertEqual(code, 2, text)

    def test_6_whoever_reads_the_log_may_stop_and_go(self):
        node = loopback_nodes(1)[0]
        listeners = [f"--{name}-listen={node.addresses[name]}" for name in LISTENERS]
        reader, writer = os.pipe()
        with subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", self.binary, "serve", "--node-id", "n1", "--cluster-id", "unread",
                 "--data-dir", os.path.join(self.children.folder, "unread"), "--bootstrap",
                 "--peers", f"n1={node.addresses['raft']}", *listeners], stdin=subprocess.DEVNULL, stderr=writer) as process:
            os.close(writer)

            def order():  # Leaves a line in the log.
                return request(node.addresses["admin"], "POST", "/admin/api/v1/cluster/groups/g0/transfer", "{}",
                               {"Content-Type": "application/json"}).status
            try:
                wait_until("it leads", lambda: request(
                    node.addresses["s3"], "GET", "/healthz/leader").status == 200, 30)
                for _ in range(1500):  # More than a pipe holds.
                    self.assertIsNotNone(order())
                os.close(reader)
                self.assertIsNotNone(order())
                self.assertEqual(request(node.addresses["s3"], "GET", "/healthz").status, 200)
                process.terminate()
                self.assertEqual(process.wait(20), 0)
            finally:
                process.kill()


if __name__ == "__main__":
    require_programs("setpriv")
    main(failfast=False)
