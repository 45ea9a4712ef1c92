"""witness.py PEER,PEER COMMAND...: runs a node, and tells the clients ten times a second how its machine is.

The witness shares the node's faults but asks the node nothing. So the clients know of each fault without trusting it.
"""

import os
import signal
import socket
import sys
import time

PORT = 7100
EVERY_S = 0.1


def main() -> int:
    node = os.spawnv(os.P_NOWAIT, sys.argv[2], sys.argv[2:])
    signal.signal(signal.SIGTERM, lambda *_: os.kill(node, signal.SIGTERM))
    receivers = [(socket.gethostbyname(name), PORT) for name in ("clients", *sys.argv[1].split(","))]
    link = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    link.bind(("", PORT))
    life = f"{socket.gethostname()} {os.urandom(4).hex()}"
    silent_rounds = 0
    while True:
        silent_rounds += 1
        try:
            while link.recv(100):
                silent_rounds = 0
        except BlockingIOError:
            pass
        has_ended, status = os.waitpid(node, os.WNOHANG)
        state = "ended" if has_ended else "alone" if silent_rounds > 2 else "well"
        for receiver in receivers:
            link.sendto(f"{life} {state}".encode(), receiver)
        if has_ended:
            return os.waitstatus_to_exitcode(status)
        time.sleep(EVERY_S)


if __name__ == "__main__":
    sys.exit(main())
