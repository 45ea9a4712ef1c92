"""dynalite, another DynamoDB server, to compare Keelson with: one process on loopback that has its items in memory
and takes any signature. It is a Node.js package, installed by `tools/setup --bench` into build/peers."""

import os

from tests.real.s3.s3_peers import FOLDER, HOST, HOW_TO_INSTALL, NODE
from tests.support.processes import free_ports

__all__ = ["HOW_TO_INSTALL", "Dynalite", "is_installed"]

PACKAGE = os.path.join(FOLDER, "dynalite")
# Tables and indexes are there at once, as nobody measures how long it pretends to need for them.
SCRIPT = """
const dynalite = require(process.argv[1]);
dynalite({createTableMs: 0, deleteTableMs: 0, updateTableMs: 0}).listen(Number(process.argv[2]), "%s");
""" % HOST


def is_installed():
    return NODE is not None and os.path.isdir(PACKAGE)


class Dynalite:
    def __init__(self, children):
        port = free_ports(HOST, 1)[0]
        self.address = f"{HOST}:{port}"
        self.process = children.start_server("dynalite", [NODE, "-e", SCRIPT, PACKAGE, str(port)], self.address)
