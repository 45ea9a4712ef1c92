#!/usr/bin/env python3
"""tools/lint: what counts as new, and that each check sees an offender."""

import importlib.machinery
import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "lint")
BAD_CPP = "int f() {\n  int* a = nullptr;\n  return *a;\n}\n"
OFFENDERS = {
    "clang-format": ("a.h", "int   f( );\n"),
    "clang-tidy-22": ("a.cc", BAD_CPP),
    "shellcheck": ("a", "#!/bin/sh\nrm $1\n"),
    "flake8": ("a.py", "import os\n"),
    "mypy": ("b.py", "def f(a):\n    return a\n"),
}


def load_lint():
    sys.dont_write_bytecode = True
    loader = importlib.machinery.SourceFileLoader("lint", SCRIPT)
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("lint", loader))
    loader.exec_module(module)
    return module


class Lint(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="keelson-lint-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=self.enterContext(tempfile.TemporaryDirectory())))

    def write(self, name, text):
        with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def configure(self, file, flags=""):
        os.makedirs(os.path.join(self.folder, "build"), exist_ok=True)
        entry = {"file": os.path.join(self.folder, file), "command": f"c++ {flags} -c {file}"}
        self.write("build/compile_commands.json", json.dumps([entry]))

    def git(self, *arguments):
        identity = ["-c", "user.name=a", "-c", "user.email=a@b.invalid"]
        return subprocess.run(["git", *identity, *arguments], cwd=self.folder, check=True, capture_output=True,
                              text=True).stdout.strip()

    def test_each_check_sees_an_offender(self):
        for name, (path, text) in OFFENDERS.items():
            with self.subTest(check=name):
                if shutil.which(name) is None:
                    self.fail(f"{name} is not installed: tools/setup --all")
                self.write(path, text)
                command = [SCRIPT, os.path.join(self.folder, path)]
                result = subprocess.run(command, capture_output=True, text=True, check=False)
                self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
                self.assertIn(f"{name}: 1 files, FAILED", result.stdout)

    def test_files_that_are_compiled_together_are_each_seen_if_they_are_new(self):
        lint = load_lint()
        lint.ROOT = self.folder
        names = ["a.cc", "b.cc", "old.cc"]
        for name in names:
            self.write(name, BAD_CPP.replace("f()", f"{name[0]}()").replace("nullptr", "OF_BUILD"))
        os.makedirs(os.path.join(self.folder, "build", "Unity"))
        self.write("build/Unity/unity_0_cxx.cxx",
                   "".join(f'#include "{os.path.join(self.folder, name)}"\n' for name in names))
        self.write(".clang-tidy", "Checks: '-*,clang-analyzer-core.*'\n")
        self.configure("build/Unity/unity_0_cxx.cxx", "-DOF_BUILD=nullptr -include missing.hxx --param=only-gcc")
        check = next(one for one in lint.CHECKS if one.command[0] == lint.CLANG_TIDY)
        passed, told = check.run(["a.cc", "b.cc"])
        self.assertFalse(passed)
        for name in names:
            self.assertEqual(f"{name}:3:" in told, name != "old.cc", told)

    def test_small_units_share_a_call_unless_their_names_clash(self):
        lint = load_lint()
        lint.ROOT = self.folder
        self.write(".clang-tidy", "Checks: '-*,clang-analyzer-core.*'\n")
        os.mkdir(os.path.join(self.folder, "sub"))
        files = ["sub/a.cc", "sub/b.cc"]
        lint.units_of_build = lambda: [lint.Unit([path], ["-I."]) for path in files]
        check = next(one for one in lint.CHECKS if one.command[0] == lint.CLANG_TIDY)
        self.write(files[1], "static int b;\n")
        for text, expected in (("static int a;\n", (True, 1)), ("static int b;\n", (True, 3)),
                               (BAD_CPP, (False, 2))):  # b.cc has passed before.
            self.write(files[0], text)
            with mock.patch.object(lint.ClangTidy, "call", wraps=check.call) as call:
                self.assertEqual((check.run(files)[0], call.call_count), expected, text)

    def test_clang_tidy_skips_a_file_until_it_or_its_includes_or_the_rules_change(self):
        files = {"a.cc": '#include "a.h"\nint f() { return 1 / g(); }\n', "a.h": '#include "b.h"\n',
                 "b.h": "inline int g() { return 1; }\n", ".clang-tidy": "Checks: '-*,clang-analyzer-core.*'\n"}

        def check_in_fresh_checkout(changes):
            """Returns whether a.cc passes, and whether clang-tidy ran."""
            lint = load_lint()
            lint.ROOT = self.folder = self.enterContext(tempfile.TemporaryDirectory())
            for name, text in {**files, **changes}.items():
                self.write(name, text)
            self.configure("a.cc", f"-I{self.folder} " + changes.get("flags", ""))
            check = next(one for one in lint.CHECKS if one.command[0] == lint.CLANG_TIDY)
            with mock.patch.object(lint.ClangTidy, "call", wraps=check.call) as call:
                return check.run(["a.cc"])[0], call.called

        zero = {"b.h": "inline int g() { return 0; }\n"}
        for changes, expected in (({}, (True, True)), ({}, (True, False)), ({"other.h": "?"}, (True, False)),
                                  (zero, (False, True)), (zero, (False, True)), ({"flags": "-Dg="}, (False, True)),
                                  ({"a.cc": files["a.cc"] + "// More.\n"}, (True, True)),
                                  ({".clang-tidy": "Checks: '-*,modernize-use-trailing-*'\n"}, (False, True))):
            self.assertEqual(check_in_fresh_checkout(changes), expected, changes)

    def test_a_file_of_the_last_release_is_checked_again_if_it_or_its_rules_change(self):
        self.git("init", "-q")
        os.mkdir(os.path.join(self.folder, "sub"))
        files = ["new.cc", "a.cc", "sub/b.cc", "c.cc"]
        for name in (*files[1:], ".clang-tidy"):
            self.write(name, "")
        self.git("add", ".")
        self.git("commit", "-qm", "a release")
        lint = load_lint()
        lint.ROOT = self.folder
        for count, changed in enumerate(["README", "new.cc", "a.cc", "sub/.clang-tidy", ".clang-tidy"]):
            self.write(changed, "changed\n")
            self.assertEqual(lint.changed_since("HEAD", files), files[:count], changed)
        self.git("add", ".")
        self.git("commit", "-qm", "a later commit")
        self.write("a.cc", "changed again\n")
        self.assertEqual(lint.changed_since("HEAD", files), ["a.cc"])

    def test_rules_that_only_switch_a_check_off_need_no_new_run(self):
        self.git("init", "-q")
        text = "Checks: >\n  -*,\n  bugprone-*,\n  -bugprone-a,\n  misc-b\n"
        self.write(".clang-tidy", text)
        self.git("add", ".")
        self.git("commit", "-qm", "rules")
        lint = load_lint()
        lint.ROOT = self.folder
        for lines, checked in (("  -bugprone-a,\n  -bugprone-c,\n", []), ("  -bugprone-c,\n", ["a.cc"]), ("", ["a.cc"]),
                               ("  -bugprone-a,\n  misc-c,\n", ["a.cc"])):
            self.write(".clang-tidy", text.replace("  -bugprone-a,\n", lines))
            self.assertEqual(lint.changed_since("HEAD", ["a.cc"]), checked, lines)

    def test_clang_tidy_skips_code_that_has_only_moved_since_the_last_release(self):
        self.git("init", "-q")
        before = {name: "".join(f"int {name}{line};\n" for line in range(9))
                  for name in ("moved", "helper", "user", "longer", "shorter", "swapped", "copier")}
        for name, text in before.items():
            self.write(f"{name}.cc", '#include "old.h"\n' + text)
        self.git("add", ".")
        self.git("commit", "-qm", "a release")
        lint = load_lint()
        lint.ROOT = self.folder
        self.git("rm", "-q", "moved.cc", "helper.cc")
        edited = {"longer": before["longer"] + "int more;\n",
                  "shorter": before["shorter"].partition("\n")[2],
                  "swapped": "".join(reversed(before["swapped"].splitlines(keepends=True))),
                  "copier": before["copier"] + "int user0;\n"}
        after = {"elsewhere": before["moved"],
                 "user": "namespace {\n" + before["helper"] + "}  // namespace\n\n" + before["user"], **edited}
        for name, text in after.items():
            self.write(f"{name}.cc", '#include "new.h"\n' + text)
        self.git("add", ".")
        files = [f"{name}.cc" for name in after]
        self.assertEqual(lint.changed_since("HEAD", files), files[2:])

    def test_what_moves_is_as_old_as_it_was(self):
        self.git("init", "-q")
        for name in ("old", "old_too"):
            self.write(name, "".join(f"{name} {line}\n" for line in range(20)))
        self.git("add", ".")
        self.git("commit", "-qm", "old")
        lint = load_lint()
        lint.ROOT, lint.BEGINNING = self.folder, self.git("rev-parse", "HEAD")
        self.write("new", "".join(f"new {line}\n" for line in range(20)))
        self.git("mv", "old", "moved")
        self.git("add", ".")
        self.git("commit", "-qm", "a new file, and an old one that moves")
        self.git("mv", "new", "moved_new")
        self.git("commit", "-qm", "the new one moves")
        self.git("mv", "old_too", "moved_too")
        self.write("staged", "staged\n")
        self.git("add", "staged")
        self.write("untracked", "untracked\n")
        self.assertEqual(lint.new_files(), ["moved_new", "staged", "untracked"])


if __name__ == "__main__":
    unittest.main()
