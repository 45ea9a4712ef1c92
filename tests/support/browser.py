"""A headless Chromium, driven by Selenium."""

import json
import os
import shutil
import tempfile

from tests.support.processes import free_ports, require_programs, skip, wait_until

try:
    from selenium import webdriver
    from selenium.common.exceptions import WebDriverException  # noqa: F401
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.common.by import By
    from selenium.webdriver.common.keys import Keys
    from selenium.webdriver.common.print_page_options import PrintOptions
except ImportError:
    skip("not installed: python3-selenium (tools/setup --all)")

KEYS = {"Enter": Keys.ENTER, "Escape": Keys.ESCAPE, "ArrowLeft": Keys.LEFT, "ArrowRight": Keys.RIGHT, "Tab": Keys.TAB}
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--window-size=1400,1100", "--force-device-scale-factor=1",
         # Even without a window, Chromium would start a renderer for its own toolbar.
         "--disable-features=InitialWebUI,WebUIReloadButton,WebUIOmniboxPopup,WebUIOmniboxAimPopup"]


def require_browser():
    require_programs("chromium", "chromedriver")


class Browser:
    """One browser with one tab; use it with `with`. `driver` is Selenium's, for whatever is not here.

    settled: a function body in the page that tells whether it has taken in what was done to it; opening
    a page and every act of the reader waits for that, so that what a test looks at does not move.
    records_requests: keeps what requests() returns, which costs processor time.
    """

    def __init__(self, settled="return document.readyState === 'complete'", flags=(), records_requests=False):
        require_browser()
        self.settled = settled
        self.folder = tempfile.mkdtemp(prefix="keelson-browser-")
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        options.ignore_local_proxy_environment_variables()
        as_root = ["--no-sandbox"] if os.geteuid() == 0 else []  # Chromium refuses to start otherwise.
        for flag in (*FLAGS, *as_root, *flags, f"--user-data-dir={self.folder}"):
            options.add_argument(flag)
        logs = ["browser", "performance"] if records_requests else ["browser"]
        options.set_capability("goog:loggingPrefs", dict.fromkeys(logs, "ALL"))
        # With the driver's path Selenium downloads none.
        service = Service(shutil.which("chromedriver"), port=free_ports("127.0.0.1", 1)[0])
        try:
            self.driver = webdriver.Chrome(service=service, options=options)
        except BaseException:
            shutil.rmtree(self.folder, ignore_errors=True)
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.driver.quit()
        shutil.rmtree(self.folder, ignore_errors=True)

    def visit(self, url):
        self.driver.get(url)
        self.wait_for_settled()

    def open(self, path):
        self.visit(f"file://{os.path.abspath(path)}")

    def run(self, script, *arguments):
        """The value of a function body in the page."""
        return self.driver.execute_script(script, *arguments)

    def wait_for(self, what, script, seconds=60):
        return wait_until(what, lambda: self.run(script), seconds)

    def wait_for_settled(self):
        self.wait_for("the page is settled", self.settled)

    def find(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def find_all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def click(self, selector):
        self.find(selector).click()
        self.wait_for_settled()

    def type(self, selector, text):
        self.find(selector).send_keys(text)
        self.wait_for_settled()

    def text(self, selector):
        return self.find(selector).text

    def press(self, *keys):
        """Keys, to whatever has the focus."""
        self._perform(self._actions().send_keys(*(KEYS.get(key, key) for key in keys)))

    def point(self, x, y):
        """Moves the mouse to a place of the window."""
        self._perform(self._move(self._actions(), x, y))

    def click_at(self, x, y):
        self._perform(self._move(self._actions(), x, y).click())

    def drag(self, x, y, to_x, to_y):
        self._perform(self._move(self._move(self._actions(), x, y).click_and_hold(), to_x, to_y).release())

    def wheel(self, x, y, delta_x, delta_y):
        actions = self._actions()
        actions.w3c_actions.wheel_action.scroll(int(x), int(y), delta_x, delta_y)
        self._perform(actions)

    def _actions(self):
        return webdriver.ActionChains(self.driver, duration=0)

    @staticmethod
    def _move(actions, x, y):
        actions.w3c_actions.pointer_action.move_to_location(x, y)
        return actions

    def _perform(self, actions):
        actions.perform()
        self.wait_for_settled()

    def command(self, name, **parameters):
        """A command of the DevTools protocol."""
        return self.driver.execute_cdp_cmd(name, parameters)

    def console(self):
        """Returns the page's log messages since the last call. The browser's own pages log, too."""
        messages = [entry["message"] for entry in self.driver.get_log("browser")]
        return [message for message in messages if not message.startswith("chrome://")]

    def requests(self):
        """The addresses that the page has asked for since the last call. REQUIRES: records_requests."""
        urls = []
        for entry in self.driver.get_log("performance"):
            message = json.loads(entry["message"])["message"]
            if message["method"] == "Network.requestWillBeSent":
                urls.append(message["params"]["request"]["url"])
        return urls

    def print_to_pdf(self):
        options = PrintOptions()
        options.orientation = "landscape"
        return self.driver.print_page(options)

    def screenshot(self):
        return self.driver.get_screenshot_as_base64()
