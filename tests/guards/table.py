"""Reads and writes verdicts.txt, which the script measures, and reads reasons.txt, which explains the rest."""

import collections
import pathlib

REASONS = pathlib.Path(__file__).with_name("reasons.txt")


def read_verdicts(folder):
    path = folder / "verdicts.txt"
    return dict(line.split(" => ") for line in path.read_text().splitlines()) if path.exists() else {}


def write_verdicts(folder, verdicts):
    (folder / "verdicts.txt").write_text("".join(f"{name} => {verdict}\n" for name, verdict in verdicts.items()))


def read_reasons():
    """A paragraph is a reason, followed by its conditions. These are indented."""
    reasons = {}
    for paragraph in REASONS.read_text().split("\n\n"):
        lines = paragraph.splitlines()
        reason = " ".join(line for line in lines if not line.startswith(" "))
        reasons.update({line.strip(): reason for line in lines if line.startswith(" ")})
    return reasons


def unexplained(names, verdicts):
    reasons = read_reasons()
    return [name for name in names
            if name not in verdicts or (verdicts[name].startswith("nothing") and name not in reasons)]


def summary(verdicts):
    counts = collections.Counter((name.split("/")[0], verdict.split()[0]) for name, verdict in verdicts.items())
    kinds = ["walk", "storm", "explore", "test", "nothing"]
    parts = ["raft", "probe", "recovery", "sync"]
    rows = [["", *kinds]] + [[part, *(counts[part, kind] for kind in kinds)] for part in parts]
    return "\n".join("".join(f"{cell:>10}" for cell in row) for row in rows)
