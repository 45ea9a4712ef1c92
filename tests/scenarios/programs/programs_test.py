"""Systems that a file describes: the shipped ones hold, a seed has one digest, and a wrong file is told what is wrong.

usage: programs_test.py FOLDER-OF-PROGRAMS
"""
import json
import os
import re
import subprocess
import tempfile
import unittest

from tests.pages.page_commands import commands_of, matches, save_files
from tests.scenarios.programs.described_system import PROGRAMS, ROOT, SHIPPED, DescribedSystem, run

MACHINE = '[[machine]]\nname = "n1"\nprogram = "/bin/sleep"\narguments = ["1000"]\n'
CLIENT = '[[client]]\nname = "c"\nprogram = "/bin/true"\n'
STORE = '[[client]]\nname = "c"\nto = "n1:80"\n'
# What is in the file, and what is said of it.
WRONG = [
    ("", "'machine' is missing: a system has at least one [[machine]]"),
    (MACHINE, "'client' is missing"),
    ("[[machine]\n", "line 1: "),
    ("[[machine]]\nname = n1\n", "line 2: "),
    (MACHINE + CLIENT + "[storm]\nlose_names = True\n", "is 'true' meant, in small letters?"),
    (MACHINE + CLIENT + '[storm]\nlose_names = "true"\n', "line 9: 'lose_names' must be true or false, without quotes"),
    ("[[machine]]\nname = /bin/true\n", "a text needs quotes"),
    (MACHINE + CLIENT + "agruments = []\n", "line 8: there is no 'agruments' in [[client]]; is 'arguments' meant?"),
    (MACHINE + CLIENT + "[strom]\n", "line 8: there is no 'strom' in the file; is 'storm' meant?"),
    (MACHINE + CLIENT + "[storm]\nxyz = 1\n",
     "line 9: there is no 'xyz' in [storm]; it has length, faults, without, lose_names"),
    (MACHINE + CLIENT + "[storm]\nlength = 10\n",
     "line 9: 'length' must be a time such as \"500ms\", \"10s\" or \"2m\""),
    (MACHINE + CLIENT + '[storm]\nlength = "0s"\n', "line 9: 'length' must be a time"),
    (MACHINE + CLIENT + '[storm]\nfaults = ["crush"]\n', "line 9: 'faults' has 'crush'; is 'crash' meant?"),
    (MACHINE + CLIENT + 'exit_code = 256\n', "line 8: 'exit_code' must be a number from 0 to 255"),
    (MACHINE + CLIENT + 'to = "n1:80"\n', "needs one of 'program', 'to' and 'get'"),
    (MACHINE + '[[client]]\nname = "c"\nto = "n2:80"\n', "line 7: 'to' names 'n2', which is no machine; there are n1"),
    (MACHINE + '[[client]]\nname = "c"\nto = "n1"\n', "line 7: 'to' must name a machine and a port, such as n1:6379"),
    (MACHINE + '[[client]]\nname = "c"\nget = "n1/x"\n', "line 7: 'get' must be like http://n1:80/index.html"),
    (MACHINE + CLIENT + '[storm]\nwithout = ["full_dusk"]\n',
     "line 9: 'without' has 'full_dusk'; is 'full_disk' meant?"),
    (MACHINE + CLIENT + '[promises]\nfiles = ["log"]\n', "line 9: 'files' has 'log', which is no path"),
    (MACHINE + 'prepare = ["no-initdb"]\n' + CLIENT, "line 5: 'prepare' was not found beside the scenario file"),
    (MACHINE + STORE + 'protocol = "rediss"\n', "line 8: 'protocol' has 'rediss'; is 'redis' meant?"),
    (MACHINE + STORE + 'protocol = "cassandra"\n', "has 'cassandra', which is none of etcd, http, mariadb, mysql"),
    (MACHINE + STORE + 'protocol = "s3"\nmodel = "queue"\n', "'model' has 'queue', which is none of kv, register"),
    (MACHINE + STORE + 'protocol = "redis"\nexpect = "x"\n',
     "line 9: 'expect' means nothing to a client with 'protocol'"),
    (MACHINE + STORE + 'model = "kv"\n', "line 8: 'model' means nothing to a client with 'to'"),
    (MACHINE + STORE + 'protocol = "http"\npath = "x"\n', "line 9: 'path' must begin with /"),
    (MACHINE + STORE + 'protocol = "s3"\naccess_key = "x"\n', "'secret_key' is missing in [[client]]"),
    (MACHINE + MACHINE + CLIENT, "line 5: there are two machines or clients called 'n1'"),
    (MACHINE + 'address = "10.0.0.300"\n' + CLIENT, "line 5: 'address' must be like 10.0.0.1"),
    (MACHINE + 'files = { "etc/x" = "" }\n' + CLIENT, "line 5: 'files' has 'etc/x', which is no path"),
    (MACHINE + 'files = { "/a" = "", "/a/b" = "" }\n' + CLIENT, "both as a file and as a folder"),
    (MACHINE + 'root = "nowhere"\n' + CLIENT, "line 5: 'root' is no folder: "),
    ('[[machine]]\nname = "n1"\n' + CLIENT, "line 1: 'program' is missing in [[machine]]"),
    ('[[machine]]\nname = "n1"\nprogram = "no-sleep"\n' + CLIENT, "line 3: 'program' was not found beside"),
    ('[[machine]]\nname = "n1"\nprogram = "/bin/no"\n' + CLIENT, "line 3: 'program' was not found: /bin/no"),
]
# Odd but ordinary forms of one file.
WHOLE = MACHINE + CLIENT + '[storm]\nlength = "1s"\n'
ODD = {
    "CRLF": WHOLE.replace("\n", "\r\n").encode(),
    "byte-order mark": b"\xef\xbb\xbf" + WHOLE.encode(),
    "one machine in single brackets": WHOLE.replace("[[machine]]", "[machine]").encode(),
    "numbers as arguments": WHOLE.replace('["1000"]', "[1000]").encode(),
}


def without_numbers(text):
    """What a seed means depends on the version of the program and on the processor."""
    text = re.sub(r"found the older value [0-9]+", "found nothing", text)
    return re.sub(r"[0-9a-f]{16}|[0-9]+(\.[0-9]+)?", "#", text)


class Programs(DescribedSystem):
    def run_twice(self, name, seeds):
        done = run("run", os.path.join(SHIPPED, name), "--seeds", str(seeds), "--twice", "--json")
        self.skip_if_it_cannot_run(done)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        report = json.loads(done.stdout)
        self.assertEqual(report["seeds"], seeds)
        self.assertGreater(report["counts"]["answered as expected"], 20 * seeds)

    def test_memcached(self):
        self.run_twice("memcached.toml", 4)

    def test_redis(self):
        self.run_twice("redis.toml", 4)

    def test_nginx(self):
        self.run_twice("nginx.toml", 4)

    def test_etcd(self):
        self.run_twice("etcd.toml", 1)

    def test_postgres(self):
        self.run_twice("postgres.toml", 1)

    def test_keelson(self):
        self.run_twice("keelson.toml", 1)

    def test_log_files_are_watched(self):
        script = '["-c", "echo it is broken > /srv/log; sleep 1000"]'
        machine = MACHINE.replace("/bin/sleep", "/bin/sh").replace('["1000"]', script)
        promises = '[promises]\nnever_printed = ["is broken"]\n'
        self.assertEqual(self.run_text(machine + CLIENT + promises)[0], 0)
        self.assertEqual(self.run_text(machine + CLIENT + promises + 'files = ["/srv/log"]\n')[0], 1)
        self.assertEqual(self.run_text(machine + CLIENT + promises + 'files = ["/srv/"]\n')[0], 1)

    def test_a_disk_is_prepared(self):
        machine = MACHINE.replace("/bin/sleep", "/bin/cat").replace('["1000"]', '["/srv/made", "/dev/stdin"]')
        prepare = 'prepare = ["/bin/sh", "-c", "%s"]\n'
        promises = '[promises]\nnever_printed = ["by hand"]\n'
        code, report = self.run_text(machine + prepare % "echo by hand > /srv/made" + CLIENT + promises)
        self.assertEqual((code, report["failures"][0]["oracle"]), (1, "never printed"))
        code, report = self.run_text(machine + prepare % "echo by hand; exit 3" + CLIENT)
        self.assertIn("exit code 3\n  last lines of prepare:\n    by hand", report["failures"][0]["message"])

    def test_machines_start_at_different_times_of_their_clocks(self):
        script = '["-c", "echo it is $(date +%s%N); sleep 1000"]'
        machine = MACHINE.replace("/bin/sleep", "/bin/sh").replace('["1000"]', script)
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "my.toml"), "w", encoding="utf-8") as file:
                file.write(machine + machine.replace("n1", "n2") + CLIENT + '[storm]\nfaults = ["pause"]\n')
            done = run("run", "my.toml", "--trace", "-", cwd=folder)
        self.skip_if_it_cannot_run(done)
        first, second = (int(time) for time in re.findall(r"program: it is (\d+)", done.stdout))
        self.assertGreater(abs(first - second), 500_000)

    def test_a_reply_may_go_on_after_until_and_the_server_may_close(self):
        server = """
import socket
listener = socket.create_server(("", 80))
for count in range(1, 9999):
    with listener.accept()[0] as client:
        client.recv(99)
        client.sendall(b"%d\\nMode: up\\nNodes: 5\\n" % count)
"""
        for until, expect, said in (("Nodes", "Mode", None), ("5\\n", "Mode", None), ("Nodes", "No!", "answered '")):
            code, report = self.run_text(
                f"[[machine]]\nname = 'n1'\nprogram = '/usr/bin/python3'\narguments = ['-ISc', '''{server}''']\n"
                f'{STORE}send = "srvr"\nuntil = "{until}"\nexpect = "{expect}"\nmust_grow = true\nevery = "2s"\n'
                '[storm]\nlength = "1s"\nfaults = []\n[promises]\nanswer_within = "2s"\n')
            self.assertEqual(code, 1 if said else 0, report)
            self.assertIn(said or "", json.dumps(report))

    def test_two_leaders_are_found(self):
        """Two machines that both say that they lead."""
        client = '[[client]]\nname = "c%d"\nget = "http://n%d/lead"\nonly_one = "leader"\n'
        nginx = ('[[machine]]\nname = "n%d"\nprogram = "/usr/sbin/nginx"\narguments = ["-c", "/srv/conf"]\n'
                 'files = { "/srv/lead" = "yes", "/srv/conf" = "daemon off; pid /srv/pid; events {} '
                 'http { access_log off; server { listen 80; root /srv; } }" }\n')
        code, report = self.run_text(nginx % 1 + nginx % 2 + client % (1, 1) + client % (2, 2))
        self.assertEqual((code, report["failures"][0]["oracle"]), (1, "only one"))

    def test_a_wrong_file_is_told_what_is_wrong(self):
        with tempfile.TemporaryDirectory() as folder:
            for text, message in WRONG:
                with self.subTest(message):
                    with open(os.path.join(folder, "my.toml"), "w", encoding="utf-8") as file:
                        file.write(text)
                    done = run("run", "my.toml", cwd=folder)
                    self.assertEqual(done.returncode, 2, done.stdout)
                    self.assertIn("my.toml, line ", done.stderr)
                    self.assertIn(message, done.stderr)

    def test_odd_forms_work(self):
        with tempfile.TemporaryDirectory() as folder:
            for form, octets in ODD.items():
                with self.subTest(form):
                    with open(os.path.join(folder, "my.toml"), "wb") as file:
                        file.write(octets)
                    done = run("run", "my.toml", cwd=folder)
                    self.skip_if_it_cannot_run(done)
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_commands_print_what_the_page_shows(self):
        pages = ""
        for name in ("docs/testing/your-program.md", "docs/testing/deployments.md"):
            with open(os.path.join(ROOT, name), encoding="utf-8") as page:
                pages += page.read()
        commands = commands_of(pages)
        self.assertGreater(len(commands), 3)
        self.skip_if_it_cannot_run(run("run", os.path.join(SHIPPED, "redis.toml")))
        with tempfile.TemporaryDirectory() as folder:
            os.mkdir(os.path.join(folder, "build"))
            os.symlink(PROGRAMS, os.path.join(folder, "build", "bin"))
            os.symlink(os.path.join(ROOT, "scenarios"), os.path.join(folder, "scenarios"))
            save_files(pages, folder)
            for command, lines in commands:
                done = subprocess.run(["bash", "-c", command], cwd=folder, stdin=subprocess.DEVNULL,
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
                shown = [without_numbers(line) for line in lines]
                printed = without_numbers(done.stdout)
                self.assertTrue(matches(shown, printed), f"$ {command}\n{done.stdout[-3000:]}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
