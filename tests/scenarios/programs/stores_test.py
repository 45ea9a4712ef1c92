"""Generated requests: what servers answer follows the model, and a server that loses data is found.

usage: stores_test.py FOLDER-OF-PROGRAMS
"""
import os
import unittest

from tests.scenarios.programs.described_system import PROGRAMS, DescribedSystem

REDIS = """
[[machine]]
name = "n1"
program = "/usr/bin/redis-server"
arguments = ["--bind", "10.0.0.1", "--protected-mode", "no", "--save", "", "--dir", "/srv", "--appendonly", "yes",
             "--appendfsync", "{sync}"]
[[client]]
name = "c"
to = "n1:6379"
protocol = "redis"
model = "{model}"
every = "20ms"
[storm]
length = "4s"
faults = ["crash", "kill", "cut_clients", "bad_network"]
"""
# nginx keeps what it is sent when it is killed, but not when power is lost.
NGINX = """
[[machine]]
name = "n1"
program = "/usr/sbin/nginx"
arguments = ["-c", "/srv/nginx.conf"]
[machine.files]
"/srv/files/first" = ""
"/srv/nginx.conf" = '''
daemon off;
pid /srv/pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path /srv/body;
  server {{ listen 80; root /srv; dav_methods PUT DELETE; }}
}}
'''
[[client]]
name = "c"
to = "n1:80"
protocol = "http"
path = "/files/"
[storm]
length = "4s"
faults = {faults}
"""
KEELSON = """
[[machine]]
name = "n1"
root = "{root}"
program = "/{folder}/keelson"
arguments = ["serve", "--node-id=n1", "--cluster-id=c", "--data-dir=/srv/keelson", "--bootstrap",
             "--peers=n1=10.0.0.1:7000", "--s3-listen=10.0.0.1:9000",
             "--credentials=/srv/keys", "--admin-token-file=/srv/token"]
[machine.files]
"/srv/keys" = "[[credential]]\\naccess_key = 'a'\\nsecret_key = 'b'\\n"
"/srv/token" = "a token of sixteen bytes"
[[client]]
name = "c"
to = "n1:9000"
protocol = "s3"
access_key = "a"
secret_key = "{secret}"
every = "20ms"
[storm]
length = "3s"
"""


class Stores(DescribedSystem):
    def expect_kept(self, text):
        code, report = self.run_text(text, "--seeds", "3", "--twice")
        self.assertEqual(code, 0, report)
        self.assertGreater(report["counts"]["operations judged"], 100)

    def expect_lost(self, text):
        code, report = self.run_text(text, "--seeds", "20", "--until-failure")
        self.assertEqual(code, 1, report)
        self.assertIn("is not linearizable", str(report["failures"]))

    def test_redis_keeps_what_it_syncs(self):
        for model in ("register", "kv", "queue"):
            with self.subTest(model):
                self.expect_kept(REDIS.format(sync="always", model=model))

    def test_redis_loses_what_it_does_not_sync(self):
        for model in ("register", "kv", "queue"):
            with self.subTest(model):
                self.expect_lost(REDIS.format(sync="no", model=model))

    def test_nginx_keeps_files_when_it_is_killed(self):
        self.expect_kept(NGINX.format(faults='["kill", "cut_clients"]'))

    def test_nginx_loses_files_with_the_power(self):
        self.expect_lost(NGINX.format(faults='["crash"]'))

    def test_requests_of_s3_are_signed(self):
        root, folder = os.path.split(PROGRAMS)
        self.expect_kept(KEELSON.format(root=root, folder=folder, secret="b"))
        code, report = self.run_text(KEELSON.format(root=root, folder=folder, secret="c"))
        self.assertEqual(code, 1)
        self.assertIn("403 SignatureDoesNotMatch", str(report["failures"]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
