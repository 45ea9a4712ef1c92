"""A test that was only slow is a warning, and tests with one cause are one finding."""

import pytest

from tests.scenarios.aws.test_verdict import CREATE

LIMIT = """
import signal
def give_up(*_):
    print("not ok 1 - saves\\n{}", flush=True)
    os._exit(1)
signal.signal(signal.SIGALRM, give_up)
signal.alarm(2)
"""
MOCHA = "Error: Timeout of 2000ms exceeded."


@pytest.mark.parametrize("words", [MOCHA, "# timed out"])
def test_a_time_limit_that_only_a_delay_has_reached_is_a_warning(python, words):
    text = python(CREATE + LIMIT.format(words) + 'put("a")', "--faults", "aws_slow", "--seeds", "16")
    assert "'saves' only ran into its time limit" in text and "a request was delayed by" in text


@pytest.mark.parametrize("words", ["", "# the order is missing"])
def test_to_end_during_a_delay_is_no_excuse(python, words):
    python(CREATE + LIMIT.format(words) + 'put("a")', "--faults", "aws_slow", "--seeds", "16", expect=1)


@pytest.mark.parametrize("faults, program", [
    ("aws_slow", """
key = dict(TableName="orders", Key={"id": {"S": "a"}})
call("dynamodb", "UpdateItem", UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": {"N": "1"}}, **key)
raise SystemExit(call("dynamodb", "GetItem", True, **key)["Item"]["n"]["N"] != "1")"""),
    ("aws_slow,aws_refused", LIMIT.format(MOCHA) + """
if post(os.environ["AWS_ENDPOINT_URL"], "DynamoDB_20120810.ListTables", b"{}")[0] != 200:
    time.sleep(100)""")], ids=["a wrong result after a retry", "a hang after an error"])
def test_other_failures_stay(python, faults, program):
    assert " fails when " in python(CREATE + program, "--faults", faults, "--seeds", "80", "--until-failure", expect=1)


def test_tests_that_need_the_same_fault_are_one_finding(python):
    text = python(CREATE + """
failed = False
for name in map(str, range(15)):
    put(name)
    is_there = "Item" in call("dynamodb", "GetItem", TableName="orders", Key={"id": {"S": name}})
    print(f"{'' if is_there else 'not '}ok {name} - reads_{name}")
    failed |= not is_there
raise SystemExit(failed)""", "--faults", "aws_old_read", "--seeds", "24", expect=1)
    assert "15 tests expect a read to show the latest write" in text and text.count("\n") <= 32, text
