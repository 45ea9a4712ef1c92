"""[aws] in scenario files and Compose files: programs find the service, and mistakes are refused."""

import pytest

from tests.scenarios.compose.projects import Project
from tests.scenarios.programs.scenario_runs import shell

SHORT = '[storm]\nlength = "1s"\n'
RESOURCES = """
[aws]
region = "eu-west-1"
faults = []
buckets = ["photos"]
queues = ["jobs", "steps.fifo"]
table = [{ name = "people", partition_key = "id", sort_key = "age:N" }]
topic = [{ name = "news", queues = ["jobs"] }, { name = "plan.fifo", queues = ["steps.fifo"] }]
"""


def workload(script, keys="", every="1m"):
    """It runs before the storm and after it. It meets faults only if `every` is shorter than the storm."""
    return f'[[workload]]\nname = "w"\nevery = "{every}"\n{keys}' + shell(script)


def printed(sim, text):
    return "\n".join(line.text for line in sim.trace(text) if line.component.startswith("program"))


def test_the_resources_exist_and_have_the_host_names_of_aws(sim):
    output = printed(sim, RESOURCES + SHORT + workload("""
        set -e; echo $AWS_REGION
        curl -sSf -T /etc/hostname https://photos.s3.eu-west-1.amazonaws.com/name
        curl -sSf $AWS_ENDPOINT_URL/photos/name $KEELSON_AWS_TRUE_URL/photos/name \
          --tls-max 1.2 https://s3.amazonaws.com/photos/name
        curl -sSf https://sns.eu-west-1.amazonaws.com \
          -d 'Action=Publish&Message=hello&TopicArn=arn:aws:sns:eu-west-1:000000000000:news'
        echo; curl -sSf https://sqs.eu-west-1.amazonaws.com -d 'Action=ReceiveMessage&QueueUrl=jobs' | grep -o hello
        curl -sSf https://dynamodb.eu-west-1.amazonaws.com -H 'X-Amz-Target: DynamoDB_20120810.ListTables' -d '{}'; echo
        """))
    assert output.startswith("eu-west-1\nw\nw\nw\n") and "\nhello\n" in output and '["people"]' in output


def test_a_bucket_that_a_program_creates_has_host_names_in_every_region(sim):
    output = printed(sim, "[aws]\nfaults = []\n" + SHORT + workload("""
        set -e; curl -s -o /dev/null -X PUT https://s3.made.s3.amazonaws.com
        curl -sSf -T /etc/hostname https://s3.made.s3.dualstack.ap-south-1.amazonaws.com/name
        curl -sSf https://s3.made.s3-us-west-2.amazonaws.com/name https://s3.eu-north-1.amazonaws.com/s3.made/name
        env -u CURL_CA_BUNDLE -u SSL_CERT_FILE curl -sSf https://s3.amazonaws.com/s3.made/name
        getent hosts example.com || echo unknown
        """))
    assert output.startswith("w\nw\nw\nunknown")


def test_an_old_query_shows_a_deleted_item_in_its_place(sim):
    script = """
        call() { curl -sS $AWS_ENDPOINT_URL -H "X-Amz-Target: DynamoDB_20120810.$1" \
          -d '{"TableName": "people", '"$2}"; }
        id='"id": {"S": "'$KEELSON_START'"}'
        for age in 9 10 11; do call PutItem '"Item": {'"$id"', "age": {"N": "'$age'"}}' >/dev/null; done
        call DeleteItem '"Key": {'"$id"', "age": {"N": "10"}}' >/dev/null
        values='"ExpressionAttributeValues": {":id": {"S": "'$KEELSON_START'"}}'
        call Query '"ScanIndexForward": false, "KeyConditionExpression": "id = :id", '"$values" |
            grep -o '"N":"[0-9]*' | cut -c6- | xargs
        """
    text = RESOURCES.replace("faults = []", 'faults = ["old_read"]') + SHORT + workload(script, every="300ms")
    trace = sim.trace_where(text, lambda trace: any(line.text == "11 10 9" for line in trace))
    assert {line.text for line in trace if line.component.startswith("program")} <= {"11 9", "11 10 9", "11", "9"}


def test_runs_repeat_over_https(sim):
    script = "curl -s -m 1 -T /etc/hostname 'https://photos.s3.amazonaws.com/{a,b,c,d,e,f,g,h}'; true"
    text = '[aws]\nbuckets = ["photos"]\n' + SHORT + workload(script, every="600ms")
    first = sim.passes(text, "--seeds", "2", "--jobs", "1", "--twice")
    assert first["digest"] == sim.passes(text, "--seeds", "2", "--jobs", "2")["digest"]
    assert any(name.startswith("aws: PutObject met ") for name in first["reached"])


def test_a_program_keeps_its_own_variables_and_an_empty_one_is_removed(sim):
    keys = 'environment = { AWS_REGION = "mine", AWS_ENDPOINT_URL = "" }\n'
    echo = workload("echo $AWS_REGION ${AWS_ENDPOINT_URL-unset}", keys)
    assert printed(sim, "[aws]\n" + SHORT + echo).startswith("mine unset")


def test_a_slow_request_takes_its_time_and_no_longer_than_the_limit(sim):
    script = """curl -s -o /dev/null -w '%{time_total}\\n' "$AWS_ENDPOINT_URL/?[1-40]" """
    text = '[aws]\nfaults = ["slow"]\nlongest_delay = "400ms"\n[storm]\nlength = "2s"\n' + workload(script, every="1s")
    trace = sim.trace_where(text, lambda trace: any(line.time < 1.5 for line in trace.matching("400 ms")))
    assert 0.39 < max(float(line.text) for line in trace if line.component.startswith("program")) < 1


def test_an_operation_that_the_node_lacks_is_named(sim):
    script = "curl -sf $AWS_ENDPOINT_URL -H 'X-Amz-Target: Kinesis_20131202.PutRecord' -d '{}'"
    assert "does not support Kinesis_20131202 PutRecord" in sim.failure("[aws]\n" + workload(script))["message"]


def test_links_to_the_service_can_be_cut(sim):
    worker = '[[machine]]\nname = "n1"\n' + shell(
        "while :; do curl -s -m 0.2 -o /dev/null $AWS_ENDPOINT_URL || echo cut; sleep 0.5; done")
    sim.trace_where('[aws]\nfaults = []\n[storm]\nlength = "4s"\nfaults = ["cut_clients"]\n' + worker +
                    workload("true"),
                    lambda trace: "cut" in trace.printed("n1"))


@pytest.mark.parametrize("line, complaint", [
    ('bucket = ["photos"]', "buckets"),
    ('faults = ["unconfirmd"]', "unconfirmed"),
    ('without = ["meteor"]', "meteor"),
    ('buckets = ["Photos"]', "small letters"),
    ('queues = ["a b"]', "'a b'"),
    ('local_ports = [4566, 70000]', "list of ports"),
    ('local_ports = 4566', "list of ports"),
    ('region = "moon"', "must be a region"),
    ('table = [{ name = "people", partition_key = "id:X" }]', "partition_key"),
    ('table = [{ name = "people" }]', "partition_key"),
    ('topic = [{ name = "news", queues = ["jobs"] }]', "'jobs', which is not among"),
    ('replace = ["minio"]', "Compose file")])
def test_a_mistake_is_refused_with_its_line(sim, line, complaint):
    done = sim.run(f"[aws]\n{line}\n" + workload("true"))
    assert done.returncode == 2 and "my.toml, line 2:" in done.stderr and complaint in done.stderr


COMPOSE = """
services:
  store: {image: "minio/minio:latest", container_name: files, ports: ["19002:9002"]}
  app:
    image: box
    depends_on: {store: {condition: service_healthy}}
    command: sh -c 'wget -qO- store:9000/minio/health/live && wget -qO- files:9002/photos | grep -o "<Name>photos"'
x-keelson:
  storm: {length: 1ms, faults: []}
  aws: {replace: [store], buckets: [photos]}
"""


def test_it_stands_in_for_an_emulator_of_a_compose_file(programs, tmp_path):
    project = Project(programs, tmp_path)
    project.add_image()
    project.write("compose.yaml", COMPOSE)
    assert "program: <Name>photos" in project.sim("run", "compose.yaml", "--trace", "-").stdout
    assert "compose.yaml:9: 'replace' has 'app', whose image is not" in project.refusal(
        COMPOSE.replace("[store]", "[app]"))
    assert "has 'gone', which is not a service" in project.refusal(COMPOSE.replace("[store]", "[gone]"))
    project.write("compose.yaml", COMPOSE.split("x-keelson")[0])
    project.write("my.toml", 'compose = "compose.yaml"\n[aws]\nreplace = ["store"]\nbuckets = ["photos"]\n' +
                  SHORT + "faults = []\n")
    assert "program: <Name>photos" in project.sim("run", "my.toml", "--trace", "-").stdout
