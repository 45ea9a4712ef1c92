"""Programs that were written for an emulator reach the simulated AWS unchanged."""

import pytest

from tests.scenarios.aws.test_scenario_files import SHORT, printed, workload
from tests.scenarios.compose.projects import Project

PHOTOS = '[aws]\nfaults = []\nbuckets = ["photos"]\n'
URLS = ["http://localhost:4566/photos", "https://localhost:4566/photos", "https://127.0.0.1:4566/photos",
        "http://[::1]:4566/photos", "http://0.0.0.0:9000/photos", "http://127.0.0.1:8000/photos",
        "http://localhost:9324/photos", "http://localhost:5000/photos", "http://photos.localhost:4566",
        "http://localstack:4566/photos", "http://host.docker.internal:4566/photos",
        "https://localhost.localstack.cloud:4566/photos", "http://s3.localhost.localstack.cloud:4566/photos",
        "https://photos.s3.eu-west-1.localhost.localstack.cloud"]


def listing(urls):
    return "".join(f"curl -sg {url} | grep -q '<ListBucketResult' && echo {url}\n" for url in urls) + "true"


def test_it_answers_at_the_addresses_of_the_emulators(sim):
    assert set(printed(sim, PHOTOS + SHORT + workload(listing([*URLS, "localhost:8080/photos"]))).split()) == set(URLS)


def test_a_file_can_name_other_ports(sim):
    script = listing(["localhost:4566/photos", "localhost:8080/photos"])
    assert set(printed(sim, PHOTOS + "local_ports = [8080]\n" + SHORT + workload(script)).split()) == {
        "localhost:8080/photos"}


@pytest.mark.parametrize("own, other", [(8000, 4566), (4566, 8000)])
def test_a_port_stays_closed_before_and_after_a_server_of_the_test_has_it(python, own, other):
    assert "Held" in python(f"""
def is_open():
    return socket.socket().connect_ex(("127.0.0.1", {own})) == 0
os.environ["AWS_ENDPOINT_URL"] = "http://localhost:{other}"
call("dynamodb", "ListTables")
assert not is_open()
time.sleep(2)
with socket.create_server(("127.0.0.1", {own})) as server:
    assert is_open() and server.accept()
assert not is_open()
""", "--seeds", "4")


def test_regions_have_their_own_tables_queues_and_topics(sim):
    resources = PHOTOS + 'queues = ["jobs"]\ntable = [{ name = "people", partition_key = "id" }]\n'
    output = printed(sim, resources + "[test]\ncommand = '''" + """
        ask() { service=$1; shift; curl -s --aws-sigv4 aws:amz:$region:$service -u k:s $AWS_ENDPOINT_URL "$@"; }
        for region in us-east-1 eu-west-1 local; do
          ask sqs -o /dev/null -d "Action=CreateQueue&QueueName=in-$region"
          ask sns -o /dev/null -d "Action=CreateTopic&Name=on-$region"
          { ask s3; ask dynamodb -H 'X-Amz-Target: DynamoDB_20120810.ListTables' -d '{}'
            ask sqs -d Action=ListQueues; ask sns -d Action=ListTopics
          } | grep -oE 'photos|people|jobs|[io]n-(us|eu)' | xargs
        done
        ask sns -d Action=Subscribe -d Protocol=sqs -d TopicArn=arn:aws:sns:us-east-1:000000000000:on-us-east-1 \
          -d Endpoint=arn:aws:sqs:eu-west-1:000000000000:in-eu-west-1 | grep -o NotImplemented
        """ + "'''")
    first = "photos people in-us jobs on-us"
    assert output.splitlines() == [first, "photos in-eu on-eu", first, "NotImplemented"]


def test_the_report_says_that_a_mock_was_bypassed(python, tmp_path):
    (tmp_path / "moto" / "core").mkdir(parents=True)
    (tmp_path / "moto" / "core" / "models.py").touch()
    request = 'call("sqs", "ListQueues")\n'
    assert "loaded moto, but AWS_ENDPOINT_URL diverted" in python("import moto.core.models\n" + request)
    assert "diverted" not in python("import moto.core.models\n") + python(request)


LOCALSTACK = """
services:
  cloud:
    image: localstack/localstack:3
    ports: ["127.0.0.1:14566:4566"]
    environment: [BUCKET=photos]
    volumes: ["./init:%s", "./cat.txt:/seed/cat.txt:ro", "./state:/var/lib/localstack"]
"""
APP = """
  app: {image: box, depends_on: [cloud], command: "wget -qO- cloud:4566/photos/cat"}
x-keelson: {storm: {length: 1ms, faults: []}, aws: {replace: [cloud]}}
"""


@pytest.fixture(name="project")
def project_with_scripts(programs, tmp_path):
    project = Project(programs, tmp_path)
    project.write("../tools/aws", '#!/bin/sh\n[ $1 = --endpoint-url ] && curl -sSf -X PUT $2/${5#s3://}\n', 0o755)
    project.write("cat.txt", "meow\n")
    project.write("init/1 bucket.sh", "#!/bin/bash\nsleep 3; awslocal s3 mb s3://$BUCKET\n")
    project.write("init/2.py", "raise SystemExit('no luck')\n")
    project.write("init/0/last.sh", "curl -sSf -T /seed/cat.txt localhost:4566/photos/cat\n")
    project.write("init/notes.txt", "exit 1\n")
    return project


@pytest.mark.parametrize("folder", ["/etc/localstack/init/ready.d", "/docker-entrypoint-initaws.d/"])
def test_the_scripts_of_a_replaced_localstack_run_in_order_before_the_services(project, folder):
    project.add_image()
    project.write("compose.yaml", LOCALSTACK % folder + APP)
    output = project.sim("run", "compose.yaml", "--trace", "-").stdout
    assert "app program: meow" in output and output.count("warning: the initialization script") == 1
    assert "2.py exited with code 1: no luck" in output


def test_a_compose_file_may_have_only_the_emulator_and_a_test_finds_its_published_port(project):
    project.write("compose.yaml", LOCALSTACK % "/etc/localstack/init/ready.d")
    project.write("my.toml", 'compose = "compose.yaml"\n[aws]\nreplace = ["cloud"]\nfaults = []\n'
                             '[test]\ncommand = ["/usr/bin/curl", "-sSf", "localhost:14566/photos/cat"]\n')
    project.sim("run", "my.toml", "--seeds", "2", "--twice")
