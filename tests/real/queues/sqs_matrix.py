#!/usr/bin/env -S PYTHONPATH=. python3
"""SQS by several clients, at a follower of three nodes and another node: every action, and all that is refused.

usage: sqs_matrix.py KEELSON-PROGRAM [--clients json,query,boto3,aws] [--only SUBSTRING] [--red]

One line a cell, green or red, and why; a cell whose action a client does not know is left out, and counted. Exit code 1
if any is red, or if json or query did not ask for all 23 actions. The cells are those of sqs_operations.py, the clients
those of sqs_client.py. Many cells of a client run at once, as most of what they do is to wait.
"""

import argparse
import concurrent.futures
import importlib.util
import sys

from tests.real.queues.sqs_client import CLIENTS, Refused, Unknown
from tests.real.queues.sqs_operations import REFUSED, Operations, demand_equal
from tests.real.s3.s3_client import Failed
from tests.support.clients import signed_cluster
from tests.support.processes import Children, find_program, skip

ACTIONS = 23


class Asked:
    """A client that remembers what it was asked for."""

    def __init__(self, client, asked):
        self.client, self.asked = client, asked
        self.address, self.octets, self.next_request_s = client.address, client.octets, client.next_request_s

    def ask(self, action, **request):
        self.asked.add(action)
        return self.client.ask(action, **request)


def check_refusal(client, action, request, code, status=400):
    try:
        answer = client.ask(action, **request)
    except Refused as refusal:
        demand_equal(refusal.code, code, f"the refusal ({refusal})")
        if refusal.status is not None:
            demand_equal(refusal.status, status, f"the status ({refusal})")
        return
    raise Failed(f"not refused ({code}), but {str(answer)[:200]}")


class Matrix:
    def __init__(self, options, nodes):
        self.options, self.nodes = options, nodes
        self.cells = self.red = self.unknown = 0

    def clients(self, name, asked):
        """One of each node; a thread's own, as boto3 wants it."""
        return [Asked(CLIENTS[name](node.addresses["sqs"]), asked) for node in self.nodes]

    def run_client(self, name):
        asked = set()
        first, _ = self.clients(name, asked)
        first.ask("CreateQueue", QueueName="plain", Attributes={"DelaySeconds": "0"})
        first.ask("CreateQueue", QueueName="ordered.fifo", Attributes={"FifoQueue": "true"})
        cells = [(f"{name}: {operation[3:].replace('_', ' ')}", self.operation(name, operation, number, asked))
                 for number, operation in enumerate(vars(Operations)) if operation.startswith("op_")]
        cells += [(f"{name}: refused: {row[0]}", self.refusal(name, row, asked)) for row in REFUSED]
        cells = [(title, check) for title, check in cells if self.options.only in title]
        with concurrent.futures.ThreadPoolExecutor(CLIENTS[name].at_once) as pool:
            for (title, _), done in zip(cells, [pool.submit(check) for _, check in cells]):
                self.judge(title, done.exception())
        if name in ("json", "query") and not self.options.only:
            self.judge(f"{name}: all {ACTIONS} actions were asked for",
                       None if len(asked - {"Nope"}) == ACTIONS else Failed(f"only {sorted(asked)}"))

    def operation(self, name, operation, number, asked):
        return lambda: getattr(Operations(*self.clients(name, asked), f"{name}-{number}"), operation)()

    def refusal(self, name, row, asked):
        return lambda: check_refusal(self.clients(name, asked)[0], *row[1:])

    def judge(self, title, error):
        if isinstance(error, Unknown):
            self.unknown += 1
            return
        self.cells += 1
        if error is not None:
            self.red += 1
            print(f"RED    {title}\n         {type(error).__name__}: {str(error)[:500]}", flush=True)
        elif not self.options.red:
            print(f"green  {title}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--clients", type=lambda text: text.split(","), default=list(CLIENTS))
    parser.add_argument("--only", default="", help="only cells whose names contain this")
    parser.add_argument("--red", action="store_true", help="print no green cells")
    options = parser.parse_args()
    if "aws" in options.clients and find_program("aws") is None:
        skip("the AWS CLI is not installed (tools/setup --all)")
    if "boto3" in options.clients and importlib.util.find_spec("boto3") is None:
        skip("boto3 is not installed (tools/setup --all)")
    with Children() as children:
        cluster = signed_cluster(children, options.binary, "--groups", "3")
        leader = cluster.wait_settled()
        matrix = Matrix(options, [cluster.others(leader)[0], leader])
        for name in options.clients:
            matrix.run_client(name)
    print(f"{matrix.cells} cells, {matrix.red} of them red; {matrix.unknown} left out: a client lacks the action")
    return 1 if matrix.red or not matrix.cells else 0


if __name__ == "__main__":
    sys.exit(main())
