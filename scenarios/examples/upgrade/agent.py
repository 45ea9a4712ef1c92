"""Supervises one machine's node, and restarts it as the operator orders: agent.py ARGUMENTS-OF-KEELSON

An order is a line "NUMBER RELEASE DISK". RELEASE is `old` or `new`, `stopped` for a node that is stopped cleanly, or
`lost` for one that is killed. DISK names the data directory, so a new name is an empty disk. The last order outlasts
a power loss. If the node exits by itself, so does the agent, with the same code.
"""

import os
import select
import signal
import socket
import sys

FOLDER = "/var/lib/agent"
FIRST_DISK = "first"
PORT = 7100


def stored_order() -> str:
    try:
        return os.readlink(f"{FOLDER}/order")
    except FileNotFoundError:
        return f"0 old {FIRST_DISK}"


def store(order: str) -> None:
    if os.path.lexists(f"{FOLDER}/next"):
        os.unlink(f"{FOLDER}/next")
    os.symlink(order, f"{FOLDER}/next")
    os.rename(f"{FOLDER}/next", f"{FOLDER}/order")
    folder = os.open(FOLDER, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def number_of(order: str) -> int:
    return int(order.split()[0])


class Node:
    def __init__(self, order: str) -> None:
        self.order = order
        self.pid = 0
        _, release, disk = order.split()
        if release in ("old", "new"):
            program = f"/opt/{release}/keelson"
            flags = [f"--data-dir=/srv/keelson/{disk}", *(["--bootstrap"] if disk == FIRST_DISK else [])]
            self.pid = os.posix_spawn(program, [program, *sys.argv[1:], *flags], os.environ)

    def stop(self, how: signal.Signals) -> int:
        if not self.pid:
            return 0
        os.kill(self.pid, how)
        return os.waitpid(self.pid, 0)[1]

    def exit_if_ended(self) -> None:
        if self.pid:
            ended, status = os.waitpid(self.pid, os.WNOHANG)
            if ended:
                exit_like(status)


def exit_like(status: int) -> None:
    code = os.waitstatus_to_exitcode(status)
    os._exit(code if code >= 0 else 128 - code)


def obey(connection: socket.socket, node: Node) -> Node:
    """Returns the node that runs afterwards. The operator repeats an order that gets no reply."""
    try:
        with connection.makefile() as lines:
            line = lines.readline()
        order = line.strip()
        # The network may deliver an order long after its repetition.
        if not line.endswith("\n") or number_of(order) < number_of(stored_order()):
            return node
        store(order)
        if order != node.order:
            node.stop(signal.SIGKILL if order.split()[1] == "lost" else signal.SIGTERM)
            node = Node(order)
        connection.sendall(b"done\n")
    except OSError as error:
        print(f"agent: {error}", flush=True)
    return node


def main() -> None:
    signals, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(wakeup)
    for number in (signal.SIGTERM, signal.SIGCHLD):
        signal.signal(number, lambda *_: None)
    listener = socket.create_server(("", PORT))
    node = Node(stored_order())
    while True:
        ready = select.select([signals, listener.fileno()], [], [])[0]
        if signals in ready and signal.SIGTERM in os.read(signals, 100):
            exit_like(node.stop(signal.SIGTERM))
        node.exit_if_ended()
        if listener.fileno() in ready:
            with listener.accept()[0] as connection:
                connection.settimeout(0.5)
                node = obey(connection, node)


if __name__ == "__main__":
    main()
