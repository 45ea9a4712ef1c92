"""The simulated AWS gives only the answers that the referee allows, and gives each of them."""

import json
import pathlib
import re

import pytest

from tests.support import ROOT, commands

# These files name the operations that the node has.
OPERATIONS = {"s3": "core/s3/wire/api_table.cc", "dynamodb": "core/dynamodb/dynamodb_adapter.cc",
              "dynamodbstreams": "core/dynamodb/dynamodb_adapter.cc", "sqs": "core/sqs/operations/actions.cc",
              "sns": "core/sns/sns_service.cc"}
HEADINGS = {"s3": "S3", "dynamodb": "DynamoDB", "dynamodbstreams": "DynamoDB", "sqs": "SQS", "sns": "SNS"}
PARTIAL_RESULT = re.compile(r"Unprocessed|Failed$|Errors?$|Next[A-Z]|LastEvaluated|IsTruncated|ContinuationToken")


def read(path):
    return pathlib.Path(ROOT, path).read_text()


def test_sequences_agree_with_the_referee_and_have_every_fault_and_every_allowed_answer(programs):
    done = commands.run(programs / "keelson-sim", "run", "aws_referee", "--seeds", "300", "--jobs", "1", "--json")
    report = json.loads(done.stdout)
    assert len(report["counts"]) > 60 and [answer for answer, count in report["counts"].items() if count == 0] == []
    struck = {path.split(" met ")[1] for path in report["reached"] if " met " in path}
    assert struck == set(re.findall(r'"(\w+)"', read("core/aws_faults/fault.h")))


def test_a_sequence_repeats(programs):
    commands.run(programs / "keelson-sim", "run", "aws_referee", "--seeds", "20", "--twice")


def member_names(shape, depth=3):
    if shape is None or depth == 0:
        return set()
    if shape.type_name == "list":
        return member_names(shape.member, depth)
    members = getattr(shape, "members", {})
    return set(members).union(*(member_names(each, depth - 1) for each in members.values()))


@pytest.mark.parametrize("service", OPERATIONS)
def test_each_error_and_partial_result_of_botocore_is_a_fault_or_has_a_reason(service):
    model = pytest.importorskip("botocore.session").get_session().get_service_model(service)
    source = read(OPERATIONS[service])
    names = set()
    for operation in (model.operation_model(name) for name in model.operation_names if f'"{name}"' in source):
        names |= {error.name.removesuffix("Exception") for error in operation.error_shapes}
        names |= set(filter(PARTIAL_RESULT.match, member_names(operation.output_shape)))
    section = read("docs/reference/aws-answers.md").split(f"\n## {HEADINGS[service]}\n")[1].split("\n## ")[0]
    listed = {name for cell in re.findall(r"(?m)^\|(.*?)\|", section) for name in re.findall(r"`(\w+)`", cell)}
    assert len(names) > 5 and names - listed == set()
