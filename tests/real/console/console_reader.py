"""The console as a person uses it: reads what buttons and links say, presses them, and counts the steps."""

import base64
import json
import pathlib
import tempfile

from tests.support.browser import Browser, By, WebDriverException
from tests.support.processes import own_loopback_host, wait_until

# A name of this test's own nodes, which a browser takes for another machine.
ELSEWHERE = "keelson.test"
SETTLED = "return document.readyState === 'complete' && document.querySelector('main') !== null"
YES = object()
PATIENCE = 60  # Seconds that a busy machine may take to show something.


class Reader(Browser):
    """A person who reads what is written on buttons and links."""

    steps = 0  # What was pressed or filled in so far.
    clicks = 0  # Presses, and moves into a field that did not have the focus.

    def __init__(self, records_requests=False, flags=()):
        super().__init__(SETTLED, [f"--host-resolver-rules=MAP {ELSEWHERE} {own_loopback_host()}", *flags],
                         records_requests)

    def by_text(self, kind, text):
        """The first such element that is not disabled and says exactly this, to the eye or to a screen reader."""
        words = json.dumps(text, ensure_ascii=False)
        path = f"//{kind}[(normalize-space()={words} or @aria-label={words}) and not(ancestor-or-self::*[@disabled])]"
        path += "[ancestor::dialog or not(//dialog[@open])]"  # An open dialog covers the page.
        return self.driver.find_element(By.XPATH, path)

    def press_on(self, text, kind="button"):
        self.steps += 1
        self.clicks += 1

        def pressed():
            try:
                self.by_text(kind, text).click()
                return True
            except WebDriverException:  # It is not there yet, or the page has just drawn it anew.
                return False
        self.expect(f"there is a {kind} {text!r}", pressed)

    def expect(self, what, holds, seconds=PATIENCE):
        try:
            return wait_until(what, holds, seconds, pause=0.03)
        except TimeoutError as error:
            raise AssertionError(f"{error}; the page says:\n{self.text('body')[-3000:]}") from None

    def wait_for(self, what, script, seconds=PATIENCE):
        return self.expect(what, lambda: self.run(script), seconds)

    def shows(self, selector, is_there=True):
        self.expect(f"{selector} is {'there' if is_there else 'gone'}",
                    lambda: self.run("return document.querySelector(arguments[0]) !== null", selector) == is_there)

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])].map((each) => each.innerText)", selector)

    def lists(self, selector, texts):
        self.expect(f"{selector} lists {texts}", lambda: self.texts(selector) == texts)

    def go_to(self, view):
        """Opens a view afresh without loading the console again, and drops what was typed."""
        for path in ("nowhere", view):
            self.run("""
                for (const each of document.querySelectorAll('textarea')) each.value = each.defaultValue;
                history.replaceState(null, '', '/admin/' + arguments[0]);
                dispatchEvent(new Event('popstate'));""", path)
        self.clicks = 0

    def work(self, *steps):
        """A text is pressed, a dict fills fields, a pair (name, value) chooses, and YES answers the open question."""
        for step in steps:
            if step is YES:
                self.say_yes()
            elif isinstance(step, tuple):
                self.choose(f"dialog[open] [name={step[0]}]", step[1])
            elif isinstance(step, dict):
                for name, text in step.items():
                    self.fill(f":is(dialog[open], main:not(:has(dialog))) [name={name}]", text)
            else:
                self.press_on(step, "*[self::a or self::input or self::button or self::summary[not(../@open)]]")

    def double_click(self, element):
        """Clicks twice at the element's place, and lets the page answer in between."""
        x, y = self.run("""
            arguments[0].scrollIntoView({block: 'nearest'});
            const box = arguments[0].getBoundingClientRect();
            return [box.x + box.width / 2, box.y + box.height / 2];""", element)
        for count in (1, 2):
            for kind in ("mousePressed", "mouseReleased"):
                self.command("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=count)
            self.run("return new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
            self.shows("main > fieldset:disabled", False)

    def complains(self, text):
        """Waits for an error message with this text, and returns all of it."""
        return self.expect(f"an error says {text!r}",
                           lambda: next((each for each in self.texts(".problem") if text in each), None))

    def save_downloads(self):
        """Lets the next downloads go to an empty folder."""
        self.downloads = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        self.command("Page.setDownloadBehavior", behavior="allow", downloadPath=str(self.downloads))

    def downloaded(self, name):
        path = self.downloads / name
        self.expect(f"{name} is saved", lambda: path.exists() and path.stat().st_size > 0)
        return path.read_bytes()

    def emulate(self, width, height, scheme):
        self.command("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                     mobile=False)
        self.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def save_picture(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.screenshot()))

    def has(self, text, kind="button"):
        try:
            return self.by_text(kind, text)
        except WebDriverException:
            return None

    def reads(self, text, seconds=PATIENCE):
        self.wait_for(f"the page says {text!r}", f"return document.body.innerText.includes({json.dumps(text)})",
                      seconds)

    def say_yes(self):
        """To the question that is open: its button names the deed, as the one that asked may do."""
        self.wait_for("a question", "return document.querySelector('dialog[open] #do:enabled') !== null")
        self.clicks += 1
        self.steps += 1
        self.click("#do")

    def fill(self, selector, text):
        self.steps += 1
        self.shows(selector + ":enabled")
        self.clicks += not self.run("return document.activeElement.matches(arguments[0])", selector)
        self.run("document.querySelector(arguments[0]).value = ''", selector)
        self.type(selector, text)

    def choose(self, selector, value):
        """One of the options of a select."""
        self.shows(selector)
        self.clicks += 2
        self.steps += 1
        self.run("""
            const select = document.querySelector(arguments[0]);
            select.value = arguments[1];
            select.dispatchEvent(new Event('input', {bubbles: true}));""", selector, value)

    def log_in(self, address, access_key, secret_key):
        self.visit(f"http://{address}/admin")
        self.wait_for("the page asks who it is", "return document.querySelector('[name=access_key]') !== null")
        self.fill("[name=access_key]", access_key)
        self.fill("[name=secret_key]", secret_key)
        self.press_on("Log in")
