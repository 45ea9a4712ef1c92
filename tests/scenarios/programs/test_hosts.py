"""A seed means one run on every host, and nothing outlives keelson-sim."""

import json
import os
import pathlib
import signal
import subprocess
import time

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, simulator  # noqa: F401
from tests.support import ROOT, commands
from tests.support.campaign import sized

HERE = pathlib.Path(__file__).parent
IDLE_MACHINE = '[[machine]]\nname = "n1"\nprogram = "/bin/sleep"\narguments = ["infinity"]\n'


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hosts")
    for name in ("faults_in_handler", "host_facts", "refused_calls", "with_random_addresses"):
        commands.run("cc", "-pthread", "-o", folder / name, HERE / f"{name}.c")
    commands.run("cc", "-o", folder / "without", pathlib.Path(ROOT, "tests", "support", "without.c"))
    (folder / "my.toml").write_text(
        f'{IDLE_MACHINE}[[client]]\nname = "c"\nprogram = "{folder}/host_facts"\nevery = "1m"\n{NO_STORM}')
    return folder


def run_on(host, sim, built):
    done = commands.run(*host, sim.program, "run", built / "my.toml", "--json", "--jobs", "1", cwd=sim.folder)
    return json.loads(done.stdout)["digest"], done.stderr


@pytest.mark.parametrize("host", ["random addresses", "small stack", "large stack", "first core", "last core",
                                  "soft limits"])
def test_the_host_does_not_change_a_run(sim, built, host):
    cores = sorted(os.sched_getaffinity(0))
    prefix = {"random addresses": [built / "with_random_addresses"],
              "small stack": ["prlimit", "--stack=4194304:4194304"],
              "large stack": ["sh", "-c", 'ulimit -s "$(ulimit -Hs)" && exec "$@"', "sh"],
              "soft limits": ["prlimit", "--nofile=256:", "--as=8000000000:", "--data=4000000000:"],
              "first core": ["taskset", "-c", str(cores[0])],
              "last core": ["taskset", "-c", str(cores[-1])]}[host]
    assert run_on(prefix, sim, built) == (run_on([], sim, built)[0], "")


# The constant has the two bytes of cpuid in it.
ASKS_FOR_CORE = r"""
#include <cpuid.h>
#include <stdio.h>
int main(void) {
  unsigned a, b, c, d;
  __cpuid(1, a, b, c, d);
  printf("core %u, constant %x\n", b >> 24, 0x11a20f22);
}
"""


@pytest.mark.parametrize("flags", ["-O0", "-O2 -s", "-O2 -static"])
def test_cpuid_is_replaced_where_it_cannot_be_trapped(sim, built, flags):
    (sim.folder / "core.c").write_text(ASKS_FOR_CORE)
    commands.run("cc", *flags.split(), "-o", "core", "core.c", cwd=sim.folder)
    for core in sorted(os.sched_getaffinity(0))[-2:]:
        done = commands.run("taskset", "-c", str(core), built / "without", "cpuid", sim.program, "logs", "--seed", "1",
                            "--", "./core", cwd=sim.folder)
        assert "core 0, constant 11a20f22\n" in done.stdout


@pytest.mark.parametrize("lacks", ["cpuid,rdtsc,listener", *sized([], ["cpuid", "rdtsc", "listener"])])
def test_only_the_doctor_names_what_a_host_lacks_while_runs_repeat(sim, built, lacks):
    (sim.folder / "my.toml").write_text(BUSY_SYSTEM % "300ms")
    program = [built / "without", lacks, sim.program]
    assert commands.run(*program, "run", "my.toml", "--twice", cwd=sim.folder).stderr == ""
    said = commands.run(*program, "doctor").stdout
    assert all(f"optional  trapping {each}" in said for each in lacks.split(",") if each != "listener")


# Code that is made at run time reads the processor's clock: rdtsc, ret.
READS_CLOCK = """
import ctypes, mmap
code = mmap.mmap(-1, 4096, prot=7)
code.write(bytes([0x0f, 0x31, 0xc3]))
print(ctypes.CFUNCTYPE(ctypes.c_uint)(ctypes.addressof(ctypes.c_char.from_buffer(code)))())
"""


def test_a_run_that_does_not_repeat_names_what_the_host_lacks(sim, built):
    (sim.folder / "clock.py").write_text(READS_CLOCK)
    (sim.folder / "my.toml").write_text(
        f'{IDLE_MACHINE}[[client]]\nname = "c"\nprogram = "/usr/bin/python3"\n'
        f'arguments = ["{sim.folder}/clock.py"]\nevery = "1m"\n{NO_STORM}')
    done = commands.run(built / "without", "rdtsc", sim.program, "run", "my.toml", "--twice", cwd=sim.folder, expect=3)
    assert "trapping rdtsc: not possible on this computer" in done.stdout


@pytest.mark.parametrize("limit, code, setting", [("--nofile=256", 2, "-Hn"), ("--as=8000000000", 0, "-Hv")])
def test_a_hard_limit_that_is_in_the_way_is_named(sim, limit, code, setting):
    sim.passes(f'{IDLE_MACHINE}[[client]]\nname = "c"\nprogram = "/bin/true"\n{NO_STORM}')
    assert setting in commands.run("prlimit", limit, sim.program, "run", "my.toml", cwd=sim.folder, expect=code).stderr


# It makes calls that are answered, executed and interrupted, with more threads than may wait at a listener.
BUSY_SERVICE = """
import mmap, os, select, signal, threading, time
def doze():
    while True: time.sleep(0.05)
for _ in range(60): threading.Thread(target=doze, daemon=True).start()
signal.signal(signal.SIGALRM, lambda *_: os.write(1, b"alarm\\n"))
signal.setitimer(signal.ITIMER_REAL, 0.007, 0.007)
while True:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    select.select([], [], [], 0.01)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    with open("/bin/true", "rb") as file: mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ), mmap.mmap(-1, 1 << 20)
    os.waitpid(os.fork() or os._exit(0), 0)
    time.sleep(0.03)
"""
BUSY_SYSTEM = (f"[[machine]]\nname = 'n1'\nprogram = '/usr/bin/python3'\narguments = ['-c', '''{BUSY_SERVICE}''']\n"
               f'{IDLE_CLIENT}[storm]\nlength = "%s"\nlongest_fault = "100ms"\n'
               'faults = ["preemption", "pause", "kill"]\n')


def test_the_simulator_answers_the_calls_that_the_host_refuses(sim, built):
    def output_under(*host):
        return commands.run(*host, sim.program, "logs", "--seed", "1", "--", built / "refused_calls", cwd=sim.folder)

    usual = output_under().stdout
    assert "425: -1 38" in usual and output_under(built / "without", "privileges").stdout == usual


def test_a_run_is_the_same_under_a_filter_of_the_host(sim, built):
    usual = sim.passes(BUSY_SYSTEM % "1s", "--seeds", "3")
    assert usual["evidence"]["faults"]["preemption"] > 0
    done = commands.run(built / "without", "listener,privileges", sim.program, "run", "my.toml", "--seeds", "3",
                        "--json", cwd=sim.folder)
    assert json.loads(done.stdout)["digest"] == usual["digest"]


def test_the_simulator_listens_for_calls(sim):
    (sim.folder / "my.toml").write_text(BUSY_SYSTEM % "10m")

    def has_listener(process):
        try:
            return any("seccomp notify" in os.readlink(path) for one in [process, *descendants(process)]
                       for path in pathlib.Path(f"/proc/{one}/fd").iterdir())
        except OSError:
            return False

    if "Seccomp:\t0" not in pathlib.Path("/proc/self/status").read_text():
        pytest.skip("this host has a seccomp filter, so the simulator does without a listener")
    with subprocess.Popen([sim.program, "run", "my.toml"], cwd=sim.folder, stdout=subprocess.DEVNULL) as parent:
        try:
            wait_until(lambda: has_listener(parent.pid))
        finally:
            parent.kill()


def test_signals_of_the_terminal_change_no_run(sim):
    digest = sim.passes(BUSY_SYSTEM % "1s")["digest"]
    with subprocess.Popen([sim.program, "run", "my.toml", "--json"], cwd=sim.folder, stdout=subprocess.PIPE,
                          start_new_session=True) as parent:
        while parent.poll() is None:
            os.killpg(parent.pid, signal.SIGWINCH)
            time.sleep(0.002)
        assert json.load(parent.stdout)["digest"] == digest


@pytest.mark.parametrize("lacks", ["", "listener"])
def test_a_first_thread_that_the_real_kernel_kills_ends_its_process(sim, built, lacks):
    program = built / "faults_in_handler"
    assert subprocess.run([program], cwd=sim.folder).returncode == -signal.SIGSEGV
    (sim.folder / "my.toml").write_text(f'[[machine]]\nname = "n1"\nprogram = "{program}"\n{IDLE_CLIENT}{NO_STORM}')
    done = commands.run(built / "without", lacks, sim.program, "run", "my.toml", cwd=sim.folder, expect=1)
    assert "ended by SIGSEGV" in done.stdout


def descendants(process):
    children = [int(child) for path in pathlib.Path(f"/proc/{process}/task").glob("*/children")
                for child in path.read_text().split()]
    return children + [further for child in children for further in descendants(child)]


def is_running(process):
    try:
        return pathlib.Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return result


@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGKILL])
def test_no_process_outlives_the_simulator(sim, ending):
    (sim.folder / "my.toml").write_text(
        '[[machine]]\nname = "n1"\nprogram = "/usr/bin/python3"\n'
        'arguments = ["-c", "import time\\nwhile True: time.sleep(0.001)"]\n'
        f'{IDLE_CLIENT}[storm]\nlength = "10m"\nfaults = []\n')
    with subprocess.Popen([sim.program, "run", "my.toml", "--seeds", "2", "--jobs", "1"], cwd=sim.folder,
                          stdout=subprocess.DEVNULL) as parent:
        def worker_and_program():
            try:
                found = descendants(parent.pid)
                return any("memfd:simulated" in os.readlink(f"/proc/{one}/exe") for one in found) and found
            except OSError:
                return None

        started = wait_until(worker_and_program)
        parent.send_signal(ending)
    wait_until(lambda: not any(map(is_running, started)))
