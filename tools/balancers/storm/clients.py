"""Clients that never retry, behind a balancer. The arguments name the limits of promises.Balancer that apply.

They run until the file /run/end exists. Then /run/verdict gets a line for each promise that was broken.
"""

import contextlib
import http.client
import itertools
import os
import re
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator

from . import promises, witness
from .promises import Fault, Request

NODE_PORT = 4566
PAUSE_S = 0.5
UPLOAD_PIECES = 6
DOWNLOAD_PIECES = 11
# This fits into the buffers of two connections, but not of one. So its end waits at the balancer after it was sent.
LARGE = bytes(range(256)) * 5000
POLL_S = 3
QUEUE = "/000000000000/queue"
CHECKED_MIN = 30  # A run fails if the promises apply to fewer requests.
OVERTIME_S = promises.RECOVERY_S + 10


class NotApplied(http.client.HTTPException):
    """A 503 of S3 or of the balancer says that a write has not acted, unless it calls the outcome unknown."""


class Watch:
    """Turns what the witnesses say, and when they are silent, into a list of faults."""
    SILENCE_S = 2.5 * witness.EVERY_S

    def __init__(self) -> None:
        self.faults: list[Fault] = []
        self.last: dict[str, tuple[float, str, str]] = {}  # The time, life and state of each node's latest message.
        self.since: dict[tuple[str, str], float] = {}  # By a node and the trouble that it reports.
        self.accepts: dict[tuple[str, float], bool] = {}  # By a node and the begin of its silence.

    def run(self) -> None:
        link = socket.socket(type=socket.SOCK_DGRAM)
        link.bind(("", witness.PORT))
        while True:
            node, life, state = link.recv(100).decode().split()
            now = time.monotonic()
            self.note(node, life, state, now)
            for other, (heard, _, _) in self.last.items():
                if now - heard > self.SILENCE_S and (other, heard) not in self.accepts:
                    self.accepts[other, heard] = False
                    threading.Thread(target=self.knock, args=(other, heard)).start()

    def knock(self, node: str, heard: float) -> None:
        """The kernel of a frozen machine still accepts connections."""
        with contextlib.suppress(OSError), socket.create_connection((node, NODE_PORT), 0.05):
            self.accepts[node, heard] = True

    def note(self, node: str, life: str, state: str, now: float) -> None:
        heard, last_life, last_state = self.last.get(node, (now, life, state))
        self.last[node] = now, life, state
        if life != last_life:
            self.faults.append(Fault(node, promises.DRAINED if last_state == "ended" else promises.DEAD, heard, now))
        if self.accepts.get((node, heard)) and last_state != "ended":
            self.faults.append(Fault(node, promises.FROZEN, heard, now))
        elif life == last_life and now - heard > self.SILENCE_S:
            self.faults.append(Fault(node, promises.UNREACHABLE, heard, now))
        for trouble, kind in (("alone", promises.ALONE), ("hung", promises.HUNG)):
            if state == trouble:
                self.since.setdefault((node, trouble), now - 3 * witness.EVERY_S)
            elif (node, trouble) in self.since:
                self.faults.append(Fault(node, kind, self.since.pop((node, trouble)), now))


def connect() -> http.client.HTTPConnection:
    return http.client.HTTPConnection("balancer", timeout=promises.WAIT_MAX_S + POLL_S + 1)


def response_of(link: http.client.HTTPConnection) -> http.client.HTTPResponse:
    response = link.getresponse()
    if response.status == 503 and response.getheader("x-keelson-outcome") != "unknown":
        raise NotApplied("status 503")
    if response.status != 200:
        raise http.client.HTTPException(f"status {response.status}")
    return response


def ask(method: str, path: str, body: bytes | Iterator[bytes] | None = None,
        headers: dict[str, str] | None = None) -> str:
    with contextlib.closing(connect()) as link:
        link.request(method, path, body, headers or {})
        return response_of(link).read().decode()


def count_checked(requests: list[Request], faults: list[Fault]) -> int:
    return sum(promises.has_majority(promises.faults_around(request, faults)) for request in requests)


class Clients:
    def __init__(self) -> None:
        self.requests: list[Request] = []
        self.numbers = itertools.count()
        self.acknowledged: set[str] = set()
        self.refused: set[str] = set()
        self.messages: set[tuple[str, str]] = set()  # The id and the body.
        self.kept: list[http.client.HTTPConnection] = []

    def read(self) -> None:
        link = self.kept.pop() if self.kept else connect()
        link.request("GET", "/data/note")
        if response_of(link).read() != b"note":
            raise http.client.HTTPException("wrong contents")
        self.kept.append(link)

    def write(self, body: bytes | Iterator[bytes] = b"value", headers: dict[str, str] | None = None) -> None:
        key = f"key-{next(self.numbers)}"
        try:
            ask("PUT", f"/data/{key}", body, headers)
        except NotApplied:
            self.refused.add(key)
            raise
        self.acknowledged.add(key)

    def upload(self) -> None:
        def pieces() -> Iterator[bytes]:
            for _ in range(UPLOAD_PIECES):
                time.sleep(PAUSE_S)
                yield bytes(17_000)
        self.write(pieces(), {"Content-Length": str(17_000 * UPLOAD_PIECES), "Expect": "100-continue"})

    def download(self) -> None:
        with contextlib.closing(connect()) as link:
            link.request("GET", "/data/large")
            response = response_of(link)
            body = b""
            for _ in range(DOWNLOAD_PIECES):
                time.sleep(PAUSE_S)
                body += response.read(30_000)
            if body + response.read() != LARGE:
                raise http.client.HTTPException("wrong contents")

    def send(self) -> None:
        """This write is a GET, which a balancer is most ready to repeat."""
        ask("GET", f"{QUEUE}?Action=SendMessage&MessageBody=message-{next(self.numbers)}")

    def poll(self, wait_s: int = POLL_S) -> bool:
        text = ask("GET", f"{QUEUE}?Action=ReceiveMessage&MaxNumberOfMessages=10&VisibilityTimeout=3600"
                          f"&WaitTimeSeconds={wait_s}")
        self.messages.update(zip(re.findall("<MessageId>(.*?)<", text), re.findall("<Body>(.*?)<", text)))
        return "<Body>" in text

    def record(self, work: Callable[[], object], own_s: float) -> None:
        begin, error = time.monotonic(), ""
        try:
            work()
        except (OSError, http.client.HTTPException) as failure:
            error = str(failure) or repr(failure)
        self.requests.append(Request(work.__name__, begin, time.monotonic(), own_s, error))

    def ticks(self, faults: list[Fault]) -> Iterator[None]:
        """If the storm has seldom left a majority, the clients go on after its end."""
        while not os.path.exists("/run/end"):
            yield
        end = time.monotonic() + OVERTIME_S
        yield from [None] * 2  # A witness reports a fault only after it is over.
        while count_checked(self.requests, faults) < CHECKED_MIN and time.monotonic() < end:
            yield

    def run(self, faults: list[Fault]) -> None:
        """Requests begin by the clock, so that those which wait do not keep others from meeting a fault."""
        plan: list[tuple[Callable[[], object], int, float]] = [
            (self.read, 1, 0), (self.write, 1, 0), (self.send, 3, 0), (self.poll, 3, POLL_S),
            (self.upload, 5, UPLOAD_PIECES * PAUSE_S), (self.download, 5, DOWNLOAD_PIECES * PAUSE_S)]
        threads = []
        for tick, _ in enumerate(self.ticks(faults)):
            for work, every, own_s in plan:
                if tick % every == 0:
                    threads.append(threading.Thread(target=self.record, args=(work, own_s)))
                    threads[-1].start()
            time.sleep(0.4)
        for thread in threads:
            thread.join()

    def check_effects(self) -> list[str]:
        """A write that acts twice leaves two versions, or two messages."""
        while self.poll(0):
            pass
        effects = re.findall("<Key>(.*?)<", ask("GET", "/data?versions&prefix=key-"))
        effects += [body for _, body in self.messages]
        breaches = [f"no write acts twice: {name} did" for name in sorted(set(effects)) if effects.count(name) > 1]
        breaches += [f"no write is lost: {name} is" for name in sorted(self.acknowledged - set(effects))]
        breaches += [f"no refused write acts: {name} did" for name in sorted(self.refused & set(effects))]
        # A poll that has failed may hide messages, but the queue still counts them.
        counts = ask("GET", f"{QUEUE}?Action=GetQueueAttributes&AttributeName.1=All")
        stored = sum(map(int, re.findall(r"ApproximateNumberOfMessages\w*</Name><Value>(\d+)", counts)))
        errors = [request.error for request in self.requests if request.kind == "send"]
        if not errors.count("") <= stored <= len(errors):
            breaches.append(f"each send acts once: {errors.count('')} of {len(errors)} succeeded, and left {stored}")
        return breaches


def set_up() -> list[str]:
    ask("PUT", "/data")
    ask("PUT", "/data?versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    ask("PUT", "/data/note", b"note")
    ask("PUT", "/data/large", LARGE)
    ask("GET", "/?Action=CreateQueue&QueueName=queue")
    return []


def insist(work: Callable[[], list[str]]) -> list[str]:
    """The scenario's time limits end this."""
    while True:
        try:
            return work()
        except (OSError, http.client.HTTPException) as failure:
            print(f"{work.__name__}: {failure}", flush=True)
            time.sleep(PAUSE_S)


def check_requests(requests: list[Request], faults: list[Fault], start: float) -> list[str]:
    balancer = promises.Balancer(**dict.fromkeys(sys.argv[1:], True))
    first_breaches: dict[str, str] = {}
    promised = count_checked(requests, faults)
    for request in requests:
        near = promises.faults_around(request, faults)
        if promise := promises.breach(request, faults, balancer):
            first_breaches.setdefault(promise, "; ".join([
                f"{promise}: one from {request.begin - start:.1f} s to {request.end - start:.1f} s "
                f"got {request.error or 'status 200'}",
                *(f"{node} was {kind} from {begin - start:.1f} s to {end - start:.1f} s"
                  for node, kind, begin, end in near)]))
    print(f"{len(requests)} requests, {promised} with a majority, {sum(bool(each.error) for each in requests)} failed; "
          f"faults: {', '.join(fault.kind for fault in faults) or 'none'}", flush=True)
    too_few = [f"at least {CHECKED_MIN} requests are checked: only {promised} were"] if promised < CHECKED_MIN else []
    return [*first_breaches.values(), *too_few]


def main() -> None:
    watch, clients = Watch(), Clients()
    threading.Thread(target=watch.run, daemon=True).start()
    insist(set_up)
    time.sleep(PAUSE_S)  # The balancer's probes find the leader.
    os.mkfifo("/run/verdict")
    with socket.create_server(("", 80)):  # This tells the simulator that the clients are ready.
        start = time.monotonic()
        clients.run(watch.faults)
        breaches = insist(clients.check_effects) + check_requests(clients.requests, watch.faults, start)
        with open("/run/verdict", "w", encoding="utf-8") as verdict:
            verdict.writelines(f"{line}\n" for line in breaches)
        threading.Event().wait()


if __name__ == "__main__":
    main()
