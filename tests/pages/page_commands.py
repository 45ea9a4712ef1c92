"""The commands of a page of the manual, with what the page says that they print.

A command is a line "    $ COMMAND". The indented lines behind it are its output: all of it, to the letter, but for
how long something took. A line "[...]" stands for any lines. An indented line without "$ " that follows no command
is a command without output.
"""

import os
import re


def commands_of(page):
    """Each command of the page with the lines that it must print."""
    found = []
    is_output = False
    for line in page.split("\n"):
        if line.startswith("    $ "):
            found.append((line[6:], []))
            is_output = True
        elif line.startswith("    ") and is_output:
            found[-1][1].append(line[4:])
        elif line.strip():
            is_output = False  # Prose: what is indented behind it belongs to no command.
    return found


def save_files(page, folder):
    """Writes each fenced block to the file that the paragraph before it names with "saved as" or "Save this as"."""
    for name, text in re.findall(r"(?:saved|Save\s+this)\s+as\s+`([^`]+)`.*?^```\w*\n(.*?)^```", page,
                                 re.MULTILINE | re.DOTALL):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)


def without_times(text):
    """Real time differs from run to run. Virtual time does not."""
    return re.sub(r"\b(in|after) [0-9.]+ s( and [0-9]+ runs)?", r"\1 # s", text.rstrip())


def is_progress(line):
    """Only a slow or busy host prints such a line. A caller may have replaced its numbers."""
    return re.fullmatch(r"seed \S+ is at \S+ virtual seconds after \S+ s|\S.*: \S+ runs in \S+ processor seconds", line)


def matches(lines, printed):
    """Whether the output is what the page shows."""
    parts = [r"(?:.*\n)*" if line.strip() == "[...]" else re.escape(without_times(line)) + "\n" for line in lines]
    shown = "".join(without_times(line) + "\n" for line in printed.splitlines() if not is_progress(line))
    return re.fullmatch("".join(parts), shown) is not None
