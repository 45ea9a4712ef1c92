"""A verdict about AWS rests on requests, and a failure names only what it needs."""

import json
import re

import pytest

from tests.scenarios.aws.test_scenario_files import SHORT, workload
from tests.scenarios.programs.scenario_runs import shell
from tests.support import commands

CREATE = """
call("dynamodb", "CreateTable", TableName="orders", BillingMode="PAY_PER_REQUEST",
     KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
     AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
def put(name, **more):
    call("dynamodb", "PutItem", TableName="orders", Item={"id": {"S": name}}, **more)
"""
# Only the last test does not expect to meet its own write.
SUITE = CREATE + """
print("1..30")
for number in range(1, 31):
    try:
        put(os.urandom(8).hex(), ConditionExpression="attribute_not_exists(id)")
    except Refused:
        if number == 30:
            print("not ok 30 - test_checkout")
            raise SystemExit(1)
    print(f"ok {number} - test_{number}")
"""


def test_a_failed_test_is_named_with_the_one_request_that_it_needs(python):
    flags = ["--faults", "aws_unconfirmed,aws_refused,bad_clocks", "--seeds", "100", "--until-failure"]
    output = python(SUITE, *flags, expect=1)
    assert re.search(r"test_checkout fails when PutItem succeeds but (answers 500|does not answer)\.\n", output)
    assert output.count("AWS: ") == 1, output
    assert json.loads(python(SUITE, *flags, "--json", expect=1))["failures"][0]["message"].count("AWS: ") == 1


def test_a_failure_that_needs_two_faults_names_both(python):
    output = python("""
for _ in range(10):
    call("sqs", "ListQueues")
assert any(post(os.environ["AWS_ENDPOINT_URL"], "DynamoDB_20120810.ListTables", b"{}")[0] == 200 for _ in "12")
""", "--faults", "aws_refused", "--seeds", "300", "--until-failure", expect=1)
    assert re.search(r"It fails when ListTables is [\w ]+, and then ListTables is [\w ]+\.\n", output), output


def test_a_failure_by_the_clock_names_the_clock_and_no_request(python):
    output = python("""
for _ in range(30):
    call("sqs", "ListQueues")
call("sqs", "CreateQueue", True, QueueName="jobs")
call("sqs", "SendMessage", True, QueueUrl="jobs", MessageBody="m")
[message] = call("sqs", "ReceiveMessage", True, QueueUrl="jobs", AttributeNames=["All"])["Messages"]
assert int(message["Attributes"]["SentTimestamp"]) < time.time() * 1000 + 100
""", "--faults", "aws_refused,bad_clocks", "--seeds", "60", "--until-failure", expect=1)
    assert re.search(r"AWS: the clock of test was \d+ ms behind that of AWS", output) and output.count("AWS: ") == 1


def test_delays_do_not_add_up_to_the_timeout_of_a_long_suite(python):
    patient = """
connect = socket.create_connection
socket.create_connection = lambda address, timeout: connect(address)
for number in range(1000):
    put(str(number))
"""
    assert "Held" in python(CREATE + patient, "--faults", "aws_slow,aws_unconfirmed", "--timeout", "7m", "--seeds", "2")


def test_requests_for_resources_are_spared(python):
    output = python(CREATE + 'call("dynamodb", "DeleteTable", TableName="orders")', "--seeds", "10")
    assert "vacuous: AWS got no request" in output and "Held" not in output


@pytest.mark.parametrize("flags, cause", [
    (["--faults", "aws_resources,aws_unconfirmed"], "CreateTable succeeds but"),
    (["--with", "aws_not_ready"], "CreateTable answers before it has finished")])
def test_they_meet_faults_on_request(python, flags, cause):
    assert f"It fails when {cause}" in python(CREATE + 'put("a")', *flags, "--seeds", "60", "--until-failure", expect=1)


def test_a_storm_in_which_aws_gets_no_request_is_vacuous(sim):
    text = "[aws]\n" + SHORT + '[[machine]]\nname = "n1"\n' + shell("exec sleep 1000") + workload("true")
    output = sim.run(text, "--seeds", "3").stdout
    assert "vacuous: AWS got no request" in output and "Held" not in output


STORED_PROGRAM = CREATE + """
put("a")
for more in {"Limit": 1}, {"Select": "COUNT"}, {}:
    assert call("dynamodb", "Scan", TableName="orders", **more)["Count"] == 1, f"empty with {more}"
"""


@pytest.mark.parametrize("choice, effect", [
    ("aws/unconfirmed/dynamodb/CreateTable 0 1", "ResourceInUseException"),
    ("aws/old_read/dynamodb/Scan 0 1", "AssertionError: empty with {}"),
    ("aws/refused/dynamodb/PutItem 0 1023", "the client got a 500")])
def test_a_choice_means_what_it_meant_in_0_5_0(python, programs, tmp_path, choice, effect):
    scenario = json.loads(python(STORED_PROGRAM, "--json", expect=None))["scenario"]
    (tmp_path / "old.repro").write_text(f"keelson-repro 1\nscenario: {scenario}\n\n{choice}\n")
    commands.run(programs / "keelson-sim", "replay", "old.repro", "--trace", "trace", cwd=tmp_path, expect=None)
    assert effect in (tmp_path / "trace").read_text()


def test_a_listed_need_excuses_no_other_fault_with_the_same_words(python, tmp_path):
    suite = CREATE + """
try:
    put("a", ConditionExpression="attribute_not_exists(id)")
    call("dynamodb", "GetItem", TableName="orders", Key={"id": {"S": "a"}}, ConsistentRead=CONSISTENT)["Item"]
except (Refused, KeyError):
    raise SystemExit("not ok 1 - orders\\nno order")
"""
    (tmp_path / "keelson-known.txt").write_text("command/test orders; says: no order; needs: aws_unconfirmed")
    flags = ["--faults", "aws_unconfirmed,aws_old_read", "--seeds", "16", "--explain", "0"]
    assert "known: command/test orders" in python(suite.replace("CONSISTENT", "True"), *flags)
    python(suite.replace("CONSISTENT", "False"), *flags, expect=1)
