"""The claim's page and the pages of failures explain themselves when they are opened as files, in any window."""

import json
import os
import re

import pytest

from tests.support.browser import Browser
from tests.support.commands import run

LAPTOP, TABLET, PHONE = (1280, 800), (740, 900), (390, 844)
# The first is the page that a gate writes. The others have more nodes, siblings, or other faults.
CLAIMS = ["claim", "late_replies 1", "replaced_leader 3", "replaced_leader 5"]
FAILURES = ["canary 10", "shrunk canary", "program", "property"]
# The server's last words have no place to break a line.
PROGRAM = """
[[machine]]
name = "n1"
program = "/bin/sh"
arguments = ["-c", '''
  [ -e /srv/token ] && [ ! -s /srv/token ] && echo "<b>empty</b>:$(printf %0200d 0)"
  echo secret > /srv/token
  exec sleep 1000''']

[[client]]
name = "watcher"
program = "/bin/true"
every = "200ms"

[storm]
length = "3s"
faults = ["crash"]
lose_names = false

[promises]
never_printed = ["<b>empty"]
"""
# Draws again, and returns each text with its place, and the colour of each shape.
WATCH_DRAWING = """
const {diagram} = keelson, c = diagram.context, texts = [], colours = new Set();
const colourOf = (style) => typeof style === "string" ? style
  : [...diagram.hatches].find(([, pattern]) => pattern === style)[0].split("/")[0];
const plain = (colour) => Object.assign(new OffscreenCanvas(1, 1).getContext("2d"), {fillStyle: colour}).fillStyle;
for (const [name, style] of [["fill", "fillStyle"], ["fillRect", "fillStyle"], ["stroke", "strokeStyle"]]) {
  c[name] = () => colours.add(colourOf(c[style]));
}
c.fillText = (text, x, y) =>
  c.textAlign !== "right" && texts.push({text, left: x, right: x + c.measureText(text).width, y});
diagram.draw();
for (const name of ["fill", "fillRect", "stroke", "fillText"]) delete c[name];
const ground = ["paper", "panel", "rule"].map((name) => diagram.colour[name]).concat("transparent");
// The legend says that each term has a colour of its own.
const terms = [...Array(9).keys()].flatMap((term) =>
  ["strong", "weak", "light"].map((strength) => diagram.termColour(term, strength)));
const legend = [...document.querySelectorAll("#legend i")].map((swatch) => swatch.style.color);
const known = new Set([...ground, ...terms, ...legend].map(plain));
return {texts, unexplained: [...colours].map(plain).filter((colour) => !known.has(colour))};
"""


class Reader:
    """Makes each page once, and opens it in a window of some size."""

    def __init__(self, programs, folder, browser):
        self.program, self.folder, self.browser = programs / "keelson-sim", folder, browser

    def sim(self, *arguments, expect=0):
        return run(self.program, *arguments, cwd=self.folder, expect=expect).stdout

    def make(self, name, path):
        if name == "claim":
            self.sim("gate", "replaced_leader", "--seeds", "3", "--jobs", "1", "--twice", "0", "--out", ".")
        elif name == "shrunk canary":
            self.sim("shrink", "canary", "--seed", "10", "--jobs", "1", "--out", "least.repro")
            self.sim("show", "least.repro", "--out", path)
        elif name == "program":
            (self.folder / "my.toml").write_text(PROGRAM)
            said = self.sim("run", "my.toml", "--seeds", "200", "--until-failure", "--jobs", "1", expect=1)
            self.sim("show", "my.toml", "--seed", re.match(r"seed (\d+)", said)[1], "--out", path)
        elif name == "property":
            said = run(self.program.parent / "../test-bin/gtest-specimens", "--gtest_filter=Fails.AfterAFault",
                       cwd=self.folder, env={**os.environ, "KEELSON_SHRINK_SECONDS": "0"}, expect=1).stdout
            (self.folder / re.search("page: (.*)", said)[1]).rename(path)
        else:
            scenario, seed = name.split()
            self.sim("show", scenario, "--seed", seed, "--out", path)

    def open(self, name, size=LAPTOP):
        path = self.folder / f"{name}.html"
        if not path.exists():
            self.make(name, path)
        self.browser.command("Emulation.setDeviceMetricsOverride", width=size[0], height=size[1], deviceScaleFactor=1,
                             mobile=False)
        self.browser.open(path)
        return self.browser

    def data(self):
        return json.loads(self.browser.run("return document.getElementById('run').textContent"))

    def words_in_row_of_faults(self):
        top = self.browser.run("return keelson.diagram.worldY")
        return [each["text"] for each in self.browser.run(WATCH_DRAWING)["texts"] if top < each["y"] < top + 40]


@pytest.fixture(name="shared_reader", scope="module")
def open_browser(programs, tmp_path_factory):
    with Browser(settled="return window.keelson?.isSettled") as browser:
        yield Reader(programs, tmp_path_factory.mktemp("pages"), browser)


@pytest.fixture(name="reader")
def without_errors(shared_reader):
    yield shared_reader
    assert shared_reader.browser.console() == []


def leaders_at(data, time):
    """Returns the term of each node that takes itself for the leader of g0."""
    states = {machine: (data["roles"][role], term) for at, machine, group, role, term, *_ in data["states"]
              if group == 0 and at <= time}
    return {data["machines"][machine][0]: term for machine, (role, term) in states.items() if role == "leader"}


@pytest.mark.parametrize("name", CLAIMS)
def test_a_sentence_names_each_stale_leader_and_its_successor(reader, name):
    page = reader.open(name)
    data, told = reader.data(), 0
    for position in range(page.run("return keelson.model.staleLeaders.length")):
        if position > 0:
            page.click("#next-stale")
        stale, old, successor, new, count = re.match(
            r"(n\d+) is a stale leader\. .* term (\d+), but (n\d+) has succeeded it and has led term (\d+) "
            r".* refuses the (\d+ )?marked", page.text("#claim p")).groups()
        leaders = leaders_at(data, page.run("return keelson.diagram.cursor"))
        assert (leaders[stale], leaders[successor]) == (int(old), int(new)) and int(old) < int(new)
        told += int(count or 1)
    assert told == sum(operation[8] != 0 for operation in data["operations"]) > 0


def test_a_200_that_arrives_after_the_election_is_explained(reader):
    sentence = "A probe that began before the election may still get 200."
    assert sentence in reader.open("replaced_leader 5").text("#claim")


@pytest.mark.parametrize("name", CLAIMS)
def test_the_first_screen_has_both_leaders_the_refused_probes_and_the_legend(reader, name):
    page = reader.open(name)
    assert page.run("""
        const {diagram} = keelson, {machine, successor, probes} = diagram.staleLeader;
        const top = diagram.canvas.getBoundingClientRect().top;
        const legend = document.getElementById("legend").getBoundingClientRect();
        const marks = diagram.marks.filter((mark) => probes.includes(mark.item));
        const others = [...diagram.clientLanes].filter(([index]) => !probes.some(({client}) => client === index));
        return {
          probes: probes.every(({client}) => marks.some((mark) => mark.item.client === client)) &&
            marks.every(({x1, y1}) => x1 > MARGIN_LEFT && x1 < innerWidth && top + y1 + 6 < legend.top),
          leaders: [machine, successor.machine].every((index) => top + diagram.lanes.get(index).y + 18 < legend.top),
          otherClientsBelow: others.every(([, lane]) => marks.every(({y1}) => y1 < lane.y)),
          legend: legend.bottom <= innerHeight + 1,
        };""") == {"probes": True, "leaders": True, "otherClientsBelow": True, "legend": True}


@pytest.mark.parametrize("name", ["claim", "late_replies 1", "swarm 3", "probe_bounds 1"])
def test_the_list_has_a_fault_for_each_cut_and_pause_on_the_screen(reader, name):
    page = reader.open(name)
    checked = 0
    for keys in ("", "0++", ["ArrowLeft"] * 4):
        page.press(*keys)
        listed = [float(each.text.split()[0]) for each in page.find_all("#faults button")]
        beginnings = page.run("""
            const {model, diagram: {window: {from, to}}} = keelson;
            const links = model.links.filter((link) => model.machines[link.from].isNode);
            return [...links, ...[...model.pauses.values()].flat()]
              .filter(({begin, end}) => begin < to && end > from).map(({begin}) => begin);""")
        for begin in beginnings:
            causes = page.run("return keelson.model.faults.filter(({at, end, source}) => source !== 'timing' &&"
                              "at <= arguments[0] && arguments[0] <= end).map(({at}) => at)", begin)
            assert any(abs(at / 1e9 - time) < 0.001 for at in causes for time in listed), begin
        checked += len(beginnings)
    assert checked > 0


def test_the_row_of_faults_names_one_that_began_before_the_view(reader):
    page = reader.open("claim")
    page.run("const [probe] = keelson.diagram.staleLeader.probes; keelson.setWindow(probe.called, probe.called + 1e6)")
    page.wait_for_settled()
    assert any(re.match(r"still: (cut_|pause|freeze)", words) for words in reader.words_in_row_of_faults())


@pytest.mark.parametrize("name", ["claim", "swarm 3", *FAILURES])
def test_the_legend_explains_each_colour_and_sign_of_the_diagram(reader, name):
    page = reader.open(name)
    for keys in ("", "0"):
        page.press(*keys)
        drawn = page.run(WATCH_DRAWING)
        signs = {each["text"] for each in drawn["texts"] if len(each["text"]) == 1 and not each["text"].isascii()}
        assert drawn["unexplained"] == []
        assert signs <= set(page.text("#legend"))
    if name == "claim":
        assert re.search("(?s)stale leader.*probe that a stale leader refuses", page.text("#legend"))


@pytest.mark.parametrize("size", [LAPTOP, PHONE])
@pytest.mark.parametrize("name, delay", [("canary 10", "58.9 ms"), ("shrunk canary", "20 ms")])
def test_a_late_message_is_a_step_a_fault_and_a_labelled_arrow(reader, name, delay, size):
    page = reader.open(name, size)
    fault = f"a message from giver to left is {delay} late"
    assert page.find_all("#steps b")[-2].text == fault
    assert fault in page.text("#faults")
    assert any(fault.startswith(words.rstrip("…")) for words in reader.words_in_row_of_faults())
    assert f"{delay} late: g" in [each["text"] for each in page.run(WATCH_DRAWING)["texts"]]


@pytest.mark.parametrize("name", ["canary 10", "program"])
def test_an_unshrunk_failure_has_a_command_that_shrinks_it(reader, name):
    program, verb, *arguments = reader.open(name).text("#shrink code").split()
    assert (program, verb) == ("keelson-sim", "shrink")
    assert "what happens" in reader.sim(verb, *arguments, "--jobs", "1")


def test_the_page_of_a_test_program_offers_no_command_that_it_lacks(reader):
    page = reader.open("property")
    page.press("k")
    assert "This run is not shrunk" in page.text("#shrink") and page.text("#selected") != ""
    assert page.find_all("#shrink code") == [] and page.text("#stop") == ""


@pytest.mark.parametrize("name", ["claim", "shrunk canary"])
def test_other_pages_do_not_suggest_shrinking(reader, name):
    assert not re.search(r"\bshrink", reader.open(name).text("body"))


@pytest.mark.parametrize("size", [PHONE, TABLET])
@pytest.mark.parametrize("name", ["claim", *FAILURES])
def test_a_narrow_window_does_not_scroll_sideways_and_its_cards_are_whole(reader, name, size):
    page = reader.open(name, size)
    fits = "const {scrollWidth, clientWidth} = document.documentElement; return scrollWidth <= clientWidth"
    page.press("j")  # This adds the command that stops at an event.
    assert page.run(fits)
    for menu in ("machines", "kinds", "events"):
        page.click(f"#{menu}-menu summary")
        assert page.run(fits), menu
        page.press("Escape")
    cards = page.run("return [...document.querySelectorAll('#steps:not([hidden]) button')].map((card) =>"
                     "[card.offsetWidth, card.scrollHeight <= card.clientHeight])")
    assert (name == "claim") == (cards == [])
    assert all(width >= (300 if size == PHONE else 180) and is_whole for width, is_whole in cards), cards


@pytest.mark.parametrize("focus", ["#{}-menu summary", "#{} input", "#search", "#diagram"])
def test_escape_closes_each_menu_wherever_the_focus_is(reader, focus):
    page = reader.open("canary 10")
    is_visible = "return document.querySelector(arguments[0]).checkVisibility()"
    page.press("k")
    for menu in ("machines", "kinds", "events"):
        page.click(f"#{menu}-menu summary")
        assert page.run(is_visible, f"#{menu} input")
        page.run("document.querySelector(arguments[0]).focus()", focus.format(menu))
        page.press("Escape")
        assert not page.run(is_visible, f"#{menu} input")
        assert page.driver.switch_to.active_element == page.find(f"#{menu}-menu summary")
    # One Escape does one thing.
    assert page.run("return keelson.diagram.selected !== null")
    page.press("Escape")
    assert page.run("return keelson.diagram.selected === null")
