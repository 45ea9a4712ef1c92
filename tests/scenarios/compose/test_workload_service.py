"""A harness whose workload is a lasting service keeps that service up, and its servers still get faults."""

import re

import pytest

SETUP = """echo '{"antithesis_setup": {"status": "complete"}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; exec sleep 1d"""
IDLE = "command: sleep 1d"
REPORTS = "command: sh /setup, volumes: [./setup:/setup]"
COMMANDS = REPORTS.replace("]", ", ./suite:/opt/antithesis/test/v1]")
# Each row has the services, the storm's further keys, and the services that are spared.
HARNESSES = {
    "the only test commands": ({"db": IDLE, "bank": COMMANDS}, "", {"bank"}),
    "one image for all": ({"db": COMMANDS, "my-Workload": COMMANDS}, "", {"my-Workload"}),
    "no test command": ({"db": IDLE, "driver": REPORTS}, "", {"driver"}),
    "no harness": ({"db": IDLE, "client": IDLE}, "", set()),
    "a server with a port": ({"db": COMMANDS + ", expose: [80]", "web": IDLE}, "", set()),
    "an awaited server": ({"db": COMMANDS, "web": IDLE + ", depends_on: [db]"}, "", set()),
    "replicas": ({"db1": COMMANDS, "db2": COMMANDS, "web": IDLE}, "", set()),
    "nothing else": ({"driver": COMMANDS}, "", set()),
    "the file decides": ({"db": IDLE, "driver": COMMANDS}, ", machines: [db, driver]", set()),
}


@pytest.mark.parametrize("services, keys, spared", HARNESSES.values(), ids=HARNESSES)
def test_only_the_workload_is_spared(project, services, keys, spared):
    project.add_image()
    project.write("setup", SETUP)
    project.write("suite/main/first_begin", "#!/bin/sh\n", 0o755)
    lines = "".join(f"  {name}: {{image: box, {rest}}}\n" for name, rest in services.items())
    storm = f"faults: [crash], length: 60s, every: 500ms{keys}"
    project.write("compose.yaml", f"services:\n{lines}x-keelson: {{storm: {{{storm}}}}}\n")
    said = "".join(project.sim("run", "compose.yaml", "--seed", seed, "--trace", "-").stdout for seed in "123")
    assert set(re.findall(r"s\] ([\w-]+):? .*power loss", said)) == set(services) - spared
    assert set(re.findall(r"(\S+) seems to run the workload", said)) == spared
