"""The AWS SDK for C++ of conda-forge runs in a property: in the tutorial's job queue, and in sdk/specimens.cc.

KEELSON_AWS_SDK may name the prefix of another build of the SDK.
"""

import os
import pathlib
import re
import shutil

import pytest

from tests.support import ROOT
from tests.support.campaign import sized
from tests.support.commands import run

HERE = pathlib.Path(__file__).resolve().parent
TUTORIAL = pathlib.Path(ROOT, "tools/gtest/tutorial/jobs")
DEFAULT_SEEDS = 100
FEW = sized(10, DEFAULT_SEEDS)
# Each bug has the text that it replaces, and its own. They are model-labelled.
BUGS = {
    "no message after a refusal": ("    write(id, Record());\n", "    if (!write(id, Record()) && BUG) return;\n"),
    "unfenced commit": ('    record.state = "done";\n',
                        '    record.state = "done";\n    if (BUG) record.etag = "none";\n'),
    "blind cancel": ('      record->state = "cancelled";\n',
                     '      record->state = "cancelled";\n      if (BUG) record->etag = "none";\n'),
    "early delete": ("if (is_finished || ", "if (BUG || is_finished || "),
    "blind clean-up": ('if (stored.state == "done" && ', 'if (!BUG && stored.state == "done" && '),
}


def replace_once(file, old, new):
    text = file.read_text()
    assert text.count(old) == 1, old
    file.write_text(text.replace(old, new))


def plant_bugs(folder):
    for name, (old, new) in BUGS.items():
        replace_once(folder / "jobs.h", old, new.replace("BUG", f'has_bug("{name}")'))
    replace_once(folder / "jobs.h", "    record.etag.empty() ?", '    if (record.etag != "none") record.etag.empty() ?')
    replace_once(folder / "jobs.h", "#pragma once\n", '#pragma once\n#include "planted.h"\n')
    replace_once(folder / "jobs_test.cc", "  storm.run();", "  const SentBytes sent(context.world);\n  storm.run();")
    replace_once(folder / "CMakeLists.txt", " jobs_test.cc)",
                 f" jobs_test.cc {HERE}/sdk/specimens.cc)\ninclude_directories({HERE}/sdk)")


@pytest.fixture(name="sdk", scope="module")
def installed_sdk(tmp_path_factory):
    if given := os.environ.get("KEELSON_AWS_SDK"):
        return pathlib.Path(given).resolve()
    if not shutil.which("micromamba"):
        pytest.skip("micromamba is not installed")
    prefix = tmp_path_factory.mktemp("sdk") / "prefix"
    run("micromamba", "create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge",
        "--prefix", prefix, "aws-sdk-cpp")
    return prefix


@pytest.fixture(name="program", scope="module")
def built_tutorial(programs, sdk, tmp_path_factory):
    home = tmp_path_factory.mktemp("home")
    run("cmake", "--install", programs.parent, "--component", "development", "--prefix", home / "keelson")
    folder = shutil.copytree(TUTORIAL, home / "jobs")
    plant_bugs(folder)
    run("cmake", "-B", "build", f"-DCMAKE_PREFIX_PATH={home}/keelson;{sdk}", cwd=folder)
    run("cmake", "--build", "build", cwd=folder)
    return folder / "build/jobs_test"


@pytest.fixture(name="output_of")
def runner_of_program(program, tmp_path):
    def output_of(name, expect, variant="", seeds=FEW, **variables):
        variables = {**os.environ, "VARIANT": variant, "KEELSON_SEEDS": str(seeds), **variables}
        return run(program, f"--gtest_filter={name}", cwd=tmp_path, expect=expect, env=variables).output
    return output_of


def test_the_users_of_the_sdk_pass_the_lint(sdk):
    run(pathlib.Path(ROOT, "tools/lint"), TUTORIAL / "jobs_test.cc", HERE / "sdk/specimens.cc",
        env={**os.environ, "KEELSON_AWS_SDK": str(sdk)})


def test_the_correct_queue_holds_and_sends_the_same_bytes_again(output_of):
    first, second = (output_of("Jobs.AreBilledOnce", 0, "digest", KEELSON_JOBS=jobs) for jobs in "12")
    sent = set(re.findall(r"^sent [1-9].*", first, re.M))
    assert f"held in {FEW} seeds" in first and len(sent) == FEW
    assert sent == set(re.findall(r"^sent .*", second, re.M))


@pytest.mark.parametrize("bug", BUGS)
def test_a_bug_falls_within_the_default_seeds_and_shrinks(output_of, bug):
    report = output_of("Jobs.AreBilledOnce", 1, bug, seeds=DEFAULT_SEEDS)
    assert "One of the test's own checks has failed: 'assertion'" in report, report
    assert int([*re.findall(r"^  (\d+) faults?:", report, re.M), 0][0]) <= 2, report
    assert re.search(r'for customer: \{\{\d+ms, \d, \{"submit", \d\}\}', report), report


@pytest.mark.parametrize("variant", ["", "keys", "aws"])
def test_objects_come_back_whole(output_of, variant):
    assert f"held in {FEW} seeds" in output_of("Sdk.StoresObjects", 0, variant)


def test_a_node_checks_the_signature_of_the_sdk(output_of):
    assert "SignatureDoesNotMatch" in output_of("Sdk.StoresObjects", 1, "wrong key", KEELSON_SHRINK_SECONDS="0")


def test_a_retry_of_the_sdk_adds_twice_as_on_aws(output_of):
    report = output_of("Sdk.AddsEachNumberOnce", 1, seeds=DEFAULT_SEEDS)
    assert len(re.findall(r"\] user\d: UpdateItem ", report)) == 2 and "actual: 2 vs 1" in report, report


def test_a_thread_of_the_sdk_is_named(output_of):
    assert "pthread_create" in output_of("Sdk.StoresObjects", 1, "thread", KEELSON_SHRINK_SECONDS="0")


def test_the_sdk_may_have_been_started(output_of):
    assert f"held in {FEW} seeds" in output_of("Started.MakesABucket", 0)


def test_the_users_own_settings_of_aws_are_not_read(output_of, tmp_path):
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/credentials").write_text("[default]\naws_access_key_id = mine\naws_secret_access_key = secret\n")
    (tmp_path / ".aws/config").write_text("[default]\nregion = eu-north-1\nuse_fips_endpoint = true\n")
    output_of("Sdk.StoresObjects", 0, "keys", seeds=1, HOME=str(tmp_path), AWS_PROFILE="default",
              AWS_SESSION_TOKEN="mine")
