#!/usr/bin/python3 -S
"""A last command: the service has every number in /acknowledged. It reports through the SDKs' file."""
import json
import os
import socket
import time


def stored():
    while True:
        try:
            with socket.create_connection(("n1", 7000), timeout=1) as server:
                server.sendall(b"read\n")
                return server.makefile().readline().split()
        except OSError:
            time.sleep(0.2)


with open("/acknowledged", encoding="ascii") as file:
    lost = sorted(set(file.read().split()) - set(stored()))
with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "w", encoding="ascii") as output:
    json.dump({"antithesis_assert": {
        "assert_type": "always", "message": "no number is lost", "hit": True, "must_hit": True, "condition": not lost,
        "location": {"file": "verify.py", "begin_line": 21, "function": "main"}, "details": {"lost": lost}}}, output)
    output.write("\n")
