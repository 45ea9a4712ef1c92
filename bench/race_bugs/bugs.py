"""Races and deadlocks in Python. "bugs.py NAME" runs one, and "bugs.py NAME fixed" its corrected form."""

import os
import sys
import threading
from collections.abc import Callable

GATE = threading.Semaphore(1 if len(sys.argv) > 2 else 2)


def both(*jobs: Callable[[], object]) -> None:
    if threading.current_thread() is not threading.main_thread():
        for each in jobs:
            each()
        return
    results = []

    def run(job: Callable[[], object]) -> None:
        with GATE:
            results.append(job())

    threads = [threading.Thread(target=run, args=[job]) for job in jobs]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(results) == len(jobs)


def lazy_start() -> None:
    pools: list[list[int]] = []

    def pool() -> None:
        if not pools:
            pools.append(sorted(range(100)))

    both(pool, pool)
    assert len(pools) == 1


def changed_while_read() -> None:
    sessions = {"ann", "bob", "eve"}
    both(lambda: [name.upper() for name in sessions], lambda: sessions.discard("eve"))


def lock_order() -> None:
    locks = [threading.Lock(), threading.Lock()]

    def move(source: int) -> None:
        with locks[source]:
            with locks[abs(source - 1)]:
                pass

    both(lambda: move(0), lambda: move(1))


def warm_up() -> None:
    """With WARM_UP=N, a thread first makes N harmless calls of the same code."""
    for _ in range(int(os.environ["WARM_UP"])):
        BUG()


BUG = globals()[sys.argv[1]]
if "WARM_UP" in os.environ:
    warming = threading.Thread(target=warm_up)
    warming.start()
    warming.join()
BUG()
