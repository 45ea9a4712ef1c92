#!/usr/bin/env -S PYTHONPATH=. python3
"""The same story told to three Keelson nodes and to dynalite: their answers must be the same.

usage: dynamodb_differential.py KEELSON-PROGRAM [--steps 2000] [--seed 1] [--keep-going] [--trace] [--messages]

Requests are drawn from the seed (dynamodb_story.py) and sent by boto3; each goes to one of Keelson's nodes, drawn too,
and to dynalite. The code of a refusal, and all that a good answer says, are compared. Where they differ, and the
difference is not one of KNOWN below, the test fails and prints the request, both answers, and the command that repeats
it. Exit code 77: dynalite is not installed (tools/setup --bench), or boto3 is not.
"""

import argparse
import os
import random
import sys
from collections import Counter, namedtuple

from tests.real.dynamodb import dynamodb_peer
from tests.real.dynamodb.dynamodb_story import Story, make_tables, normal
from tests.support.clients import signed_cluster
from tests.support.processes import Children, skip

try:
    from botocore.exceptions import BotoCoreError, ClientError

    from tests.real.dynamodb.dynamodb_test import connect
except ImportError:
    skip("boto3 is not installed (tools/setup --all)")

# A difference that is dynalite's fault: `matches(request, ours, theirs)` says which, and `reason` what DynamoDB's
# reference has.
Known = namedtuple("Known", "reason matches")
KNOWN = [
    Known("a read that finds nothing consumes as much as one of 4 KB, and a write what it changes in indexes",
          lambda request, ours, theirs: "ConsumedCapacity" in ours and "ConsumedCapacity" in theirs
          and without_capacity(ours) == without_capacity(theirs)
          and ours["ConsumedCapacity"]["CapacityUnits"] > theirs["ConsumedCapacity"]["CapacityUnits"]),
]


def without_capacity(answer):
    return {name: value for name, value in answer.items() if name != "ConsumedCapacity"}


class Address:
    """What connect() wants of a node."""

    def __init__(self, address):
        self.addresses = {"dynamodb": address}


class Server:
    """boto3 at one or more addresses of one store."""

    def __init__(self, nodes):
        self.clients = [connect("client", node, parameter_validation=False, retries={"total_max_attempts": 1})
                        for node in nodes]

    def ask(self, request, turn):
        """What can be compared, and the message of a refusal."""
        try:
            answer = getattr(self.clients[turn % len(self.clients)], request.operation)(**request.arguments)
        except ClientError as refusal:
            return {"refused": refusal.response["Error"]["Code"]}, refusal.response["Error"]["Message"]
        except BotoCoreError as error:
            return {"refused": "no answer"}, str(error)
        return normal(request, answer), ""


def tell(keelson, dynalite, options):
    """How many unexplained differences there are."""
    draws = random.Random(options.seed)
    story = Story(draws)
    told, seen, messages, unexplained = Counter(), Counter(), set(), 0
    for request in make_tables():
        for server in (keelson, dynalite):
            server.ask(request, 0)
            for client in server.clients:
                client.get_waiter("table_exists").wait(
                    TableName=request.arguments["TableName"], WaiterConfig={"Delay": 1})
    for step in range(options.steps):
        request, turn = story.next(), draws.randrange(3)
        (ours, our_message), (theirs, their_message) = keelson.ask(request, turn), dynalite.ask(request, 0)
        told[ours.get("refused", "done")] += 1
        if options.trace:
            print(f"{step}: {request}\n  {ours} {our_message}", flush=True)
        if ours == theirs:
            if options.messages and our_message != their_message and our_message[:40] not in messages:
                messages.add(our_message[:40])
                print(f"{request}\n  Keelson: {our_message}\n  dynalite: {their_message}", flush=True)
            continue
        known = next((each for each in KNOWN if each.matches(request, ours, theirs)), None)
        if known:
            seen[known.reason] += 1
            continue
        unexplained += 1
        print(f"DIFFERENT at step {step}: {request}\n  Keelson: {ours} {our_message}\n"
              f"  dynalite: {theirs} {their_message}\n  again: {os.path.basename(__file__)} {options.binary} "
              f"--seed {options.seed} --steps {step + 1}", flush=True)
        if not options.keep_going:
            break
    print(f"{sum(told.values())} requests, {dict(sorted(told.items()))}; {unexplained} differences")
    for reason, count in seen.items():
        print(f"  {count} times known: {reason}", flush=True)
    return unexplained


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--steps", type=int, default=2000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--trace", action="store_true", help="print every request and Keelson's answer")
    parser.add_argument("--keep-going", action="store_true", help="go on after a difference")
    parser.add_argument("--messages", action="store_true", help="print where refusals differ in their words alone")
    options = parser.parse_args()
    if not dynamodb_peer.is_installed():
        skip(f"dynalite is not installed ({dynamodb_peer.HOW_TO_INSTALL})")
    with Children() as children:
        cluster = signed_cluster(children, options.binary, "--groups", "3")
        cluster.wait_settled()
        dynalite = dynamodb_peer.Dynalite(children)
        return 1 if tell(Server(cluster.nodes), Server([Address(dynalite.address)]), options) else 0


if __name__ == "__main__":
    sys.exit(main())
