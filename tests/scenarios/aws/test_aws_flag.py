"""`keelson-sim run --aws -- COMMAND` gives a command the simulated AWS without a scenario file."""

import json
import re

import pytest

from tests.scenarios.programs.harness_support import CommandLine

# It takes the status 200 of a copy for success.
MOVE = """
retrying() { curl -sSf --retry 2 --retry-all-errors -m 70 -o /dev/null "$@"; }
retrying -X PUT $AWS_ENDPOINT_URL/photos
retrying -T /etc/hostname $KEELSON_AWS_TRUE_URL/photos/a
retrying -X PUT -H 'x-amz-copy-source: photos/a' $AWS_ENDPOINT_URL/photos/z
curl -sf $KEELSON_AWS_TRUE_URL/photos/z || { echo there is no copy; exit 1; }
"""


@pytest.fixture(name="cli")
def command_line(programs, tmp_path):
    (tmp_path / "move.sh").write_text(MOVE)
    return CommandLine(programs, tmp_path)


def test_a_command_meets_the_faults_and_its_failure_names_the_request(cli):
    done = cli("run", "--aws", "--json", "--jobs", "1", "--seeds", "60", "--until-failure",
               "--", "sh", "-e", "move.sh", expect=1)
    message = json.loads(done.stdout)["failures"][0]["message"]
    assert "there is no copy" in message and "CopyObject photos/a to photos/z: an error inside a 200" in message


def test_a_timeout_of_the_client_is_a_warning(cli):
    done = cli("run", "--faults", "aws_slow", "--seeds", "10", "--", "sh", "-c", "curl -sf -m 2 $AWS_ENDPOINT_URL")
    assert "warning: the command only ran into its time limit" in done.stdout, done.stdout


def test_an_assertion_about_time_only_needs_a_slow_request(cli):
    is_quick = "curl -so /dev/null -w %{time_total} $AWS_ENDPOINT_URL | grep '^[01][.]'"
    done = cli("run", "--faults", "aws_slow", "--jobs", "1", "--seeds", "40", "--until-failure",
               "--", "sh", "-c", is_quick, expect=1)
    assert re.search(r"only needs a request to be delayed by about 2\d{3} ms", done.stdout), done.stdout


def test_the_keys_of_the_user_never_reach_the_command(cli, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "mine")
    monkeypatch.setenv("AWS_PROFILE", "mine")
    cli("run", "--aws", "--", "sh", "-c",
        '[ "$AWS_ACCESS_KEY_ID$AWS_PROFILE $AWS_EC2_METADATA_DISABLED" = "keelson true" ]')


def test_a_scenario_file_is_refused(cli):
    assert "in a scenario file, it is [aws]" in cli("run", "--aws", "my.toml", expect=2).stderr
