"""Builds programs whose guards have switches. It compiles a few libraries again, and takes the rest from a build."""

import json
import pathlib
import re
import shlex
import shutil
import subprocess

from tests.guards.conditions import find_conditions, find_syncs, with_switches

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
STATE_MACHINE = ["configuration.cc", "early_election.cc", "election.cc", "epoch.cc", "log.cc", "progress.cc",
                 "quorum.h", "raft.cc", "read_index.cc", "replication.cc", "snapshot.cc", "transfer.cc",
                 "leader_wait.cc", "leader_wait.h", "quorum_rounds.cc", "quorum_rounds.h"]


def conditions_by_file():
    core = ROOT / "core"
    paths = [core / "raft" / name for name in STATE_MACHINE]
    paths += sorted(core.glob("probe/*.cc")) + sorted(core.glob("recovery/*.cc"))
    found = {path: list(find_conditions(path.relative_to(core), path.read_text())) for path in paths}
    for path in sorted(core.rglob("*.cc")):
        if syncs := list(find_syncs(path.relative_to(core), path.read_text())):
            found.setdefault(path, []).extend(syncs)
    return found


def write_sources(guards, folder):
    """Returns the names of the conditions, in the order of their numbers."""
    names = []
    for path, conditions in guards.items():
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(with_switches(path.read_text(), enumerate(conditions, len(names))))
        names += [each.name for each in conditions]
    return names


def commands_by_archive(build):
    """Returns the compile commands of each library, by the path of its archive in the build folder."""
    found = {}
    for each in json.loads((build / "compile_commands.json").read_text()):
        if match := re.search(r" -o (\S*)CMakeFiles/(keelson_\w+)\.dir/", each["command"]):
            found.setdefault(f"{match[1]}lib{match[2]}.a", []).append(each)
    return found


def archives_with(folders, build):
    """A unit may join the libraries of several folders."""
    return {archive: commands for archive, commands in commands_by_archive(build).items()
            if any(path.is_relative_to(folder) for each in commands for path in sources_of(each, build)
                   for folder in folders)}


def sources_of(command, build):
    source = pathlib.Path(command["file"])
    sources = re.findall(r'#include "(.*)"', source.read_text()) if source.is_relative_to(build) else [source]
    return [pathlib.Path(source.parent, path).resolve() for path in sources]


def compile_unit(command, sources, macros, unit):
    """The copies come first in the include path, so they hide their originals. They keep the product's speed."""
    unit.write_text("".join(f"#define {name} {json.dumps(value)}\n" for name, value in macros.items())
                    + "".join(f"#include <{path.relative_to(ROOT)}>\n" for path in [HERE / "switch.h", *sources]))
    compiler, *flags = shlex.split(command["command"])
    cache = ["env", "CCACHE_SLOPPINESS=pch_defines,time_macros", "ccache"] if shutil.which("ccache") else []
    subprocess.run([*cache, compiler, f"-I{unit.parent}", *flags[:flags.index("-o")], "-w", "-c", unit,
                    "-o", unit.with_suffix(".o")], cwd=command["directory"], check=True)
    return unit.with_suffix(".o")


def compile_library(archive, commands, macros, build, folder):
    copy = folder / pathlib.Path(archive).name
    objects = [compile_unit(each, sources_of(each, build), macros, folder / f"{copy.stem}_{number}.cc")
               for number, each in enumerate(commands)]
    subprocess.run(["ar", "rcs", copy, *objects], check=True)


def link(program, build, folder, flags=""):
    subprocess.run(["ninja", program], cwd=build, check=True)
    path = subprocess.check_output(["ninja", "-t", "query", program], cwd=build, text=True).split("phony")[1].split()[0]
    command = subprocess.check_output(["ninja", "-t", "commands", "-s", path], cwd=build, text=True)
    for archive in switched_archives(build, folder):
        command = command.replace(archive, f"{folder.name}/{pathlib.Path(archive).name}")
    assert f"-o {path} " in command
    command = command.replace(f"-o {path} ", f"{flags} -Wl,--strip-debug -o {folder.name}/{program} ")
    subprocess.run(command, shell=True, cwd=build, check=True)


def switched_archives(build, folder):
    return archives_with([ROOT / "core" / path.name for path in (folder / "core").iterdir()], build)


def link_gate(macros, build, folder):
    symbols = subprocess.check_output(["nm", build / "bin/keelson-gate"], text=True)
    symbol = re.search(r" T (_ZN7keelson9scenarios12run_scenario\w+)", symbols)[1]
    commands, = archives_with([ROOT / "scenarios/base/faults"], build).values()
    counter = compile_unit(commands[0], [HERE / "seed_hits.cc"],
                           {**macros, "KEELSON_RUN_SYMBOL": symbol}, folder / "seed_hits.cc")
    link("keelson-gate", build, folder, f"{folder.name}/{counter.name} -Wl,--wrap={symbol}")


def build_gate(guards, build, folder):
    """`folder` is directly inside `build`. Returns the names of the conditions. Other programs need only link()."""
    subprocess.run(["ninja", "keelson-gate"], cwd=build, check=True)
    shutil.rmtree(folder, ignore_errors=True)
    names = write_sources(guards, folder)
    macros = {"KEELSON_GUARDS": len(names)}
    for archive, commands in switched_archives(build, folder).items():
        print(f"compiling {archive}", flush=True)
        compile_library(archive, commands, macros, build, folder)
    link_gate(macros, build, folder)
    return names
