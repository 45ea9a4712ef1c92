#!/usr/bin/env -S PYTHONPATH=. python3
"""DynamoDB by boto3, at a follower of three nodes: every operation, every rule of expressions, all that is refused.

usage: dynamodb_matrix.py KEELSON-PROGRAM [--only SUBSTRING] [--red]

One line a cell, green or red, and why. Exit code 1 if any is red; 77 if boto3 is not installed. The cells are those of
dynamodb_operations.py, dynamodb_rules.py and dynamodb_limits.py.
"""

import argparse
import sys

from tests.real.dynamodb.dynamodb_limits import REQUESTS
from tests.real.dynamodb.dynamodb_rules import CONDITIONS, ITEM, KEY_CONDITIONS, PROJECTIONS, UPDATES
from tests.support.clients import signed_cluster
from tests.support.processes import Children, skip

try:
    from botocore.exceptions import BotoCoreError, ClientError

    from tests.real.dynamodb.dynamodb_operations import Failed, Operations, demand_equal, index
    from tests.real.dynamodb.dynamodb_test import connect
except ImportError:
    skip("boto3 is not installed (tools/setup --all)")

KEY = {"p": "rule"}


def placeholders(given):
    """Members for ":v" and "#n" of one dictionary."""
    kinds = {"ExpressionAttributeValues": ":", "ExpressionAttributeNames": "#"}
    members = {member: {name: value for name, value in given.items() if name.startswith(mark)}
               for member, mark in kinds.items()}
    return {member: names for member, names in members.items() if names}


class Matrix:
    """`client` has values as Python has them, `plain` as the wire does."""

    def __init__(self, client, plain, options):
        self.client, self.plain, self.options = client, plain, options
        self.cells, self.red = 0, 0

    def cell(self, name, check, *arguments):
        if self.options.only not in name:
            return
        self.cells += 1
        try:
            check(*arguments)
        except (Failed, ClientError, BotoCoreError, TimeoutError, KeyError, IndexError) as error:
            self.red += 1
            print(f"RED    {name}\n         {type(error).__name__}: {str(error)[:500]}", flush=True)
        else:
            if not self.options.red:
                print(f"green  {name}", flush=True)

    def make_tables(self):
        operations = Operations(self.client)
        operations.create("items")
        operations.create("ranged", "N", types={"g": "S", "t": "S"},
                          GlobalSecondaryIndexes=[index("by_g", "g", projection="KEYS_ONLY")],
                          LocalSecondaryIndexes=[index("by_t", "p", "t", "KEYS_ONLY")])
        for s in range(10):
            self.client.put_item(TableName="ranged", Item={"p": "rows", "s": s})

    def refused_with(self, text, operation, **request):
        try:
            answer = getattr(self.client, operation)(**request)
        except ClientError as error:
            found = error.response["Error"]
            if found["Code"] != "ValidationException" or text not in found["Message"]:
                raise Failed(f"{found['Code']}: {found['Message']}; in place of: {text}") from error
            return
        answer.pop("ResponseMetadata")
        raise Failed(f"not refused ({text}), but {answer}")

    def condition(self, text, given, holds):
        """By a filter and by a condition on a write: both must agree."""
        members = placeholders(given)
        self.client.put_item(TableName="items", Item={**KEY, **ITEM})
        scan = {"TableName": "items", "FilterExpression": text, **members}
        check = {"TableName": "items", "Key": KEY, "ConditionExpression": text, **members}
        if isinstance(holds, str):
            self.refused_with(holds, "scan", **scan)
            self.refused_with(holds, "delete_item", **check)
            return
        found = any(item["p"] == KEY["p"] for item in self.client.scan(**scan)["Items"])
        demand_equal(found, holds, "as a filter")
        try:
            self.client.delete_item(**check)
            demand_equal(True, holds, "as a condition")
        except ClientError as error:
            demand_equal(error.response["Error"]["Code"], "ConditionalCheckFailedException")
            demand_equal(False, holds, "as a condition")

    def update(self, text, given, change):
        self.client.put_item(TableName="items", Item={**KEY, **ITEM})
        request = {"TableName": "items", "Key": KEY, "UpdateExpression": text, **placeholders(given)}
        if isinstance(change, str):
            self.refused_with(change, "update_item", **request)
            change = {}
        else:
            self.client.update_item(**request)
        found = self.client.get_item(TableName="items", Key=KEY, ConsistentRead=True)["Item"]
        wanted = {**KEY, **{name: value for name, value in {**ITEM, **change}.items()
                            if value is not None or name not in change}}
        differing = {name: found.get(name) for name in {**found, **wanted}
                     if (name in found, found.get(name)) != (name in wanted, wanted.get(name))}
        demand_equal(differing, {}, f"what is not as it should be ({change})")

    def projection(self, text, given, part):
        self.client.put_item(TableName="items", Item={**KEY, **ITEM})
        request = {"TableName": "items", "Key": KEY, "ProjectionExpression": text, **placeholders(given)}
        if isinstance(part, str):
            self.refused_with(part, "get_item", **request)
        else:
            demand_equal(self.client.get_item(**request)["Item"], part)

    def key_condition(self, text, given, rows):
        values = {name: value for name, value in {":p": "rows", **given}.items() if value is not None}
        request = {"TableName": "ranged", "KeyConditionExpression": text, **placeholders(values)}
        if isinstance(rows, str):
            self.refused_with(rows, "query", **request)
        else:
            demand_equal([item["s"] for item in self.client.query(**request)["Items"]], list(rows))

    def request(self, operation, request, code):
        try:
            answer = getattr(self.plain, operation)(**request)
        except ClientError as error:
            demand_equal(error.response["Error"]["Code"], code, f"the refusal ({error})")
            return
        answer.pop("ResponseMetadata")
        demand_equal(None, code, f"the refusal, but there is {str(answer)[:200]}")

    def run(self):
        self.make_tables()
        for name in [name for name in vars(Operations) if name.startswith("op_")]:
            self.cell("operation: " + name[3:].replace("_", " "), getattr(Operations(self.client), name))
        for kind, rows, check in (
                ("condition", CONDITIONS, self.condition), ("update", UPDATES, self.update),
                ("projection", PROJECTIONS, self.projection),
                ("key condition", KEY_CONDITIONS, self.key_condition)):
            for text, given, wanted in rows:
                self.cell(f"{kind}: {text or 'nothing'} {given or ''}".rstrip(), check, text, given, wanted)
        for name, operation, request, code in REQUESTS:
            self.cell(f"{'refused' if code else 'done'}: {name}", self.request, operation, request, code)
        print(f"{self.cells} cells, {self.red} of them red")
        return 1 if self.red else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--only", default="", help="only cells whose names contain this")
    parser.add_argument("--red", action="store_true", help="print no green cells")
    options = parser.parse_args()
    with Children() as children:
        cluster = signed_cluster(children, options.binary, "--groups", "3")
        follower = cluster.others(cluster.wait_settled())[0]
        # What a client would refuse by itself is to be refused by the node.
        resource, plain = (connect(kind, follower, parameter_validation=False) for kind in ("resource", "client"))
        return Matrix(resource.meta.client, plain, options).run()


if __name__ == "__main__":
    sys.exit(main())
