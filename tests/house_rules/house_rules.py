#!/usr/bin/env python3
"""The house rules, as a test: what may include what, which names are banned where, sizes and shape.

    tests/house_rules/house_rules.py [ROOT]     prints every breach as path:line: rule: message

Exits 1 if there is one. Exceptions stand in allowed.py, each with its reason; one that excuses
nothing any more is a breach itself. house_rules_test.py shows that each rule catches an offender.
"""

import graphlib
import os
import re
import sys
from collections import Counter, namedtuple

from allowed import ALLOWED
from cpp_source import comments, statements, types_of, without_preprocessor
from dead_code import uncalled_function
from rooms import MAY_INCLUDE, may_include, room_of
from source_tree import CODE_FOLDERS, Tree, is_in
from tester_rules import dropped_failure, scenario_name, stored_mark, stream_name
from wording import replaced_words

Breach = namedtuple("Breach", "path line rule message")

TOP_LEVEL = {
    "CMakeLists.txt", "CMakePresets.json", "README.md", "LICENSE",
    "core", "sim", "net", "admin", "scenarios", "bench", "tests", "tools", "docs",
}
DETERMINISTIC = ["core", "admin", "sim", "scenarios"]
HERMETIC = ["core", "admin"]
PRODUCT = ["core", "admin", "sim", "net", "scenarios"]

# Libraries that cost every reader of a header too much: only in .cc files.
HEAVY = re.compile(
    r"boost/(beast|json|url|asio)(?!.*fwd\.hpp)|openssl/|rapidcheck|google/protobuf|.*\.pb\.h$|pugixml|CLI/|toml\+\+|"
    r"prometheus/|sqlite3|iostream$|regex$"
)
# Libraries wrapped in one place. Programs, tests and benchmarks are free.
WRAPPED = {
    r"xxhash": ["core/base"],
    r"boost/context/": ["core/runtime"],
    r"sqlite3": ["core/storage"],
    r"boost/beast": ["core/http"],
    r"pugixml": ["core/http", "scenarios/programs/command"],
    r"nghttp2": ["scenarios/programs/protocols/etcd"],
    r"elfutils/|gelf\.h|dwarf\.h|Zydis/": ["sim/kernel/code"],
    r"archive": ["scenarios/programs/readers/images"],
    r"yaml\.h": ["scenarios/programs/readers/compose"],
}
# What gives a clock, a socket, a file, a thread or hashed order: not in a hermetic folder.
OUTSIDE_HEADERS = re.compile(
    r"(sys/|netinet/|arpa/|linux/)|(unistd|fcntl|pthread|dirent|netdb|poll|signal|time|ctime|thread|mutex|"
    r"shared_mutex|condition_variable|future|semaphore|stop_token|fstream|filesystem|iostream|random|"
    r"unordered_map|unordered_set)(\.h)?$"
)

Banned = namedtuple("Banned", "name pattern folders instead")
BANNED = [
    Banned("unordered", r"\bunordered_(multi)?(map|set)\b", DETERMINISTIC, "an ordered container"),
    Banned("std-hash", r"\bstd::hash\b", DETERMINISTIC, "hash64 of core/base/bytes.h"),
    Banned("pointer-key", r"\bstd::(multi)?(map|set)<\s*[\w:\s]*[\w>]\s*\*\s*[,>]", DETERMINISTIC,
           "an id as the key: addresses differ between runs"),
    Banned("std-random", r"\b(\w+_distribution|random_device|random_shuffle|mt19937\w*|default_random_engine)\b"
           r"|\bstd::(shuffle|sample)\b", DETERMINISTIC, "Random (core/runtime/random.h) or a ChoiceStream"),
    Banned("c-random", r"(?<![\w.>])(rand|srand|rand_r|drand48|lrand48|arc4random\w*|getrandom|getentropy)\s*\(",
           DETERMINISTIC, "Random or a ChoiceStream"),
    Banned("clock", r"\b\w+_clock::now\b|(?<![\w.>])(clock_gettime|gettimeofday|clock_nanosleep|nanosleep|usleep)\s*\("
           r"|(?<![\w.>])(std::)?time\s*\(\s*(nullptr|NULL|0|&\w+)\s*\)", DETERMINISTIC, "Clock"),
    Banned("wall-clock", r"(\.|->)wall_(ms|bounds)\s*\(", HERMETIC, "a purpose of core/date/dates.h"),
    Banned("getenv", r"\b(secure_)?getenv\s*\(", DETERMINISTIC, "a field of NodeConfig"),
    Banned("thread", r"\bstd::(jthread|thread|async|mutex|shared_mutex|recursive_mutex|condition_variable\w*|"
           r"future|promise|this_thread|call_once|atomic\w*)\b|\bpthread_\w+", DETERMINISTIC,
           "fibers of a TaskGroup and core/runtime/sync.h"),
    Banned("directory-order", r"\b(readdir|scandir|(recursive_)?directory_iterator)\b", DETERMINISTIC, "Disk::list"),
    Banned("thread-local", r"\bthread_local\b", DETERMINISTIC, "a member"),
    Banned("floating-point", r"\b(float|double)\b", DETERMINISTIC, "integers: nothing is decided by rounding"),
    Banned("shared-ptr", r"\b(shared_ptr|weak_ptr|enable_shared_from_this)\b", ["core"], "a value or a unique_ptr"),
    Banned("catch-all", r"\bcatch\s*\(\s*\.\.\.\s*\)", PRODUCT + ["tools"],
           "nothing: it would swallow the unwinding of a killed fiber"),
    Banned("throw", r"(?<!\w)throw\b(?!\s*\()", PRODUCT, "Result for what is expected, CHECK for bugs"),
    Banned("assert", r"(?<![\w.])assert\s*\(", CODE_FOLDERS, "CHECK, which stays on in every build"),
    Banned("sleep-and-hope", r"\bthis_thread::sleep_\w+|(?<![\w.>])(usleep|sleep)\s*\(", ["tests"],
           "waiting for the condition itself, with a deadline"),
    Banned("skipped-test", r"\bGTEST_SKIP\b|\bDISABLED_\w+", ["tests"], "running the test, or deleting it"),
]

LINE_MAX = 100
FILE_LINES_MAX = 1000
FOLDER_FILES_MAX = 60
FUNCTION_LINES_MAX = 80
CHECKS_PER_1000_LINES = 20
KERNEL_CHECKS_PER_1000_LINES = 12
RECOVERY_CHECKS_PER_1000_LINES = 4
# Methods that draw, and calls of functions that are handed a stream to draw from.
DRAWS = re.compile(r"(?:\.|->)(?:below|choose|choose_weighted|chance|rarely|identifier(?:_for)?|one_in|one_of)\s*\("
                   r"|\bdice\.\w+\s*\(|\b(?:pick|draw)(?:_\w+)?(?:<[^;(){}]*>)?\s*\("
                   r"|\b(?!if\b|stream\b)\w+\s*\((?=\s*(?:\w*(?:stream|chance|swarm)\w*|dice|draws_)\s*[,)])"
                   r"|\bbetween\s*\((?=\w*(?:stream|chance|swarm))")
# Joined, so that this file does not break its own rule.
MACHINES = "|".join(["wo" + "rk", "ho" + "me", "t" + "mp", "ro" + "ot", "Us" + "ers"])
MACHINE_PATHS = re.compile(r"(?<![\w.~$}*-])/(?:" + MACHINES + ")/")


# A path from the root of the tree, and no part of a URL, of a glob or of a path elsewhere.
NAMED_PATH = re.compile(r"(?<![\w/.$}*%-])(?:" + "|".join([*CODE_FOLDERS, "docs"]) + r")/[\w-]+(?:[/.][\w-]+)*(?![\w/*{<>$-])")


# --- Includes ---


def include_direction(tree):
    for path, _ in tree.cpp():
        room = room_of(path)
        if room not in MAY_INCLUDE:
            yield path, 1, f"no rule says what {room} may include; add it to the README and to rooms.py"
            continue
        for line, target, _ in tree.includes(path):
            target = f"tools/include/{target}" if target.startswith("keelson/") else target
            if target.split("/")[0] in CODE_FOLDERS and "/" in target and not may_include(room, target):
                yield path, line, f"{room} may not include {target}"


def include_cycle(tree):
    """No room reaches itself through includes. Tests are free."""
    edges = {}
    for path, _ in tree.cpp([folder for folder in CODE_FOLDERS if folder != "tests"]):
        for line, target, in_angles in tree.includes(path):
            if not in_angles and room_of(target) != room_of(path):
                edges.setdefault(room_of(path), {}).setdefault(room_of(target), (path, line))
    try:
        graphlib.TopologicalSorter(edges).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1][::-1]
        for folder, included in zip(cycle, cycle[1:]):
            yield *edges[folder][included], "folders include each other: " + " -> ".join(cycle)


def include_form(tree):
    for path, _ in tree.cpp():
        includes = tree.includes(path)
        for line, target, in_angles in includes:
            ours = target.split("/")[0] in CODE_FOLDERS and "/" in target
            if target.endswith(".cc"):
                yield path, line, "a .cc is compiled, not included"
            elif in_angles and ours:
                yield path, line, f'write "{target}" in quotes: it is ours'
            elif not in_angles:
                schema = re.sub(r"\.pb\.h$", ".proto", target)
                if target not in tree.files and schema not in tree.files:
                    yield path, line, f"{target} is not a path from the root of the tree"
        own = re.sub(r"\.cc$", ".h", path)
        if path.endswith(".cc") and own in tree.files and includes and includes[0][1] != own:
            yield path, includes[0][0], f"its own header {own} comes first, which shows that it stands alone"


def heavy_header(tree):
    for path, _ in tree.cpp(endings=(".h",)):
        for line, target, _ in tree.includes(path):
            if HEAVY.match(target):
                yield path, line, f"{target} belongs into a .cc"


def wrapped_library(tree):
    for path, _ in tree.cpp(PRODUCT):
        for line, target, _ in tree.includes(path):
            for pattern, homes in WRAPPED.items():
                if re.match(pattern, target) and room_of(path) not in homes:
                    yield path, line, f"{target} is wrapped by {', '.join(homes)}"
    # CLI11 is slow to compile, so this holds for programs, tests and benchmarks too.
    for path, _ in tree.cpp():
        for line, target, _ in tree.includes(path):
            if target.startswith("CLI/") and path != "tools/common/command_line.cc":
                yield path, line, f"{target} is wrapped by tools/common/command_line.h"


def outside_header(tree):
    for path, _ in tree.cpp(HERMETIC):
        for line, target, in_angles in tree.includes(path):
            if in_angles and OUTSIDE_HEADERS.match(target):
                yield path, line, f"<{target}>: a node reaches the outside through its Env alone"


# --- Names and constructs ---


def banned_name(tree):
    for banned in BANNED:
        for path, _ in tree.cpp(banned.folders):
            for match in re.finditer(banned.pattern, without_preprocessor(tree.code(path))):
                line = tree.code(path).count("\n", 0, match.start()) + 1
                yield path, line, f"{' '.join(match.group(0).split())} ({banned.name}): use {banned.instead}"


def job_batch(tree):
    """A repair is not such a job: it also acts on rows that are absent, through a RepairPass."""
    for path, _ in tree.cpp(["core"]):
        if "/jobs/" not in path or re.search(r"_repair\.(cc|h)$", path):
            continue
        for match in re.finditer(r"\bkv::Batch\b|\bexecute\w*\(\s*\{", tree.code(path)):
            line = tree.code(path).count("\n", 0, match.start()) + 1
            yield path, line, "use a JobBatch, which carries the version of the record by which the job decided"


def mutable_static(tree):
    """Variables that outlive a run: statics in functions and classes, variables of namespaces."""
    not_a_variable = re.compile(
        r"(\[\[[^\]]*\]\]\s*|__extension__\s+)?(using|typedef|class|struct|union|enum|template|namespace|extern|static_assert|friend|"
        r"concept|public|private|protected|goto)\b"
    )
    for path, _ in tree.cpp([*DETERMINISTIC, "tools/engine", "tools/simulate", "tools/tester"]):
        for s in statements(without_preprocessor(tree.code(path))):
            is_constant = re.search(r"\b(const|constexpr)\b", s.text.split("=")[0])
            message = "mutable state outlives the run; make it a member"
            if is_constant or not s.text:
                continue
            if s.scope == "function":
                if re.match(r"(static|thread_local)\b", s.text):
                    yield path, s.line, message
            elif s.scope == "class":
                head = re.split(r"[={]", s.text)[0]
                if re.match(r"(inline\s+)?static\b", s.text) and s.ended_by in ";{" and "(" not in head:
                    yield path, s.line, message
            elif s.scope == "namespace" and s.ended_by in ";{" and not not_a_variable.match(s.text):
                head = re.split(r"(?<!operator)=", s.text)[0]
                if "(" not in head and re.match(r"[\w:]", head) and re.search(r"[\w\]]\s*$", head):
                    yield path, s.line, message


def one_definition(tree):
    """Two types of one name in one namespace share their templates' code in a program that links both."""
    places = {}
    for path, _ in tree.cpp(PRODUCT):
        for name, line in types_of(without_preprocessor(tree.code(path))):
            first = places.setdefault(name, path)
            if first != path:
                yield path, line, f"{name} is another type in {first}; give one of them another name"


class Bracket:
    """An open bracket. Its kind is "draw", "(", "list" or "block". The head of an `if` or a loop is a block too."""

    def __init__(self, kind):
        self.kind = kind
        self.has_draw = False
        self.is_after_draw = False  # C++ does not say whether that draw comes before the next one.
        self.is_after_argument_with_draw = False


def two_draws(tree):
    """Arguments are evaluated in any order, so two draws in one expression differ by compiler."""
    tokens = re.compile(rf"(?P<head>\b(?:if|for|while)\s*\()|(?P<draw>{DRAWS.pattern})|&&|\|\||::|[][(){{}};?:,]")
    before_block = re.compile(r"(?:[]);}]|\b(?:else|do|try|mutable|const|override|namespace[\w: ]*)|->[^;(){}]*)\s*$")
    for path, _ in tree.cpp(DETERMINISTIC):
        code = without_preprocessor(tree.code(path))
        brackets = [Bracket("block")]
        for match in tokens.finditer(code):
            token, inner, at = match[0], brackets[-1], match.start()
            is_ordered = inner.kind in ("list", "block")
            if match["draw"]:
                block = max(depth for depth, each in enumerate(brackets) if each.kind == "block")
                if any(each.is_after_draw or each.is_after_argument_with_draw for each in brackets[block:]):
                    yield path, code.count("\n", 0, at) + 1, "two draws in one expression; name each first"
                brackets.append(Bracket("draw"))
            elif match["head"] or (token == "{" and before_block.search(code, max(0, at - 80), at)):
                inner.is_after_draw &= not is_ordered  # The name of a function may look like a draw.
                brackets.append(Bracket("block"))
            elif token in "([{":
                brackets.append(Bracket("list" if token == "{" else "("))
            elif token in ")]}" and len(brackets) > 1:
                brackets.pop()
                if inner.kind == "draw" or (inner.has_draw and inner.kind != "block"):
                    brackets[-1].has_draw = brackets[-1].is_after_draw = True
            elif token == ";":
                brackets[-1] = Bracket("block")
            elif token == "," and not is_ordered:
                inner.is_after_argument_with_draw = inner.has_draw
            elif token in ("?", ":", "&&", "||", ","):
                inner.is_after_draw = False


def macros(tree):
    for path, _ in tree.cpp():
        for number, line in enumerate(tree.code(path).split("\n"), 1):
            match = re.match(r"\s*#\s*define\s+(\w+)", line)
            if match and not re.fullmatch(r"CHECK|TRY|SOMETIMES|KEELSON_\w+", match.group(1)):
                yield path, number, f"{match.group(1)}: the only macros are CHECK, TRY and SOMETIMES"


def header_shape(tree):
    for path, text in tree.cpp(endings=(".h",)):
        if not re.search(r"^#pragma once$", text, re.M):
            yield path, 1, "#pragma once is missing"
        if not text.startswith("//"):
            yield path, 1, "begins with a comment that says what the file is"
        # A fixture's header may bring the suffixes of literals ("10ms"): they are names of nothing else.
        literals = r"(?!\s+std::\w*literals\b)" if is_in(path, ["tests"]) else ""
        match = re.search(r"\busing\s+namespace\b" + literals, tree.code(path))
        if match:
            yield path, text.count("\n", 0, match.start()) + 1, "no using namespace in a header"


def todo(tree):
    for path, text in tree.cpp():
        for line, comment in comments(text):
            if re.search(r"\b(FIXME|XXX|HACK)\b", comment):
                yield path, line, "fix it, or write a TODO that says what would make it matter"
            for match in re.finditer(r"\bTODO\b(.*)", comment, re.S):
                if not re.search(r"\b(when|once|if|unless|as soon as)\b", match.group(1)):
                    yield path, line, "a TODO says what would make it matter (when, once, if, unless)"


def named_path(tree):
    """A path of the tree that a comment or a README names leads the reader somewhere."""
    folders = {os.path.dirname(path) for path in tree.files}
    folders |= {os.path.dirname(folder) for folder in folders}
    stems = {re.sub(r"\.\w+$", "", path) for path in tree.files}
    for path, text in tree.text_files():
        if path.startswith("tests/mutants/") or path.startswith("tests/house_rules/"):
            continue  # What they name is planted.
        if path.endswith((".h", ".cc")):
            prose = comments(text)
        elif path.endswith((".md", ".py", ".cmake", "CMakeLists.txt")):
            prose = list(enumerate(text.split("\n"), 1))
        else:
            continue
        near = os.path.dirname(path)
        for line, words in prose:
            for match in NAMED_PATH.finditer(words):
                name = match.group(0)
                is_form = re.search(r"/(ID|NAME)\b", name)  # "ID.patch" stands for any.
                if not is_form and not any(n in tree.files or n in folders or n in stems
                           for n in (name, os.path.normpath(os.path.join(near, name)))):
                    yield path, line + words.count("\n", 0, match.start()), f"{name} does not exist"


# --- Sizes ---


def sizes(tree):
    for path, text in tree.text_files():
        is_code = path.endswith((".h", ".cc", ".py", ".proto"))
        # A table that is laid out by hand has one subject, however many rows it gets.
        if is_code and re.sub(r"(?s)// clang-format off.*?// clang-format on", "", text).count("\n") > FILE_LINES_MAX:
            yield path, FILE_LINES_MAX, f"{text.count(chr(10))} lines; at most {FILE_LINES_MAX}: two subjects?"
        if path.endswith((".h", ".cc", ".proto")):
            for number, line in enumerate(text.split("\n"), 1):
                if len(line) > LINE_MAX:
                    yield path, number, f"{len(line)} columns; at most {LINE_MAX}"
                if line.rstrip() != line or "\t" in line:
                    yield path, number, "tab, or white space at the end of the line"


def function_size(tree):
    for path, _ in tree.cpp(PRODUCT):
        depth, begin = 0, None  # Of braces inside the outermost function, and where that began.
        for s in statements(without_preprocessor(tree.code(path))):
            if begin is None:
                if s.opens == "function" and not s.text.endswith("="):
                    depth, begin = 1, s.line
            elif s.ended_by == "{":
                depth += 1
            elif s.ended_by == "}":
                depth -= 1
                if depth == 0:
                    length = s.line + s.text.count("\n") - begin + 1
                    if length > FUNCTION_LINES_MAX:
                        yield path, begin, f"a function of {length} lines; it should fit a screen"
                    begin = None


def check_density(tree):
    """Most conditions in sim/kernel are about a program's input, and answer it with an errno, so its floor is lower.

    So is that of the recovery, which must answer damaged bytes and the replies of peers with errors.
    """
    kernel = ["sim/kernel"]
    for folders, least in [(["core/raft", "core/transport"], CHECKS_PER_1000_LINES),
                           (["core/kv", "core/state", "core/coordinator"], CHECKS_PER_1000_LINES),
                           (["core/recovery", "core/repair"], RECOVERY_CHECKS_PER_1000_LINES),
                           (["sim"], CHECKS_PER_1000_LINES), (kernel, KERNEL_CHECKS_PER_1000_LINES)]:
        lines = checks = 0
        for path, text in tree.cpp(folders, endings=(".cc",)):
            if is_in(path, kernel) == (folders == kernel):
                lines += text.count("\n")
                checks += len(re.findall(r"\b(?:KEELSON_CHECK|CHECK|misuse)\s*\(", tree.code(path)))
        if lines >= 200 and checks * 1000 < lines * least:
            yield folders[0], 0, f"{checks} CHECKs in {lines} lines; at least {least} per 1000"


# --- The tree ---


def top_level(tree):
    for entry in sorted({path.split("/")[0] for path in tree.files}):
        if entry not in TOP_LEVEL and not entry.startswith("."):
            yield entry, 0, "not one of the entries the root may have"


def folder_size(tree):
    for folder, count in Counter(os.path.dirname(path) for path, _ in tree.cpp()).items():
        if count > FOLDER_FILES_MAX:
            yield folder, 0, f"{count} source files; give it subfolders by subject"


def readme(tree):
    folders = set()
    for path in tree.files:
        parts = path.split("/")
        if parts[0] in CODE_FOLDERS and len(parts) > 1:
            folders.add(parts[0])
            if parts[0] in ("core", "admin") and len(parts) > 2 and room_of(path) != "admin":
                folders.add("/".join(parts[:2]))
    for folder in sorted(folders):
        if folder + "/README.md" not in tree.files:
            yield folder, 0, "has no README.md"
    for path, text in tree.text_files():
        # A formatter of C++ that was given a page leaves it so.
        for match in re.finditer(r"^ *#+(?!include )[A-Za-z].*", text, re.MULTILINE) if path.endswith(".md") else ():
            yield path, text.count("\n", 0, match.start()) + 1, f"{match.group(0)}: a heading has a blank after its #"


def machine_path(tree):
    for path, text in tree.text_files():
        for match in MACHINE_PATHS.finditer(text):
            yield path, text.count("\n", 0, match.start()) + 1, f"{match.group(0)}: a path of some machine"


def wording(tree):
    return replaced_words(tree.files)


RULES = [
    include_direction, include_cycle, include_form, heavy_header, wrapped_library, outside_header,
    banned_name, mutable_static, one_definition, two_draws, macros, header_shape, todo, named_path,
    sizes, function_size, check_density, top_level, folder_size, readme, machine_path, wording,
    dropped_failure, scenario_name, stored_mark, stream_name, uncalled_function,
    job_batch,
]


def breaches(tree, allowed=ALLOWED):
    used = set()
    found = []
    for rule in RULES:
        for path, line, message in rule(tree):
            source = (tree.files.get(path) or "").split("\n")
            text = source[line - 1] if 0 < line <= len(source) else ""
            excuses = [a for a in allowed if a.rule == rule.__name__ and a.path == path and a.text in text]
            if excuses:
                used.update(excuses)
            else:
                found.append(Breach(path, line, rule.__name__, message))
    for entry in allowed:
        if entry not in used:
            found.append(Breach(entry.path, 0, "allowed", f"nothing to excuse any more: {entry.rule}, {entry.text!r}"))
    return found


def main(arguments):
    if any(a in ("-h", "--help") for a in arguments) or len(arguments) > 1:
        print(__doc__)
        return 0 if len(arguments) == 1 else 2
    here = os.path.dirname(os.path.abspath(__file__))
    root = arguments[0] if arguments else os.path.join(here, "..", "..")
    tree = Tree.of_folder(os.path.abspath(root))
    if not tree.cpp():
        print(f"{root}: no source files; is this the root of the tree?")
        return 2
    found = breaches(tree)
    for breach in found:
        print(f"{breach.path}:{breach.line}: {breach.rule}: {breach.message}")
    print(f"{len(tree.cpp())} source files, {len(RULES)} rules, {len(found)} breaches")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
