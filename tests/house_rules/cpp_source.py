"""C++ source as the house rules look at it: comments and literals blanked, scopes told apart.

This is no compiler. It knows just enough of the language not to be fooled by a banned name in a
comment or a string, and to tell a variable inside a function from a member of a class.
"""

import functools
import re

_TOKEN = re.compile(
    r"""(?=[/R"'\d])(?:  # Most characters begin no token, and this passes them quickly.
        (?P<line_comment>//[^\n]*(?:\\\n[^\n]*)*)
      | (?P<block_comment>/\*.*?\*/)
      | (?P<raw_string>R"(?P<delimiter>[^()\\\s]{0,16})\(.*?\)(?P=delimiter)")
      | (?P<string>"(?:[^"\\\n]|\\.)*")
      | (?P<number>\b\d(?:'?[\w.])*)
      | (?P<character>'(?:[^'\\\n]|\\.)+'))
    """,
    re.VERBOSE | re.DOTALL,
)


def _blank(text):
    return re.sub(r"[^\n]", " ", text)


def without_comments_and_literals(text):
    """Same length, same lines; what is not code is spaces (the quotes of literals stay)."""

    def replace(match):
        whole = match.group(0)
        if match.lastgroup == "number" or match.group("number"):
            return whole
        if match.group("line_comment") or match.group("block_comment"):
            return _blank(whole)
        return whole[0] + _blank(whole[1:-1]) + whole[-1] if len(whole) > 1 else whole

    return _TOKEN.sub(replace, text)


@functools.cache
def comments(text):
    """(line, text) of every comment."""
    found = []
    for match in _TOKEN.finditer(text):
        if match.group("line_comment") or match.group("block_comment"):
            found.append((text.count("\n", 0, match.start()) + 1, match.group(0)))
    return found


def string_literals(text):
    """(offset, contents) of every string literal. Adjacent ones are joined by the line ends between them."""
    found, end = [], None
    for match in _TOKEN.finditer(text):
        if not (match.group("string") or match.group("raw_string")):
            continue
        contents = match.group(0)[1:-1]
        if end is not None and not text[end:match.start()].strip():
            found[-1] = (found[-1][0], found[-1][1] + "\n" * text.count("\n", end, match.start()) + contents)
        else:
            found.append((match.start(), contents))
        end = match.end()
    return found


@functools.cache
def without_preprocessor(code):
    """Blanks directives, with their continuation lines. `code` has no comments any more."""
    return re.sub(r"^[ \t]*#(?:[^\n]*\\\n)*[^\n]*", lambda m: _blank(m.group(0)), code, flags=re.M)


class Statement:
    """A run of code up to `;`, `{` or `}`, the scope it stands in, and the one that `{` opens."""

    def __init__(self, text, line, scope, ended_by, opens):
        self.text, self.line, self.scope, self.ended_by = text, line, scope, ended_by
        self.opens = opens


@functools.cache
def statements(code):
    return tuple(_statements(code))


def _statements(code):
    """Splits code (no comments, no directives) into statements.

    scope is "namespace", "class", "enum" or "function"; everything inside a function is "function",
    and so are initialisers in braces.
    """
    scopes = ["namespace"]
    start = 0
    line = 1
    start_line = 1
    depth = 0  # of parentheses: a `;` in a for-header ends nothing, a lambda's body is a function's.
    depths = []
    for match in re.finditer(r"[\n(){};]", code):
        position, char = match.start(), match[0]
        if char == "\n":
            line += 1
        elif char == "(":
            depth += 1
        elif char == ")":
            depth = max(0, depth - 1)
        elif char in "{}" or (char == ";" and depth == 0):
            text = code[start:position]
            lead = len(text) - len(text.lstrip())
            at = start_line + text[:lead].count("\n")
            opens = _scope_opened_by(text, scopes[-1]) if char == "{" else None
            yield Statement(text.strip(), at, scopes[-1], char, opens)
            if char == "{":
                scopes.append(opens)
                depths.append(depth)
                depth = 0
            elif char == "}":
                if len(scopes) > 1:
                    scopes.pop()
                    depth = depths.pop()
            start, start_line = position + 1, line


def types_of(code):
    """(qualified name, line) of each class, struct, union and enum that its namespace's other files see."""
    outer = []  # Names of the namespaces around; None below a type or a function, "" if anonymous.
    for statement in statements(code):
        if statement.ended_by == "{":
            if statement.opens == "namespace":
                outer.append(re.search(r"([\w:]*)\s*$", re.sub(r"\bnamespace\b", "", statement.text)).group(1))
                continue
            match = re.search(r"\b(?:class|struct|union|enum)\s+(?:class\s+)?([\w:]+)[^;=()]*$", statement.text)
            if match and statement.opens in ("class", "enum") and all(outer):
                yield "::".join(outer + [match.group(1)]), statement.line
            outer.append(None)
        elif statement.ended_by == "}" and outer:
            outer.pop()


def _scope_opened_by(head, parent):
    if parent == "function":
        return "function"
    if re.search(r"\bnamespace\b[\w:\s]*$", head) or re.search(r'\bextern\s*"\s*"\s*$', head):
        return "namespace"
    if re.search(r"\benum\b[^()=]*$", head):
        return "enum"
    if re.search(r"\b(class|struct|union)\b", _without_template_head(head)) and not re.search(
        r"[)=]\s*(?:const|noexcept|override|final|mutable|\s)*$", head
    ):
        return "class"
    return "function"


def _without_template_head(text):
    text = text.strip()
    while text.startswith("template"):
        depth = 0
        for position, char in enumerate(text):
            depth += (char == "<") - (char == ">")
            if char == ">" and depth == 0:
                text = text[position + 1 :].strip()
                break
        else:
            return text
    return text
