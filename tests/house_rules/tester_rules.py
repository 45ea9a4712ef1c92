"""The rules that keep the tester one engine. house_rules.py runs them."""

import re
from collections.abc import Iterator
from typing import Any

Breaches = Iterator[tuple[str, int, str]]

ENGINE = "tools/engine/"

STREAM_TABLE = "sim/stream_table"
# The other beginnings, such as "net/", are also paths. They count only where a stream is looked up or told apart.
STREAM_NAME = re.compile(r'"(plan|given|preempt|preemption|places|nemesis)/'
                         r'|stream(\.starts_with)?\(\s*(fmt::format\()?"(aws|net|disk|client|random|schedule|clock)/')

# A released function takes a name with a suffix, so the suffix has its own files below the engine.
KNOW_THE_FORM = ["scenarios/base/fault_selection", "scenarios/programs/readers/scenario_file",
                 ENGINE + "specs/scenario_name"]
FORM_OF_NAME = re.compile(r'\b(file_of_scenario|selection_in|suffix_of)\(|"\+(faults|with|antithesis)|"command --')
# A name comes in with a .repro file, an argument, a stored report, or a worker's job.
GET_NAMES = [ENGINE + stem for stem in ("specs/scenario_name", "specs/repro_location", "runs/scenario_flags",
                                        "reports/summary", "workers/job")]

# These take a failure back, or decide about one without the table of excuses.
DROPS_FAILURE = re.compile(
    r"(\.|->)(withdraw_failure|set_excuse)\(|\bfailure\.reset\(|[.>]failure = (std::nullopt|\{\});"
    r"|(failures|findings|\.found)\.(erase|clear|extract|pop_back)\(|erase(_if)?\([\w.>-]*(failures|findings|\.found),"
    r"|\.end = CommandResult::End::cancelled|\w(\.|->)decision(\.rule)? = (?!decide\()")

STORED_RUNS = "tests/regressions/"


def matches(tree: Any, pattern: re.Pattern[str], allowed: list[str], advice: str) -> Breaches:
    for path, text in tree.cpp(["sim", "scenarios", "tools"]):
        if path.rpartition(".")[0] in allowed:
            continue
        code = re.sub(r"//.*", "", text)
        for match in pattern.finditer(code):
            yield path, code.count("\n", 0, match.start()) + 1, advice


def stream_name(tree: Any) -> Breaches:
    return matches(tree, STREAM_NAME, [STREAM_TABLE], f"name the stream by its row in {STREAM_TABLE}.h")


def scenario_name(tree: Any) -> Breaches:
    yield from matches(tree, FORM_OF_NAME, KNOW_THE_FORM, "use the fields of ScenarioSpec")
    yield from matches(tree, re.compile(r"\bspec_named\("), GET_NAMES, "pass the ScenarioSpec, and not its name")


def stored_mark(tree: Any) -> Breaches:
    """A mark of our own stored runs must turn the gate red when it is missed, and the code must still have it."""
    sources = "".join(text for _, text in tree.cpp(["core", "admin", "scenarios"]))
    sources = re.sub(r'"\n *"', "", sources)  # A long literal is split over lines.
    for path, text in tree.text_files():
        if not path.startswith(STORED_RUNS) or not path.endswith(".repro"):
            continue
        for match in re.finditer(r"^#\+(?: must reach: (.+)|.*)", text, re.MULTILINE):
            line = text.count("\n", 0, match.start()) + 1
            if not match[1]:
                yield path, line, "write '#+ must reach: MARK'; nothing else turns the gate red"
            elif f'"{match[1]}"' not in sources:
                yield path, line, f"no source has the mark '{match[1]}'; if it was renamed, rename it here too"


def dropped_failure(tree: Any) -> Breaches:
    tester = ("scenarios/base/", "scenarios/clients/", "scenarios/programs/", "scenarios/aws/", "scenarios/examples/",
              ENGINE, "tools/simulate/", "tools/tester/", "tools/gtest/")
    advice = "record the failure, and give its excuse a row in scenarios/base/verdict/excuse_table.cc"
    return (each for each in matches(tree, DROPS_FAILURE, [], advice)
            if each[0].startswith(tester) and not each[0].startswith("scenarios/base/verdict/"))
