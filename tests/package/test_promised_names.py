"""No class, member or function of a promised header disappears."""

import pathlib

import pytest

from tests.support import ROOT, releases

pytest.importorskip("clang.cindex", reason="not installed: python3-clang-22 (tools/setup --all)")

from tests.package.promised_names import LIST, Headers, parse, to_text  # noqa: E402

PROMISED = parse(pathlib.Path(ROOT, LIST).read_text())
RELEASED = "struct Box { int size; void fill(int a, int b = 0); enum Lid { open, shut }; }; void pack(Box);"


def test_each_promised_header_still_gives_its_names():
    headers = Headers(ROOT, PROMISED)
    assert sum(map(len, PROMISED.values())) > 15_000
    lost = [f"{header}: {'::'.join(name)}" for header, names in PROMISED.items()
            for name in headers.lacks(header, names)]
    assert not lost, "\n".join(sorted(lost))


def test_the_list_loses_no_name():
    for commit in releases.git("log", "--format=%H", "--", LIST).split():
        for header, names in parse(releases.git("show", f"{commit}:{LIST}")).items():
            assert names <= PROMISED[header]


def headers_of(folder, box, moved=""):
    folder.mkdir()
    (folder / "moved.h").write_text(f"#pragma once\nnamespace keelson {{ {moved} }}")
    include, _, code = box.rpartition("\n")
    (folder / "box.h").write_text(f"{include}\nnamespace keelson {{ {code} }}")
    return Headers(folder, ["box.h", "moved.h"])


@pytest.mark.parametrize("box, moved, lost", [
    (RELEASED.replace("int size;", ""), "", "size"),
    (RELEASED.replace("int size;", "private: int size; public:"), "", "size"),
    (RELEASED.replace("b = 0", "b"), "", "fill/1"),
    (RELEASED.replace(", shut", ""), "", "shut"),
    (RELEASED.replace("pack(Box)", "pack(Box) = delete"), "", "pack/1"),
    (RELEASED.replace("void pack(Box);", ""), "struct Box; void pack(Box);", "pack/1"),
    (RELEASED.replace("pack(Box)", "pack(Box, int = 1)"), "", ""),
    ("struct Base { int size; }; " + RELEASED.replace("Box { int size;", "Box : Base {"), "", ""),
    (RELEASED.replace("Box", "Crate") + " using Box = Crate;", "", ""),
    (f"namespace inner {{ {RELEASED} }} using inner::Box; using inner::pack;", "", ""),
    ('#include "moved.h"\n', RELEASED, "")])
def test_only_what_users_can_notice_counts_as_lost(tmp_path, box, moved, lost):
    stored = parse(to_text(headers_of(tmp_path / "old", RELEASED).names_in))
    lacking = headers_of(tmp_path / "new", box, moved).lacks("box.h", stored["box.h"])
    assert [name[-1] for name in lacking] == lost.split()
