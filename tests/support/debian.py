"""Lets any Python import Debian's pytest, Selenium, z3 and libclang.

The python3 in PATH may not be Debian's, and then it often has a newer boto3, which the tests want. Debian's folder
cannot simply be added to sys.path: that boto3 would find Debian's older awscrt there and use it.
"""

import importlib.abc
import importlib.machinery
import sys

FOLDER = "/usr/lib/python3/dist-packages"
# These packages, and what they import.
NAMES = {"pytest", "_pytest", "attr", "iniconfig", "packaging", "pluggy", "py", "selenium", "certifi", "urllib3", "six",
         "z3", "pkg_resources", "clang"}


class Finder(importlib.abc.MetaPathFinder):
    def find_spec(self, name, path=None, target=None):
        return importlib.machinery.PathFinder.find_spec(name, [FOLDER]) if name in NAMES else None


def make_importable():
    """A package that this Python has itself comes first."""
    sys.meta_path.append(Finder())
