"""A failure of real programs, shrunk and explained by the text, the page and `logs`."""

import re

import pytest

from tests.support.commands import run

# The server writes its token once and never syncs it.
SYSTEM = """
[[machine]]
name = "n1"
program = "/bin/sh"
arguments = ["-c", '''
  echo serving
  if [ -e /srv/token ]; then [ -s /srv/token ] || echo "the token is <b>empty</b>"; else echo secret > /srv/token; fi
  exec sleep 1000''']

[[client]]
name = "watcher"
program = "/bin/echo"
arguments = ["still here"]
every = "200ms"

[storm]
length = "3s"
faults = ["crash"]
lose_names = false

[promises]
never_printed = ["is <b>empty"]
"""


@pytest.fixture(scope="module")
def shrunk(programs, tmp_path_factory):
    """Returns a function that runs keelson-sim beside least.repro."""
    folder = tmp_path_factory.mktemp("explained")
    (folder / "token.toml").write_text(SYSTEM)

    def simulate(*arguments, **options):
        return run(programs / "keelson-sim", *arguments, cwd=folder, **options)

    simulate.folder = folder
    simulate("run", "token.toml", "--seeds", "200", "--until-failure", "--jobs", "1", "--out", "found", expect=1)
    simulate.said = simulate("shrink", next((folder / "found").iterdir()), "--out", "least.repro").stdout
    return simulate


def test_shrink_says_in_one_screen_what_broke_what_it_needed_and_what_to_run(shrunk):
    assert re.search(r"(?s)broke 'never printed'.*crash n1.*/srv/token lost writes.*replay least.repro", shrunk.said)
    assert len(shrunk.said.splitlines()) <= 24


def test_the_text_begins_with_the_fault_and_the_file(shrunk):
    lines = shrunk("show", "least.repro", "--format", "text").stdout.splitlines()
    beginning = "\n".join(lines[:10])
    assert lines[0] == "  1 fault:" and "crash n1" in lines[1]
    assert "n1: /srv/token lost writes: it has 0 bytes instead of 7" in beginning
    assert "n1 printed last before: serving" in beginning
    assert "n1 printed last after: the token is <b>empty</b>" in beginning


def test_logs_has_the_output_of_one_machine(shrunk):
    lines = shrunk("logs", "least.repro", "--machine", "n1").stdout.splitlines()
    assert [line.split("] ")[1] for line in lines[:3]] == ["n1: serving"] * 2 + ["n1: the token is <b>empty</b>"]
    assert "watcher: still here" in shrunk("logs", "least.repro").stdout
    assert "it has n1, watcher" in shrunk("logs", "least.repro", "--machine", "n7", expect=2).stderr


def test_the_page_opens_on_the_fault_in_the_words_of_run(shrunk, browser):
    shrunk("show", "least.repro", "--out", "page.html")
    verdict = re.search(r"broke .*", shrunk("replay", "least.repro", expect=1).stdout).group()
    browser.open(shrunk.folder / "page.html")
    browser.wait_for("the page", "return window.keelson?.isSettled")
    assert browser.text("#verdict").splitlines()[0] == verdict
    assert "/srv/token lost writes" in browser.text("#faults") and "<b>empty</b>" in browser.text("#faults")
    assert "<b>empty</b>" in browser.text("#comparison").partition("only the failure prints")[2]
    assert browser.run("const {window: {from, to}, model} = keelson.diagram;"
                       "return from < model.faults[0].at && model.faults[0].at < to")
    assert browser.run("return keelson.diagram.marks.some((mark) => mark.item.text === 'serving')")
    assert not re.search("leader|follower|term|AppendEntries", browser.text("body"))
    assert browser.console() == []


def test_the_error_of_a_client_tells_failures_apart(programs, tmp_path):
    (tmp_path / "ref.toml").write_text("""
[[machine]]
name = "n1"
program = "/bin/sleep"
arguments = ["1000"]

[[client]]
name = "dev"
program = "/bin/sh"
arguments = ["-c", "echo not our ref $$; exit 1"]
every = "5s"
""")
    run(programs / "keelson-sim", "run", "ref.toml", "--seed", "1", "--out", "found", cwd=tmp_path, expect=1)
    assert re.search("answer within/.*dev: not our ref$", next((tmp_path / "found").iterdir()).read_text(), re.M)
