"""Options and fixtures for the pytest files (test_*.py). tools/pytest loads them."""

import pathlib
import signal
import sys

import pytest

from tests.support import ROOT
from tests.support.clients import signed_cluster
from tests.support.processes import SKIPPED, Children


def pytest_addoption(parser):
    parser.addoption("--programs", default=f"{ROOT}/build/bin", help="the folder of the built programs")
    parser.addoption("--old-programs", help="the folder of another release's programs, for tests that upgrade from it")


def pytest_sessionstart():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # Lets the fixtures end their processes.


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed and "children" in item.funcargs:
        report.sections.append(("logs", item.funcargs["children"].log_tails()))


def pytest_sessionfinish(session, exitstatus):
    """Tells ctest that the file was skipped if none of its tests ran."""
    results = session.config.pluginmanager.get_plugin("terminalreporter").stats
    has_no_failure = exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)
    if has_no_failure and results.get("skipped") and not results.get("passed"):
        session.exitstatus = SKIPPED


@pytest.fixture(scope="session")
def programs(request):
    """The folder of the built programs."""
    return pathlib.Path(request.config.getoption("programs")).resolve()


@pytest.fixture(scope="module")
def children():
    """The processes and the scratch folder of one test file."""
    started = Children()
    yield started
    started.stop()


@pytest.fixture(scope="module")
def cluster(request, children, programs):
    """Three nodes with a leader and the credentials of support/clients.py. A file's CLUSTER_FLAGS are passed on."""
    started = signed_cluster(children, programs / "keelson", *getattr(request.module, "CLUSTER_FLAGS", ()))
    started.wait_settled()
    return started


@pytest.fixture(scope="module")
def browser():
    from tests.support.browser import Browser  # Selenium takes a while to import.
    with Browser() as opened:
        yield opened
