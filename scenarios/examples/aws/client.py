"""A small client for DynamoDB and SQS that retries as the SDKs do. It starts much faster than boto3."""

import json
import os
import socket
import time
from typing import Any

TARGETS = {"dynamodb": "DynamoDB_20120810", "sqs": "AmazonSQS"}
PASSING = ("Throttl", "ThroughputExceeded", "RequestLimitExceeded", "TransactionConflict", "TransactionInProgress")


class Refused(Exception):
    """The service has refused the request for good."""


def post(url: str, target: str, body: bytes) -> tuple[int, Any]:
    host, port = url.removeprefix("http://").split(":")
    with socket.create_connection((host, int(port)), timeout=3) as server:
        server.sendall(f"POST / HTTP/1.0\r\nHost: {host}:{port}\r\nX-Amz-Target: {target}\r\n"
                       f"Content-Length: {len(body)}\r\n\r\n".encode() + body)
        head, reply = server.makefile("rb").read().split(b"\r\n\r\n", 1)
    return int(head.split()[1]), json.loads(reply)


def call(service: str, operation: str, true: bool = False, **request: Any) -> Any:
    """Tries until it has an answer. With `true`, the request meets no fault of AWS."""
    url = os.environ["KEELSON_AWS_TRUE_URL" if true else "AWS_ENDPOINT_URL"]
    while True:
        try:
            status, reply = post(url, f"{TARGETS[service]}.{operation}", json.dumps(request).encode())
        except (OSError, ValueError):
            status = 500
        if status == 200:
            return reply
        if status < 500 and not any(error in str(reply) for error in PASSING):
            raise Refused(reply)
        time.sleep(0.3)
