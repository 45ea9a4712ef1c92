"""Among many waiting threads, each is woken only by its own descriptors. None may miss its event."""

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine

pytestmark = NEEDS_X86
PROGRAM = """
import os, select, signal, socket, threading, time

def waiting(wait):
    thread = threading.Thread(target=wait, daemon=True)
    thread.start()
    time.sleep(0.01)
    assert thread.is_alive()
    return thread

def check(wait, wake):
    ended = []
    thread = waiting(lambda: ended.append(wait()))
    wake()
    thread.join(5)
    assert ended

def polled(poller, end):
    poller.register(end, select.POLLIN)
    poller.poll()

def tcp():
    return socket.create_connection(server.getsockname()).detach(), server.accept()[0].detach()

for _ in range(20):
    waiting(lambda: os.read(os.pipe()[0], 1))
server = socket.create_server(("127.0.0.1", 0))
for make in os.pipe, tcp, lambda: [end.detach() for end in socket.socketpair()]:
    for wait in (lambda: os.read(near, 1), lambda: select.select([server, near], [], []),
                 lambda: polled(select.poll(), near), lambda: polled(select.epoll(), near)):
        for wake in lambda: os.write(far, b"!"), lambda: os.close(far):
            near, far = make()
            check(wait, wake)
check(server.accept, lambda: socket.create_connection(server.getsockname()))
near, far = os.pipe()
check(lambda: os.write(far, bytes(70000)), lambda: os.read(near, 70000))
counter = os.eventfd(0)
check(lambda: os.eventfd_read(counter), lambda: os.eventfd_write(counter, 1))
assert select.select([counter], [], [], 0.1) == ([], [], [])
signal.signal(signal.SIGALRM, lambda *_: os._exit(0))
signal.alarm(1)
os.eventfd_read(counter)
"""


def test_each_kind_of_wait_ends_in_a_crowd(programs, tmp_path):
    (tmp_path / "crowd.py").write_text(PROGRAM)
    CommandLine(programs, tmp_path)("run", "--jobs", "1", "--seeds", "2", "--", "/usr/bin/python3", "-S", "crowd.py")
