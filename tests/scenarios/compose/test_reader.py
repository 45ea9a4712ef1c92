"""`keelson-sim config` agrees with Docker Compose.

normal_forms.json has what `docker-compose config` printed for each case. To record it again, set DOCKER_COMPOSE to the
path of that program (version 2 or later; it needs no daemon) and run this file.
"""

import json
import os
import pathlib

import pytest

from tests.scenarios.compose.normal_forms import CASES, ENVIRONMENT
from tests.scenarios.compose.projects import CALM
from tests.support.commands import run

RECORDED = pathlib.Path(__file__).with_name("normal_forms.json")


def essence(text, project):
    """Returns the name and the services, without the paths of this test and what Compose only implies."""
    def plain(value):
        if isinstance(value, list):
            return [plain(item) for item in value]
        if not isinstance(value, dict):
            return value
        if "networks" in value:
            value["networks"] = {name: settings or {} for name, settings in value["networks"].items()}
        return {key: plain(item) for key, item in value.items() if item is not None and key != "bind"
                and (key, item) not in [("volume", {}), ("restart", True)]}

    document = json.loads(text.replace(str(project.folder.parent), "/parent"))
    return {"name": document["name"], "services": plain(document["services"])}


def record(case, project, files):
    flags = [word for file in files for word in ["-f", file]]
    text = run(os.environ["DOCKER_COMPOSE"], *flags, "config", "--format", "json", cwd=project.folder,
               env=project.environment).stdout
    forms = json.loads(RECORDED.read_text()) | {case: essence(text.replace("$$", "$"), project)}
    lines = [f"{json.dumps(name)}: {json.dumps(forms[name])}" for name in CASES if name in forms]
    RECORDED.write_text("{\n" + ",\n".join(lines) + "\n}\n")


@pytest.mark.parametrize("case", CASES)
def test_the_normal_form_is_that_of_docker_compose(project, case):
    for name, text in CASES[case].items():
        project.write(name, text.encode())
    project.environment |= ENVIRONMENT
    files = [name for name in CASES[case] if name.startswith("compose")]
    if "DOCKER_COMPOSE" in os.environ:
        record(case, project, files)
    assert essence(project.sim("config", *files).stdout, project) == json.loads(RECORDED.read_text())[case]


@pytest.mark.parametrize("text, message", [
    ("", "is empty"),
    ("- a", "must be a mapping"),
    ("volumes: {}", "has no 'services'"),
    ("services: {a: {extends: a}}", "leads back to itself"),
    ("include: [compose.yaml]", "leads back to itself"),
    ("a: " + "[" * 100 + "]" * 100, "nested more than 64 levels"),
    ("a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40)), "more than 64 MiB"),
    ("#" * (5 << 20), "more than 4 MiB"),
    ("services: {a: {image: '${'}}", "has no closing brace"),
    ("services: {a: {image: box, env_file: absent}}", "names a missing file"),
    ("services: {a: {image: box, command: a $$(b}}", "lacks a closing )"),
    ("services: {a: {image: box, command: a $$((1))}}", "has a parenthesis outside quotes"),
    ("services: {a: *no.such}", "the alias '*no.such' has no anchor"),
    ("services: {a: {image: box, network_mode: none, networks: [default]}}", "exclude each other"),
], ids=lambda value: value[:24])
def test_a_bad_file_is_refused(project, text, message):
    project.write("compose.yaml", text)
    assert message in project.sim("config", "compose.yaml", expect=2).stderr


@pytest.mark.parametrize("named, beside, settings, user", [
    ("compose.yaml", "compose.override.yaml", "", "compose.override.yaml"),
    ("docker-compose.yml", "docker-compose.override.yml", "", "docker-compose.override.yml"),
    ("compose.yml", "docker-compose.override.yaml compose.override.yml", "", "compose.override.yml"),
    ("other.yaml", "compose.override.yaml", "", "base"),
    ("compose.yaml more.yaml", "compose.override.yaml more.yaml", "", "more.yaml"),
    ("compose.yaml", "compose.override.yaml more.yaml", "COMPOSE_FILE=compose.yaml:more.yaml", "more.yaml"),
    ("compose.yaml", "compose.override.yaml", "COMPOSE_FILE=compose.yaml", "base"),
])
def test_the_files_that_override_are_those_of_docker_compose(project, named, beside, settings, user):
    project.write(named.split()[0], "services: {a: {image: box, user: base}}")
    project.write(".env", settings)
    for name in beside.split():
        project.write(name, f"services: {{a: {{user: {name}}}}}")
    assert json.loads(project.sim("config", *named.split()).stdout)["services"]["a"]["user"] == user


@pytest.mark.parametrize("file, text, word", [
    ("compose.yaml", None, "overridden"),
    ("test.toml", 'compose = "compose.yaml"', "overridden"),
    ("test.toml", 'compose = ["compose.yaml"]', "plain"),
])
def test_a_run_reads_the_override_file_unless_a_list_names_the_files(project, file, text, word):
    project.add_image()
    project.write("compose.yaml", CALM + "services: {a: {image: box, command: echo plain}}")
    project.write("compose.override.yaml", "services: {a: {command: echo overridden}}")
    if text:
        project.write(file, text)
    assert f"program: {word}" in project.sim("run", file, "--trace", "-").stdout


def test_a_secret_of_an_included_file_comes_from_its_own_variables(project):
    project.add_image()
    project.write("db/.env", "WORD=inner")
    project.write("db/compose.yaml", """
        services: {a: {image: box, secrets: [word], command: cat /run/secrets/word}}
        secrets: {word: {environment: WORD}}
        """)
    assert project.printed("include: [db/compose.yaml]") == {"a": ["inner"]}


@pytest.mark.parametrize("variables, keys, seen", [
    ({"COMPOSE_ENV_FILES": "one,two,uses"}, "environment: [SEEN]", "2"),
    ({"COMPOSE_ENV_FILES": "one,two,uses", "WORD": "caller"}, "environment: [SEEN]", "caller"),
    ({"COMPOSE_ENV_FILES": "one"}, "environment: [SEEN]", None),
    ({"COMPOSE_DISABLE_ENV_FILE": "true"}, "environment: [SEEN]", None),
    ({}, "env_file: [one, two, uses]", "2"),
    ({}, "env_file: [one, both]", "3"),
])
def test_a_later_file_of_variables_overrides_an_earlier_one(project, variables, keys, seen):
    files = {".env": "SEEN=0", "one": "WORD=1", "two": "WORD=2", "uses": "SEEN=$WORD", "both": "WORD=3\nSEEN=$WORD",
             "compose.yaml": f"services: {{a: {{image: box, {keys}}}}}"}
    for name, text in files.items():
        project.write(name, text)
    project.environment |= variables
    assert json.loads(project.sim("config", "compose.yaml").stdout)["services"]["a"]["environment"]["SEEN"] == seen
