"""Checks the table in core/access/actions.cc against the service models of Debian's botocore.

It also checks the paths of other services in core/aws/service_of_request.cc.
"""

import gzip
import json
import re
import unittest
from pathlib import Path

MODELS = Path("/usr/lib/python3/dist-packages/botocore/data")
TABLE = Path(__file__).resolve().parents[3] / "core/access/actions.cc"

# These operations need the permissions of their parts, so a policy must not be able to name them.
WITHOUT_ACTION = {
    "dynamodb": {"BatchExecuteStatement", "ExecuteStatement", "ExecuteTransaction", "TransactGetItems",
                 "TransactWriteItems"},
    "sqs": {"ChangeMessageVisibilityBatch", "DeleteMessageBatch", "SendMessageBatch"},
    "sns": {"PublishBatch"},
    "sts": set(),
}


def actions_of(service):
    rows = re.findall(r'\{"%s",[^"]*((?:"[^"]*"\s*)+)\}' % service, TABLE.read_text())
    return {name for row in rows for name in row.replace('"', "").split()}


def model_of(service):
    path = max((MODELS / service).glob("*/service-2.json*"))
    data = path.read_bytes()
    return gzip.decompress(data) if path.suffix == ".gz" else data


def operations_of(service):
    return json.loads(model_of(service))["operations"]


class ActionNames(unittest.TestCase):
    def test_each_operation_is_an_action(self):
        for service, exceptions in WITHOUT_ACTION.items():
            operations = set(operations_of(service))
            if service == "dynamodb":
                operations |= set(operations_of("dynamodbstreams"))
            self.assertEqual(operations - actions_of(service), exceptions, service)

    def test_each_permission_that_the_s3_model_asks_for_is_an_action(self):
        text = " ".join(operation.get("documentation", "") for operation in operations_of("s3").values())
        asked = {name.lower() for name in re.findall(r"<code>s3:([A-Z]\w+)</code> (?:permission|action)", text)}
        self.assertGreater(len(asked), 30)
        self.assertEqual(asked - {name.lower() for name in actions_of("s3")}, set())

    def test_each_path_that_another_service_deletes_at_is_known(self):
        known = set(re.findall(r"[\w.-]+", (TABLE.parents[1] / "aws/service_of_request.cc").read_text()))
        route = re.compile(rb'"DELETE",\s*"requestUri":\s*"/([a-z0-9.-]{3,63})["/?]')
        paths = set()
        for service in MODELS.glob("*/"):
            if service.is_dir() and service.name not in ("s3", "s3control"):
                paths |= set(route.findall(model_of(service.name)))
        self.assertGreater(len(paths), 100)
        self.assertEqual({path.decode() for path in paths} - known, set())


if __name__ == "__main__":
    unittest.main()
