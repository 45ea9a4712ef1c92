"""This module finds the files that have changed, and those that a C++ or Python file includes or imports."""

import os
import re
import subprocess

INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"|<(?=keelson/))([^">]+)', re.MULTILINE)
IMPORT = re.compile(r"^\s*(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))", re.MULTILINE)


def changed_files(revision: str) -> set[str]:
    git = ["git", "-c", "safe.directory=*"]
    commands = (["diff", "-z", "--name-only", "--no-renames", revision, "--"],
                ["ls-files", "-z", "--others", "--exclude-standard"])
    listed = "".join(subprocess.run([*git, *command], check=True, stdout=subprocess.PIPE, text=True).stdout
                     for command in commands)
    return set(listed.split("\0")) - {""}


class Sources:
    """Paths are relative to the root of the tree. Each file is read once."""

    def __init__(self, root: str) -> None:
        self._root = root
        self._texts: dict[str, str] = {}
        self._used: dict[str, set[str]] = {}

    def text(self, path: str) -> str:
        """A file that does not exist is empty."""
        if path not in self._texts:
            self._texts[path] = ""
            if self._exists(path):
                with open(os.path.join(self._root, path), encoding="utf-8", errors="replace") as file:
                    self._texts[path] = file.read()
        return self._texts[path]

    def closure(self, paths: list[str]) -> set[str]:
        """These files and all that they use, directly or not."""
        found, waiting = set(paths), list(paths)
        while waiting:
            new = self._uses(waiting.pop()) - found
            found |= new
            waiting += new
        return found

    def _uses(self, path: str) -> set[str]:
        if path not in self._used:
            names = INCLUDE.findall(self.text(path)) if path.endswith((".cc", ".h")) else self._imports(path)
            candidates = {os.path.normpath(os.path.join(folder, name)) for name in names for folder in
                          (["tools/include"] if name.startswith("keelson/") else
                           ["", os.path.dirname(path), "build/generated"])}
            self._used[path] = set(filter(self._exists, candidates))
        return self._used[path]

    def _imports(self, path: str) -> list[str]:
        modules = []
        for package, members, module in IMPORT.findall(self.text(path)):
            modules += [package or module, *(f"{package}.{member}" for member in re.findall(r"\w+", members))]
        return [module.replace(".", "/") + ending for module in modules for ending in (".py", "/__init__.py")]

    def _exists(self, path: str) -> bool:
        return os.path.isfile(os.path.join(self._root, path))
