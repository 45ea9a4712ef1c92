"""`keelson dev --listen` with boto3: clients of any region, other services, STS, and S3's limits."""

import json

import pytest

from tests.support.clients import ROOT_KEY, boto
from tests.support.http_client import request
from tests.support.processes import free_ports, wait_until

REGION = "eu-west-1"


@pytest.fixture(scope="module")
def address(children, programs):
    listen = f"127.0.0.1:{free_ports('127.0.0.1', 1)[0]}"
    children.start("dev", [str(programs / "keelson"), "dev", "--nodes", "1", "--dir", f"{children.folder}/dev",
                           "--listen", listen])
    wait_until("the node leads", lambda: request(listen, "GET", "/healthz/leader").status == 200, 60)
    return listen


def test_arns_and_events_name_the_region_of_the_client(address):
    s3, sqs, sns, dynamodb = (boto(name, address, region=REGION) for name in ("s3", "sqs", "sns", "dynamodb"))
    url = sqs.create_queue(QueueName="events")["QueueUrl"]
    queue = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
    table = dynamodb.create_table(
        TableName="orders", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})["TableDescription"]
    for arn in (queue, sns.create_topic(Name="news")["TopicArn"], table["TableArn"], table["LatestStreamArn"]):
        assert arn.split(":")[3] == REGION

    s3.create_bucket(Bucket="photos", CreateBucketConfiguration={"LocationConstraint": REGION})
    assert boto("s3", address, region="us-east-1").get_bucket_location(Bucket="photos")["LocationConstraint"] == REGION
    s3.put_bucket_notification_configuration(Bucket="photos", NotificationConfiguration={
        "QueueConfigurations": [{"QueueArn": queue, "Events": ["s3:ObjectCreated:*"]}]})
    s3.put_object(Bucket="photos", Key="cat", Body=b"x")
    records = []
    while not records:  # The test event comes, too.
        message = sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20)["Messages"][0]
        records = json.loads(message["Body"]).get("Records")
    assert records[0]["awsRegion"] == REGION


@pytest.mark.parametrize("service, call, arguments", [
    ("scheduler", "delete_schedule", {"Name": "nightly"}),  # REST with JSON.
    ("route53", "list_hosted_zones", {}),  # REST with XML.
    ("kinesis", "list_streams", {}),  # JSON.
    ("iam", "list_users", {}),  # A form.
])
def test_another_service_is_refused_by_name(address, service, call, arguments):
    client = boto(service, address)
    with pytest.raises(client.exceptions.ClientError, match=f"UnsupportedService.* {service} "):
        getattr(client, call)(**arguments)


@pytest.mark.parametrize("key", [ROOT_KEY, None])
def test_sts_answers_with_and_without_a_signature(address, key):
    assert boto("sts", address, key).get_caller_identity()["Account"] == "000000000000"


def test_s3_takes_the_largest_documents_that_aws_takes(address):
    s3 = boto("s3", address, region="us-east-1")
    s3.create_bucket(Bucket="limits")
    keys = [f"{number:04}".ljust(1024, "&") for number in range(1000)]
    s3.put_object(Bucket="limits", Key=keys[0], Metadata={"a": "x" * 2047},
                  Tagging="&".join(f"{str(number) * 128}={'v' * 256}" for number in range(10)))
    deleted = s3.delete_objects(Bucket="limits", Delete={"Objects": [{"Key": key} for key in keys]})
    assert len(deleted["Deleted"]) == 1000
    rules = [{"ID": f"{number:0255}", "Status": "Enabled", "Filter": {"Prefix": f"{number:01024}"},
              "Expiration": {"Days": 1}} for number in range(1000)]
    s3.put_bucket_lifecycle_configuration(Bucket="limits", LifecycleConfiguration={"Rules": rules})
    assert len(s3.get_bucket_lifecycle_configuration(Bucket="limits")["Rules"]) == 1000
