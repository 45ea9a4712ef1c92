"""Failures of real programs are told in plain words, and their pages show the cause without scrolling."""

import re

import pytest

from tests.scenarios.programs.harness_support import EXAMPLE, CommandLine

KILLS = '[storm]\nlength = "2s"\nfaults = ["kill"]\n'
# Without a file, redis forgets everything when it is killed.
REDIS = """
[[machine]]
name = "n1"
program = "redis-server"
arguments = ["--protected-mode", "no", "--save", ""]
[[client]]
name = "c"
to = "n1:6379"
"""
TIME = r"\d+\.\d{3} s"
# Name -> the scenario, what `run` says, and the titles of the first and the last operation.
FAILURES = {
    "lost write": (REDIS + 'protocol = "redis"\n' + KILLS,
                   rf"n1 acknowledged `c-\d = \d+` at {TIME}; at {TIME} a read from n1 found nothing",
                   r"n1 acknowledged `c-\d = \d+`", "a read from n1 found nothing"),
    "lost element": (REDIS + 'protocol = "redis"\nmodel = "set"\n' + KILLS,
                     rf"\d+ was acknowledged at {TIME}, but the last read \(at {TIME}\) began later",
                     r"n1 acknowledged `add \d+`", r"`(final-)?read` at n1 lacks \d+"),
    "lost message": (REDIS + 'protocol = "redis"\nmodel = "queue"\n' + KILLS,
                     rf"at {TIME} n1 took \w+ from `c-c?\d+`; no order of the operations explains this",
                     r"n1 acknowledged adding \d+ to `c-c?\d+`", r"n1 took \w+ from `c-c?\d+`"),
    "counter": (REDIS + 'send = "INCR x\\r\\n"\nmust_grow = true\n' + KILLS,
                rf"n1 answered \d+ at {TIME}; at {TIME} n1 answered 1\b", r"n1 answered \d+", "n1 answered 1"),
    "own workload": (EXAMPLE.replace("os.fsync(directory)", "pass") + KILLS.replace("kill", "crash"),
                     rf"lost element: \d+ was acknowledged at {TIME}",
                     r"`add \d+` was acknowledged", r"`read` lacks \d+"),
}
# True if the card, the number and the label of each step are on the screen.
IS_IN_VIEW = """
const cards = [...document.querySelectorAll("#steps li")].map((card) => card.getBoundingClientRect());
const {drawnSteps, canvas, width} = keelson.diagram;
const top = canvas.getBoundingClientRect().top;
return drawnSteps.length === cards.length &&
  cards.every((card) => card.bottom < innerHeight && card.right <= innerWidth) &&
  drawnSteps.every(({x, y, label}) => x > 0 && x < width && top + Math.max(y, label.y) + 9 < innerHeight);
"""


@pytest.mark.parametrize("name", FAILURES)
def test_the_page_joins_the_operations_to_the_fault_between_them(programs, tmp_path, browser, name):
    text, sentence, first, last = FAILURES[name]
    sim = CommandLine(programs, tmp_path)
    sim.save(text)
    said = sim("run", "my.toml", "--seeds", "40", "--until-failure", "--jobs", "1", expect=1).stdout
    assert re.search(sentence, said), said
    seed = re.match(r"seed (\d+)", said)[1]
    sim("show", "my.toml", "--seed", seed, "--out", "page.html")
    browser.command("Emulation.setDeviceMetricsOverride", width=1280, height=650, deviceScaleFactor=1, mobile=False)
    try:
        browser.open(tmp_path / "page.html")
        browser.wait_for("the page", "return window.keelson?.isSettled")
        assert browser.run(IS_IN_VIEW)
        steps = browser.run("return keelson.model.steps.map((step) => [step.kind, step.title])")
        assert [card.text for card in browser.find_all("#steps b")] == [title for _, title in steps]
        # The red mark is at the wrong answer, and not where the checker noticed it.
        assert browser.run("const {model, diagram} = keelson;"
                           "const mark = diagram.marks.find((each) => each.item.type === 'violation');"
                           "return mark.x0 === diagram.x(model.steps.at(-1).operation.returned)")
    finally:
        browser.command("Emulation.clearDeviceMetricsOverride")
    operations = [title for kind, title in steps if kind == "operation"]
    assert re.fullmatch(first, operations[0]) and re.fullmatch(last, operations[-1]), steps
    assert re.search("operation.*fault.*operation$", " ".join(kind for kind, _ in steps)), steps
    assert browser.console() == []
