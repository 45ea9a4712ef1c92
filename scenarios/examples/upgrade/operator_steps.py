"""The operator, who works on the cluster while faults strike: operator_steps.py upgrade|recover

The fault phase ends when the operator is done. A step that cannot be finished, even without faults, fails the seed.
So a seed that holds has taken every step. Each step is also counted, as an assertion that names its releases.
"""

import json
import os
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable

AGENT_PORT = 7100
S3_PORT = 9000
# A step is tried for this many seconds under faults, and then for this many without.
UNDER_FAULTS = 8
WITHOUT_FAULTS = 30
TERMS_OF_AN_EPOCH = 10**12


def count(message: str, happened: bool = True) -> None:
    """A gate is vacuous if it has a message that happened in no seed."""
    assertion = {"assert_type": "sometimes", "message": message, "condition": happened}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a", encoding="utf-8") as output:
        print(json.dumps({"antithesis_assert": assertion}), file=output)


def stop_faults(seconds: int) -> None:
    subprocess.run([os.environ["ANTITHESIS_STOP_FAULTS"], str(seconds)], check=True)


def insist(step: str, attempt: Callable[[], bool]) -> None:
    print(step, flush=True)

    def succeeds_within(seconds: int) -> bool:
        end = time.monotonic() + seconds
        while not attempt():
            if time.monotonic() > end:
                return False
            time.sleep(0.2)
        return True

    if succeeds_within(UNDER_FAULTS):
        return
    count("a step needed a break in the faults")
    # Each break is short, so that the next steps meet faults again.
    end = time.monotonic() + WITHOUT_FAULTS
    while time.monotonic() < end:
        stop_faults(5)
        if succeeds_within(1):
            return
    sys.exit(f"cannot {step}, even without faults")


def ask(machine: str, port: int, request: str, timeout: float) -> str:
    """Returns all that the machine says until it closes the connection, or nothing."""
    try:
        with socket.create_connection((machine, port), timeout) as connection:
            connection.sendall(request.encode())
            with connection.makefile(errors="replace") as reply:
                return reply.read()
    except OSError:
        return ""


def http(machine: str, method: str, path: str) -> str:
    head = f"{method} {path} HTTP/1.1\r\nHost: {machine}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    return ask(machine, S3_PORT, head, 1)


def keelsonctl(machine: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    admin = f"http://{socket.gethostbyname(machine)}:8080"
    done = subprocess.run(["/opt/new/keelsonctl", "--admin", admin, "--timeout", "3", *arguments],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(f"{machine}$ keelsonctl {' '.join(arguments)}\n{done.stdout}exit code {done.returncode}", flush=True)
    return done


def version_of(release: str) -> str:
    return subprocess.check_output([f"/opt/{release}/keelson", "--version"], text=True).split()[1]


class Cluster:
    def __init__(self, size: int) -> None:
        self.versions = {release: version_of(release) for release in ("old", "new")}
        self.machines = random.sample([f"n{number}" for number in range(1, size + 1)], size)
        self.releases = dict.fromkeys(self.machines, "old")
        self.disks = dict.fromkeys(self.machines, "first")
        self.orders = 0

    def version(self, machine: str) -> str:
        return self.versions[self.releases[machine]]

    def is_mixed(self) -> bool:
        return len({self.versions[release] for release in self.releases.values() if release in self.versions}) > 1

    def order(self, machine: str, release: str) -> None:
        self.orders += 1
        line = f"{self.orders} {release} {self.disks[machine]}\n"
        insist(f"make {machine} {release}", lambda: ask(machine, AGENT_PORT, line, 3) == "done\n")
        self.releases[machine] = release

    def write_at(self, machine: str) -> None:
        insist(f"write at {machine}", lambda: http(machine, "PUT", "/bucket/operator").startswith("HTTP/1.1 200"))

    def install(self, machine: str, release: str) -> None:
        before, was_mixed = self.version(machine), self.is_mixed()
        self.order(machine, release)
        self.write_at(machine)
        kind = "upgrade" if release == "new" else "rollback"
        others = sorted({self.version(other) for other in self.machines if other != machine})
        count(f"{kind} from {before} to {self.version(machine)}, beside {' and '.join(others)}")
        count(f"{kind} in a mixed cluster", was_mixed or self.is_mixed())


def upgrade() -> None:
    """Upgrades some or all of the nodes, takes some or all of those back, and then upgrades all."""
    cluster = Cluster(3)

    def install(machines: list[str], release: str) -> None:
        for machine in machines:
            cluster.install(machine, release)
            time.sleep(random.uniform(0, 1.5))  # Each mixture must last long enough to meet clients and faults.

    upgraded = cluster.machines[:random.randint(1, 3)]
    install(upgraded, "new")
    install(random.sample(upgraded, random.randint(1, len(upgraded))), "old")
    install([machine for machine in cluster.machines if cluster.releases[machine] == "old"], "new")


class Recovery:
    """Follows the runbook: reads the plan, and repeats the command that it names."""

    def __init__(self, machine: str, lost: list[str]) -> None:
        self.machine = machine
        self.lost = sorted(lost)
        self.command: list[str] = []
        self.founder = ""

    def attempt(self) -> bool:
        if not self.command:
            plan = keelsonctl(self.machine, "recover").stdout
            offer = re.search(r"^ +keelsonctl (recover --lost (\S+) .*)$", plan, re.M)
            founder = re.search(r"would continue from (\w+)", plan)
            # A fault may have silenced a survivor, and the operator knows that it is not lost.
            if not offer or not founder or sorted(offer[2].split(",")) != self.lost:
                return False
            self.command, self.founder = offer[1].split(), founder[1]
        done = keelsonctl(self.machine, *self.command)
        if done.returncode == 1 and "plan" in done.stdout:
            self.command = []
        if founder := re.search(r"continues on (\w+)", done.stdout):
            self.founder = founder[1]
        return done.returncode == 0


def leads_in_a_new_epoch(machine: str) -> bool:
    reply = http(machine, "GET", "/healthz/leader")
    term = re.match(r"HTTP/1.1 200.*X-Keelson-Term: (\d+)", reply, re.I | re.S)
    return term is not None and int(term[1]) > TERMS_OF_AN_EPOCH


def recover() -> None:
    """Loses two of four nodes, recovers from an old and a new survivor, and replaces the lost ones."""
    cluster = Cluster(4)
    survivors, lost = cluster.machines[:2], cluster.machines[2:]
    new, old = survivors
    for machine in [new, *lost[:random.randint(0, 2)]]:
        cluster.install(machine, "new")

    # One survivor misses the last writes, so they are lost if the recovery continues from the wrong one.
    behind, ahead = random.sample(survivors, 2)
    its_release = cluster.releases[behind]
    cluster.order(behind, "stopped")
    cluster.write_at(ahead)
    time.sleep(1)
    for machine in lost:
        cluster.order(machine, "lost")
    cluster.order(behind, its_release)

    recovery = Recovery(random.choice([new, new, old]), lost)
    insist(f"recover at {recovery.machine}", recovery.attempt)
    insist("find a leader of the new epoch", lambda: any(map(leads_in_a_new_epoch, survivors)))
    for machine in survivors:
        cluster.write_at(machine)
    count(f"recovery by {cluster.version(recovery.machine)}, from a replica of {cluster.version(recovery.founder)}")
    count("recovery in a mixed cluster", cluster.is_mixed())
    count("the new survivor continued from the old one's replica", (recovery.machine, recovery.founder) == (new, old))

    for machine in lost:
        cluster.disks[machine] = "second"
        cluster.order(machine, random.choice(["old", "new"]))
    for machine in lost:
        cluster.write_at(machine)


if __name__ == "__main__":
    {"upgrade": upgrade, "recover": recover}[sys.argv[1]]()
