"""What the programs of this folder share: options, Keelson and its peers, asking them with `keelson-bench`, and tables.

It also lets the modules of tests be found.
"""

import argparse
import json
import os
import platform
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Iterable

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
sys.path.insert(0, ROOT)

from tests.support.clients import CREDENTIALS  # noqa: E402
from tests.support.cluster import Cluster  # noqa: E402
from tests.support.http_client import request  # noqa: E402
from tests.support.processes import Children, free_ports, wait_until  # noqa: E402

Row = dict[str, Any]
Outcome = Row | str  # The figures, or why there are none.
Load = tuple[Any, ...]
Results = dict[Load, dict[str, Outcome]]  # By system.
PROGRAMS = os.path.join(ROOT, "build-production", "bin")  # The quick build optimises only a part of the node.
HOST = "127.0.0.1"


class CannotRun(Exception):
    pass


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


# --- a program ---


def names(text: str) -> list[str]:
    return text.split(",")


def numbers(text: str) -> list[int]:
    values = [int(part) for part in names(text)]
    if min(values) < 1:
        raise ValueError(text)
    return values


def parser_of(about: str | None, systems: Iterable[str]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=about, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=5, help="how long each load is measured")
    parser.add_argument("--warm-up", type=float, default=1, help="seconds before that")
    parser.add_argument("--systems", type=names, default=list(systems), help="by default " + ",".join(systems))
    parser.add_argument("--target", choices=["leader", "all"], default="leader", help="which of Keelson's nodes to ask")
    parser.add_argument("--bin", default=PROGRAMS, help="the folder of the programs (build-production/bin)")
    parser.add_argument("--dir", default=ROOT, help="where the data goes: name the disk that is meant")
    parser.add_argument("--json", metavar="FILE", help="write every figure there")
    return parser


def parse(parser: argparse.ArgumentParser) -> argparse.Namespace:
    options = parser.parse_args()
    known = parser.get_default("systems")
    for name in options.systems:
        if name not in known:
            parser.error(f"--systems: {name} is none of {', '.join(known)}")
    options.bin = os.path.abspath(options.bin)
    options.dir = tempfile.tempdir = os.path.abspath(options.dir)  # Where Children has its folder.
    try:
        os.makedirs(options.dir, exist_ok=True)
    except OSError as error:
        parser.error(f"--dir: {error}")
    return options


def leave_out(options: argparse.Namespace, is_installed: Callable[[str], bool]) -> None:
    """Of the systems that are compared, those that are not installed."""
    for name in [name for name in options.systems if name != "keelson" and not is_installed(name)]:
        say(f"{name} is not installed and left out: tools/setup --bench")
        options.systems.remove(name)


def run(options: argparse.Namespace, measure: Callable[[argparse.Namespace], tuple[Any, bool]],
        programs: Iterable[str] = ("keelson", "keelson-bench")) -> int:
    """The exit code. `measure` prints, and returns what --json is to say, and if all answers were as expected."""
    machine = {"cores": os.cpu_count(), "load_average": os.getloadavg()[0],
               "kernel": platform.release(), "machine": platform.machine()}
    if os.getloadavg()[0] > 0.5:
        say(f"load average {machine['load_average']:.2f}: others use this machine, and the figures show it")
    try:
        for program in programs:
            if not os.access(os.path.join(options.bin, program), os.X_OK):
                raise CannotRun(f"{options.bin} has no {program}: tools/production {' '.join(programs)}")
        results, is_good = measure(options)
    except (CannotRun, AssertionError, OSError, StopIteration) as error:
        say(f"{os.path.basename(sys.argv[0])}: {error}")
        return 1
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump({"machine": machine, "seconds": options.seconds, "clients": options.clients, "results": results},
                      file, indent=1)
            file.write("\n")
    return 0 if is_good else 1


# --- systems under load ---


def start_keelson(children: Any, options: argparse.Namespace, *arguments: str, **settings: Any) -> Any:
    cluster = Cluster(children, os.path.join(options.bin, "keelson"), name="bench", arguments=arguments, **settings)
    cluster.start()
    cluster.wait_settled()
    return cluster


def addresses(cluster: Any, listener: str) -> list[str]:
    return [node.addresses[listener] for node in cluster.nodes]


def with_keys(children: Any) -> list[str]:
    """Returns the flags with which a node demands signatures."""
    return ["--credentials", children.write("credentials.toml", CREDENTIALS)]


def add_user(node: Any) -> list[str]:
    """Makes a user whose policy allows the benchmarks' bucket and table, and returns its flags for keelson-bench."""
    def change(method: str, path: str, body: Row) -> Any:
        answer = node.request("admin", method, "/admin/api/v1/users" + path, body=json.dumps(body), timeout=60,
                              headers={"Content-Type": "application/json"})
        assert answer.status in (201, 204), f"{method} users{path}: {answer.status} {answer.body}"
        return answer.body

    change("POST", "", {"user_name": "bench"})
    change("PUT", "/bench/policies/bench", {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:CreateBucket", "s3:ListBucket", "s3:GetObject", "s3:PutObject"],
         "Resource": ["arn:aws:s3:::bench", "arn:aws:s3:::bench/*"]},
        {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "arn:aws:dynamodb:*:*:table/bench*"}]})
    key = json.loads(change("POST", "/bench/keys", {}))
    return ["--access-key", key["access_key"], "--secret-key", key["secret_key"]]


class Etcd:
    """Three processes at their default settings. Clients ask them at `addresses`."""

    def __init__(self, children: Any):
        given = [f"{HOST}:{port}" for port in free_ports(HOST, 6)]
        self.addresses = given[:3]
        self.processes: dict[str, Any] = {}  # The key is the address.
        self._children = children
        self._nodes = list(zip(("e1", "e2", "e3"), self.addresses, given[3:]))
        self.start()

    def start(self) -> None:
        """Starts the members that do not run, and waits for all."""
        cluster = ",".join(f"{name}=http://{peer}" for name, _, peer in self._nodes)
        for name, client, peer in self._nodes:
            if client in self.processes and self.processes[client].poll() is None:
                continue
            self.processes[client] = self._children.start("etcd-" + name, [
                "etcd", "--name", name, "--data-dir", os.path.join(self._children.folder, name),
                "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
                "--listen-peer-urls", f"http://{peer}", "--initial-advertise-peer-urls", f"http://{peer}",
                "--initial-cluster", cluster, "--initial-cluster-state", "new",
                "--initial-cluster-token", "keelson-bench", "--logger", "zap", "--log-level", "error"])
        wait_until("etcd is ready", self._is_ready, 30)

    def _is_ready(self) -> bool:
        assert all(process.poll() is None for process in self.processes.values()), "etcd ended at its start"
        return all(request(address, "GET", "/health").status == 200 for address in self.addresses)


def etcd_leader(endpoints: list[str]) -> tuple[str, int]:
    """Returns the member that says of itself that it leads, and its term."""
    for endpoint in endpoints:
        answer = request(endpoint, "POST", "/v3/maintenance/status", b"{}")
        assert answer.status == 200, f"etcd at {endpoint} has no status"
        status = json.loads(answer.body)
        if status.get("leader") == status["header"]["member_id"]:
            return endpoint, int(status["raftTerm"])
    raise CannotRun("etcd has no leader")


def ask(options: argparse.Namespace, endpoints: list[str], *arguments: str) -> Row:
    """The figures of one run of keelson-bench, to whose command line the arguments are added."""
    done = subprocess.run(
        [os.path.join(options.bin, "keelson-bench"), "--json", "--endpoints", ",".join(endpoints),
         "--seconds", str(options.seconds), "--warm-up", str(options.warm_up), "--timeout", "60", *arguments],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if not done.stdout:
        raise CannotRun(done.stderr.strip().removeprefix("keelson-bench: "))
    figures: Row = json.loads(done.stdout)
    if figures["unexpected"] or not figures["operations"]:
        raise CannotRun(f"answers: {figures['statuses'] or 'none'}")
    return figures


def attempt(name: str, load: Iterable[Any], *arguments: Any) -> Outcome:
    """Asks, and says what came of it."""
    try:
        found: Outcome = ask(*arguments)
    except CannotRun as error:
        found = str(error)
    rate = found if isinstance(found, str) else f"{found['operations_per_second']:,.1f} a second"
    say(f"  {', '.join(map(str, (name, *load)))}: {rate}")
    return found


def measure(options: argparse.Namespace, loads: dict[Load, list[str]],
            start: Callable[[str, Any, argparse.Namespace], tuple[list[str], list[str]]]) -> Results:
    """Each system by itself under each load, which is named by cells of the table and has arguments of keelson-bench.

    `start` returns whom to ask, and with which arguments besides.
    """
    results: Results = {load: {} for load in loads}
    for name in options.systems:
        with Children() as children:
            endpoints, more = start(name, children, options)
            for load, arguments in loads.items():
                results[load][name] = attempt(name, load, options, endpoints, *more, *arguments)
    return results


def processor_seconds(pid: int) -> float:
    """Returns the time of all threads of the process so far."""
    return time.clock_gettime(~pid << 3 | 2)  # Linux's clock_getcpuclockid(3) gives this id.


def resident(pids: list[int], field: str) -> list[int]:
    """Of each process, in MiB, what its status says under this name."""
    found = []
    for pid in pids:
        with open(f"/proc/{pid}/status", encoding="ascii") as status:
            kib = next(int(line.split()[1]) for line in status if line.startswith(field + ":"))
        found.append(round(kib / 1024))
    return found


def forget_peaks(pids: list[int]) -> None:
    for pid in pids:
        with open(f"/proc/{pid}/clear_refs", "w", encoding="ascii") as file:
            file.write("5")  # VmHWM begins anew: proc(5).


# --- tables, in Markdown ---


def row(*cells: Any) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def heading(*titles: str) -> str:
    return row(*titles) + "\n|" + "---|" * len(titles)


def latency(figures: Row, of: str = "latency_us") -> list[str]:
    """Of a half and of 99 % of the answers, in milliseconds."""
    return [f"{figures[of][part] / 1000:.2f}" if of in figures else "-" for part in ("p50", "p99")]


def ratio_of_rates(ours: Row, theirs: Row) -> str:
    return f"{ours['operations_per_second'] / theirs['operations_per_second']:.2f}"


def ratio_of_rounds(ours: Iterable[float], theirs: Iterable[float]) -> str:
    """Returns the median of the rounds' ratios, and their range."""
    ratios = [our / their for our, their in zip(ours, theirs)]
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if min(ratios) < max(ratios) else ""
    return f"{statistics.median(ratios):.2f}{spread}"


def compare(options: argparse.Namespace, titles: list[str], results: Results,
            latencies: tuple[tuple[str, str], ...] = (("", "latency_us"),),
            ratio: Callable[[Row, Row], str] = ratio_of_rates) -> tuple[list[Row], bool]:
    """Prints a row for each load: the figures of each system, and how many times the rate of each peer Keelson's is.

    Returns what `run` wants.
    """
    peers = [name for name in options.systems if name != "keelson" and "keelson" in options.systems]
    parts = [f"{prefix}{part} ms" for prefix, _ in latencies for part in ("p50", "p99")]
    print(heading(*titles, *(title for name in options.systems for title in (f"{name} ops/s", *parts)),
                  *(f"Keelson / {name}" for name in peers)))
    for load, found in results.items():
        cells, measured = list(load), {}
        for name in options.systems:
            figures = found[name]
            if isinstance(figures, str):
                cells += [figures] + ["-"] * len(parts)
                continue
            measured[name] = figures
            cells.append(f"{figures['operations_per_second']:,.0f}")
            cells += [cell for _, of in latencies for cell in latency(figures, of)]
        cells += [ratio(measured["keelson"], measured[name]) if "keelson" in measured and name in measured else "-"
                  for name in peers]
        print(row(*cells))
    return ([{**dict(zip(titles, load)), **found} for load, found in results.items()],
            not any(isinstance(found.get("keelson"), str) for found in results.values()))
