"""The files that the house rules read."""

import functools
import os
import re

from cpp_source import without_comments_and_literals

CODE_FOLDERS = ["core", "admin", "sim", "net", "scenarios", "bench", "tests", "tools"]


class Tree:
    """The files of a checkout: path from the root -> text, None if it is not text."""

    SKIPPED = {".git", "out", "__pycache__", "node_modules", ".cache", ".ccache"}

    def __init__(self, files):
        self.files = dict(sorted(files.items()))
        self._code = {}
        self.includes = functools.cache(self._includes)

    @classmethod
    def of_folder(cls, root):
        files = {}
        for folder, subfolders, names in os.walk(root):
            subfolders[:] = [s for s in subfolders if s not in cls.SKIPPED]
            if folder == root:
                subfolders[:] = [s for s in subfolders if not re.fullmatch(r"build(-.*)?", s)]
            for name in set(names) - cls.SKIPPED:  # In a worktree, .git is a file.
                full = os.path.join(folder, name)
                try:
                    with open(full, encoding="utf-8", newline="") as file:
                        files[os.path.relpath(full, root)] = file.read()
                except UnicodeDecodeError:
                    files[os.path.relpath(full, root)] = None
                except FileNotFoundError:
                    pass  # A dangling link, or gone since the folder was listed.
        return cls(files)

    def text_files(self):
        return [(path, text) for path, text in self.files.items() if text is not None]

    def cpp(self, folders=CODE_FOLDERS, endings=(".h", ".cc")):
        return [(p, t) for p, t in self.text_files() if p.endswith(endings) and is_in(p, folders)]

    def code(self, path):
        """The file without comments and the contents of literals; same lines."""
        if path not in self._code:
            self._code[path] = without_comments_and_literals(self.files[path])
        return self._code[path]

    def _includes(self, path):
        """(line, target, in angle brackets) of each #include."""
        found = []
        raw = self.files[path].split("\n")
        for number, line in enumerate(self.code(path).split("\n"), 1):
            if "#" in line and re.match(r"\s*#\s*include\b", line):
                match = re.match(r'\s*#\s*include\s*(?:"([^"]*)"|<([^>]*)>)', raw[number - 1])
                if match:
                    found.append((number, match.group(1) or match.group(2), match.group(2) is not None))
        return found


def is_in(path, folders):
    return any(path.startswith(folder + "/") for folder in folders)
