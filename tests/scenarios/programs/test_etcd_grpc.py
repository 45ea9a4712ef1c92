"""The gRPC client works with a real etcd, notices what that loses, and reads as often as the file says."""

import shutil

import pytest

from tests.scenarios.programs.scenario_runs import NO_STORM, shell, simulator  # noqa: F401
from tests.scenarios.programs.small_cluster import storm
from tests.support import commands

pytestmark = pytest.mark.skipif(not shutil.which("etcd"), reason="needs etcd")
START = ("exec etcd --data-dir=/srv/etcd --listen-client-urls=http://10.0.0.1:2379 "
         "--advertise-client-urls=http://n1:2379")


def system(before="true", keys=""):
    return ('[[machine]]\nname = "n1"\n' + shell(f"{before}; {START}")
            + f'[[client]]\nname = "c"\nto = "n1:2379"\nprotocol = "etcd"\napi = "grpc"\n{keys}\n')


def test_etcd_passes_through_timeouts_and_restarts(sim):
    script = storm("at 500ms: pause n1 for 2.5s", "3s later: stop n1 for 10ms", "2s later: kill n1 for 10ms",
                   more='faults = []\nlength = "7s"\n')
    counts = sim.passes(system() + script)["counts"]
    assert counts["answered as expected"] > 30 and counts["not answered"] > 0


# Since 1.67, nghttp2 has a limit by the real time. This stands in for it, and demands that it is switched off.
NEWER_NGHTTP2 = """
#include <dlfcn.h>
#include <time.h>
static unsigned long limit;
void nghttp2_option_set_glitch_rate_limit(void* options, unsigned long burst, unsigned long rate) { limit = burst; }
long nghttp2_session_mem_recv(void* session, void* bytes, size_t size) {
  long (*real)(void*, void*, size_t) = dlsym(RTLD_NEXT, __func__);
  clock_gettime(CLOCK_MONOTONIC, &(struct timespec){0});
  return limit == -1UL ? real(session, bytes, size) : -1;
}
"""


def test_the_library_may_read_the_real_clock(sim, monkeypatch):
    library = sim.folder / "newer.so"
    commands.run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-x", "c", "-", "-o", library, stdin=NEWER_NGHTTP2)
    monkeypatch.setenv("LD_PRELOAD", str(library))
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    assert sim.passes(system() + NO_STORM)["counts"]["answered as expected"] > 0


def test_a_loss_of_data_is_noticed(sim):
    script = storm("at 1s: kill n1 for 10ms", more='faults = []\nlength = "1200ms"\n')
    assert sim.failure(system("rm -rf /srv/etcd", 'model = "register"') + script)["oracle"] == "linearizable"


@pytest.mark.parametrize("reads", [0, 100])
def test_the_share_of_reads_can_be_set(sim, reads):
    trace = sim.trace(system(keys=f'model = "register"\nreads = {reads}') + NO_STORM)
    requests = [line.text for line in trace.matching(" c-1") if line.machine == "c"]
    writes = sum("write" in each for each in requests)
    # After the storm, each session reads once before its last write and once after it.
    assert len(requests) > 20 and (writes == 0 if reads else writes >= len(requests) - 6)


def frame(kind, flags, stream, payload):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


SETTINGS = frame(4, 0, 0, b"")
GO_AWAY_AFTER_CALL = frame(7, 0, 0, b"\0\0\0\1\0\0\0\0")


def reply(data, status):
    """Answers the first call of a connection, with the HTTP status 200."""
    return (SETTINGS + GO_AWAY_AFTER_CALL + frame(1, 4, 1, b"\x88") + frame(0, 0, 1, data)
            + frame(1, 5, 1, b"\0\x0bgrpc-status\1" + status))


BAD_REPLIES = {
    "another protocol": (b"HTTP/1.1 400 Bad Request", "'HTTP/1.1 400 Bad Request' is not HTTP/2"),
    "a refused call": (SETTINGS + frame(7, 0, 0, bytes(8)), "it is shutting down"),
    "a reset": (SETTINGS + GO_AWAY_AFTER_CALL + frame(3, 0, 1, b"\0\0\0\2"), "it broke the call off"),
    "half a message": (reply(b"\0\0\0\0\2\n", b"0"), "it answered with a gRPC error"),
    "an error after a message": (reply(b"\0\0\0\0\2\n\0", b"2"), "it answered with a gRPC error"),
}


@pytest.mark.parametrize("sent, said", BAD_REPLIES.values(), ids=BAD_REPLIES)
def test_a_bad_reply_is_named(sim, sent, said):
    server = ("use Socket; socket(L, PF_INET, SOCK_STREAM, 0); bind(L, sockaddr_in(2379, INADDR_ANY)); listen(L, 5); "
              "while (accept(my $c, L)) { push @open, $c; sysread($c, $_, 999); "
              f"syswrite($c, pack(q(H*), q({sent.hex()}))) }}")
    text = system(f"exec perl -e '{server}'") + '[promises]\nstart_within = "2s"\n'
    assert said in sim.failure(text)["message"]


@pytest.mark.parametrize("keys, error", [('model = "watch"', "'api' is only for the protocol etcd with the model kv"),
                                         ("reads = 101", "from 0 to 100")])
def test_wrong_keys_are_refused(sim, keys, error):
    done = sim.run(system(keys=keys))
    assert done.returncode == 2 and error in done.stderr
