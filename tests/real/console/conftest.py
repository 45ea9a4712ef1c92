import pytest


@pytest.fixture(scope="module")
def console(children, programs):
    """Three nodes, and a browser that is logged in at one that does not lead: a ConsoleTest."""
    # Without Selenium, these imports skip the test.
    from tests.real.console.console_story import ConsoleTest
    from tests.support.browser import require_browser

    require_browser()
    started = type("Console", (ConsoleTest,), {"children": children, "binary": str(programs / "keelson")})
    try:
        started.start()
        started.enter()
        yield started()
    finally:
        started.doClassCleanups()
