"""The table of what may include what.

Each row names a room: a folder with its subfolders, apart from those that have a row of their own. A few rows name one
source file with its header. A room may include itself, and the rooms and files in its row.
"""

import os
import pathlib

BASE = ["core/base"]
RUNTIME = BASE + ["core/runtime"]
# What an adapter sees of the store.
STORE = ["core/date", "core/kv/store.h", "core/kv/full_disk.h", "core/kv/hlc.h", "core/kv/key_range.h",
         "core/kv/spread.h", "core/kv/begun_transfers.h"]
ADAPTER = RUNTIME + ["core/digest", "core/http", "core/access", "core/aws"] + STORE
CORE = RUNTIME + ["core/digest", "core/storage", "core/raft", "core/transport", "core/kv", "core/state",
                  "core/coordinator", "core/date", "core/http", "core/access", "core/aws", "core/probe", "core/s3",
                  "core/dynamodb", "core/sqs", "core/sns", "core/events", "core/placement", "core/recovery",
                  "core/repair", "core/node"]
STAGE = CORE + ["admin", "admin/backup", "sim"]
SHARED = ["sim", "scenarios/base", "scenarios/base/faults"]
ANY_SYSTEM = RUNTIME + SHARED + ["scenarios/base/checker"]
STORMS = STAGE + ANY_SYSTEM + ["scenarios/clients", "scenarios/node/cluster", "scenarios/node/model"]
# The tester of other people's programs knows nothing of the node.
TESTER = ANY_SYSTEM + ["scenarios/base/verdict", "scenarios/clients", "sim/tripwire", "sim/kernel", "sim/kernel/code",
                       "sim/kernel/files/root_folder.h", "sim/kernel/tracing/abilities.h", "core/aws_faults/fault.h"]
PROGRAMS = "scenarios/programs/"
PROTOCOL_BASE = [PROGRAMS + "description", PROGRAMS + "protocols/base"]
PROTOCOLS = [f"{PROGRAMS}protocols/{folder.name}"
             for folder in sorted((pathlib.Path(__file__).resolve().parents[2] / PROGRAMS / "protocols").iterdir())
             if folder.is_dir() and folder.name != "base"]
# The engine knows neither the node nor the simulated Linux.
FRONT = ANY_SYSTEM + ["scenarios/base/verdict", "sim/tripwire", "tools/common", "tools/show"]
ENGINE = ["tools/engine", *(f"tools/engine/{layer}" for layer in (
    "crashes specs workers reports reruns runs failures".split()))]
KERNEL = ["sim/kernel", *(f"sim/kernel/{layer}" for layer in (
    "tracing code core descriptors files network processes time calls instruments debugger start".split()))]
PRODUCT = "the product"  # This stands for all but tests and benchmarks.
ANYTHING = "anything"


def layers(rooms, others):
    """Each of the rooms may include those before it, and the others."""
    return {room: [*others, *rooms[:number]] for number, room in enumerate(rooms)}


def below(folder, *names):
    return [f"{folder}/{name}" for name in names]


MAY_INCLUDE = {
    "core/base": [],
    "core/digest": BASE,
    "core/runtime": BASE,
    "core/storage": RUNTIME + ["core/raft/types.h"],
    "core/raft": RUNTIME,
    "core/transport": RUNTIME + ["core/digest", "core/raft", "core/date"],
    "core/kv": RUNTIME + ["core/raft/types.h"],
    "core/date": RUNTIME + ["core/kv", "core/raft/types.h", "core/raft/quorum.h"],
    "core/state": RUNTIME + ["core/storage", "core/raft", "core/kv"],
    "core/coordinator": RUNTIME + ["core/raft", "core/kv", "core/date", "core/state"],
    "core/repair": ADAPTER + ["core/storage", "core/raft", "core/kv", "core/state", "core/coordinator",
                              "core/placement", "core/recovery", "core/s3", "core/dynamodb", "core/sqs", "core/sns"],
    "core/recovery": RUNTIME + ["core/raft", "core/kv", "core/state", "core/coordinator"],
    "core/placement": RUNTIME + ["core/raft", "core/kv", "core/state", "core/coordinator"],
    "core/http": RUNTIME + ["core/date/dates.h"],
    "core/access": RUNTIME + ["core/digest", "core/http", "core/aws"] + STORE,
    "core/aws": RUNTIME + ["core/digest", "core/http", "core/kv/accepted_loss.h", "core/kv/lost_value.h"] + STORE,
    "core/probe": RUNTIME + ["core/http", "core/kv/store.h"],
    "core/s3": ADAPTER,
    "core/dynamodb": ADAPTER,
    "core/sqs": ADAPTER,
    "core/sns": ADAPTER + ["core/sqs"],
    "core/events": ADAPTER + ["core/s3", "core/sqs", "core/sns"],
    "core/node": CORE,
    # The node may not include this folder, so `keelson serve` cannot reach it.
    "core/aws_faults": ADAPTER + ["core/s3", "core/dynamodb", "core/sqs", "core/sns"],
    "admin": CORE + ["admin/backup"],
    "admin/backup": CORE,
    "sim": RUNTIME,
    "sim/explore": BASE,
    "sim/posix": RUNTIME + ["sim", "sim/tripwire"],
    **layers(KERNEL, RUNTIME + ["sim", "sim/tripwire", "sim/kernel/vdso", "sim/kernel/sdk"]),
    "sim/kernel/agents": [],
    "sim/kernel/sdk": [],
    "sim/kernel/vdso": [],
    "sim/tripwire": RUNTIME,
    "net": RUNTIME,
    "net/recorder": RUNTIME + ["net/signals_held.h"],
    "net/tls": RUNTIME,

    "scenarios/base": RUNTIME + ["sim"],
    "scenarios/base/checker": BASE,
    "scenarios/base/verdict": RUNTIME + ["sim", "scenarios/base"],
    "scenarios/base/faults": RUNTIME + ["sim", "scenarios/base"],
    "scenarios/base/property": RUNTIME + SHARED,
    "scenarios/clients": RUNTIME + ["sim", "scenarios/base", "core/http", "core/digest"],

    "scenarios/node/explore": RUNTIME + ["core/raft", "sim/explore"],
    "scenarios/node/walk": RUNTIME + ["core/raft", "sim", "scenarios/base", "scenarios/node/explore"],
    "scenarios/node/cluster": STAGE + ["scenarios/base", "sim/tripwire", "scenarios/node/walk/raft_narration.h",
                                       "scenarios/clients/signing_keys.h"],
    "scenarios/node/model": STAGE + ["scenarios/base", "scenarios/node/cluster"],
    **layers(below("scenarios/node", "clients", "oracles", "workloads", "routines"), STORMS),
    **layers(below("scenarios/node", "tours", "requests"), STORMS + below("scenarios/node", "clients", "workloads")),
    "scenarios/node/storms": STORMS + ["scenarios/base/property/fault_plans.h"] + below(
        "scenarios/node", "clients", "oracles", "workloads", "routines", "tours", "walk", "requests"),

    **layers(PROTOCOL_BASE, TESTER),
    **{room: TESTER + PROTOCOL_BASE + ["core/digest", "core/http", PROGRAMS + "protocols/http"] for room in PROTOCOLS},
    PROGRAMS + "protocols": TESTER + PROTOCOL_BASE + PROTOCOLS,
    PROGRAMS + "run/deployment": TESTER + [PROGRAMS + "description"],
    **layers([PROGRAMS + room for room in "run/harness run/clients run command readers/toml readers".split()],
             TESTER + PROTOCOL_BASE + [PROGRAMS + room for room in ("protocols", "protocols/http", "run/deployment")]),
    PROGRAMS + "readers/images": RUNTIME + ["core/digest/checksums.h", "sim/kernel/file_tree.h"],
    PROGRAMS + "readers/compose": TESTER + [PROGRAMS + room for room in (
        "description", "run/deployment", "readers/toml", "readers/images")],

    "scenarios/aws": CORE + SHARED + ["core/aws_faults", "net/tls", "sim/tripwire"],
    "scenarios/aws/extension": TESTER + ["core/aws", "core/http", "scenarios/aws", PROGRAMS + "description",
                                         PROGRAMS + "run/deployment"],
    # The referee shares no code with the faults that it checks.
    "scenarios/aws/referee": RUNTIME + ["core/digest", "core/http", "sim", "scenarios/base",
                                        "scenarios/aws/simulated_aws.h"],
    "scenarios/aws/promises": STORMS + ["core/aws_faults", "scenarios/aws", "scenarios/node/oracles",
                                        "scenarios/node/workloads"],
    "scenarios/applications": STORMS + ["core/aws_faults", "net/tls", "sim/tripwire", "scenarios/aws",
                                        "scenarios/node/clients", "scenarios/node/storms"],
    # Examples include only their own files and <keelson/...>.
    **dict.fromkeys(["scenarios/examples", "tools/simulate/tutorial", "tools/gtest/tutorial"], ["tools/include"]),

    "tools/common": RUNTIME,
    "tools/show": ANY_SYSTEM,
    **layers(ENGINE, FRONT),
    **layers(["tools/simulate", *below("tools/simulate", "gate", "commands", "program")], FRONT + ENGINE),
    # With KEELSON_TEST_COMMANDS, a test program has the subcommands too.
    "tools/gtest": FRONT + ENGINE + ["scenarios/base/property", "tools/simulate/command.h"],
    **dict.fromkeys(below("tools", "include", "tester", "server", "ctl", "load", "check", "training"), [PRODUCT]),
    "bench": [PRODUCT],
    "tests": [ANYTHING],
}
# Users include this header by its path, so it lies apart from its room.
ROOM_OF_FILE = {PROGRAMS + "protocols/http/http_client.h": "scenarios/clients"}


def room_of(path):
    """Returns the nearest row for a file, or its folder if there is none."""
    room = ROOM_OF_FILE.get(path) or os.path.splitext(path)[0]
    while room and room not in MAY_INCLUDE:
        room = os.path.dirname(room)
    return room or os.path.dirname(path)


def may_include(room, target):
    allowed = MAY_INCLUDE[room]
    return (room_of(target) in (room, *allowed) or target in allowed or ANYTHING in allowed
            or (PRODUCT in allowed and not target.startswith(("tests/", "bench/"))))
