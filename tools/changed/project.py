"""The targets and tests of a build folder, as CMake and ctest describe them. Nothing needs to be built for that."""

import glob
import json
import os
import re
import subprocess
from typing import Any, NamedTuple

from tools.changed.sources import Sources


class Target(NamedTuple):
    folders: set[str]  # The folder of its CMakeLists.txt, and those of its sources.
    files: set[str]  # Its sources, and the headers that they include.
    dependencies: set[str]
    artifact: str  # The absolute path of the program or library, or "".


class Test(NamedTuple):
    is_cpp: bool
    seconds: float
    files: set[str]  # Its own code: test sources, or a script with its imports.
    folders: set[str]  # That code is in these folders. Shared helpers do not count.
    targets: set[str]  # The targets that it runs or reads.
    outputs: set[str]  # Other things that must be built for it.


def read_json(path: str) -> Any:
    with open(path, encoding="utf-8") as file:
        return json.load(file)


class Project:
    """Configures the release preset."""

    def __init__(self, root: str) -> None:
        self.root = root
        self.build = os.path.join(root, "build")
        self.sources = Sources(root)
        self.targets = self._read_targets()
        listed = subprocess.run(["ctest", "--test-dir", self.build, "--show-only=json-v1"], check=True,
                                stdout=subprocess.PIPE).stdout
        tests = {test["name"]: test for test in json.loads(listed)["tests"]}
        folders = [os.path.join(self.build, name) for name in ("bin", "test-bin")]
        self._programs = {name for name, target in self.targets.items()
                          if name not in tests and os.path.dirname(target.artifact) in folders}
        self.tests = {name: self._to_test(test) for name, test in tests.items()}

    def _read_targets(self) -> dict[str, Target]:
        api = os.path.join(self.build, ".cmake", "api", "v1")
        os.makedirs(os.path.join(api, "query"), exist_ok=True)
        open(os.path.join(api, "query", "codemodel-v2"), "ab").close()
        subprocess.run(["cmake", "--preset", "release"], cwd=self.root, check=True, stdout=subprocess.DEVNULL)
        replies = os.path.join(api, "reply")
        index = read_json(max(glob.glob(os.path.join(glob.escape(replies), "index-*.json"))))
        model = read_json(os.path.join(replies, index["reply"]["codemodel-v2"]["jsonFile"]))
        return {entry["name"]: self._to_target(read_json(os.path.join(replies, entry["jsonFile"])))
                for entry in model["configurations"][0]["targets"]}

    def _to_target(self, target: Any) -> Target:
        sources = [source["path"] for source in target.get("sources", []) if source["path"].endswith(".cc")]
        artifacts = [os.path.join(self.build, artifact["path"]) for artifact in target.get("artifacts", [])]
        folders = {os.path.normpath(target["paths"]["source"]), *map(os.path.dirname, sources)}
        return Target(folders, self.sources.closure(sources),
                      {each["id"].split("::")[0] for each in target.get("dependencies", [])},
                      artifacts[0] if artifacts else "")

    def _to_test(self, test: Any) -> Test:
        seconds = next((each["value"] for each in test.get("properties", []) if each["name"] == "COST"), 1)
        command = [word for word in test.get("command", []) if not word.endswith("/no_skips.py")]
        # ctest leaves out the command of a program that is not built yet.
        if test["name"] in self.targets and not any(word.endswith(".py") for word in command):
            files = {path for path in self.targets[test["name"]].files if path.startswith("tests/")}
            folders = {os.path.dirname(path) for path in files if path.endswith("_test.cc")}
            return Test(True, seconds, files, folders, {test["name"]}, set())
        paths = [os.path.normpath(word) for word in command if word.startswith(self.root + "/")]
        built = {path for path in paths if (path + "/").startswith(self.build + "/")}
        scripts = [os.path.relpath(path, self.root) for path in paths if path not in built and os.path.isfile(path)]
        files, folders = self.sources.closure(scripts), {os.path.dirname(script) for script in scripts[-1:]}
        targets = {name for name, target in self.targets.items() if target.artifact in built}
        outputs = {os.path.relpath(path, self.build) for path in built - {self.targets[n].artifact for n in targets}}
        if "." in outputs:  # A test that gets the whole build folder installs or packages it.
            return Test(False, seconds, files, folders, set(), {"all"})
        if scripts[:1] == ["tools/pytest"]:
            files |= self.sources.closure(["tests/support/fixtures.py"])
        if built:
            targets |= self._programs_named_in(files)
        return Test(False, seconds, files, folders, targets, outputs - {"bin"})

    def _programs_named_in(self, files: set[str]) -> set[str]:
        """A script finds further programs beside the one that it is given."""
        words = {word for path in files for word in re.findall(r"[\w-]+", self.sources.text(path))}
        return words & self._programs
