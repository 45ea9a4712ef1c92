"""The script of guards finds each kind of condition, and drops it in the right direction."""

import pytest

from tests.guards.conditions import find_conditions, find_syncs, with_switches


@pytest.mark.parametrize("body, expected", [
    ("if (a < b) return;", {"a < b": False}),
    ("if (a) { note(); continue; }", {"a": False}),
    ("if (a) b = 1;", {"a": True}),
    ("if (a || !b(1, 2)) return;", {"a": False, "!b(1, 2)": False}),
    ("if (a && b) return;", {"a": True, "b": True, "a && b": False}),
    ("return a && (b || c);", {"a": True, "(b || c)": True, "b": False, "c": False}),
    ("x = {.y = a && b, .z = c ? 1 : 2};", {"a": True, "b": True, "c": False}),
    ("if (const auto x = g(); !x) return;", {"!x": False}),
    ("return is<A, B>(x) && b;", {"is<A, B>(x)": True, "b": True}),
    ('g(R"({"a && b": ")"); if (c) { SOMETIMES(m, "c"); } static_assert(a || b);', {}),
    ("TRY(T && t, g(a || b));", {"a": False, "b": False}),
    ("n -= a ? 1 : 2; return (g(b) && ...);", {"a": False}),
    ("while (a) g();", {"a": False}),
    ("if (auto* x = g()) h(); CHECK(a && b); if (c) SOMETIMES(m, \"a && b\"); T&& t = u; // a || b\n", {}),
])
def test_conditions_are_found(body, expected):
    found = find_conditions("a.cc", f"void A::f() {{\n    {body}\n}}")
    assert {each.name.removeprefix("a.cc f: "): each.if_dropped for each in found} == expected


@pytest.mark.parametrize("call, is_sync", [
    ("copy.file->sync(Deadline::never())", True), ("file.sync(deadline)", True),
    ("env_.disk.sync_directory(parent_of(folder), deadline)", True), ("files_.sync()", False), ("sync(file)", False)])
def test_syncs_of_the_disk_are_found_but_not_their_wrappers(call, is_sync):
    found = find_syncs("a.cc", f"void A::f() {{\n  // {call}\n    TRY({call});\n}}")
    assert [each.name for each in found] == [f"sync/a.cc f: {call}"] * is_sync


def test_switches_nest():
    source = "void f() { if (a && b) return; }"
    switched = with_switches(source, enumerate(find_conditions("a.cc", source)))
    short = switched.replace("::keelson::guards::decide", "d").replace("static_cast<bool>", "")
    assert short == "void f() { if (d(1, false, (d(0, true, (a)) && d(2, true, (b))))) return; }"
