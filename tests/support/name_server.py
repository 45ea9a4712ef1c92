"""A DNS server for tests, on port 53 of the loopback interface. REQUIRES: a network namespace of the test's own."""

import socket
import struct
import threading

TYPE_A = 1
NO_SUCH_NAME = 3


class NameServer:
    """`addresses` maps each name to its IPv4 addresses, and may be changed at any time. So may `is_silent`."""

    def __init__(self):
        self.addresses = {}
        self.is_silent = False
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            query, client = self._socket.recvfrom(512)
            if not self.is_silent:
                self._socket.sendto(self._answer(query), client)

    def _answer(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        known = self.addresses.get(".".join(labels).lower())
        found = known if known and struct.unpack_from("!H", query, at + 1)[0] == TYPE_A else []
        head = query[:2] + struct.pack("!5H", 0x8180 | (0 if known else NO_SUCH_NAME), 1, len(found), 0, 0)
        records = [struct.pack("!3HIH", 0xC00C, TYPE_A, 1, 1, 4) + socket.inet_aton(each) for each in found]
        return head + query[12:at + 5] + b"".join(records)

    @staticmethod
    def prefix(children, options=""):
        """Returns the start of a command line whose program asks this server, and no other."""
        configuration = children.write("resolv.conf", f"nameserver 127.0.0.1\noptions {options}\n")
        return ["unshare", "--mount", "sh", "-c", f'mount --bind {configuration} /etc/resolv.conf && exec "$@"', "sh"]
