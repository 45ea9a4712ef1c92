"""The built-in workloads pass against real servers that keep their promises, and fail against others."""

import pathlib

import pytest

from tests.scenarios.programs.scenario_runs import simulator  # noqa: F401
from tests.support import ROOT

SERVERS = ["/usr/bin/redis-server", "/usr/bin/etcd", "/usr/sbin/mariadbd", "/usr/lib/postgresql"]
MISSING = [path for path in SERVERS if not pathlib.Path(path).exists()]
pytestmark = pytest.mark.skipif(bool(MISSING), reason=f"not installed: {MISSING}")

EXAMPLES = pathlib.Path(ROOT) / "scenarios" / "examples"
UNTIL_FAILURE = ("--seeds", "20", "--until-failure", "--jobs", "1")
CALM = '[storm]\nlength = "3s"\nfaults = []\n'

REDIS_CLUSTER = """
[[machine]]
name = "n{{number}}"
count = 3
program = "/usr/bin/redis-server"
arguments = ["--protected-mode", "no", "--cluster-enabled", "yes", "--dir", "/srv"]
ready = 6379
[[setup]]
command = "redis-cli --cluster create 10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379 --cluster-yes"
[[client]]
name = "c"
to = "n1:6379"
protocol = "redis"
""" + CALM

MARIADB = """
[[machine]]
name = "n1"
user = "mysql"
prepare = ["/usr/bin/mariadb-install-db", "--datadir=/srv/db", "--skip-test-db", "--innodb-log-file-size=4M"]
program = "/usr/sbin/mariadbd"
arguments = ["--datadir=/srv/db", "--bind-address=*", "--skip-grant-tables", "--innodb-log-file-size=4M"]
[[client]]
name = "serializable"
to = "n1:3306"
protocol = "mariadb"
model = "list-append"
[[client]]
name = "keys"
to = "n1:3306"
protocol = "mariadb"
[[client]]
name = "repeatable"
to = "n1:3306"
protocol = "mariadb"
model = "list-append"
isolation = "REPEATABLE READ"
every = "10ms"
""" + CALM

ETCD = """
[[machine]]
name = "n1"
program = "/bin/sh"
arguments = ["-c", '''{before}; exec etcd --data-dir=/srv/etcd \\
  --listen-client-urls=http://10.0.0.1:2379 --advertise-client-urls=http://10.0.0.1:2379''']
[[client]]
name = "c"
to = "n1:2379"
protocol = "etcd"
model = "{model}"
[storm]
length = "6s"
faults = ["kill"]
"""

# It speaks HTTP/1.0, and has one bucket, which cannot be created again.
PYTHON_SERVER = """
[[machine]]
name = "n1"
program = "/usr/bin/python3"
arguments = ["-c", '''
import hashlib, http.server
objects = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body=b"", stored=None):
        self.send_response(status)
        if stored is not None:
            self.send_header("ETag", '"%s"' % hashlib.md5(stored).hexdigest())
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        found = objects.get(self.path)
        self.answer(200, found, found) if found else self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
    def do_PUT(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path.strip("/") == "there":
            return self.answer(409, b"<Error><Code>BucketAlreadyExists</Code></Error>")
        objects[self.path] = body
        self.answer(200, b"", body)
http.server.HTTPServer(("10.0.0.1", 80), Handler).serve_forever()
''']
"""


def example(name):
    text = (EXAMPLES / name).read_text()
    assert len(text.splitlines()) <= 60
    return text


@pytest.mark.parametrize("name", ["redis-sentinel.toml", "postgres-transactions.toml"])
def test_the_example_keeps_its_promises(sim, name):
    assert sim.passes(example(name), "--seeds", "2", "--jobs", "1")["counts"]["answered as expected"] > 100


def test_a_failover_of_redis_loses_what_no_replica_confirmed(sim):
    text = example("redis-sentinel.toml").replace("replicas = 2", "")
    assert "lost element" in sim.failure(text, *UNTIL_FAILURE)["message"]


def test_read_committed_is_not_serializable(sim):
    text = example("postgres-transactions.toml").replace('= "serializable"', '= "read-committed"')
    assert "-rw->" in sim.failure(text.replace("[promises]", 'every = "10ms"\n[promises]') + CALM)["message"]


def test_a_client_of_a_redis_cluster_follows_moved(sim):
    assert sim.passes(REDIS_CLUSTER)["counts"]["answered as expected"] > 50


def test_only_repeatable_read_of_mariadb_breaks_its_promise(sim):
    assert "the history of repeatable is invalid (list-append, snapshot-isolation)" in sim.failure(MARIADB)["message"]


@pytest.mark.parametrize("model, count, oracle", [("watch", "watch events checked", "revisions"),
                                                  ("lease", "operations checked", "lease")])
def test_etcd_passes_unless_it_loses_its_data(sim, model, count, oracle):
    def broken_promises(report):
        # A watch of etcd 3.4.23 really misses a deletion if a compaction ends at its revision.
        return {each["oracle"] for each in report["failures"] if "left out the deletion" not in each["message"]}

    report = sim.report(ETCD.format(model=model, before="true"))
    assert not broken_promises(report) and report["counts"][count] > 0
    forgetful = ETCD.format(model=model, before="rm -rf /srv/etcd")
    assert any(oracle in broken_promises(sim.report(forgetful, "--seed", str(seed))) for seed in range(1, 20))


def test_http_1_0_and_a_bucket_that_exists(sim):
    clients = "".join(f'[[client]]\nname = "{protocol}"\nto = "n1:80"\nprotocol = "{protocol}"\n'
                      f'model = "register"\npath = "{path}"\n' for protocol, path in (("http", "/"), ("s3", "there")))
    assert sim.passes(PYTHON_SERVER + clients + CALM)["counts"]["answered as expected"] > 50


@pytest.mark.parametrize("protocol", ["redis", "postgres", "mariadb", "etcd", "http", "s3"])
def test_a_reply_in_another_protocol_is_shown_as_text(sim, protocol):
    text = f"""
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-MIO::Socket::INET", "-e", '''$s = IO::Socket::INET->new(LocalPort => 80, Listen => 9);
  while ($c = $s->accept) {{ print $c "220 mail is ready\\r\\n"; push @open, $c }}''']
[[client]]
name = "c"
to = "n1:80"
protocol = "{protocol}"
sessions = 1
every = "10s"
"""
    assert "220 mail is ready" in sim.failure(text)["message"]


@pytest.mark.parametrize("keys, complaint", [
    ('protocol = "etcd"\nsentinel = "main"', "only for the protocol redis"),
    ('protocol = "postgres"\nisolation = "serializable"', "only for the model list-append"),
    ('protocol = "postgres"\nmodel = "list-append"\nisolation = "serialisable"', "'serializable'"),
    ('protocol = "mariadb"\nmodel = "list-append"\nexpect_isolation = "snapshot-isolaton"', "'snapshot-isolation'"),
])
def test_a_wrong_key_is_refused_with_its_line(sim, keys, complaint):
    done = sim.run(f'[[machine]]\nname = "n1"\nprogram = "/bin/sh"\n[[client]]\nname = "c"\nto = "n1:1"\n{keys}\n')
    assert done.returncode == 2 and "my.toml, line " in done.stderr and complaint in done.stderr
