"""The shipped example of three ZooKeeper nodes passes."""

import json
import pathlib

import pytest

from tests.scenarios.programs.scenario_runs import simulator  # noqa: F401
from tests.support import ROOT

EXAMPLE = pathlib.Path(ROOT) / "scenarios/programs/zookeeper.toml"


def test_two_seeds_pass(sim):
    assert len(EXAMPLE.read_text().splitlines()) <= 60
    if not pathlib.Path("/usr/share/java/zookeeper.jar").exists():
        pytest.skip("the package zookeeper is not installed")
    done = sim.run_file(EXAMPLE, "--seeds", "2", "--json")
    assert done.returncode == 0, done.output
    assert json.loads(done.stdout)["virtual_seconds"] >= 60
