"""Refuses a private name that means something else in another file of its unit.

    private_names.py UNITS STAMP

The files of a unit are compiled as one, so each sees the anonymous namespaces of the others. The compiler
would take two functions of one name for overloads, and would let a name hide another in an outer namespace.
A file could then do something else than it does when compiled alone.

Each line of UNITS has the sources of one unit, with semicolons between them. If no names clash, this writes
STAMP, and lists the files that it has read in STAMP.d.
"""

import functools
import os
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
INCLUDE = re.compile(r'^#include (?:"|<(?=keelson/))([^">]+)', re.MULTILINE)
NO_CODE = re.compile(r'''//.*|/\*(?s:.*?)\*/|R"(\w*)\((?s:.*?)\)\1"|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)\'''')
# Our format indents everything but the declarations of namespaces. This matches such a declaration's first lines.
OUTERMOST = re.compile(r"^[A-Za-z_\[][^;{}]*", re.MULTILINE)
BRACKETS = re.compile(r"\[\[[^\]]*\]\]|<[^<>]*>|\b(?:decltype|alignas|requires) ?\([^()]*\)")
KEYWORD_AND_NAME = re.compile(r"\s*(?:template\s+)?(?:class|struct|union|concept|enum(?: class)?)\s+([\w:]+)")
DECLARED = re.compile(r"[\w:][\s*&]+([\w:]+)\s*(?:[(=\[]|$)")

Namespace = tuple[str, ...]


class Declaration(NamedTuple):
    name: str
    path: str
    line: int
    namespace: Namespace
    is_private: bool
    alias: str  # The text of an alias. Two files may have the same one.


class File(NamedTuple):
    code: str
    includes: list[str]
    declarations: list[Declaration]
    opened: set[Namespace]
    used: set[Namespace]  # A directive `using namespace` may mean these.


def without_text(match: re.Match[str]) -> str:
    return "\n " * match[0].count("\n")


def name_in(head: str) -> str:
    """Returns the name that a declaration introduces. A member, an operator or a macro's call has none."""
    while (shorter := BRACKETS.sub(" ", head)) != head:
        head = shorter
    head = head.strip()
    match = KEYWORD_AND_NAME.match(head) or DECLARED.search(re.split(r"(?<=[(=\[])", head)[0])
    if not match or (":" in match[1] and not head.startswith("using ")):
        return ""
    return "" if match[1] == "operator" else match[1].rpartition(":")[2]


@functools.cache
def read(path: str) -> File:
    text = (ROOT / path).read_text(encoding="utf-8")
    includes = [f"tools/include/{each}" if each.startswith("keelson/") else each for each in INCLUDE.findall(text)]
    file = File(NO_CODE.sub(without_text, text), [each for each in includes if exists(each)], [], {()}, set())
    nesting: list[str] = []  # The open namespaces. An anonymous one has the empty name.
    depth = position = 0
    for match in OUTERMOST.finditer(file.code):
        head = match[0]
        depth += file.code.count("{", position, match.start()) - file.code.count("}", position, match.start())
        position = match.start()
        del nesting[depth:]
        namespace = tuple(part for each in nesting if each for part in each.split("::"))
        if opening := re.fullmatch(r"(?:inline )?namespace ?([\w:]*) ?", head):
            nesting.append(opening[1])
            file.opened.add((*namespace, *filter(None, opening[1].split("::"))))
        elif head.startswith("using namespace "):
            named = tuple(head.split()[-1].strip(":").split("::"))
            file.used.update(namespace[:depth] + named for depth in range(len(namespace) + 1))
        elif name := name_in(head):
            alias = head if head.startswith(("using ", "namespace ")) else ""
            is_private = path.endswith(".cc") and ("" in nesting or bool(alias) or head.startswith("static "))
            line = file.code.count("\n", 0, match.start()) + 1
            file.declarations.append(Declaration(name, path, line, namespace, is_private, alias))
    return file


@functools.cache
def exists(path: str) -> bool:
    return (ROOT / path).is_file()


def with_headers(sources: list[str]) -> list[str]:
    found = dict.fromkeys(sources)
    waiting = list(sources)
    while waiting:
        new = [each for each in read(waiting.pop()).includes if each not in found]
        found.update(dict.fromkeys(new))
        waiting += new
    return list(found)


def clashes(sources: list[str]) -> Iterator[tuple[Declaration, Declaration]]:
    """Yields each private name with another meaning of it, if a file that uses the name can see both."""
    meanings = defaultdict(list)
    for path in with_headers(sources):
        for declaration in read(path).declarations:
            meanings[declaration.name].append(declaration)
    used = {namespace for path in sources for namespace in read(path).used}

    def sees(path: str, declaration: Declaration) -> bool:
        namespace = declaration.namespace
        return namespace in used or any(is_within(each, namespace) for each in read(path).opened)

    def can_mistake(path: str, private: Declaration, other: Declaration) -> bool:
        if not (sees(path, private) and sees(path, other) and has_use(path, private.name)):
            return False
        is_inside = all(is_within(each, other.namespace) for each in read(path).opened if each)
        if is_inside and len(other.namespace) > len(private.namespace):
            return False  # The inner name hides the private one.
        # The name's own file may overload a name of its own headers, as it does when it is compiled alone.
        return path != private.path or all(each.path not in with_headers([path]) for each in meanings[private.name]
                                           if each.namespace == other.namespace and not each.is_private)

    for declarations in meanings.values():
        for private in {each.path: each for each in declarations if each.is_private}.values():
            others = (other for other in declarations if other.path != private.path and not is_same(private, other))
            if clash := next((other for other in others
                              if any(can_mistake(path, private, other) for path in sources)), None):
                yield private, clash


def is_within(inner: Namespace, outer: Namespace) -> bool:
    return inner[:len(outer)] == outer


def is_same(private: Declaration, other: Declaration) -> bool:
    """Two equal aliases mean the same, and so do `using a::b` and the b of a."""
    if private.alias.startswith("using ") and "=" not in private.alias and not other.is_private:
        return ("::" + "::".join([*other.namespace, other.name])).endswith("::" + private.alias.split()[-1].strip(":"))
    return bool(private.alias) and private.alias == other.alias


def has_use(path: str, name: str) -> bool:
    code = read(path).code
    return name in code and re.search(rf"(?<![\w.])(?<!->)(?<!::){name}\b", code) is not None


def main(units_file: str, stamp: str) -> int:
    lines = Path(units_file).read_text(encoding="utf-8").splitlines()
    units = [[os.path.relpath(path, ROOT) for path in line.split(";")] for line in lines]
    found = sorted({clash for unit in units for clash in clashes(unit)})
    for private, other in found:
        print(f"{private.path}:{private.line}: error: the private name '{private.name}' clashes with "
              f"{other.path}:{other.line}, because they are compiled as one unit; rename it")
    if found:
        return 1
    inputs = " ".join(re.sub(r"[ #]", r"\\\g<0>", str(ROOT / path))
                      for path in with_headers([path for unit in units for path in unit]))
    Path(f"{stamp}.d").write_text(f"{Path(stamp).name}: {inputs}\n", encoding="utf-8")
    Path(stamp).touch()
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
