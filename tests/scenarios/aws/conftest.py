import shutil

import pytest

from tests.scenarios.programs.harness_support import CommandLine
from tests.scenarios.programs.scenario_runs import simulator  # noqa: F401
from tests.support import ROOT


@pytest.fixture(name="python")
def python_command(programs, tmp_path):
    """Runs a Python text under --aws, with the examples' client, and returns what the simulator printed."""
    shutil.copy(f"{ROOT}/scenarios/examples/aws/client.py", tmp_path)

    def run(text, *flags, expect=0):
        (tmp_path / "program.py").write_text("from client import *\n" + text)
        return CommandLine(programs, tmp_path)("run", "--aws", "--jobs", "1", *flags, "--", "/usr/bin/python3", "-S",
                                               "program.py", expect=expect).stdout
    return run
