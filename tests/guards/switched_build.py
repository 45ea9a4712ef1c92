"""Builds programs whose guards have switches. It compiles three libraries again, and takes the rest from a build."""

import json
import pathlib
import shlex
import shutil
import subprocess

from tests.guards.conditions import find_conditions, with_switches

ROOT = pathlib.Path(__file__).resolve().parents[2]
STATE_MACHINE = ["configuration.cc", "election.cc", "epoch.cc", "log.cc", "progress.cc", "quorum.h", "raft.cc",
                 "read_index.cc", "replication.cc", "snapshot.cc", "transfer.cc"]
LIBRARIES = ["raft", "probe", "recovery"]
PROGRAMS = ["keelson-sim", "raft_test", "probe_test", "recovery_test"]


def conditions_by_file():
    core = ROOT / "core"
    paths = [core / "raft" / name for name in STATE_MACHINE]
    paths += sorted(core.glob("probe/*.cc")) + sorted(core.glob("recovery/*.cc"))
    return {path: list(find_conditions(path.relative_to(core), path.read_text())) for path in paths}


def write_sources(folder):
    """Returns the names of the conditions, in the order of their numbers."""
    names = []
    for path, conditions in conditions_by_file().items():
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(with_switches(path.read_text(), enumerate(conditions, len(names))))
        names += [each.name for each in conditions]
    return names


def compile_library(library, build, folder):
    """The copies come first in the include path, so they hide their originals."""
    unit = folder / f"{library}.cc"
    sources = [ROOT / "tests/guards/switch.h", *sorted((ROOT / "core" / library).glob("*.cc"))]
    unit.write_text("".join(f"#include <{path.relative_to(ROOT)}>\n" for path in sources))
    commands = (each["command"] for each in json.loads((build / "compile_commands.json").read_text()))
    compiler, *flags = shlex.split(next(each for each in commands if f"/keelson_{library}.dir/" in each))
    flags = [flag for flag in flags[:flags.index("-o")] if not flag.startswith(("-W", "--param"))]
    cache = ["ccache"] if shutil.which("ccache") else []
    subprocess.run([*cache, compiler, f"-I{folder}", *flags, "-O1", "-g0", "-c", unit, "-o", unit.with_suffix(".o")],
                   cwd=build, check=True)
    subprocess.run(["ar", "rcs", folder / f"lib{library}.a", unit.with_suffix(".o")], check=True)


def link(program, build, folder):
    command = subprocess.check_output(["ninja", "-t", "commands", "-s", f"bin/{program}"], cwd=build, text=True)
    for library in LIBRARIES:
        command = command.replace(f"core/{library}/libkeelson_{library}.a", f"{folder.name}/lib{library}.a")
    assert f"-o bin/{program} " in command
    command = command.replace(f"-o bin/{program} ", f"-Wl,--strip-debug -o {folder.name}/{program} ")
    subprocess.run(command, shell=True, cwd=build, check=True)


def build_programs(build, folder):
    """`folder` is directly inside `build`. Returns the names of the conditions."""
    names = write_sources(folder)
    for library in LIBRARIES:
        print(f"compiling core/{library}", flush=True)
        compile_library(library, build, folder)
    for program in PROGRAMS:
        link(program, build, folder)
    return names
