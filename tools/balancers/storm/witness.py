"""witness.py PEER,PEER COMMAND...: runs a node, and tells the clients ten times a second how its machine is.

The witness shares the node's faults but asks the node nothing. So the clients know of each fault without trusting it.
"""

import os
import signal
import socket
import sys
import threading
import time

PORT = 7100
EVERY_S = 0.1
FOLDER = "/srv"


class Disk(threading.Thread):
    """Syncs a folder of the node's disk again and again."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.rounds_since_sync = 0

    def run(self) -> None:
        folder = os.open(FOLDER, os.O_RDONLY)
        while True:
            os.fsync(folder)
            self.rounds_since_sync = 0
            time.sleep(EVERY_S)


def main() -> int:
    node = os.spawnv(os.P_NOWAIT, sys.argv[2], sys.argv[2:])
    signal.signal(signal.SIGTERM, lambda *_: os.kill(node, signal.SIGTERM))
    receivers = [(socket.gethostbyname(name), PORT) for name in ("clients", *sys.argv[1].split(","))]
    link = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    link.bind(("", PORT))
    life = f"{socket.gethostname()} {os.urandom(4).hex()}"
    silent_rounds = 0
    disk = Disk()
    disk.start()
    while True:
        silent_rounds += 1
        disk.rounds_since_sync += 1
        try:
            while link.recv(100):
                silent_rounds = 0
        except BlockingIOError:
            pass
        has_ended, status = os.waitpid(node, os.WNOHANG)
        trouble = "alone" if silent_rounds > 2 else "hung" if disk.rounds_since_sync > 2 else "well"
        state = "ended" if has_ended else trouble
        for receiver in receivers:
            link.sendto(f"{life} {state}".encode(), receiver)
        if has_ended:
            return os.waitstatus_to_exitcode(status)
        time.sleep(EVERY_S)


if __name__ == "__main__":
    sys.exit(main())
