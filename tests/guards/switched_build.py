"""Builds programs whose guards have switches. It compiles a few libraries again, and takes the rest from a build."""

import json
import pathlib
import re
import shlex
import shutil
import subprocess

from tests.guards.conditions import find_conditions, find_syncs, with_switches
from tests.guards.trials import TESTS

ROOT = pathlib.Path(__file__).resolve().parents[2]
STATE_MACHINE = ["configuration.cc", "early_election.cc", "election.cc", "epoch.cc", "log.cc", "progress.cc",
                 "quorum.h", "raft.cc", "read_index.cc", "replication.cc", "snapshot.cc", "transfer.cc",
                 "leader_wait.cc", "leader_wait.h", "quorum_rounds.cc", "quorum_rounds.h"]
PROGRAMS = ["keelson-gate", "keelson-sim", *TESTS]


def conditions_by_file():
    core = ROOT / "core"
    paths = [core / "raft" / name for name in STATE_MACHINE]
    paths += sorted(core.glob("probe/*.cc")) + sorted(core.glob("recovery/*.cc"))
    found = {path: list(find_conditions(path.relative_to(core), path.read_text())) for path in paths}
    for path in sorted(core.rglob("*.cc")):
        if syncs := list(find_syncs(path.relative_to(core), path.read_text())):
            found.setdefault(path, []).extend(syncs)
    return found


def write_sources(folder):
    """Returns the names of the conditions, in the order of their numbers."""
    names = []
    for path, conditions in conditions_by_file().items():
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(with_switches(path.read_text(), enumerate(conditions, len(names))))
        names += [each.name for each in conditions]
    return names


def compile_unit(command, unit, build):
    """The copies come first in the include path, so they hide their originals."""
    source = pathlib.Path(command["file"])
    sources = re.findall(r'#include "(.*)"', source.read_text()) if source.is_relative_to(build) else [source]
    unit.write_text("".join(f"#include <{pathlib.Path(source.parent, path).resolve().relative_to(ROOT)}>\n"
                            for path in [ROOT / "tests/guards/switch.h", *sources]))
    compiler, *flags = shlex.split(command["command"])
    flags = [flag for flag in flags[:flags.index("-o")] if flag.startswith(("-D", "-I", "-std"))]
    cache = ["ccache"] if shutil.which("ccache") else []
    subprocess.run([*cache, compiler, f"-I{unit.parent}", *flags, "-O1", "-g0", "-c", unit,
                    "-o", unit.with_suffix(".o")], cwd=build, check=True)
    return unit.with_suffix(".o")


def compile_library(library, build, folder):
    commands = [each for each in json.loads((build / "compile_commands.json").read_text())
                if re.search(rf" -o \S*/keelson_{library}\.dir/", each["command"])]
    objects = [compile_unit(each, folder / f"{library}_{number}.cc", build) for number, each in enumerate(commands)]
    (folder / f"lib{library}.a").unlink(missing_ok=True)
    subprocess.run(["ar", "rcs", folder / f"lib{library}.a", *objects], check=True)


def link(program, libraries, build, folder):
    command = subprocess.check_output(["ninja", "-t", "commands", "-s", f"bin/{program}"], cwd=build, text=True)
    for library in libraries:
        command = command.replace(f"core/{library}/libkeelson_{library}.a", f"{folder.name}/lib{library}.a")
    assert f"-o bin/{program} " in command
    command = command.replace(f"-o bin/{program} ", f"-Wl,--strip-debug -o {folder.name}/{program} ")
    subprocess.run(command, shell=True, cwd=build, check=True)


def build_programs(build, folder):
    """`folder` is directly inside `build`. Returns the names of the conditions."""
    names = write_sources(folder)
    libraries = sorted({path.parent.name for path in conditions_by_file()})
    for library in libraries:
        print(f"compiling core/{library}", flush=True)
        compile_library(library, build, folder)
    for program in PROGRAMS:
        link(program, libraries, build, folder)
    return names
