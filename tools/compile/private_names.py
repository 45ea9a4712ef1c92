"""Refuses a private name that means something else in another file of its unit.

    private_names.py UNITS STAMP

The files of a unit are compiled as one, so each sees the anonymous namespaces of the others. The compiler
would take two functions of one name for overloads, and would let a name hide another in an outer namespace.
A file could then do something else than it does when compiled alone. This reads the text, and so knows neither
macros nor operators.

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
BRACKETS = re.compile(r"\[\[[^\]]*\]\]|<[^<>]*>|\b(?:decltype|alignas|requires) ?\((?:[^()]|\([^()]*\))*\)")
INTERNAL = re.compile(r"\b(?:static|constexpr)\b")  # In a .cc file, no other file means such a name.
CALL = re.compile(r"(?<![\w.])(?<!->)(?<!::)(\w++)\(")
ALIAS = ("using ", "namespace ")
ENUMERATOR = re.compile(r"[{,]\s*(\w+)")
KEYWORD_AND_NAME = re.compile(r"\s*(?:template\s+)?(?:class|struct|union|concept|enum(?: class)?)\s+([\w:]+)")
DECLARED = re.compile(r"[\w:][\s*&]+([\w:]+)\s*(?:[(=\[]|$)")

Namespace = tuple[str, ...]


class Declaration(NamedTuple):
    name: str
    path: str
    line: int
    namespace: Namespace
    is_private: bool
    text: str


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
            specifiers = head[:head.find(name)]
            is_function = head[len(specifiers) + len(name):].startswith("(") and "static" not in specifiers.split()
            is_internal = head.startswith(ALIAS) or (not is_function and bool(INTERNAL.search(specifiers)))
            is_private = path.endswith(".cc") and ("" in nesting or is_internal)
            names = [name]
            if re.match(r"enum (?!class )", head):
                names += ENUMERATOR.findall(file.code, match.end(), file.code.find("}", match.end()))
            line = file.code.count("\n", 0, match.start()) + 1
            file.declarations.extend(Declaration(each, path, line, namespace, is_private, head) for each in names)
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


def clashes(sources: list[str]) -> Iterator[tuple[Declaration, str]]:
    """Yields each private name with another meaning of it, if a file that uses the name can see both."""
    meanings = defaultdict(list)
    for path in with_headers(sources):
        for declaration in read(path).declarations:
            meanings[declaration.name].append(declaration)
    callers = defaultdict(list)
    for path in sources:
        for name in set(CALL.findall(read(path).code)):
            callers[name].append(path)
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
                yield private, f"{clash.path}:{clash.line}"
            elif len({each.path for each in declarations}) == 1:
                yield from ((private, f"a call in {path}") for path in callers[private.name]
                            if path != private.path and sees(path, private) and not declares(path, private.name))


def is_within(inner: Namespace, outer: Namespace) -> bool:
    return inner[:len(outer)] == outer


def is_same(private: Declaration, other: Declaration) -> bool:
    """Two equal aliases mean the same. So do `using a::b` and the b of a, and a constant and its declaration."""
    if private.text.startswith("using ") and "=" not in private.text and not other.is_private:
        return ("::" + "::".join([*other.namespace, other.name])).endswith("::" + private.text.split()[-1].strip(":"))
    if other.text.startswith("extern const "):
        return private.namespace == other.namespace
    return private.text.startswith(ALIAS) and private.text == other.text


def has_use(path: str, name: str) -> bool:
    code = read(path).code
    return name in code and re.search(rf"(?<![\w.])(?<!->)(?<!::){name}\b", code) is not None


def declares(path: str, name: str) -> bool:
    """Returns whether a file or one of our headers declares the name in any scope. If not, a call means a library."""
    declaration = re.compile(rf"(?<!return)(?<!else)(?<![&|]{{2}})(?<=[\w>*&])\s+(?:\w+::)*{name}\b")
    return any(name in read(each).code and declaration.search(read(each).code) for each in with_headers([path]))


def main(units_file: str, stamp: str) -> int:
    lines = Path(units_file).read_text(encoding="utf-8").splitlines()
    units = [[os.path.relpath(path, ROOT) for path in line.split(";")] for line in lines]
    found = sorted({clash for unit in units for clash in clashes(unit)})
    for private, other in found:
        print(f"{private.path}:{private.line}: error: the private name '{private.name}' clashes with "
              f"{other}, because they are compiled as one unit; rename it")
    if found:
        return 1
    inputs = " ".join(re.sub(r"[ #]", r"\\\g<0>", str(ROOT / path))
                      for path in with_headers([path for unit in units for path in unit]))
    Path(f"{stamp}.d").write_text(f"{Path(stamp).name}: {inputs}\n", encoding="utf-8")
    Path(stamp).touch()
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
