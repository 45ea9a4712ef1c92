"""Finds functions without a caller. It goes by names, so one use of a name keeps all functions of that name."""

import re
from collections import Counter
from collections.abc import Iterator
from typing import Any

from cpp_source import statements, without_preprocessor

DOCUMENTED_HEADERS = "tools/package/public_headers.txt"
PRODUCT = ["core", "admin", "sim", "net", "scenarios", "tools"]
# A type comes before the name, which tells it from a constructor, a macro or a variable's initial value.
DECLARATOR = re.compile(r"[^=(]*?[\w>*&][\s*&]+(?:[\w:<>]+::)?([a-z]\w*)\(")


def declared_in(tree: Any, path: str) -> Iterator[tuple[str, Any]]:
    for statement in statements(without_preprocessor(tree.code(path))):
        if statement.scope in ("namespace", "class") and (match := DECLARATOR.match(statement.text)):
            yield match[1], statement


def uncalled_function(tree: Any) -> Iterator[tuple[str, int, str]]:
    promised = set(tree.files.get(DOCUMENTED_HEADERS, "").split())
    declared = {path: list(declared_in(tree, path)) for path, _ in tree.cpp()}
    uses: Counter[str] = Counter(["tag_invoke"])  # Boost.JSON calls it.
    for path, functions in declared.items():
        uses.update(re.findall(r"\w+", tree.code(path)))
        uses.subtract(name for name, _ in functions)
    for path, _ in tree.cpp(PRODUCT, endings=(".h",)):
        for name, statement in [] if path in promised else declared[path]:
            if uses[name] == 0 and not re.search(r"\boverride\b", statement.text):
                yield path, statement.line, f"{name} has no caller, and no release has promised it; delete it"
