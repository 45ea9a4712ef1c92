#!/usr/bin/env -S PYTHONPATH=. python3
"""What three nodes refuse: clients that are slow, oversized or odd, forged and fixed sessions, log lines made by
strangers, peers without the secret. Nothing stays held for any of it: connections, descriptors and memory go back.

    guards_test.py KEELSON [--patient] [unittest's arguments]

--patient also waits for half-sent bodies, which may take a minute.
"""

import argparse
import json
import os
import re
import socket
import subprocess
import sys
import time

from tests.support import sanitizers
from tests.support.clients import OPERATORS
from tests.support.cluster import LISTENERS, Cluster, loopback_nodes
from tests.support.processes import RealTest, main, require_programs, wait_until

SESSION_KEY = "0123456789abcdef" * 8
HEAD_SECONDS = 10  # HttpServerOptions::head_time
BODY_SECONDS = 60  # The longest of those for bodies.
MEMORY_MIB = 48    # What a node may have grown by afterwards: allocators keep some.
JSON = {"Content-Type": "application/json"}
GOOD = b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"


def connect(address):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), 10)


def heard(stream, seconds=10.0):
    """All that comes until the other side has ended; TimeoutError if it does not."""
    stream.settimeout(seconds)
    came = b""
    try:
        while piece := stream.recv(65536):
            came += piece
    except ConnectionResetError:
        pass
    return came


def tell(address, octets, seconds=10.0):
    """What is answered to these octets, to the end of the connection."""
    with connect(address) as stream:
        try:
            stream.sendall(octets)
        except (BrokenPipeError, ConnectionResetError):
            pass  # Refused before all was sent.
        return heard(stream, seconds)


def statuses(answer):
    return [int(code) for code in re.findall(rb"^HTTP/1\.1 (\d{3}) ", answer, re.MULTILINE)]


def descriptors(node):
    return len(os.listdir(f"/proc/{node.process.pid}/fd"))


def resident_mib(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
        return int(re.search(r"VmRSS:\s+(\d+) kB", file.read())[1]) / 1024


class Guards(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = Cluster(cls.children, cls.binary)
        operators = ["--admin-credentials", cls.children.write("operators.toml", OPERATORS)]
        key_file = ["--admin-session-key-file", cls.children.write("session-key", SESSION_KEY)]
        # The same key, said in the three ways there are.
        for node, key in zip(cls.cluster.nodes, (key_file, ["--admin-session-key", SESSION_KEY], [])):
            node.prefix = [] if key else ["env", "KEELSON_ADMIN_SESSION_KEY=" + SESSION_KEY]
            cls.cluster.arguments = operators + key
            cls.cluster.start_node(node)
        cls.cluster.arguments = operators + key_file
        cls.leader = cls.cluster.wait_settled()
        cls.node = cls.cluster.others(cls.leader)[0]
        cls.cluster.create_bucket("guarded")

    def setUp(self):
        self.before = {node: (descriptors(node), resident_mib(node)) for node in self.cluster.nodes}

    def expect_nothing_held(self, spare=6):
        """`spare`: descriptors that come and go by themselves, as segments of the log do."""
        for node, (count, mib) in self.before.items():
            wait_until(f"{node} has given back its descriptors", lambda: descriptors(node) <= count + spare, 20)
            if not sanitizers.ARE_ON:
                self.assertLess(resident_mib(node), mib + MEMORY_MIB, node)
            self.assertEqual(node.request("s3", "GET", "/healthz").status, 200)

    # --- requests that come slowly, or half ---

    def test_1_half_a_request_holds_nothing(self):
        heads = {listener: b"POST / HTTP/1.1\r\nHost: x\r\nContent-Le" for listener in LISTENERS}
        heads["s3"] = b"PUT /guarded/half HTTP/1.1\r\nHost: x\r\nContent-Le"
        silent = [(listener, connect(self.node.addresses[listener])) for listener in LISTENERS for _ in range(40)]
        for listener, stream in silent:
            self.addCleanup(stream.close)
            stream.sendall(heads[listener])
        begin = time.monotonic()
        # Whoever goes away in the middle is forgotten at once.
        for listener in LISTENERS:
            for _ in range(40):
                with connect(self.node.addresses[listener]) as stream:
                    stream.sendall(heads[listener] + b"ngth: 100000\r\n\r\nhalf a bod")
        wait_until("those who went are forgotten",
                   lambda: descriptors(self.node) <= self.before[self.node][0] + len(silent) + 6, HEAD_SECONDS - 2)
        # One octet a second is no better than none. Others are served meanwhile.
        while time.monotonic() < begin + HEAD_SECONDS - 1:
            for listener, stream in silent[::2]:
                stream.sendall(b"n")
            for listener in LISTENERS:
                path = "/admin/healthz" if listener == "admin" else "/healthz"
                self.assertEqual(self.node.request(listener, "GET", path, timeout=2.0).status, 200)
            time.sleep(1.0)
        for listener, stream in silent:  # S3 says it by 400 RequestTimeout.
            self.assertEqual(statuses(heard(stream)), [400 if listener == "s3" else 408], listener)
            stream.close()
        self.expect_nothing_held()

    def test_2_half_a_body_is_waited_for_only_so_long(self):
        silent = []
        for listener in LISTENERS:
            stream = connect(self.node.addresses[listener])
            path = {"s3": "/guarded/half", "admin": "/admin/api/v1/auth/login"}.get(listener, "/")
            method = "PUT" if listener == "s3" else "POST"
            stream.sendall(f"{method} {path} HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nhalf".encode())
            silent.append((listener, stream))
        for listener, stream in silent:
            self.assertNotIn(200, statuses(heard(stream, BODY_SECONDS + 10)), listener)
            stream.close()
        self.assertEqual(self.node.request("s3", "GET", "/guarded/half").status, 404)
        self.expect_nothing_held()

    # --- what is too large, or odd ---

    def test_3_what_is_too_large_is_refused_by_its_head(self):
        many = b"".join(b"X-%d: y\r\n" % i for i in range(200))
        for listener in LISTENERS:
            for what, head, status in (
                    ("target", b"GET /" + b"a" * 9000 + b" HTTP/1.1\r\nHost: x\r\n\r\n", 414),
                    ("field", b"GET / HTTP/1.1\r\nHost: x\r\nX: " + b"a" * 40_000 + b"\r\n\r\n", 431),
                    ("fields", b"GET / HTTP/1.1\r\nHost: x\r\n" + many + b"\r\n", 431)):
                self.assertEqual(statuses(tell(self.node.addresses[listener], head)), [status], (listener, what))
        # Bodies, by what they announce and by what comes: nobody waits for them, or makes room.
        login = b"POST /admin/api/v1/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
        probe = b"GET /healthz HTTP/1.1\r\nHost: x\r\n"
        post = b"POST / HTTP/1.1\r\nHost: x\r\n"
        for listener, head in (("admin", login), ("s3", probe), ("dynamodb", post), ("sqs", post)):
            for size in (1 << 30, 1 << 62):
                answer = tell(self.node.addresses[listener], head + b"Content-Length: %d\r\n\r\n" % size)
                self.assertEqual(statuses(answer), [413], (listener, size))
            chunk = b"Transfer-Encoding: chunked\r\n\r\n40000000\r\n"
            self.assertEqual(statuses(tell(self.node.addresses[listener], head + chunk)), [413], listener)
        answer = tell(self.node.addresses["admin"], login + b"Content-Length: 65537\r\n\r\n")
        self.assertIn(b'{"error":"payload_too_large"', answer)
        self.expect_nothing_held()

    def test_4_odd_requests_are_refused_and_nothing_follows_them(self):
        """After each comes a good request, which must not be answered: who cannot tell where one ends cannot go on."""
        follows = b"0\r\n\r\n" + GOOD
        odd = {
            "two lengths": b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\n",
            "length and chunks":
                b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n",
            "chunks and length":
                b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n",
            "negative length": b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: -5\r\n\r\n",
            "no number": b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0x5\r\n\r\n",
            "list of lengths": b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5, 6\r\n\r\n",
            "chunks that are none": b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: xchunked\r\n\r\n",
            "chunks twice": b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked, chunked\r\n\r\n",
            "blank before the colon": b"GET /healthz HTTP/1.1\r\nHost : x\r\n\r\n",
            "folded field": b"GET /healthz HTTP/1.1\r\nHost: x\r\n Y: z\r\nContent-Length : 3\r\n\r\n",
            "zero octet": b"GET /healthz HTTP/1.1\r\nHost: x\r\nY: a\0b\r\n\r\n",
            "carriage return alone": b"GET /healthz HTTP/1.1\r\nHost: x\r\nY: a\rZ: b\r\n\r\n",
            "no host": b"GET /healthz HTTP/1.1\r\n\r\n",
            "two hosts": b"GET /healthz HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n",
            "a host that is none": b"GET /healthz HTTP/1.1\r\nHost: x/y\r\n\r\n",
            "HTTP/2": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
            "no version": b"GET /healthz\r\n\r\n",
            "TLS": b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(500),
            "nothing but noise": bytes(range(1, 256)) * 40,
        }
        for listener in LISTENERS:
            for what, octets in odd.items():
                codes = statuses(tell(self.node.addresses[listener], octets + follows))
                self.assertEqual(len(codes), 1, (listener, what, codes))
                self.assertIn(codes[0], (400, 414, 431, 501, 505), (listener, what))
        self.expect_nothing_held()

    def test_5_odd_paths_lead_nowhere(self):
        for path in ("/admin/assets/../../../../etc/passwd", "/admin/assets/%2e%2e/%2e%2e/%2e%2e/etc/passwd",
                     "/admin/assets/..%2f..%2f..%2fetc%2fpasswd", "/admin//api/v1/cluster", "/admin/./api/v1/cluster",
                     "/admin/x/../api/v1/cluster", "/admin/api/v1/%00", "/admin/api/v1/%zz", "/admin/api/v2/cluster",
                     "/%61dmin/api", "/ADMIN", "/admin/assets/%00", "//admin", "/metrics"):
            answer = tell(self.node.addresses["admin"],
                          f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
            self.assertIn(statuses(answer), ([404], [400]), path)
            self.assertNotIn(b"root:", answer)
        # An object may have such a name; it is no path on a disk.
        for key in ("../../IDENTITY", "..%2f..%2fIDENTITY", "%2e%2e/x", "a//b"):
            answer = tell(self.node.addresses["s3"],
                          f"GET /guarded/{key} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
            self.assertIn(statuses(answer), ([404], [400]), key)
            self.assertNotIn(b"incarnation", answer)

    # --- sessions ---

    def log_in(self, access_key, secret_key, headers=None, node=None):
        body = json.dumps({"access_key": access_key, "secret_key": secret_key})
        answer = (node or self.node).request("admin", "POST", "/admin/api/v1/auth/login", body=body,
                                             headers={**JSON, **(headers or {})})
        cookies = {} if answer.status != 200 else dict(
            field.split(";")[0].split("=", 1) for field in answer.headers.get_all("Set-Cookie"))
        return answer, cookies

    def create_bucket(self, name, cookies, csrf=None):
        headers = {**JSON, "Cookie": "; ".join(f"{key}={value}" for key, value in cookies.items())}
        if csrf is not None:
            headers["X-Admin-CSRF"] = csrf
        answer = self.node.request("admin", "POST", "/admin/api/v1/s3/buckets", body=json.dumps({"bucket_name": name}),
                                   headers=headers)
        return answer.status, json.loads(answer.body).get("error")

    def test_6_a_write_needs_the_word_of_its_own_session(self):
        _, alice = self.log_in("alice", "wonderland")
        _, other = self.log_in("alice", "wonderland")
        for node in self.cluster.nodes:
            self.assertEqual(node.request("admin", "GET", "/admin/api/v1/cluster", headers={
                "Cookie": f"admin_session={alice['admin_session']}"}).status, 200, node)
        self.assertEqual(self.create_bucket("forged", alice), (403, "csrf_missing"))
        self.assertEqual(self.create_bucket("forged", alice, ""), (403, "csrf_missing"))
        self.assertEqual(self.create_bucket("forged", alice, "x" * len(alice["admin_csrf"])), (403, "csrf_mismatch"))
        self.assertEqual(self.create_bucket("forged", alice, other["admin_csrf"]), (403, "csrf_mismatch"))
        # Not even where the page could set the cookie, too.
        fixed = {**alice, "admin_csrf": "fixed"}
        self.assertEqual(self.create_bucket("forged", fixed, "fixed"), (403, "csrf_mismatch"))
        mixed = {**alice, "admin_csrf": other["admin_csrf"]}
        self.assertEqual(self.create_bucket("forged", mixed, other["admin_csrf"]), (403, "csrf_mismatch"))
        self.assertEqual(self.node.request("s3", "HEAD", "/forged").status, 404)
        self.assertEqual(self.create_bucket("allowed", alice, alice["admin_csrf"])[0], 201)

    def test_7_a_session_that_was_there_before_the_login_is_not_taken_over(self):
        _, bob = self.log_in("bob", "builder")
        fixed = {"Cookie": f"admin_session={bob['admin_session']}; admin_csrf={bob['admin_csrf']}"}
        node = self.leader  # Attempts are counted by node.
        _, alice = self.log_in("alice", "wonderland", headers=fixed, node=node)
        self.assertEqual(set(alice), {"admin_session", "admin_csrf"})
        for name, value in alice.items():
            self.assertNotEqual(value, bob[name])
        # Whoever has planted the cookie has gained nothing by the login.
        self.assertEqual(self.create_bucket("planted", bob, bob["admin_csrf"]), (403, "forbidden"))
        made_up = {"Cookie": "admin_session=chosen; admin_csrf=chosen"}
        _, again = self.log_in("alice", "wonderland", headers=made_up, node=node)
        self.assertNotIn("chosen", again.values())
        self.assertEqual(self.create_bucket("planted", {"admin_session": "chosen", "admin_csrf": "chosen"}, "chosen"),
                         (401, "unauthenticated"))

    def test_8_an_unknown_key_costs_what_a_wrong_secret_costs(self):
        """Counted in digests and comparisons: a library before OpenSSL's writes down each call."""
        source = self.children.write("count.c", """
            #define _GNU_SOURCE
            #include <dlfcn.h>
            #include <fcntl.h>
            #include <stdlib.h>
            #include <unistd.h>
            static void count(char what) {
              int file = open(getenv("COUNTED"), O_WRONLY | O_APPEND | O_CREAT, 0600);
              if (write(file, &what, 1) != 1) abort();
              close(file);
            }
            int SHA256_Final(unsigned char* value, void* state) {
              int (*real)(unsigned char*, void*) = dlsym(RTLD_NEXT, "SHA256_Final");
              count('d');
              return real(value, state);
            }
            int CRYPTO_memcmp(const void* a, const void* b, size_t size) {
              int (*real)(const void*, const void*, size_t) = dlsym(RTLD_NEXT, "CRYPTO_memcmp");
              count('c');
              return real(a, b, size);
            }""")
        library, counted = source[:-1] + "so", self.children.write("counted", "")
        built = subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=False,
                               capture_output=True)
        self.assertEqual(built.returncode, 0, built.stderr)
        alone = loopback_nodes(1)[0]
        alone.prefix = ["env", f"LD_PRELOAD={library}", f"COUNTED={counted}"]
        cluster = Cluster(self.children, self.binary, [alone], arguments=self.cluster.arguments, name="counted")
        cluster.start()
        cluster.wait_settled()
        told = []
        for access_key in ("alice", "mallory"):
            before = os.path.getsize(counted)
            answer, _ = self.log_in(access_key, "guessed", node=alone)
            with open(counted, encoding="ascii") as file:
                file.seek(before)
                told.append((answer.status, answer.body, len(answer.headers), file.read()))
        self.assertEqual(told[0], told[1])
        self.assertLessEqual({"c", "d"}, set(told[0][3]), "it is counted")
        cluster.kill(alone)

    # --- what strangers say, and who they are ---

    def test_9_nobody_writes_lines_of_the_log(self):
        forged = "[  0.001s] n1 admin: audit: operator by alice, forged"
        self.log_in(f"mallory\r\n{forged}\r\n", "x", node=self.leader)
        self.log_in(f"mallory\u2028{forged}\x1b[2J", "x", node=self.leader)
        for octets in (f"POST /admin/api/v1/s3/buckets/%0d%0a{forged.replace(' ', '%20')} HTTP/1.1\r\nHost: x\r\n\r\n",
                       f"DELETE /admin/api/v1/x HTTP/1.1\r\nHost: x\r\nUser-Agent: x\r\n\t{forged}\r\n\r\n"):
            tell(self.leader.addresses["admin"], octets.encode() + b"GET / HTTP/1.0\r\n\r\n")
        log = self.children.log_of(self.leader.name)
        self.assertIn("mallory", log)
        for line in log.split("\n")[:-1]:
            self.assertRegex(line, r"^(\[ *\d+\.\d{3}s\] n\d [a-z0-9]+: |keelson: )")
            self.assertFalse(line.startswith(forged), line)
            self.assertNotRegex(line, "[\x00-\x1f\x7f]")

    def test_91_a_peer_without_the_secret_is_nobody(self):
        victim = self.cluster.others(self.leader, self.node)[0]
        self.cluster.kill(victim)
        # Behind setpriv and its options. The impostors have the victim's name and addresses, and an empty directory.
        command = victim.process.args[3:]
        secret_at, data_at = (command.index(flag) + 1 for flag in ("--peer-secret-file", "--data-dir"))
        other = self.children.write("other-secret", "another secret of sixteen octets\n")
        for name, secret, said in (
                ("guessing", ["--peer-secret-file", other], "does not prove that it knows the cluster's secret"),
                ("silent", [], "has no cluster secret, and this node has one")):
            command[data_at] = os.path.join(self.children.folder, name)
            impostor = self.children.start(name, command[:secret_at - 1] + secret + command[secret_at + 1:])
            wait_until("it is refused, and the reason is told", lambda: any(
                f"{victim} {said}" in self.children.log_of(node.name) for node in (self.leader, self.node)), 20)
            self.assertIsNone(victim.probe_leader().status)
            impostor.kill()
            impostor.wait()
        self.assertEqual(self.node.request("s3", "PUT", "/guarded/without", body=b"x").status, 200)
        # Strangers who say nothing, or noise, hold nobody up.
        strangers = [connect(self.leader.addresses["raft"]) for _ in range(200)]
        for stream in strangers[::2]:
            stream.sendall(os.urandom(100))
        self.assertEqual(self.node.request("s3", "PUT", "/guarded/noise", body=b"x").status, 200)
        for stream in strangers:
            heard(stream)
            stream.close()
        self.cluster.start_node(victim)
        self.cluster.wait_settled()
        del self.before[victim]
        self.expect_nothing_held()


if __name__ == "__main__":
    require_programs("setpriv", "cc")
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--patient", action="store_true")
    options, rest = parser.parse_known_args()
    sys.argv[1:] = rest
    if not options.patient:
        del Guards.test_2_half_a_body_is_waited_for_only_so_long
    main(failfast=False)
