"""A private name that could mean something else in another file of its unit stops the build."""

import pathlib
import shutil
import sys

import pytest

from tests.support import ROOT
from tests.support.commands import run


def private(code, namespace="n"):
    return f"namespace {namespace} {{\nnamespace {{\n{code}\n}}\n}}\n"


def public(code, namespace="n"):
    return f"namespace {namespace} {{\n{code}\n}}\n"


USE = '#include "h.h"\n' + public("int use() { return f(1); }")
INNER_USE = '#include "h.h"\n' + public("int use() { return f(1); }", "n::inner")
# Each row has a.cc, b.cc, h.h, and whether a's name f clashes.
ROWS = {
    "overloads": (private("int f(int) { return 0; }"), private("int f(long) { return 0; }"), "", True),
    "static": (public("static int f(int) { return 0; }"), private("int f(long) { return 0; }"), "", True),
    "static after more": (public("template <typename T>\n[[nodiscard]] static int f(T);"), private("int f(long);"), "",
                          True),
    "constraint": (private("template <typename T>\n  requires(sizeof(T) > 1)\nint f(T);"), private("int f(long);"), "",
                   True),
    "a constant outside": (public("constexpr int f = 1;", "n::inner"), INNER_USE, public("int f = 2;"), True),
    "an enumerator": (private("enum Kind { e = 1, f };", "n::inner"), INNER_USE, public("int f = 2;"), True),
    "hides a library's function": (private("int f(int);"), USE, "", True),
    "a local": (private("int f(int);"), public("int use() {\n  const auto f = [](int) {};\n  f(1);\n}"), "", False),
    "template": (private("template <typename T = int>\n[[nodiscard]] std::map<T, int>\nf(T) {\n}"),
                 private("int f(long);"), "", True),
    "pointer": (private("const char* const* f(int);"), private("auto& f(long);"), "", True),
    "array": (private("constexpr int f[] = {1};"), private("int f{2};"), "", True),
    "types": (private("enum class f : int {};"), private("struct f final : Base {};"), "", True),
    "hides a header's function": (private("int f(int);"), USE, public("int f(long);"), True),
    "hides an outer constant": (private("constexpr int f = 1;", "n::inner"), INNER_USE, public("int f = 2;"), True),
    "meets another file's header": (private("int f(long);"), '#include "h.h"\n', public("int f(int);"), True),
    "a directive shows it": (private("int f(int);", "m"), "using namespace m;\n" + private("int f(long);"), "", True),
    "other aliases": (private("using f = int;"), private("using f = long;"), "", True),
    "equal aliases": (private("using f = int;"), private("using f = int;"), "", False),
    "an alias of the other": (public("using m::f;"), '#include "h.h"\n' + public("int g = f();", "m"),
                              public("int f();", "m"), False),
    "other namespaces": (private("int f(int);", "m"), private("int f(long);"), "", False),
    "the inner name wins": (private("int f(int);"), INNER_USE, public("int f(long);", "n::inner"), False),
    "its own header": ('#include "h.h"\n' + private("int f(int);"), '#include "h.h"\n', public("int f(long);"), False),
    "members": (private("int f(int);"), public("int A::f(long) {\n  return b.f() + c->f();\n}"), "", False),
    "text": (private("int f(int);"), public('// f(\nauto text = R"(\nint f(long) {\n)";'), "", False),
}


@pytest.mark.parametrize("a, b, header, clashes", ROWS.values(), ids=ROWS)
def test_a_clash_is_an_error(tmp_path, a, b, header, clashes):
    script = tmp_path / "tools/compile/private_names.py"
    script.parent.mkdir(parents=True)
    shutil.copy(f"{ROOT}/tools/compile/private_names.py", script)
    for name, text in {"a.cc": a, "b.cc": b, "h.h": header, "units": f"{tmp_path}/a.cc;{tmp_path}/b.cc\n"}.items():
        (tmp_path / name).write_text(text)
    said = run(sys.executable, script, "units", "stamp", cwd=tmp_path, expect=int(clashes)).output
    assert (said.startswith("a.cc:") and "'f' clashes" in said) == clashes, said
    assert (tmp_path / "stamp").exists() != clashes


def test_the_build_checks_every_file_of_a_unit_before_it_compiles(programs):
    build = programs.parent
    checked = [set(line.split(";")) for line in (build / "units.txt").read_text().splitlines()]
    objects = [line.split(" -c ")[1] for line in run("ninja", "-C", build, "-t", "commands", "all").stdout.splitlines()
               if "/Unity/" in line and " -c " in line]
    assert len(objects) > 50
    for unity in objects:
        sources = set(pathlib.Path(unity).read_text().split('"')[1::2])
        assert len(sources) < 2 or any(sources <= each for each in checked), unity
    assert "private_names.py" in run("ninja", "-C", build, "-t", "commands", "keelson_base").stdout
