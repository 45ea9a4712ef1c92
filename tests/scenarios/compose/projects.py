"""A folder with a Compose file, and keelson-sim to run in it."""

import functools
import json
import re
import textwrap

import pytest

from tests.support import commands
from tests.support.images import Layer, write_layout

# Ends a run soon after its services are ready.
CALM = "x-keelson: {storm: {length: 1ms, faults: []}}\n"


@functools.cache
def busybox():
    users = "root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/app:/bin/sh\n"
    return Layer().busybox().text("/etc/passwd", users).text("/etc/group", "root:x:0:\napp:x:1000:\nextra:x:50:\n")


class Project:
    def __init__(self, programs, folder):
        self.program = programs / "keelson-sim"
        self.folder = folder / "shop"
        self.folder.mkdir()
        # PATH has only what a test puts there, so no real container engine or registry is asked.
        self.environment = {"PATH": str(folder / "tools"), "KEELSON_CACHE": str(folder / "cache")}

    def write(self, name, text, mode=0o644):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text if isinstance(text, bytes) else textwrap.dedent(text).lstrip("\n").encode())
        path.chmod(mode)
        return path

    def add_image(self, *layers, name="box", **settings):
        """Adds an image with BusyBox and these layers."""
        write_layout(self.folder / "images" / name, name, [busybox(), *layers], compress=bytes, **settings)

    def sim(self, *arguments, expect=0):
        done = commands.run(self.program, *arguments, cwd=self.folder, env=self.environment, expect=None)
        if done.returncode == 2 and "packaged program" in done.stderr:
            pytest.skip(done.stderr.strip())  # This computer forbids ptrace.
        assert expect in (None, done.returncode), done.output[-4000:]
        return done

    def report(self, *arguments, expect=0):
        return json.loads(self.sim(*arguments, "--json", expect=expect).stdout)

    def trace(self, text, *arguments, expect=0):
        """Runs a Compose file without faults, and returns the trace."""
        self.write("compose.yaml", CALM + textwrap.dedent(text))
        return self.sim("run", "compose.yaml", "--trace", "-", *arguments, expect=expect).stdout

    def printed(self, text, *arguments):
        """Runs a Compose file without faults, and returns the lines that each machine printed."""
        lines = {}
        for machine, line in re.findall(r"^\[.*?\] +(\S+) +program: (.*)$", self.trace(text, *arguments), re.MULTILINE):
            lines.setdefault(machine, []).append(line)
        return lines

    def shell(self, script, *arguments, image="box"):
        """Runs a script in an image, and returns what it printed."""
        command = json.dumps(["sh", "-c", script.replace("$", "$$")])
        return self.printed(f"services: {{a: {{image: '{image}', command: {command}}}}}", *arguments)["a"]

    def refusal(self, text, *arguments):
        self.write("compose.yaml", text)
        return self.sim("run", "compose.yaml", *arguments, expect=2).stderr
