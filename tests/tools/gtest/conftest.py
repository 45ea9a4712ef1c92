"""Starts the programs of specimens."""

import os

import pytest

from tests.support.commands import run


@pytest.fixture
def specimen(programs, tmp_path):
    def output_of(name, *flags, expect=1, program="gtest-specimens", **variables):
        return run(programs / "../test-bin" / program, f"--gtest_filter={name}", *flags, cwd=tmp_path, expect=expect,
                   env={**os.environ, **variables}).output
    return output_of


@pytest.fixture
def storm(specimen):
    """Runs a test of a cluster. Its variant is one that the specimen knows."""
    def output_of(name, expect, variant="", seeds=1, shrink="0", **variables):
        return specimen(name, expect=expect, program="cluster-specimens", VARIANT=variant, KEELSON_SEEDS=str(seeds),
                        KEELSON_SHRINK_SECONDS=shrink, **variables)
    return output_of
