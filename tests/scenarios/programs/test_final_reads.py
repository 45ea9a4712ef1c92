"""After the storm every replica is read. One that lags passes, and one that never catches up fails."""

import pathlib

import pytest

from tests.scenarios.programs.scenario_runs import NO_STORM, shell, simulator  # noqa: F401
from tests.support import ROOT

needs_redis = pytest.mark.skipif(not pathlib.Path("/usr/bin/redis-server").exists(), reason="redis is not installed")

# `read_of` records a read with the given result, and more fields.
WORKLOAD = """
note() { echo "{\\"type\\": \\"$1\\", \\"f\\": \\"$2\\", \\"value\\": $3$4}" >> "$KEELSON_HISTORY"; }
read_of() { note invoke read null; note ok read "$1" "$2"; }
if [ "$KEELSON_PHASE" = storm ]; then note invoke add 7; note ok add 7; read_of []; exec sleep 1000; fi
"""


@pytest.mark.parametrize("final_phase, is_lost", [
    ("read_of [7]; read_of [7]", False),
    ("read_of []; read_of [7]", True),
    ("""read_of [] ', "node": 1'; read_of [7] ', "node": 1'""", False),
    ("""read_of [] ', "node": 1'; read_of [7] ', "node": 2'""", True),
    ("[ $KEELSON_START -gt 3 ] || { read_of []; exit 75; }; read_of [7]", False),
])
def test_each_final_read_of_a_workload_counts_unless_it_is_repeated(sim, final_phase, is_lost):
    text = ('[[machine]]\nname = "n1"\nready = ["/bin/true"]\n' + shell("sleep 1000")
            + '[[workload]]\nname = "w"\nmodel = "set"\n' + shell(WORKLOAD + final_phase) + NO_STORM)
    if is_lost:
        assert "lost element" in sim.failure(text)["message"]
    else:
        sim.passes(text)


# n2 has nothing for LAG seconds, and then asks n1.
HTTP_REPLICAS = """
[[machine]]
name = "n{{number}}"
count = 2
program = "/usr/bin/python3"
ready = 80
arguments = ["-BISc", '''
import socket, time
values, born = {}, time.monotonic()
listener = socket.create_server(("", 80))
while True:
    with listener.accept()[0] as peer, peer.makefile("rb") as stream:
        method, path, _ = stream.readline().split() or [b"", b"", b""]
        head = dict(line.lower().split(b":", 1) for line in iter(lambda: stream.readline().strip(), b""))
        if method == b"PUT":
            values[path] = stream.read(int(head[b"content-length"]))
        if {{number}} == 2 and method and time.monotonic() > born + LAG:
            with socket.create_connection(("n1", 80)) as primary:
                primary.sendall(b"GET %s HTTP/1.0\\r\\n\\r\\n" % path)
                values[path] = primary.makefile("rb").read().split(b"\\r\\n\\r\\n")[1]
        value = values.get(path, b"")
        if method:
            peer.sendall(b"HTTP/1.0 %d -\\r\\nConnection: close\\r\\n\\r\\n%s" % (200 if value else 404, value))
''']
[[client]]
name = "c"
to = ["n1:80", "n2:80"]
protocol = "http"
model = "register"
sessions = 1
every = "500ms"
[storm]
length = "5s"
faults = []
"""


def test_a_server_without_a_session_is_read_and_may_lag_longer_than_answer_within(sim):
    sim.passes(HTTP_REPLICAS.replace("LAG", "30"))
    assert "n2:80 has nothing in c-1" in sim.failure(HTTP_REPLICAS.replace("LAG", "1000"))["message"]


# A replica ignores a command that it has renamed.
REDIS_REPLICA = """
[[machine]]
name = "n1"
program = "/usr/bin/redis-server"
arguments = ["--protected-mode", "no", "--dir", "/srv", "--repl-diskless-sync-delay", "0"]
[[machine]]
name = "n2"
program = "/usr/bin/redis-server"
arguments = ["--dir", "/srv", "--replicaof", "10.0.0.1", "6379", {arguments}]
[[client]]
name = "c"
to = "n1:6379"
protocol = "redis"
model = "{model}"
replicas = 1
every = "500ms"
[storm]
length = "5s"
faults = []
"""


@needs_redis
@pytest.mark.parametrize("model, write", [("set", "SADD"), ("register", "SET")])
def test_the_replicas_that_redis_names_are_read(sim, model, write):
    is_open = '"--protected-mode", "no"'
    sim.passes(REDIS_REPLICA.format(model=model, arguments=is_open))
    sim.passes(REDIS_REPLICA.format(model=model, arguments='"--protected-mode", "yes"'))
    forgetful = REDIS_REPLICA.format(model=model, arguments=f'{is_open}, "--rename-command", "{write}", "OTHER"')
    assert "a replica has not caught up: n2:6379" in sim.failure(forgetful)["message"]


@pytest.mark.skipif(not pathlib.Path("/usr/lib/postgresql").exists(), reason="PostgreSQL is not installed")
@pytest.mark.parametrize("model", ["kv", "list-append"])
def test_a_standby_of_postgres_is_read(sim, model):
    example = (pathlib.Path(ROOT) / "scenarios/examples/postgres.toml").read_text()
    text = example[:example.index('[[client]]\nname = "reader"')].replace('model = "kv"', f'model = "{model}"')
    text += 'every = "1s"\n' + NO_STORM
    retry = "wal_retrieve_retry_interval = 500ms"
    sim.passes(text.replace(retry, f"{retry}\nrecovery_min_apply_delay = 12s"))
    stuck = text.replace(retry, f"{retry}\nrecovery_min_apply_delay = 1h")
    assert "a replica has not caught up: n2:5432" in sim.failure(stuck)["message"]
