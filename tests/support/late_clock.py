"""Gives a real process a wall clock that is late."""

import os

from tests.support.commands import run
from tests.support.processes import Children


def late_clock(children: Children, seconds: int) -> tuple[list[str], str]:
    """Returns what the command line must begin with, and a file. The clock is right again once that is removed."""
    library, late = f"{children.folder}/late_clock.so", children.write("late", "")
    run("cc", "-shared", "-fPIC", f"-DLATE_SECONDS={seconds}", "-o", library,
        os.path.join(os.path.dirname(__file__), "late_clock.c"))
    return ["env", f"LD_PRELOAD={library}", f"LATE_WHILE={late}"], late
