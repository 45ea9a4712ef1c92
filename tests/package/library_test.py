#!/usr/bin/env -S PYTHONPATH=. python3
"""Projects outside the tree take Keelson as a library, by find_package and by FetchContent.

    tests/package/library_test.py BUILD-FOLDER

What is installed runs a storm over whole nodes (example/storm.cc) to the digest that keelson-sim has of its seed. Both
build the program of the tutorial, whose seeds have one digest each, though one compiles it with optimisation and the
other without. tools/determinism compares builds of the libraries themselves.

The tables of the reference say which headers and targets are tested.
"""

import json
import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile
import unittest
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

from tests.package.compiler_settings import ENVIRONMENT, RARE_COLLECTIONS
from tests.support import releases
from tests.support.commands import run

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
TUTORIAL = os.path.join(ROOT, "tools", "simulate", "tutorial")
REFERENCE = pathlib.Path(ROOT, "docs/testing/library-reference.md").read_text(encoding="utf-8")
# Each public header, with the targets that its user links.
HEADERS = {header: re.findall(r"keelson::\w+", targets)
           for header, targets in re.findall(r"(?m)^\| \[`<(keelson/\w+\.h)>`\].*\|(.*)\|$", REFERENCE)}
TARGETS = [target for target in re.findall(r"(?m)^\| `(keelson::\w+)` \|", REFERENCE)
           if target != "keelson::posix" or platform.machine() == "x86_64"]
# The headers of other libraries that a target's packages bring. This machine has all, so no compiler would miss one.
LIBRARIES = {
    "keelson::sim": ("boost/context/", "fmt/"),
    "keelson::net": ("boost/context/", "fmt/"),
    "keelson::main": ("boost/context/", "fmt/", "boost/json/"),
    "keelson::checker": ("fmt/", "boost/json/"),
    "keelson::gtest": ("boost/context/", "fmt/", "boost/json/", "gtest/", "rapidcheck"),
    "keelson::cluster": ("boost/",),
}
C_LIBRARY = ("sys/", "unistd.h", "pthread.h")
HEADER_OF_SDK = "keelson/aws.h"  # tests/tools/gtest/test_sdk.py installs that SDK, and compiles the header.
INSTALLED_HEADERS_MAX = 240
RELEASE_0_12_0 = "4ce3b3ae"
INCLUDE = re.compile(r'(?m)^#include [<"](.*?)[>"].*\n')


def output_of(*command):
    return run(*command, env=ENVIRONMENT).stdout


def name_of(target_or_header):
    return re.split(r"\W+", target_or_header)[1]


def released(path):
    return releases.git("show", f"{RELEASE_0_12_0}:{path}")


def released_paths(*folders):
    return releases.git("ls-tree", "-r", "--name-only", RELEASE_0_12_0, *folders).split()


def joined_by_includes(sources):
    """Sources with the same includes become one, which saves most of the time. Each gets a namespace."""
    groups = defaultdict(list)
    for text in dict.fromkeys(sources):
        groups["".join(match[0] for match in INCLUDE.finditer(text))].append(INCLUDE.sub("", text))
    return [includes + "".join(f"namespace example{number} {{\n{body}}}\n" for number, body in enumerate(bodies))
            for includes, bodies in groups.items()]


class Library(unittest.TestCase):
    build = ""

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="keelson-library-")
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        shutil.copytree(os.path.join(HERE, "example"), os.path.join(cls.folder, "example"))
        prefix = os.path.join(cls.folder, "prefix")
        cls.headers = os.path.join(prefix, "include", "keelson")
        output_of("cmake", "--install", cls.build, "--prefix", prefix)
        cls.write_users_of_headers()
        cls.installed = cls.build_example("installed", "all", f"-DCMAKE_PREFIX_PATH={prefix}", f"-DTUTORIAL={TUTORIAL}")

    @classmethod
    def write(cls, name, text):
        path = pathlib.Path(cls.folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    @classmethod
    def write_users_of_headers(cls):
        """Both example projects get a library finds_NAME for each target, and alone_NAME for each header."""
        finds = "".join(f"#if !__has_include(<{header}>)\n#error {header} is missing\n#endif\n" for header in HEADERS)
        users = [(f"finds_{name_of(target)}", finds, [target]) for target in TARGETS]
        users += [(f"alone_{name_of(header)}", f"#include <{header}>\n", links) for header, links in HEADERS.items()]
        cls.write("users.cmake", "".join(
            f"add_library({name} OBJECT EXCLUDE_FROM_ALL {cls.write(f'{name}.cc', text)})\n"
            f"target_link_libraries({name} PRIVATE {' '.join(links)})\n" for name, text, links in users))

    @classmethod
    def build_example(cls, how, target, *options):
        build = tempfile.mkdtemp(prefix=f"build-{how}-", dir=cls.folder)
        output_of("cmake", "-S", os.path.join(cls.folder, "example", how), "-B", build, "-G", "Ninja",
                  "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON",
                  f"-DCMAKE_PROJECT_example_INCLUDE={cls.folder}/users.cmake", *options)
        output_of("cmake", "--build", build, "--target", target)
        return build

    def check_syntax(self, source, *options):
        output_of("c++", "-std=c++23", "-fsyntax-only", RARE_COLLECTIONS, "-I", self.headers, *options, source)

    def installed_headers(self):
        return {str(path.relative_to(self.headers)): path.read_text(encoding="utf-8")
                for path in pathlib.Path(self.headers).rglob("*") if path.is_file()}

    def included_by(self, text):
        """Returns all that a text includes through Keelson's headers, with the first header of each other library."""
        installed = self.installed_headers()
        found, waiting = set(), INCLUDE.findall(text)
        while waiting:
            if (header := waiting.pop()) not in found:
                found.add(header)
                waiting += INCLUDE.findall(installed.get(header, ""))
        return found

    def check_that_each_target_finds_the_headers(self, build):
        """It runs only the compiler, because CMake would first generate the sources of a fetched target."""
        commands = json.loads(pathlib.Path(build, "compile_commands.json").read_text(encoding="utf-8"))
        commands = [each for each in commands if os.path.basename(each["file"]).startswith("finds_")]
        self.assertEqual(len(commands), len(TARGETS))
        for each in commands:
            run("sh", "-c", each["command"] + " -fsyntax-only", cwd=each["directory"])

    def digest_of_run(self, program, scenario):
        command = [program, "run", scenario, "--seed", "1", "--trace", os.path.join(self.folder, "trace"), "--json"]
        # Whether the seed breaks the promise is not asked here: the tutorial's one does.
        return json.loads(run(*command, expect=None).stdout)["digest"]

    def test_a_project_finds_what_was_installed(self):
        digest = self.digest_of_run(os.path.join(self.build, "bin", "keelson-sim"), "leader_probe")
        self.assertEqual(output_of(os.path.join(self.installed, "storm")), f"held {digest}\n")

    def test_few_headers_are_installed(self):
        installed = self.installed_headers()
        self.assertLessEqual(len(installed), INSTALLED_HEADERS_MAX)
        self.assertEqual(len(HEADERS), 8)
        self.assertEqual({path for path in installed if path.startswith("keelson/")}, set(HEADERS))

    def test_no_header_only_forwards(self):
        """Only a public header may declare nothing. It then gathers several, and its contract names its targets."""
        for path, text in self.installed_headers().items():
            with self.subTest(path=path):
                if not re.sub(r"//.*|#pragma once", "", INCLUDE.sub("", text)).strip():
                    self.assertIn(path, HEADERS)
                    self.assertGreater(len(INCLUDE.findall(text)), 1)
                for target in HEADERS.get(path, []):
                    self.assertIn(target, text.partition("#pragma once")[0])

    def test_each_installed_target_finds_the_headers(self):
        self.assertGreaterEqual(len(TARGETS), 8)
        self.check_that_each_target_finds_the_headers(self.installed)

    def test_each_header_compiles_alone_with_its_targets(self):
        output_of("cmake", "--build", self.installed, "--parallel", "2", "--target",
                  *(f"alone_{name_of(header)}" for header in HEADERS if header != HEADER_OF_SDK))

    def test_no_header_needs_more_libraries_than_its_targets(self):
        installed = self.installed_headers()
        for header, targets in HEADERS.items():
            allowed = C_LIBRARY + tuple(prefix for target in targets for prefix in LIBRARIES[target])
            allowed += ("aws/",) if header == HEADER_OF_SDK else ()
            others = {path for path in self.included_by(installed[header]) - set(installed) if "." in path}
            self.assertEqual({path for path in others if not path.startswith(allowed)}, set(), header)

    def test_a_script_needs_no_header_of_the_node(self):
        source = pathlib.Path(HERE, "example", "script.cc")
        text = source.read_text(encoding="utf-8")
        page = pathlib.Path(ROOT, "docs/testing/cluster-reference.md").read_text(encoding="utf-8")
        table = re.search(r"(?s)\| verb of `ClusterScript`.*?\n\n", page)[0]
        verbs = {verb for cell in re.findall(r"(?m)^\|(.*?)\|", table) for verb in re.findall(r"(\w+)\(", cell)}
        self.assertEqual(set(re.findall(r"\bs\.(\w+)\(", text)), verbs | {"leader"})
        self.check_syntax(source)
        of_node = {path for path in self.included_by(text) if re.match(r"admin/|core/(?!base/|runtime/)", path)}
        self.assertEqual(of_node, {"core/raft/types.h"})  # It has NodeId and GroupId, and includes only core/base.

    def test_the_manual_names_no_other_header(self):
        others = set(self.installed_headers()) - set(HEADERS)
        for page in [pathlib.Path(ROOT, "README.md"), *pathlib.Path(ROOT, "docs/testing").glob("*.md")]:
            text = page.read_text(encoding="utf-8")
            self.assertEqual({path for path in others if path in text}, set(), page)

    def test_the_examples_of_0_12_0_compile_unchanged(self):
        tutorials = released_paths("tools/gtest/tutorial", "tools/simulate/tutorial")
        guests = [path for path in released_paths("scenarios", "tools") if "/guests/" in path]
        for path in tutorials + guests:
            self.write(f"released/{path}", released(path))
        pages = [released(path) for path in ["README.md", *released_paths("docs/testing")]]
        blocks = [block for page in pages for block in re.findall(r"(?ms)^```cpp\n(#include.*?)^```", page)]
        files = [released(path) for path in tutorials if path.endswith(".cc")]
        self.assertEqual((len(files), len(blocks)), (11, 9))
        sources = joined_by_includes(files + [block for block in blocks if not any(block in file for file in files)])

        # The reference named these too. The public headers must not help them.
        named = re.findall(r"\(\.\./\.\./((?!tools/include)[\w/]+\.h)\)", released("docs/testing/library-reference.md"))
        sources.append("".join(f'#include "{path}"\n' for path in named))
        if "C-Raft" not in pathlib.Path(self.build, "left_out.txt").read_text(encoding="utf-8"):
            for guest in ("c_raft", "linux"):
                sources.append("".join(f'#include "{path}"\n' for path in guests
                                       if re.search(rf"/{guest}(/\w+)?(?<!_server)\.cc$", path)))

        folders = [f"-I{self.folder}/released", f"-I{self.folder}/released/tools/gtest/tutorial"]
        paths = [self.write(f"released_{number}.cc", text) for number, text in enumerate(sources)]
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda path: self.check_syntax(path, *folders), paths))

    def fetch(self, target, *options):
        commit = output_of("git", "-c", "safe.directory=*", "-C", ROOT, "rev-parse", "HEAD").strip()
        return self.build_example("fetched", target, f"-DKEELSON_URL=file://{ROOT}", f"-DKEELSON_COMMIT={commit}",
                                  "-DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON",
                                  *options)

    def options_that_share_the_cache(self):
        """With the folders and flags of our own build, ccache already has the libraries' objects."""
        with open(os.path.join(self.build, "CMakeCache.txt"), encoding="utf-8") as file:
            ours = ["-D" + line.strip() for line in file
                    if line.startswith(("KEELSON_WERROR:", "KEELSON_QUICK:", "KEELSON_ALONE:", "CMAKE_BUILD_TYPE:"))]
        tree = os.path.join(self.folder, "keelson")
        launcher = [f"-DCCACHE={HERE}/ccache_in_build"] if shutil.which("ccache") else []
        return [*ours, *launcher, "-DCMAKE_CXX_FLAGS_RELEASE=-g1",
                f"-DKEELSON_FOLDERS=SOURCE_DIR;{tree};BINARY_DIR;{tree}/build;PATCH_COMMAND;mkdir;-p;build"]

    def test_fetched_sources_compile_in_the_default_folders(self):
        fetched = self.fetch("keelson_base", "-DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON")
        self.assertTrue(os.path.isfile(os.path.join(fetched, "_deps/keelson-build/core/base/libkeelson_base.a")))
        self.check_that_each_target_finds_the_headers(fetched)

    def test_a_project_fetches_the_sources(self):
        fetched = self.fetch("all", *self.options_that_share_the_cache())
        self.assertEqual(*(output_of("ninja", "-C", fetched, "-t", "commands", target).count(" -c ")
                           for target in ("all", "counter")))
        output_of("cmake", "--install", fetched, "--prefix", os.path.join(self.folder, "unused"))
        self.assertFalse(os.path.exists(os.path.join(self.folder, "unused")))
        self.assertEqual(self.digest_of_run(os.path.join(fetched, "counter"), "counter"),
                         self.digest_of_run(os.path.join(self.installed, "counter"), "counter"))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER [unittest's arguments]")
    Library.build = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
