"""The network holds a client's request, by what storm_specimens.cc prints."""

import re

import pytest

from tests.support.campaign import sized


@pytest.mark.parametrize("seed", sized(["1"], ["1", "1001", "2001"]))
def test_a_blind_retry_fails_by_one_late_request(storm, seed):
    output = storm("Late.BlindRetry", 1, seeds=100, shrink="20", KEELSON_SEED=seed)
    assert re.search(r"n\d gets the late request of (user\d): put_item .*\n  1 fault:\n.* hold_and_release \1 for ",
                     output, re.S), output


@pytest.mark.parametrize("name", ["CarefulRetry", "OutcomesStayTrue"])
def test_a_correct_program_holds(storm, name):
    assert "held in" in storm(f"Late.{name}", 0, seeds=sized(10, 2000))


@pytest.mark.parametrize("targets", ["user2", "user2 n1"])
def test_a_named_hold_lets_a_request_land_after_its_successor(storm, targets):
    output = storm("Late.ByName", 1, targets)
    assert re.search(rf'nemesis: hold_and_release {targets} for 3 s\n'
                     r'(.*\n)*.*"new" -> done\n'
                     r'.* n1 gets the late request of user2: put_object mine/cat "old"', output), output


@pytest.mark.parametrize("targets, expect, words", [
    ("user2 n3", 0, "never struck"),
    ("n1 user2", 1, "holds a client's request, so only a node may follow"),
    ("user2 n9", 1, "'n9' is not a machine"),
    ("n1", 1, "takes two machines"),
])
def test_a_hold_that_cannot_meet_the_request_says_so(storm, targets, expect, words):
    assert re.search(words, storm("Late.ByName", expect, targets))
