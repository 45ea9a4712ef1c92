#!/usr/bin/env -S PYTHONPATH=. python3
"""Finds the names that the promised headers declare, and keeps their list in tools/package/released_names.txt.

    tests/package/promised_names.py [TREE]

This adds the names of a built tree to the list, which is a step of each release. It removes none.

A name belongs to the header through which users reach it. A function is listed once for each number of arguments that
it takes, as in `hash64/2`. A class has its inherited members, and an alias has the members of its class. So a
refactoring that users cannot notice loses no name.
"""

import collections
import os
import pathlib
import re
import sys

from tests.support import ROOT
from tools.changed.sources import Sources

from clang.cindex import AccessSpecifier, AvailabilityKind, Cursor, CursorKind, Diagnostic, Index, TranslationUnit, conf

LIST = "tools/package/released_names.txt"
HEADING = """\
# The classes, members, functions and macros that releases have promised, by header and scope. A number says with how
# many arguments a function can be called. tests/package/promised_names.py adds to this list, and nothing leaves it.
"""
CLASSES = {CursorKind.CLASS_DECL, CursorKind.STRUCT_DECL, CursorKind.UNION_DECL, CursorKind.CLASS_TEMPLATE,
           CursorKind.ENUM_DECL}
FUNCTIONS = {CursorKind.FUNCTION_DECL, CursorKind.FUNCTION_TEMPLATE, CursorKind.CXX_METHOD, CursorKind.CONSTRUCTOR,
             CursorKind.CONVERSION_FUNCTION}
ALIASES = {CursorKind.TYPE_ALIAS_DECL, CursorKind.TYPEDEF_DECL}
OTHERS = {CursorKind.VAR_DECL, CursorKind.FIELD_DECL, CursorKind.ENUM_CONSTANT_DECL,
          CursorKind.TYPE_ALIAS_TEMPLATE_DECL}


def is_ours(cursor):
    while cursor.semantic_parent and cursor.semantic_parent.kind != CursorKind.TRANSLATION_UNIT:
        cursor = cursor.semantic_parent
    return cursor.spelling == "keelson"


def calls_of(function):
    if function.availability == AvailabilityKind.NOT_AVAILABLE:
        return []  # It is deleted.
    is_constructor = function.spelling.partition("<")[0] == function.semantic_parent.spelling
    name = "constructor" if is_constructor else function.spelling.replace(" ", "_")
    parameters = [each for each in function.get_children() if each.kind == CursorKind.PARM_DECL]
    optional = sum(any(token.spelling == "=" for token in each.get_tokens()) for each in parameters)
    return [f"{name}/{count}" for count in range(len(parameters) - optional, len(parameters) + 1)]


def members_of(record, path, outer):
    """`outer` has the classes that are being listed, since a member may be an alias of one of them."""
    record = record.get_definition()
    if record is None or record.kind not in CLASSES or not is_ours(record) or record in outer:
        return
    for each in record.get_children():
        if each.access_specifier == AccessSpecifier.PRIVATE:
            continue
        if each.kind == CursorKind.CXX_BASE_SPECIFIER:
            inherited = members_of(each.type.get_canonical().get_declaration(), path, [*outer, record])
            yield from (name for name in inherited if not name[-1].startswith("constructor/"))
        else:
            yield from names_of(each, path, [*outer, record])


def names_of(cursor, scope, outer=(), is_used=False):
    """Yields each name that a declaration gives to `scope`, as a tuple of its parts."""
    path = (*scope, cursor.spelling)
    if cursor.kind == CursorKind.USING_DECLARATION:
        for each in targets_of(cursor):
            yield from names_of(each, scope, outer, is_used=True)
    elif not cursor.spelling or (cursor.semantic_parent != cursor.lexical_parent and not is_used):
        return  # The second kind defines a member outside its class.
    elif cursor.kind in FUNCTIONS:
        yield from ((*scope, call) for call in calls_of(cursor))
    elif cursor.kind in OTHERS:
        yield path
    elif cursor.kind in ALIASES:
        yield path
        yield from members_of(cursor.underlying_typedef_type.get_canonical().get_declaration(), path, outer)
    elif cursor.kind in CLASSES and (cursor.is_definition() or is_used):
        yield path
        yield from members_of(cursor, path, outer)


def targets_of(using):
    """The bindings have no method for overloads."""
    overloads = using.referenced
    count = conf.lib.clang_getNumOverloadedDecls(overloads)
    return [Cursor.from_cursor_result(conf.lib.clang_getOverloadedDecl(overloads, index), using)
            for index in range(count)]


def declarations(parent, scope=()):
    """Yields (cursor, scope) for each macro, and for what lies directly in one of our namespaces."""
    for each in parent.get_children():
        if each.kind == CursorKind.NAMESPACE:
            if each.spelling == "keelson" or (scope and each.spelling):
                yield from declarations(each, (*scope, each.spelling))
        elif scope or each.kind == CursorKind.MACRO_DEFINITION:
            yield each, scope


class Headers:
    """The given headers of a tree, with all that they include."""

    def __init__(self, tree, headers):
        self._tree = pathlib.Path(tree).resolve()
        self._roots = [self._tree / folder for folder in ("", "tools/include", "build/generated")]
        self._sources = Sources(str(self._tree))
        self.names_in = collections.defaultdict(set)  # By the file that declares them.
        self.classes = set()
        text = "".join(f"#include <{header}>\n" for header in headers)
        unit = Index.create().parse(
            "all.cc", ["-std=c++20", *(f"-I{root}" for root in self._roots)], [("all.cc", text)],
            TranslationUnit.PARSE_SKIP_FUNCTION_BODIES | TranslationUnit.PARSE_DETAILED_PROCESSING_RECORD)
        errors = [str(each) for each in unit.diagnostics if each.severity >= Diagnostic.Error]
        assert not errors, "\n".join(errors)
        for cursor, scope in declarations(unit.cursor):
            file = cursor.location.file
            if file and file.name.startswith(f"{self._tree}/"):
                self._add(os.path.relpath(file.name, self._tree), cursor, scope)

    def _add(self, file, cursor, scope):
        self.names_in[file].update(names_of(cursor, scope) if scope else [("macros", cursor.spelling)])
        if cursor.kind in CLASSES:
            self.classes.add((*scope, cursor.spelling))

    def file_of(self, header):
        return next(os.path.relpath(root / header, self._tree) for root in self._roots if (root / header).exists())

    def files_behind(self, header):
        return self._sources.closure([self.file_of(header)])

    def lacks(self, header, names):
        """Returns those of the names that a program does not get by including the header."""
        return set(names).difference(*(self.names_in[file] for file in self.files_behind(header)))


def lines_of(tree, path):
    return [line for line in pathlib.Path(tree, path).read_text().splitlines() if not line.startswith("#")]


def promised_in(tree):
    public, released = (lines_of(tree, f"tools/package/{name}_headers.txt") for name in ("public", "released"))
    headers = Headers(tree, public + released)
    names = {header: set(headers.names_in[headers.file_of(header)]) for header in public + released}
    moves = [line.split() for line in lines_of(tree, "tools/package/moved_headers.txt")]
    for old, *targets in (move for move in moves if move[0] in names):
        names[old].update(*(headers.names_in[each] for each in targets if each not in names))
    # The manual describes some classes whose own headers may move.
    manual = "".join(page.read_text() for page in pathlib.Path(tree, "docs/testing").glob("*.md"))
    words = set(re.findall(r"\w+", " ".join(re.findall(r"`([^`\n]+)`", manual))))
    described = {each for each in headers.classes if each[-1] in words}.difference(*names.values())
    for header in public:
        for file in headers.files_behind(header):
            names[header].update(name for name in headers.names_in[file]
                                 if any(name[:len(each)] == each for each in described))
    return names


def parse(text):
    """Returns the names of a list, by header."""
    names = collections.defaultdict(set)
    for header, scopes in re.findall(r"(?m)^([^#\s].*)\n((?: .*\n)*)", text):
        for scope, members in re.findall(r"(?m)^ (\S+): (.*)", scopes):
            names[header].update((*scope.split("::"), member) for member in members.split())
    return names


def to_text(names):
    lines = []
    for header in sorted(header for header in names if names[header]):
        scopes = collections.defaultdict(list)
        for *scope, member in sorted(names[header]):
            scopes["::".join(scope)].append(member)
        lines += [header, *(f" {scope}: {' '.join(members)}" for scope, members in scopes.items())]
    return HEADING + "".join(line + "\n" for line in lines)


def store(tree):
    path = pathlib.Path(ROOT, LIST)
    names = parse(path.read_text())
    for header, more in promised_in(tree).items():
        names[header] |= more
    path.write_text(to_text(names))
    print(f"{LIST} has {sum(map(len, names.values()))} names")


if __name__ == "__main__":
    store(sys.argv[1] if len(sys.argv) > 1 else ROOT)
