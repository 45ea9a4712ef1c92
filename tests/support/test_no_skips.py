"""Under CI=true, a skip is red unless the host cannot run the test."""

import os
import sys

import pytest

from tests.support import ROOT, no_skips
from tests.support.commands import run

UNITTEST = """import unittest
class T(unittest.TestCase):
    def test_a(self): pass
    def test_b(self): self.skipTest({reason!r})
unittest.main(verbosity={verbosity})
"""
FORMS = {
    "script": "from tests.support.processes import skip\nskip({reason!r})\n",
    "unittest": UNITTEST.replace("{verbosity}", "2"),
    "pytest": "import pytest\ndef test_a(): pass\ndef test_b(): pytest.skip({reason!r})\n",
    "pytest's mark": "import pytest\ndef test_a(): pass\n@pytest.mark.skip({reason!r})\ndef test_b(): pass\n",
    "pytest's file": "import pytest\npytest.skip({reason!r}, allow_module_level=True)\n",
}


def exit_code(folder, text, ci="true"):
    (folder / "test_a.py").write_text(text)
    runner = [f"{ROOT}/tools/pytest"] if "import pytest" in text else []
    return run(sys.executable, no_skips.__file__, sys.executable, "-B", *runner, folder / "test_a.py", expect=None,
               env={**os.environ, "CI": ci, "PYTHONPATH": ROOT, "PY_COLORS": "1"}).returncode


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("reason, ci, is_red", [
    ("redis is not installed", "true", True), ("redis is not installed", "", False),
    ("this host has no rdrand", "true", False)])
def test_only_a_lack_of_the_host_excuses_a_skip(tmp_path, form, reason, ci, is_red):
    assert exit_code(tmp_path, FORMS[form].format(reason=reason), ci) in ([1] if is_red else [0, no_skips.SKIPPED])


@pytest.mark.parametrize("text, code", [
    ("", 0), ("exit(3)", 3), ("exit(77)", 1), ("import os; os.kill(os.getpid(), 9)", 137),
    (UNITTEST.format(reason="this host", verbosity=1), 1)])
def test_other_ends_keep_their_code_and_a_skip_needs_a_reason(tmp_path, text, code):
    assert exit_code(tmp_path, text) == code


@pytest.mark.parametrize("output", ["SKIPPED: ptrace: so no packaged program runs", "a\n[  SKIPPED ] 3 tests."])
@pytest.mark.parametrize("can_trace", [False, True])
def test_the_simulator_is_not_believed_about_the_host(monkeypatch, output, can_trace):
    monkeypatch.setattr(no_skips, "can_trace", lambda: can_trace)
    assert bool(no_skips.needless_skips(output, 0)) == can_trace


def test_the_host_can_trace_if_the_simulator_does(programs):
    assert no_skips.can_trace() == (run(programs / "keelson-sim", "doctor", expect=None).returncode == 0)
