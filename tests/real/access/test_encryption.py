"""A node confirms the encryption of a table, queue or topic only as far as its disks have it."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.clients import boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.http_client import request
from tests.support.processes import Children, wait_until

botocore_exceptions = pytest.importorskip("botocore.exceptions")

TABLE = {"BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
TOPIC = "arn:aws:sns:us-east-1:000000000000:"
# Each wish has its service, its settings, and whether encrypted disks fulfil it.
WISHES: dict[str, tuple[str, dict[str, Any], bool]] = {
    "table": ("dynamodb", {"Enabled": True}, True),
    "table-alias": ("dynamodb", {"Enabled": True, "KMSMasterKeyId": "alias/aws/dynamodb"}, True),
    "table-own": ("dynamodb", {"Enabled": True, "KMSMasterKeyId": "alias/mine"}, False),
    "queue": ("sqs", {"SqsManagedSseEnabled": "true"}, True),
    "queue-alias": ("sqs", {"KmsMasterKeyId": "arn:aws:kms:us-east-1:000000000000:alias/aws/sqs"}, True),
    "topic": ("sns", {"KmsMasterKeyId": "alias/aws/sns"}, True)}


def create(client: Any, service: str, name: str, settings: dict[str, Any]) -> None:
    if service == "dynamodb":
        client.create_table(TableName=name, SSESpecification=settings, **TABLE)
    elif service == "sqs":
        client.create_queue(QueueName=name, Attributes=settings)
    else:
        client.create_topic(Name=name, Attributes=settings)


def change(client: Any, service: str, name: str, settings: dict[str, Any]) -> None:
    if service == "dynamodb":
        client.update_table(TableName=name, SSESpecification=settings)
    elif service == "sqs":
        client.set_queue_attributes(QueueUrl=name, Attributes=settings)
    else:
        client.set_topic_attributes(TopicArn=TOPIC + name, AttributeName="KmsMasterKeyId",
                                    AttributeValue=settings["KmsMasterKeyId"])


def is_reported(client: Any, service: str, name: str, settings: dict[str, Any]) -> bool:
    if service == "dynamodb":
        shown = client.describe_table(TableName=name)["Table"].get("SSEDescription", {})
        return bool(shown) and shown.get("KMSMasterKeyArn") == settings.get("KMSMasterKeyId")
    answer = (client.get_queue_attributes(QueueUrl=name, AttributeNames=["All"]) if service == "sqs" else
              client.get_topic_attributes(TopicArn=TOPIC + name))
    return bool(settings.items() <= answer["Attributes"].items())


def is_accepted(call: Callable[..., None], *arguments: Any) -> bool:
    try:
        call(*arguments)
    except botocore_exceptions.ClientError as error:
        assert "Nothing was changed" in str(error)
        return False
    return True


def test_only_what_is_true_is_confirmed_also_of_stored_settings(programs: Path) -> None:
    with Children() as children:
        node = loopback_nodes(1, shares_address=True)[0]
        address = node.addresses["s3"]
        clients = {service: boto(service, address, region="us-east-1") for service in ("dynamodb", "sqs", "sns")}
        dev = children.start("dev", [str(programs / "keelson"), "dev", "--nodes", "1", "--dir", "dev",
                                     "--listen", address])
        wait_until("it leads", lambda: request(address, "GET", "/healthz/leader").status == 200, 30)
        for name, (service, settings, _) in WISHES.items():
            create(clients[service], service, name, settings)
            assert is_reported(clients[service], service, name, settings), name
        dev.kill()
        dev.wait()
        Path(children.folder, "dev", "n1").rename(Path(children.folder, "data-n1"))
        for flags in ([], ["--encrypted-at-rest"]):
            cluster = Cluster(children, str(programs / "keelson"), [node], flags, cluster_id="dev")
            cluster.start()
            cluster.wait_settled()
            for name, (service, settings, needs_only_disks) in WISHES.items():
                client, is_true = clients[service], needs_only_disks and bool(flags)
                assert is_reported(client, service, name, settings) == is_true, name
                assert is_accepted(change, client, service, name, settings) == is_true, name
                assert is_accepted(create, client, service, name + "-new", settings) == is_true, name
            cluster.kill(node)
