"""The released commits, and what they contained."""

import fnmatch

from tests.support import ROOT
from tests.support.commands import run

RELEASES = ["09f85b9", "845917e", "3b86829", "ddabd062", "fcc233c5", "12db1145", "7efec354", "29d446d6",
            "6029b5e4", "1373c482", "724b8d0a", "4ce3b3ae"]


def git(*arguments):
    return run("git", "-c", "safe.directory=*", "-C", ROOT, *arguments).stdout


def files(*patterns):
    """The text of each released file that matches, by "RELEASE:PATH". A text that several releases have comes once."""
    names = {}
    for release in RELEASES:
        for line in git("ls-tree", "-r", release).splitlines():
            about, path = line.split("\t")
            is_link = about.startswith("120000")
            if not is_link and any(fnmatch.fnmatch(path, pattern) for pattern in patterns):
                names.setdefault(about.split()[2], f"{release}:{path}")
    return {name: git("show", name) for name in names.values()}
