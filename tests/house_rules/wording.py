"""The house rule for wording: pages, help and messages use the field's words. Comments and names are not checked."""

import re
from collections.abc import Iterator, Mapping

from cpp_source import string_literals

# Pattern -> what to write instead.
REPLACED = {
    r"octets?(?!-stream)": "byte",
    r"judg(e|es|ed|ing|ement)": "check, or authorize",
    r"chance": "randomness, or probability",
    r"harm(s|ed)?": "corruption, or damage",
    r"rights": "permissions",
    r"(the|its|a) lead": "leadership",
    r"stor(y|ies)": "timeline, or trace",
    r"mend(s|ed)?": "fix",
    r"found(ing|ed)": "bootstrap",
    r"in good order": "cleanly, or gracefully",
    r"(is|are|was|were) not there": "is not supported, or not found",
    r"at first": "by default",
    r"must not be survived": "need not be survived",
    r"whoever|somebody|nobody": "who it is: the client, the node, the caller",
    r"askers?|audience|witness|played system|twins?": "client, history recorder, runner, or page cache",
}
PATTERNS = [(re.compile(r"(?<![\w/:-])(?:" + pattern.replace(" ", r"\s+") + r")(?![\w/])", re.IGNORECASE), instead)
            for pattern, instead in REPLACED.items()]
PROGRAMS = ("core/", "admin/", "sim/", "net/", "scenarios/", "tools/", "bench/")

PAGE_CODE = re.compile(r"^```.*?^```|^    [^\n]*|`[^`\n]*`|\]\([^)]*\)", re.MULTILINE | re.DOTALL)
# Comments, which are skipped; strings; and text between the tags of JSX.
CONSOLE_TEXT = re.compile(r"//[^\n]*|(\"[^\"\n]*\"|`[^`\n]*`|(?<=[>}])[^<>{}();=/`\"]+(?=[<{]))")
SCRIPT_HELP = re.compile(r"\A#![^\n]*\n\"\"\"(.*?)\"\"\"|<<'TXT'(.*?)\nTXT|\bhelp=f?\"([^\"]*)\"", re.DOTALL)


def texts_for_people(path: str, text: str) -> Iterator[tuple[int, str]]:
    """Yields each text of a file that a user reads, with its offset."""
    if path.endswith(".md"):
        yield 0, PAGE_CODE.sub(lambda code: re.sub(r"[^\n]", "_", code[0]), text)
    elif not path.startswith(PROGRAMS):
        return
    elif path.endswith((".h", ".cc")):
        # A literal of one word is a name, such as that of a stream of choices.
        yield from ((offset, literal) for offset, literal in string_literals(text) if " " in literal)
    elif path.endswith((".ts", ".tsx")):
        yield from ((match.start(1), match[1]) for match in CONSOLE_TEXT.finditer(text) if match[1])
    elif text.startswith("#!"):
        for match in SCRIPT_HELP.finditer(text):
            yield match.start(match.lastindex or 0), match[match.lastindex or 0]


def replaced_words(files: Mapping[str, str | None]) -> Iterator[tuple[str, int, str]]:
    """Yields the path, line and message of each breach."""
    for path, text in files.items():
        if text is None:
            continue
        for offset, prose in texts_for_people(path, text):
            for pattern, instead in PATTERNS:
                for match in pattern.finditer(prose):
                    line = 1 + text.count("\n", 0, offset) + prose.count("\n", 0, match.start())
                    yield path, line, f'"{" ".join(match[0].split())}": write {instead}'
