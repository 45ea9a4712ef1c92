"""Races and deadlocks in Python. "bugs.py NAME" runs one, and "bugs.py NAME fixed" its corrected form."""

import sys
import threading
from collections.abc import Callable

GATE = threading.Semaphore(1 if len(sys.argv) > 2 else 2)


def both(*jobs: Callable[[], object]) -> None:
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


globals()[sys.argv[1]]()
