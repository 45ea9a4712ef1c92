"""A flag of `keelson serve` is defined in one line: help, manual page and configuration file follow from it.

So does the record of how a node was started, of which tests/tools/server/launch_test.cc shows it.

usage: settings_test.py PATH_TO_KEELSON [MANUAL_PAGE]
"""

import glob
import os
import re
import sys
import tempfile
import unittest

from tests.support import commands

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
KEELSON = os.path.abspath(sys.argv.pop(1))
PAGE = os.path.abspath(sys.argv.pop(1)) if len(sys.argv) > 1 and sys.argv[1].endswith(".1") else ""
FLAG = re.compile(r"^  (?:-\w,)?--([\w-]+)(?: ([A-Z]\S*))?", re.MULTILINE)  # It matches a line of --help.


def text_of(pattern):
    texts = []
    for path in sorted(glob.glob(os.path.join(ROOT, "tools", "server", pattern))):
        with open(path, encoding="utf-8") as file:
            texts.append(file.read())
    return "\n".join(texts)


def run(*arguments):
    return commands.run(KEELSON, *arguments, expect=None).output


class Settings(unittest.TestCase):
    def setUp(self):
        self.flags = {name: kind for name, kind in FLAG.findall(run("serve", "--help"))}
        self.flags.pop("help")
        self.assertGreater(len(self.flags), 50)

    def test_the_sources_define_each_flag_once(self):
        sources = text_of("*_options.cc")
        constants = dict(re.findall(r'constexpr const char\* (\w+) = "--([\w-]+)"', sources))
        defined = re.findall(r'\badd(?:_\w+)?(?:<[\w:]+>)?\(\s*(?:app,\s*)?(?:"--([\w-]+)[ "]|(k\w+))', sources)
        self.assertEqual(sorted(name or constants[constant] for name, constant in defined), sorted(self.flags))

    def test_a_setting_of_the_node_has_its_default_there(self):
        setting = r'\badd(?:_span<[\w:]+>)?\(\s*(?:app,\s*)?"--([\w-]+) \S+",\s*config\.\w+'
        settings = re.findall(setting, text_of("*_options.cc"))
        self.assertGreater(len(settings), 20)
        for flag in settings:
            self.assertNotRegex(text_of("*_options.h"), r"\b" + flag.replace("-", "_") + r"\b\s*=", "a second default")

    def test_the_configuration_file_takes_each(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "keelson.toml")
            with open(path, "w", encoding="utf-8") as file:
                for flag, kind in self.flags.items():
                    if flag not in ("config", "node-id"):
                        value = "nowhere" if flag == "sandbox-objects" else "1"
                        file.write(f'{flag} = "{value}"\n' if kind else f"{flag} = true\n")
            said = run("serve", "--config", path)
        self.assertIn("--node-id is required", said)  # Every key was taken; what is missing is another thing.

    def test_the_manual_has_each(self):
        if PAGE:
            with open(PAGE, encoding="utf-8") as file:
                manual = file.read().replace("\\-", "-")
            for flag in self.flags:
                self.assertRegex(manual, rf"--{flag}\s")


if __name__ == "__main__":
    unittest.main()
