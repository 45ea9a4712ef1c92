"""A machine has the files and directories of its scenario, whatever its root has at their paths."""

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, shell, simulator  # noqa: F401

CRASHES = '[storm]\nlength = "10s"\nfaults = ["crash"]\n'

# Each function puts something in the way, at /a of the root.
OBSTACLES = {
    "nothing": lambda path: None,
    "file": lambda path: path.write_text("root"),
    "directory": lambda path: (path / "b/c/d").mkdir(parents=True),
    "link to a file": lambda path: path.symlink_to("/etc/passwd"),
    "link to itself": lambda path: path.symlink_to("a"),
    "dangling link": lambda path: path.symlink_to("/absent"),
    "long dangling link": lambda path: path.symlink_to("/absent/x/y"),
    "dangling link into memory": lambda path: path.symlink_to("/run/absent"),
    "dangling link into proc": lambda path: path.symlink_to("/proc/absent"),
}

# These are the keys of a machine, and a script that succeeds if they have had their effect.
WANTED = {
    "file": ('files = { "/a" = "mine" }', 'test "$(cat /a)" = mine'),
    "file below": ('files = { "/a/b/c" = { text = "mine", mode = "0644" } }', 'test "$(cat /a/b/c)" = mine'),
    "copy": ('files = { "/a" = { from = "source" } }', 'test "$(cat /a/b)" = mine && test -d /a/empty'),
    "empty copy": ('files = { "/a" = { from = "source/empty" } }', "test -d /a"),
    "data": ('data = "/a/b"', "mkdir -p /a/b && : >/a/b/new"),
    "working directory": ('working_directory = "/a/b"\nprepare = ["/bin/true"]', "test . -ef /a/b && : >new"),
}


def machine(keys, script="true"):
    program = shell(f"if {script}; then echo right; else echo wrong; fi; exec sleep 1000")
    return f'[[machine]]\nname = "n1"\nroot = "root"\n{keys}\n{program}'


@pytest.fixture(name="root")
def root_folder(sim):
    (sim.folder / "source/empty").mkdir(parents=True)
    (sim.folder / "source/b").write_text("mine")
    (sim.folder / "root").mkdir()
    return sim.folder / "root"


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_the_scenario_wins_over_the_root_also_after_a_power_loss(sim, root, obstacle):
    OBSTACLES[obstacle](root / "a")
    for wanted, (keys, script) in WANTED.items():
        trace = sim.trace_where(machine(keys, script) + IDLE_CLIENT + CRASHES, lambda it: len(it.printed("n1")) > 1)
        assert set(trace.printed("n1")) == {"right"}, wanted


def test_a_file_replaces_a_directory_that_prepare_has_made(sim, root):
    keys = 'files = { "/a" = "mine" }\nprepare = ["/bin/mkdir", "-p", "/a/b/c"]'
    assert sim.trace(machine(keys, 'test "$(cat /a)" = mine') + IDLE_CLIENT + NO_STORM).printed("n1") == ["right"]


def test_a_restart_keeps_what_the_program_has_put_in_the_place_of_its_files(sim, root):
    script = 'if test -d /a; then echo first; rm -r /a; echo own >/a; sync; fi; test "$(cat /a)" = own'
    text = machine('files = { "/a/b" = "" }\ndata = "/a"', script) + IDLE_CLIENT + CRASHES
    trace = sim.trace_where(text, lambda it: it.printed("n1").count("right") > 1)
    assert trace.printed("n1").count("first") == 1 and "wrong" not in trace.printed("n1")


def test_two_paths_may_give_one_file_the_same_text(sim, root):
    (root / "a").symlink_to("/etc")
    sim.passes(machine('files = { "/a/x" = "same", "/etc/x" = "same" }') + IDLE_CLIENT + NO_STORM)


@pytest.mark.parametrize("path", ["/proc", "/proc/sys/vm/x", "/sys/x", "/dev/pts/x", "/dev", "/dev/shm", "/run"])
def test_a_path_of_the_kernel_is_refused_with_its_line(sim, root, path):
    done = sim.run(machine(f'files = {{ "{path}" = "" }}') + IDLE_CLIENT)
    assert done.returncode == 2
    assert f"line 4: 'files' has '{path}', where the kernel mounts" in done.stderr


@pytest.mark.parametrize("target, files, message", [
    ("/proc", '"/a/x" = ""', "/a/x cannot be created: only the kernel creates files there"),
    ("/sys", '"/a/x/y" = ""', "/a/x/y cannot be created: only the kernel creates files there"),
    ("/dev", '"/a/shm" = ""', "/a/shm cannot be created: a file system is mounted there or below"),
    ("/etc", '"/a/x" = "1", "/etc/x" = "2"', "/a/x cannot be created: another of the files replaces it"),
    ("/etc", '"/a/x/y" = "", "/etc/x" = ""', "/a/x/y cannot be created: another of the files replaces it"),
    ("/etc", '"/a/x" = "", "/etc/x/y" = ""', "/a/x cannot be created: another of the files replaces it"),
])
def test_no_program_starts_if_a_link_makes_a_file_impossible(sim, root, target, files, message):
    (root / "a").symlink_to(target)
    assert sim.failure(machine(f"files = {{ {files} }}") + IDLE_CLIENT)["message"].startswith(f"n1: {message}")
