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
