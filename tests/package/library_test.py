#!/usr/bin/env -S PYTHONPATH=. python3
"""Projects outside the tree take Keelson as a library, by find_package and by FetchContent.

    tests/package/library_test.py BUILD-FOLDER

What is installed runs a storm over whole nodes (example/storm.cc) to the digest that keelson-sim has of its seed. Both
build the program of the tutorial, whose seeds have one digest each, though one compiles it with optimisation and the
other without. tools/determinism compares builds of the libraries themselves.
"""

import json
import os
import shutil
import sys
import tempfile
import unittest

from tests.package.compiler_settings import ENVIRONMENT, RARE_COLLECTIONS
from tests.support.commands import run

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
TUTORIAL = os.path.join(ROOT, "tools", "simulate", "tutorial")


def output_of(*command):
    return run(*command, env=ENVIRONMENT).stdout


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
        cls.installed = cls.build_example("installed", "all", f"-DCMAKE_PREFIX_PATH={prefix}", f"-DTUTORIAL={TUTORIAL}")

    @classmethod
    def build_example(cls, how, target, *options):
        build = tempfile.mkdtemp(prefix=f"build-{how}-", dir=cls.folder)
        output_of("cmake", "-S", os.path.join(cls.folder, "example", how), "-B", build, "-G", "Ninja",
                  "-DCMAKE_BUILD_TYPE=None", *options)
        output_of("cmake", "--build", build, "--target", target)
        return build

    def check_syntax(self, source):
        output_of("c++", "-std=c++23", "-fsyntax-only", RARE_COLLECTIONS, "-I", self.headers, source)

    def digest_of_run(self, program, scenario):
        command = [program, "run", scenario, "--seed", "1", "--trace", os.path.join(self.folder, "trace"), "--json"]
        # Whether the seed breaks the promise is not asked here: the tutorial's one does.
        return json.loads(run(*command, expect=None).stdout)["digest"]

    def test_a_project_finds_what_was_installed(self):
        digest = self.digest_of_run(os.path.join(self.build, "bin", "keelson-sim"), "leader_probe")
        self.assertEqual(output_of(os.path.join(self.installed, "storm")), f"held {digest}\n")

    def test_the_public_headers_compile_as_installed(self):
        with open(os.path.join(ROOT, "tools", "package", "public_headers.txt"), encoding="ascii") as file:
            public = [line.strip() for line in file if not line.startswith("#")]
        source = os.path.join(self.folder, "all_headers.cc")
        with open(source, "w", encoding="ascii") as file:
            file.writelines(f'#include "{path}"\n' for path in public)
        self.check_syntax(source)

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
