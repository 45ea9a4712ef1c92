"""The manual's reference tables say what the code says."""

import itertools
import json
import pathlib
import re

import pytest

from tests.support import ROOT
from tests.support.commands import run
from tests.support.releases import RELEASES

PERMISSIONS = "docs/reference/permissions.md"
ADMIN_API = "docs/reference/admin-api.md"
S3_RIGHTS = "core/s3/access/rights.cc"


def read(pattern):
    files = sorted(pathlib.Path(ROOT).glob(pattern))
    assert files, pattern
    return "".join(file.read_text() for file in files)


def section(page, heading):
    return read(page).split(f"# {heading}\n")[1].split("\n#")[0]


def spans(text):
    return re.findall(r"`([^`]+)`", text)


def rows(text):
    """Returns the code spans of each cell, for each row in the body of a table."""
    lines = re.findall(r"^\| (.*)\|$(?!\n\|-)", text, re.MULTILINE)
    assert lines
    return [[spans(cell) for cell in line.split("|")] for line in lines]


def first_column(text):
    return {name for row in rows(text) for name in row[0]}


def initializer(files, name):
    """Returns the value of a C++ constant, with named strings written out and adjacent literals joined."""
    code = read(files)
    strings = dict(re.findall(r'string_view (k\w+) = ("[^"]*");', code))
    value = re.search(name + r"(?:\[\])? =(.*?);\n", code, re.DOTALL)[1]
    return re.sub(r'"\s+"', "", re.sub(r"\bk[A-Z]\w+", lambda word: strings.get(word[0], word[0]), value))


def test_s3_operations():
    code = re.findall(r'Operation::(\w+), "(\w+)"(?:, "(\w+)")?', initializer(S3_RIGHTS, "kOperationRights"))
    page = {name: (*plain, "".join(versioned))
            for names, plain, versioned in rows(section(PERMISSIONS, "S3 operations")) for name in names}
    assert page == {name.title().replace("_", ""): (plain, versioned) for name, plain, versioned in code}


@pytest.mark.parametrize("heading, table", [("S3 settings", "kSubjects"), ("S3 headers", "kHeaderRights")])
def test_s3_settings_and_headers(heading, table):
    page = {pair for row in rows(section(PERMISSIONS, heading)) for pair in itertools.product(row[0], row[-1])}
    assert page == set(re.findall(r'\{"([^"]+)",[^"]+"(\w+)"', initializer(S3_RIGHTS, table)))


def test_condition_keys():
    page = {key.removesuffix("NAME").lower() for key in spans(section(PERMISSIONS, "Condition keys"))}
    assert page == set(re.findall(r'\{"([^"]+)"', initializer("core/access/*.[ch]*", "kConditionKeys")))


def test_actions():
    code = re.findall(r'\{"(\w+)",[^"]+"([^"]+)"', initializer("core/access/actions.cc", "kActionRows"))
    page = {(*service, name) for service, _, names in rows(section(PERMISSIONS, "Actions")) for name in names}
    assert page == {(service, name) for service, names in code for name in names.split()}


def test_bucket_names():
    code = initializer("core/aws/service_of_request.cc", "kDeletedCollections").replace('"', "")
    assert spans(section(PERMISSIONS, "Bucket names that need signed deletions")) == code.split()


def test_admin_paths():
    paths = first_column(read(ADMIN_API).split("## Health")[0])
    literals = " ".join(re.findall(r'"([a-z0-9/]+)"', read("admin/*.cc") + read("admin/*/*.cc")))
    segments = {segment for path in paths for segment in path.split("/") if "{" not in segment}
    assert segments <= set(re.findall(r"\w+", literals))
    assert set(re.findall(r'"([^"]+)"', initializer("admin/admin_api.cc", "kReads"))) <= paths
    # Each class lists its routes at the top of its header, relative to its own path.
    routes = re.findall(r"^//   (GET|PUT|POST|DELETE) +(?:/admin/api/v1/)?([a-z/][a-z0-9/{}]+)[ ?]",
                        read("admin/*/*.h"), re.MULTILINE)
    assert len(routes) > 50
    for method, route in routes:
        assert re.search(re.escape(route) + r"`[^|]*\|[^|]*" + method, read(ADMIN_API)), (method, route)


def test_codes_of_health():
    codes = re.findall(r"^//   (\w+)  ", read("admin/operations/overview.h"), re.MULTILINE)
    assert first_column(section(ADMIN_API, "Health")) == set(codes)


def test_every_promise_that_can_be_accepted_has_a_meaning():
    accepted = next(row[1] for row in rows(read("docs/reference/keys.md")) if row[0] == ["promise"])
    assert set(accepted) <= first_column(section("docs/testing/verdicts.md", "The promises"))


def test_presets():
    presets = json.loads(read("CMakePresets.json"))["configurePresets"]
    page = [name + folder for name, folder, _ in rows(section("docs/internals/contributing.md", "Presets"))]
    assert page == [[preset["name"], preset["binaryDir"].split("/")[-1]] for preset in presets]


def test_releases():
    assert [row[1][0] for row in rows(read("docs/releases.md"))] == RELEASES
    version = re.search(r'KEELSON_VERSION "(.*)"', read("core/base/version.h"))[1]
    assert f"describes {version}" in read("docs/releases.md")


@pytest.mark.parametrize("program, page", [("keelson-sim", "docs/testing/keelson-sim.md"),
                                           ("keelsonctl", "docs/node/operate.md")])
def test_subcommands(programs, program, page):
    listed = re.findall(r"^  ([a-z][a-z-]+)  ", run(pathlib.Path(programs, program), "--help").stdout, re.MULTILINE)
    assert set(listed) == {name.split()[0] for name in first_column(section(page, program)) if name[0] != "-"}


def test_parts_of_the_storm():
    described = re.findall(r"(?m)^\| `.*", read("docs/reference/storm-parts.md"))
    table = read("scenarios/node/storms/parts/part_table.cc")
    parts = re.findall(r'(?m)^    (?:workload\(|upheaval\(\d+, )?\{"(\w+)",\s', table)
    assert set(re.findall(r"`(\w+)`", "".join(described))) == {*parts, "upheavals", "one_workload"}


def test_the_headers_of_the_reference_are_installed():
    public = set(re.findall(r"(?m)^[^#\n]+", read("tools/package/public_headers.txt")))
    listed = set(re.findall(r"`<?(\S+\.h)>?`", section("docs/testing/library-reference.md", "Headers")))
    assert listed and listed <= public
