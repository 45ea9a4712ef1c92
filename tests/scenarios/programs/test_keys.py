"""The parser, the schema and the reference page come from one table of keys, and agree."""

import json
import pathlib
import re
import tomllib

import pytest

from tests.support import ROOT, commands

import jsonschema  # Debian's, which tests.support has made importable.

DOCS = pathlib.Path(ROOT, "docs")
EXAMPLES = sorted([*pathlib.Path(ROOT, "scenarios", "examples").glob("*.toml"),
                   *pathlib.Path(ROOT, "scenarios", "examples", "cluster").glob("*.toml"),
                   *pathlib.Path(ROOT, "bench", "bugs").glob("*.toml")])
MACHINE = '[[machine]]\nname = "n1"\nprogram = "/bin/sleep"\n'
# For each table of the schema, a file that ends inside that table.
BEFORE_KEY = {
    "machine": MACHINE,
    "service": MACHINE + '[[machine.service]]\nname = "s"\nprogram = "/bin/sleep"\n',
    "ready": MACHINE + "[machine.ready]\nport = 80\n",
    "upgrade": MACHINE + "[machine.upgrade]\n",
    "client": MACHINE + '[[client]]\nname = "c"\nto = "n1:80"\n',
    "workload": MACHINE + '[[workload]]\nname = "w"\nprogram = "/bin/true"\n',
    "invariant": MACHINE + '[[invariant]]\nname = "i"\ncommand = "true"\n',
    "test": MACHINE + '[test]\ncommand = "true"\n',
    "accept": MACHINE + '[[accept]]\npromise = "program"\ntext = "t"\nreason = "r"\n',
    "blind_spot": MACHINE + '[[blind_spot]]\nreason = "r"\ncontrols = ["dead_server"] \n',
    "setup": MACHINE + '[[setup]]\ncommand = "true"\n',
    "action": MACHINE + '[[action]]\nname = "a"\ncommand = "true"\n',
    **{name: f"{MACHINE}[{name}]\n" for name in ("storm", "promises", "antithesis", "tolerates")},
}


@pytest.fixture(scope="module")
def schema(programs):
    printed = json.loads(commands.run(programs / "keelson-sim", "keys", "--schema").stdout)
    jsonschema.Draft7Validator.check_schema(printed)
    return printed


def errors(schema, text):
    return [error.message for error in jsonschema.Draft7Validator(schema).iter_errors(tomllib.loads(text))]


def test_the_reference_page_is_the_table(programs):
    printed = commands.run(programs / "keelson-sim", "keys").stdout
    page = (DOCS / "reference" / "keys.md").read_text(encoding="utf-8")
    assert page == printed, "run: keelson-sim keys > docs/reference/keys.md"


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.name)
def test_each_example_fits_the_schema(schema, example):
    assert errors(schema, example.read_text(encoding="utf-8")) == []


def test_the_manuals_snippets_fit_the_schema(schema):
    snippets = [text for page in (DOCS / "testing").glob("*.md")
                for text in re.findall(r"```toml\n(.*?)```", page.read_text(encoding="utf-8"), re.S)]
    assert len(snippets) >= 5
    for text in snippets:
        # A snippet may show a part of a machine.
        assert errors(schema, MACHINE + text if text.startswith("[machine.") else text) == [], text


@pytest.mark.parametrize("text", ["[storm]\nlenght = '1s'", "[storm]\nlength = '1 week'", "[storm]\nfaults = ['crush']",
                                  "[[machine]]\nprogram = '/bin/true'", MACHINE + "count = 0",
                                  MACHINE + "restart = 'no'", "[cluster]\nvoters = 9", "[cluster]\n" + MACHINE,
                                  "[cluster]\n[storm]\nlongest_fault = '1s'", "[cluster]\n[node]\nlease-ms = 'x'",
                                  MACHINE + "[node]\nlease-ms = 0"])
def test_the_schema_refuses_mistakes(schema, text):
    assert errors(schema, text) != []


@pytest.mark.parametrize("table", BEFORE_KEY)
def test_parser_and_schema_refuse_a_wrong_type_of_each_key(schema, programs, tmp_path, table):
    for key in schema["definitions"][table]["properties"]:
        head, header, last = BEFORE_KEY[table].rpartition("]\n")
        text = head + header + re.sub(rf"^{key} = .*\n", "", last, flags=re.M) + f"{key} = 1.5\n"
        # The first mistake of a file is reported, so the wrong key comes first in its table.
        lines = text.splitlines()
        place = (head + header).count("\n")
        lines.insert(place, lines.pop())
        (tmp_path / "my.toml").write_text("\n".join(lines), encoding="utf-8")
        assert errors(schema, text) != [], key
        done = commands.run(programs / "keelson-sim", "run", "my.toml", cwd=tmp_path, expect=2)
        assert key in done.stderr, done.stderr
