"""Runs a command to its end."""

import os
import shlex
import subprocess
from typing import NamedTuple

from tests.support.processes import find_program


class Finished(NamedTuple):
    returncode: int
    stdout: str
    stderr: str

    @property
    def output(self):
        return self.stdout + self.stderr


def run(*command, expect=0, cwd=None, env=None, stdin="", timeout=1500):
    """Fails the test unless the exit code is `expect`; None accepts any. `env` replaces the whole environment."""
    program, *arguments = map(os.fspath, command)
    source = {"input": stdin} if stdin else {"stdin": subprocess.DEVNULL}
    done = subprocess.run([program if "/" in program else find_program(program) or program, *arguments], **source,
                          cwd=cwd, env=env, timeout=timeout, capture_output=True, text=True, check=False)
    if expect not in (None, done.returncode):
        raise AssertionError(f"{shlex.join([program, *arguments])}: exit code {done.returncode}, expected {expect}\n"
                             f"{done.stdout[-4000:]}\n{done.stderr[-4000:]}")
    return Finished(done.returncode, done.stdout, done.stderr)
