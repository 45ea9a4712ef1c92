import pytest

from tests.scenarios.compose.projects import Project


@pytest.fixture
def project(programs, tmp_path):
    return Project(programs, tmp_path)
