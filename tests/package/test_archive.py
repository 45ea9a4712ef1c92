"""The tester's archive and image work with nothing installed, and so do the CI recipes that download the archive."""

import filecmp
import json
import os
import pathlib
import re
import shutil
import tarfile

import pytest
import yaml

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.support import ROOT
from tests.support.commands import run
from tests.support.processes import require_programs

pytestmark = NEEDS_X86
RELEASE = pathlib.Path(ROOT, "tools", "package", "release")
RECIPES = pathlib.Path(ROOT, "tools", "ci")
WITH_SCRIPT = f"{RECIPES}/action:/usr/bin:/bin"
ARCHIVE = "keelson-sim-linux-x86_64.tar.gz"
USER = 1234
FAILING_SCENARIO = '[test]\ncommand = "echo planted; exit 1"\n'


@pytest.fixture(name="release", scope="module")
def packed_release(programs, tmp_path_factory):
    require_programs("umoci", "busybox")
    out = tmp_path_factory.mktemp("release")
    run(RELEASE, "--programs", programs, "--out", out)
    return out


@pytest.fixture(name="unpacked", scope="module")
def unpacked_archive(release, tmp_path_factory):
    folder = tmp_path_factory.mktemp("an odd:path")
    run("tar", "xzf", release / ARCHIVE, cwd=folder)
    return folder / "keelson-sim"


def run_in_root(root, user, path, script):
    """The mount of /proc is in a namespace, and ends with the script."""
    if os.geteuid() != 0 or run("unshare", "--mount", "true", expect=None).returncode != 0:
        pytest.skip("this host runs the tests without root, which mounts /proc and changes the user")
    (root / "proc").mkdir(exist_ok=True)
    root.chmod(0o755)
    enter = 'mount --bind /proc "$0/proc" && exec env -i PATH="$2" /usr/sbin/chroot --userspec="$1" "$0" sh -ec "$3"'
    return run("unshare", "--mount", "sh", "-c", enter, root, f"{user}:{user}", path, script).stdout


def test_an_ordinary_user_with_only_busybox_finds_shrinks_and_draws_a_bug(release, tmp_path):
    home = tmp_path / "user"
    home.mkdir()
    os.chown(home, USER if os.geteuid() == 0 else -1, -1)
    (tmp_path / "bin").mkdir()
    shutil.copy("/bin/busybox", tmp_path / "bin")
    for name in set(run("/bin/busybox", "--list").stdout.split()) - {"busybox"}:
        (tmp_path / "bin" / name).symlink_to("busybox")
    shutil.copy(release / ARCHIVE, home)
    page = pathlib.Path(ROOT, "docs/testing/install.md").read_text().split("### Try it")[1]
    find, shrink, show = re.findall(r"^    (keelson-sim .*)", page, re.MULTILINE)
    said = run_in_root(tmp_path, USER, "/bin:/user/keelson-sim/bin", f"""
        cd /user && tar xzf {ARCHIVE} && cd keelson-sim/examples/first
        keelson-sim doctor
        {find} || [ $? = 1 ]
        {shrink}
        {show} || [ $? = 1 ]""")
    assert "10 tickets were drawn" in said and "the shrunk run broke" in said
    page = (home / "keelson-sim/examples/first/page.html").read_text()
    assert "10 tickets were drawn" in page and "preemption: thread" in page


@pytest.mark.parametrize("words", ["gperftools", "CLI11", "Gillard", "Yann Collet", "Zverovich", "Boost Software"])
def test_the_code_inside_the_programs_has_its_notice(unpacked, words):
    assert any(words in path.read_text() for path in unpacked.glob("share/doc/*/copyright"))


def test_the_archive_has_the_manual_with_all_pages_and_pictures_that_it_links_to(unpacked):
    linked = [page.parent / link for page in (unpacked / "share/doc/keelson/docs").rglob("*.md")
              for link in re.findall(r"\]\(([^:)]+\.(?:md|png|svg))", page.read_text())]
    assert len(linked) > 100 and [path for path in linked if not path.is_file()] == []


def test_the_image_runs_an_example_as_its_user(release, tmp_path):
    with tarfile.open(release / "keelson-sim-image.tar") as image:
        image.extractall(tmp_path / "layout")
    run("umoci", "unpack", *(["--rootless"] if os.geteuid() else []), "--image", f"{tmp_path}/layout:latest",
        tmp_path / "bundle")
    process = json.loads((tmp_path / "bundle/config.json").read_text())["process"]
    path = dict(line.split("=", 1) for line in process["env"])["PATH"]
    said = run_in_root(tmp_path / "bundle/rootfs", process["user"]["uid"], path, f"""
        cd /opt/keelson-sim/examples/first
        {process["args"][0]} run --seeds 20 --check 'grep colour settings.txt' -- ./save.sh || [ $? = 1 ]""")
    assert "the power failed" in said


def test_both_lists_of_the_image_have_its_names(release):
    with tarfile.open(release / "keelson-sim-image.tar") as image:
        index, [saved] = (json.load(image.extractfile(name)) for name in ("index.json", "manifest.json"))
    names = [each["annotations"]["io.containerd.image.name"].split("/")[-1] for each in index["manifests"]]
    assert names == saved["RepoTags"] and "keelson-sim:latest" in names


def test_the_same_programs_give_the_same_bytes(programs, release, tmp_path):
    run(RELEASE, "--programs", programs, "--out", tmp_path)
    assert filecmp.cmp(release / "SHA256SUMS", tmp_path / "SHA256SUMS", shallow=False)
    run("sha256sum", "--check", "SHA256SUMS", cwd=tmp_path)


def test_a_link_to_a_program_starts_it(unpacked, tmp_path):
    (tmp_path / "check").symlink_to(unpacked / "bin/keelson-check")
    assert "--model" in run(tmp_path / "check", "--help").stdout


def test_no_library_looks_for_others_outside_the_archive(unpacked):
    assert "PATH)" not in run("readelf", "-d", *unpacked.glob("lib/*.so*")).stdout


def test_the_documents_are_there(unpacked):
    assert "machine" in json.loads((unpacked / "share/keelson/keelson.schema.json").read_text())["properties"]
    assert ".SH SHRINK" in (unpacked / "share/man/man1/keelson-sim.1").read_text()
    assert os.access(unpacked / "bin/keelson-before", os.X_OK)
    resources = yaml.safe_load((unpacked / "share/keelson/ci/kustomization.yaml").read_text())["resources"]
    assert all((unpacked / "share/keelson/ci" / name).is_file() for name in resources)
    assert "glibc=" in (unpacked / "share/doc/sources.txt").read_text()


@pytest.mark.parametrize("words, completed",
                         [("shr", "shrink"), ("run --unt", "--until-failure"), ("run -- ls --", "")])
def test_bash_completes_subcommands_and_flags(unpacked, words, completed):
    script = f"""source share/bash-completion/completions/keelson-sim
        COMP_WORDS=(keelson-sim {words}); COMP_CWORD={len(words.split())}
        _keelson_complete bin/keelson-sim; echo "${{COMPREPLY[*]}}" """
    assert run("bash", "-c", script, cwd=unpacked).stdout.strip() == completed


def test_the_github_action_finds_a_failure_in_a_users_repository(release, tmp_path):
    action = yaml.safe_load((RECIPES / "action/action.yml").read_text())
    used = yaml.safe_load((RECIPES / "github-actions.yml").read_text())["jobs"]["storms"]["steps"][-1]["with"]
    assert set(used) <= set(action["inputs"])
    (tmp_path / "mine").mkdir()
    (tmp_path / "mine" / used["scenario"]).write_text(FAILING_SCENARIO)
    install, gate = action["runs"]["steps"][:2]
    runner = {"PATH": "/usr/bin:/bin", "RUNNER_TEMP": str(tmp_path), "GITHUB_PATH": f"{tmp_path}/path",
              "GITHUB_SHA": "c0ffee", "DOWNLOAD": release.as_uri(), "TIME": "6s"}
    run("bash", "-eo", "pipefail", "-c", install["run"], env=runner)
    runner["PATH"] += ":" + (tmp_path / "path").read_text().strip()
    for given in ({"SCENARIO": used["scenario"]}, {"COMMAND": "true", "CHECK": "echo planted; false\ntrue"},
                  {"COMMAND": "echo planted; false\ntrue\n", "FLAGS": "--jobs 1 --seeds 2"}):
        done = run("bash", "-eo", "pipefail", "-c", gate["run"], cwd=tmp_path / "mine", env=runner | given, expect=1)
        assert "planted" in done.stdout
    assert list((tmp_path / "keelson-failures").glob("*.repro"))


def test_the_gitlab_job_finds_a_failure_in_a_users_repository(release, tmp_path):
    script = "\n".join(yaml.safe_load((RECIPES / "gitlab-ci.yml").read_text())["storms"]["script"])
    (tmp_path / "scenario.toml").write_text(FAILING_SCENARIO)
    run("sh", "-ec", script.replace("--time 5m", "--seeds 2"), cwd=tmp_path, expect=1,
        env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "CI_COMMIT_SHA": "c0ffee",
             "KEELSON_DOWNLOAD": release.as_uri()})
    assert "planted" in (tmp_path / "junit.xml").read_text()


@pytest.mark.parametrize("sums", ["", f"{'0' * 64}  {ARCHIVE}\n"])
def test_the_gitlab_job_unpacks_no_archive_without_its_sum(release, tmp_path, sums):
    script = "\n".join(yaml.safe_load((RECIPES / "gitlab-ci.yml").read_text())["storms"]["script"])
    (tmp_path / "files").mkdir()
    (tmp_path / "files" / ARCHIVE).symlink_to(release / ARCHIVE)
    (tmp_path / "files/SHA256SUMS").write_text(sums)
    run("sh", "-ec", script, cwd=tmp_path, expect=2,
        env={"PATH": "/usr/bin:/bin", "HOME": str(tmp_path), "KEELSON_DOWNLOAD": (tmp_path / "files").as_uri()})
    assert not (tmp_path / "keelson-sim").exists()


def arguments_of_action(folder, **inputs):
    step = yaml.safe_load((RECIPES / "action/action.yml").read_text())["runs"]["steps"][1]
    assert set(inputs) <= set(step["env"])
    script = """keelson-sim() { printf '%s\\0' "$@"; }\n""" + step["run"]
    runner = {"PATH": WITH_SCRIPT, "RUNNER_TEMP": str(folder), "GITHUB_SHA": "c0ffee", "TIME": "5m"}
    return run("bash", "-eo", "pipefail", "-c", script, cwd=folder, env=runner | inputs).stdout.split("\0")[1:-1]


@pytest.mark.parametrize("line, words", [
    ("make -C ./a check\n", ["make", "-C", "./a", "check"]), ("""make 'a $b' "c d" """, ["make", "a $b", "c d"]),
    *((line, None) for line in ("make\nmake", "make | cat", "make; make", "make *.c", 'make "$HOME"', "make `pwd`",
                                "A=1 make", "cd a", "make >log", "make ~", "make 'a"))])
def test_the_action_uses_a_shell_only_for_what_needs_one(tmp_path, line, words):
    arguments = arguments_of_action(tmp_path, COMMAND=line)
    assert arguments[arguments.index("--") + 1:] == (words or ["bash", "-eo", "pipefail", "-c", line])


def test_the_flags_of_the_action_replace_its_defaults(tmp_path):
    assert arguments_of_action(tmp_path, FLAGS="--aws --env 'A=b *'\n--base=x \\\n  --out o\n") == \
        ["--aws", "--env", "A=b *", "--base=x", "--out", "o", "--time", "5m"]


@pytest.mark.parametrize("value, is_allowed", [("true", True), ("True", True), ("false", False), ("", False)])
def test_both_recipes_can_allow_undecided_failures(tmp_path, value, is_allowed):
    steps = yaml.safe_load((RECIPES / "gitlab-ci.yml").read_text())["storms"]["script"][-3:]
    of_gitlab = run("sh", "-ec", "\n".join(steps).replace("keelson-sim", r"printf '%s\n'"), cwd=tmp_path,
                    env={"PATH": WITH_SCRIPT, "ALLOW_UNDECIDED": value}).stdout.splitlines()
    for arguments in of_gitlab, arguments_of_action(tmp_path, ALLOW_UNDECIDED=value):
        assert ("--allow-undecided" in arguments) == is_allowed


@pytest.mark.parametrize("build, has_before", [
    ('cp source built; cp source "${TMPDIR:-$RUNNER_TEMP}/installed"', True),
    ("grep -q new source", False), ("", False)])
def test_both_recipes_build_the_base_of_a_pull_request(tmp_path, build, has_before):
    run("git", "init", cwd=tmp_path)
    for text in "old", "new":
        (tmp_path / "source").write_text(text)
        run("git", "add", "source", cwd=tmp_path)
        run("git", "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-m", text, cwd=tmp_path)
    steps = yaml.safe_load((RECIPES / "gitlab-ci.yml").read_text())["storms"]["script"][-3:]
    of_gitlab = run("sh", "-ec", "\n".join(steps).replace("keelson-sim", r"printf '%s\n'"), cwd=tmp_path,
                    env={"PATH": WITH_SCRIPT, "TMPDIR": str(tmp_path), "BUILD": build,
                         "CI_MERGE_REQUEST_DIFF_BASE_SHA": "HEAD~"}).stdout.splitlines()
    assert not has_before or (tmp_path / "installed").read_text() == "new"
    for arguments in of_gitlab, arguments_of_action(tmp_path, BUILD=build, BEFORE="HEAD~"):
        assert not has_before or (tmp_path / "installed").read_text() == "new"
        assert ("--before" in arguments) == has_before
        assert not has_before or (tmp_path / arguments[-1] / "built").read_text() == "old"


@pytest.fixture(name="origin", scope="module")
def repository_with_branches(tmp_path_factory):
    """main has the commits 1, 2 and 3. `topic` leaves it at 2, and `behind` is at 2."""
    folder = tmp_path_factory.mktemp("origin")
    run("sh", "-ec", """
        commit() { echo $1 >source; git add .; git -c user.name=a -c user.email=a@b commit -m $1; git tag v$1; }
        git init -b main; git config uploadpack.allowAnySHA1InWant true; commit 1; commit 2; git branch behind
        git checkout -b topic; commit 4; commit 5; git checkout main; commit 3""", cwd=folder)
    return folder


@pytest.mark.parametrize("branch, previous, owner, base", [
    ("topic", "", None, "2"), ("topic", "v4", None, "2"), ("topic", "", USER, "2"), ("behind", "", None, "1"),
    ("main", "v1", None, "1"), ("main", "", None, None), ("main", "v3", None, None)])
def test_both_recipes_find_the_base_of_a_push_in_a_shallow_clone(origin, tmp_path, branch, previous, owner, base):
    if owner and os.geteuid() != 0:
        pytest.skip("this host runs the tests without root, which gives the checkout to another user")
    previous = run("git", "rev-parse", previous, cwd=origin).stdout.strip() if previous else "0" * 40
    gitlab = "\n".join(yaml.safe_load((RECIPES / "gitlab-ci.yml").read_text())["storms"]["script"][-3:])
    action = yaml.safe_load((RECIPES / "action/action.yml").read_text())["runs"]["steps"][1]["run"]
    for name, script, variables in (
            ("gitlab", gitlab, {"CI_COMMIT_BRANCH": branch, "CI_DEFAULT_BRANCH": "main",
                                "CI_COMMIT_BEFORE_SHA": previous}),
            ("action", action, {"BEFORE": "auto", "PUSHED_BRANCH": branch, "DEFAULT_BRANCH": "main",
                                "BEFORE_PUSH": previous})):
        run("git", "clone", "--depth=1", "-b", branch, origin.as_uri(), name, cwd=tmp_path)
        if owner:
            run("chown", "-R", str(owner), tmp_path / name)
        words = run("bash", "-ec", """keelson-sim() { printf '%s\\n' "$@"; }\n""" + script, cwd=tmp_path / name,
                    env={"PATH": WITH_SCRIPT, "HOME": str(tmp_path), "RUNNER_TEMP": str(tmp_path),
                         "BUILD": "cp source built"} | variables).stdout.splitlines()
        built = pathlib.Path(words[-1], "built").read_text().strip() if "--before" in words else None
        assert built == base
