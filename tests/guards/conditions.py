"""Finds the conditions of a C++ file, and puts each behind the switch of switch.h.

To drop a condition is to give it a fixed value:

    an operand of &&                                true
    an operand of ||                                false
    the test of an `if` that returns or jumps       false
    the test of any other `if`                      true
    the test of a `while`, or of `?:`               false

Assertions, tests that only lead to a SOMETIMES mark, and tests that declare a variable are left alone.

A sync of a file or a directory is a guard, too. To drop it is to report success without doing it.
"""

import collections
import re
from typing import NamedTuple

TOKEN = re.compile(r'R"(\w*)\((?s:.*?)\)\1"|\w+<[\w:<> ]+,[\w:<>, *]+>|'  # A raw string, or a template with a comma.
                   r"""//.*|/\*.*?\*/|^#.*|"(?:\\.|[^"\\])*"|\d[\w']*|'(?:\\.|[^'\\])+'|\w+"""
                   r"|(?<=\s)&&(?=\s+[^\s{])|\|\||::|->|[-+|<>=!]=|\S", re.M)
FUNCTION = re.compile(r"^(?:  )?(?!return|std::erase|const auto|const bool|else)(?:[\w:<][\w:<>,*& ]* )?(?:\w+::)?(\w+)"
                      r"\([^;{]*\)[ \w&]*\{", re.M)
SYNC = re.compile(r"^(?!\s*//).*?([\w.]+->sync|[\w.]*file\.sync|[\w.]+sync_directory)\((?:[^()]|\([^()]*\))+\)", re.M)
SEPARATORS = {";", ",", "=", "+=", "-=", "|=", "?", ":", "return", "else"}
LEFT_ALONE = {"CHECK", "constexpr", "static_assert"}
JUMPS = {"return", "continue", "break"}


class Item(NamedTuple):
    """A token, or a pair of brackets with the items between them."""
    text: str
    begin: int
    end: int
    inner: tuple = ()


class Condition(NamedTuple):
    name: str  # Its file, function and text. It stays the same when lines move.
    begin: int
    end: int
    if_dropped: bool | None  # A sync has no value.


def parse(tokens):
    """Returns the items up to the next closing bracket, and where that ends."""
    items = []
    for token in tokens:
        if token[0] in (")", "]", "}"):
            return tuple(items), token.end()
        if not token[0].startswith(("//", "/*", "#")):
            inner, end = parse(tokens) if token[0] in ("(", "[", "{") else ((), token.end())
            items.append(Item(token[0], token.start(), end, inner))
    return tuple(items), None


def split(items, separators):
    parts = [[]]
    for item in items:
        parts.append([]) if item.text in separators else parts[-1].append(item)
    return parts


def has(items, texts):
    return any(item.text in texts for item in items)


def operands(expression):
    if "..." in "".join(item.text for item in expression):
        return  # A fold expression has no operands of its own.
    alternatives = split(expression, {"||"})
    for alternative in alternatives:
        if len(alternatives) > 1:
            yield alternative, False
        if has(alternative, {"&&"}):
            yield from ((each, True) for each in split(alternative, {"&&"}))


def whole_test(keyword, brackets, body):
    test = split(brackets.inner, {";"})[-1]
    if has(test, {"=", "true"}):
        return
    statements = split(body.inner, {";"})[-2:-1] if body.text == "{" else [[body]]
    is_skipped = keyword == "while" or any(each[0].text in JUMPS for each in statements if each)
    # Otherwise its operands are dropped in the same direction already.
    if not has(test, {"||" if is_skipped else "&&"}):
        yield test, not is_skipped


def only_marks(body):
    statements = split(body.inner, {";"})[:-1] if body.text == "{" else [[body]]
    return bool(statements) and all(each and each[0].text == "SOMETIMES" for each in statements)


def tests_in(items):
    """Yields the items of each condition, and its value when it is dropped."""
    expression = []
    for before, item, after in zip((None, *items), items, (*items[1:], None)):
        keyword = before.text if before and item.text == "(" else None
        if keyword not in LEFT_ALONE and not (keyword == "if" and only_marks(after)):
            # The first of two arguments of TRY declares a variable, and its && is a reference.
            yield from tests_in(split(item.inner, {","})[-1] if keyword == "TRY" else item.inner)
            if keyword in ("if", "while"):
                yield from whole_test(keyword, item, after)
        ends_block = item.text == "{" and has(item.inner, {";"})
        if item.text in SEPARATORS or keyword in ("if", "while", "for") or ends_block:
            yield from operands(expression)
            if item.text == "?" and not has(expression, {"||"}):
                yield expression, False
            expression = []
        else:
            expression.append(item)
    yield from operands(expression)


def find_conditions(path, source):
    tests = tests_in(parse(TOKEN.finditer(source))[0])
    return with_names(path, source, [(test[0].begin, test[-1].end, value) for test, value in tests if test])


def find_syncs(path, source):
    return with_names(f"sync/{path}", source, [(found.start(1), found.end(), None) for found in SYNC.finditer(source)])


def with_names(path, source, spans):
    functions = [(found.start(), found[1]) for found in FUNCTION.finditer(source)]
    seen = collections.Counter()
    for begin, end, value in sorted(spans):
        function = max((each for each in functions if each[0] < begin), default=(0, "-"))[1]
        name = f"{path} {function}: {' '.join(source[begin:end].split())[:100].rstrip()}"
        seen[name] += 1
        yield Condition(name + (f" ({seen[name]})" if seen[name] > 1 else ""), begin, end, value)


def with_switches(source, numbered):
    """`numbered` has pairs of a number and a condition. Every line keeps its number."""
    insertions = []
    for number, each in numbered:
        opening = f"::keelson::guards::decide({number}, {str(each.if_dropped).lower()}, static_cast<bool>("
        closing = "))"
        if each.if_dropped is None:
            opening, closing = f"(::keelson::guards::decide({number}, false, true) ? ", " : Result<void>())"
        insertions += [(each.begin, -each.end, opening), (each.end, 0, closing)]
    for position, _, text in sorted(insertions, reverse=True):
        source = source[:position] + text + source[position:]
    return source
