"""This module sums up the results of tools/mutants: the table of results.csv, its sums, and what to try in
a hurry."""

import csv
import json
import statistics

COLUMNS = ("id", "scenario", "seeds to kill", "virtual s", "build s", "real s", "oracle", "choices", "shrunk to",
           "shrink s", "in a gate")
CHOICES_WANTED, SECONDS_WANTED, SHARE_WANTED = 25, 60, 90
# What --quick may take; restoring and building the tree as it is comes on top.
QUICK_SECONDS = 180
# Building a mutant takes 10 to 60 seconds where it was never built: the stored times are those of a compiler's cache.
BUILD_SECONDS = 20


def is_found_by_gate(mutant, result, gate_seeds):
    """Whether a gate of five minutes gives its scenario as many seeds as it took to kill it. Faults
    and paths are judged over all seeds of a gate; a test runs in every build, and a stored run in every gate."""
    if mutant.test or mutant.repro:
        return True
    seeds = sum(gate_seeds.values()) if result["oracle"] == "vacuity" else gate_seeds.get(mutant.scenario, 0)
    return result["seeds"] <= seeds


def row(mutant, result, gate_seeds):
    if result["status"] != "killed":
        return [mutant.id, mutant.scenario, result["status"], *[""] * 8]
    shrunk = result.get("shrunk") or {}
    seconds = f"{shrunk['seconds']:.1f}" if shrunk else ""
    return [mutant.id, mutant.scenario, result["seeds"], f"{float(result['virtual_seconds']):.0f}",
            result["build_seconds"], result["wall_seconds"], result["oracle"], shrunk.get("choices_before", ""),
            shrunk.get("choices", ""), seconds,
            "yes" if is_found_by_gate(mutant, result, gate_seeds) else "no"]


def sums(mutants, results, gate_seeds):
    """The sentences that sum up the table."""
    killed = [(m, results[m.id]) for m in mutants.values() if results.get(m.id, {}).get("status") == "killed"]
    lines = [f"{len(killed)} of {len(mutants)} are killed."]
    shrunk = {m.id: r["shrunk"] for m, r in killed if r.get("shrunk")}
    if shrunk:
        choices = [s["choices"] for s in shrunk.values()]
        worst = max(shrunk, key=lambda i: shrunk[i]["choices"])
        lines.append(
            f"{len(shrunk)} failures were shrunk, from a median of "
            f"{statistics.median(s['choices_before'] for s in shrunk.values()):.0f} choices to {statistics.median(choices):.0f} "
            f"(wanted: at most {CHOICES_WANTED}; {sum(c <= CHOICES_WANTED for c in choices)} are), in a median of "
            f"{statistics.median(s['seconds'] for s in shrunk.values()):.0f} s (wanted: at most {SECONDS_WANTED}). The most that "
            f"are left are the {shrunk[worst]['choices']} of {worst}.")
    if killed:
        found = sum(is_found_by_gate(m, r, gate_seeds) for m, r in killed)
        lines.append(f"A gate of five minutes on two cores finds {found} of {len(mutants)}: {100 * found // len(mutants)} % "
                     f"(wanted: at least {SHARE_WANTED} %).")
    return lines


def write_table(path, mutants, results, gate_seeds):
    """Writes a row for every mutant. Times are in seconds; "choices" counts the draws other than 0."""
    with open(path, "w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(COLUMNS)
        for mutant in mutants.values():
            writer.writerow(row(mutant, results.get(mutant.id, {"status": "not run"}), gate_seeds))


def stored_rows(path):
    """The rows of the stored table, as dictionaries by id."""
    with open(path, encoding="utf-8", newline="") as file:
        return {each["id"]: each for each in csv.DictReader(file)}


def quick(mutants, path):
    """The ids of those that together take QUICK_SECONDS at most by the stored table: the fastest
    that each oracle has killed, and then the fastest of all."""
    rows = {i: r for i, r in stored_rows(path).items() if i in mutants and r["build s"]}
    cost = {i: max(float(r["build s"]), BUILD_SECONDS) + float(r["real s"]) for i, r in rows.items()}
    by_cost = sorted(cost, key=lambda i: (cost[i], i))
    first_of_oracle = {rows[i]["oracle"]: i for i in reversed(by_cost)}
    chosen, spent = set(), 0
    for mutant_id in [*sorted(first_of_oracle.values(), key=by_cost.index), *by_cost]:
        if mutant_id in chosen or spent + cost[mutant_id] > QUICK_SECONDS:
            continue
        chosen.add(mutant_id)
        spent += cost[mutant_id]
    return [i for i in mutants if i in chosen]


def read_gate_seeds(path):
    try:
        with open(path, encoding="utf-8") as file:
            return json.load(file)["seeds"]
    except FileNotFoundError:
        return {}


def write_gate_seeds(path, command, report):
    seeds = {each["scenario"]: each["seeds"] for each in report["scenarios"]}
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"command": command, "seeds": seeds}, file, indent=1, sort_keys=True)
        file.write("\n")
