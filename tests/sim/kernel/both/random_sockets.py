"""Random calls on sockets, pipes and epoll that never block. Linux and the simulator must answer alike.

The sizes stay far below those of the sockets' buffers, which differ between versions of Linux.
"""

import contextlib
import errno
import fcntl
import os
import random
import select
import socket
import struct
import termios

POLLED = select.POLLIN | select.POLLOUT | select.POLLRDHUP


def tcp_pair():
    with socket.create_server(("127.0.0.1", 0)) as server:
        ends = socket.create_connection(server.getsockname()), server.accept()[0]
    for end in ends:
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return ends


def udp_pair():
    ends = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2)]
    for end in ends:
        end.bind(("127.0.0.1", 0))
    for end, other in zip(ends, reversed(ends)):
        end.connect(other.getsockname())
    return ends


def pipe_pair():
    reader, writer = os.pipe()
    return os.fdopen(reader, "rb", 0), os.fdopen(writer, "wb", 0)


PAIRS = {
    "tcp": tcp_pair,
    "udp": udp_pair,
    "pipe": pipe_pair,
    "stream": socket.socketpair,
    "datagram": lambda: socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM),
    "packet": lambda: socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET),
}


def poll(end):
    poller = select.poll()
    poller.register(end, POLLED)
    return [events for _, events in poller.poll(0)]


def calls_on(end, epoll, names, rng):
    """Returns (weight, name, function) for each call that fits the end."""
    is_socket = isinstance(end, socket.socket)
    size = rng.choice([0, 1, 2, 7, 100] if is_socket else [0, 1, 1000, 4096, 5000, 30000])
    is_packet = is_socket and end.type == socket.SOCK_SEQPACKET
    data = rng.randbytes(size or int(is_packet))  # Versions of Linux differ on empty packets that stay unread.
    mode = rng.choice([select.EPOLLIN, select.EPOLLOUT, POLLED]) | rng.choice([0, select.EPOLLET, select.EPOLLONESHOT])
    calls = [
        (12, f"write {len(data)}", lambda: os.write(end.fileno(), data)),
        (8, f"read {size}", lambda: (len(got := os.read(end.fileno(), size)), got[-4:])),
        (6, "poll", lambda: poll(end)),
        (2, "FIONREAD", lambda: struct.unpack("i", fcntl.ioctl(end, termios.FIONREAD, bytes(4)))),
        (4, f"register {mode:#x}", lambda: epoll.register(end, mode)),
        (2, f"modify {mode:#x}", lambda: epoll.modify(end, mode)),
        (1, "unregister", lambda: epoll.unregister(end)),
        (8, "epoll", lambda: sorted((names[number], events) for number, events in epoll.poll(0))),
        (1, "close", end.close),
    ]
    if is_socket:
        flags = rng.choice([0, socket.MSG_PEEK, socket.MSG_WAITALL])
        how = rng.randrange(3)
        calls += [
            (6, f"recvmsg {size + 1} {flags:#x}", lambda: end.recvmsg(size + 1, 0, flags)[:3]),
            (1, f"shutdown {how}", lambda: end.shutdown(how)),
            (1, "SO_ERROR", lambda: end.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)),
            (1, "getpeername", lambda: end.getpeername() is not None),
        ]
    return calls


def run(rng: random.Random) -> list[str]:
    lines = []
    with contextlib.ExitStack() as stack:
        epoll = stack.enter_context(select.epoll())
        ends = {}
        for kind in rng.sample(sorted(PAIRS), 2):
            for side, end in enumerate(PAIRS[kind]()):
                ends[f"{kind}{side}"] = stack.enter_context(end)
                os.set_blocking(end.fileno(), False)
        names = {end.fileno(): name for name, end in ends.items()}
        while ends and len(lines) < 60:
            name = rng.choice(sorted(ends))
            calls = calls_on(ends[name], epoll, names, rng)
            _, what, call = rng.choices(calls, [weight for weight, _, _ in calls])[0]
            try:
                result = call()
            except OSError as error:
                result = errno.errorcode[error.errno]
            lines.append(f"{name} {what}: {result}")
            # Versions of Linux differ on writes to a Unix socket that has lost its peer.
            if what == "close" or (name.startswith("datagram") and result == "ECONNREFUSED"):
                ends.pop(name).close()
    return lines
