"""No command of the node's pages destroys or exposes data."""

import re
from pathlib import Path

import pytest

from tests.support import ROOT

PAGES = sorted(Path(ROOT, "docs", "node").rglob("*.md"))
BLOCK = re.compile(r"^```sh\n.*?^```$|(?:^    [^\n]*\n)+", re.MULTILINE | re.DOTALL)
DELETES = re.compile(r"delete pvc|-delete\b|\brm ")
# Each of these succeeds only if the data is also somewhere else.
CHECKS = re.compile(r"keelsonctl (verify|backup)|until list=.*keelsonctl growth")
WRITES_SECRET = re.compile(r"(openssl rand|secret_key|keelsonctl backup).* > ")
PUBLISHES_TO_ALL = re.compile(r"docker run.* (-p|--publish) (?!127\.0\.0\.1:)")


def faults_of(page: str) -> list[str]:
    faults = []
    for section in re.split(r"^## ", page, flags=re.MULTILINE):
        is_checked = False
        for block in BLOCK.findall(section):
            # A shell goes on after a failure in pasted lines, so the check needs a block of its own.
            if DELETES.search(block) and not is_checked:
                faults.append("deletes")
            is_checked = is_checked or bool(CHECKS.search(block))
            if WRITES_SECRET.search(block.partition("umask 077")[0]):
                faults.append("writes a secret")
            if PUBLISHES_TO_ALL.search(block) and "KEELSON_CREDENTIALS" not in block:
                faults.append("publishes")
    return faults


@pytest.mark.parametrize("page, faults", [
    ("```sh\nkubectl delete pvc a\n```\n", ["deletes"]),
    ("    keelsonctl verify b\n    find d -delete\n", ["deletes"]),
    ("    keelsonctl verify b\n\n## Next\n\n    find d -delete\n", ["deletes"]),
    ("    keelsonctl verify b\n\nThen:\n\n    find d -delete\n", []),
    ("    openssl rand -hex 32 > s\n    umask 077\n", ["writes a secret"]),
    ("    umask 077\n    keelsonctl backup --out - > b\n", []),
    ("    docker run -p 1:1 keelson\n", ["publishes"]),
    ("    docker run -p 127.0.0.1:1:1 keelson\n", [])])
def test_each_kind_of_fault_is_found(page: str, faults: list[str]) -> None:
    assert faults_of(page) == faults


def test_no_page_has_a_fault() -> None:
    assert PAGES
    assert [(page.name, fault) for page in PAGES for fault in faults_of(page.read_text(encoding="utf-8"))] == []
