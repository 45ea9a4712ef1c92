"""Runs the steps of Keelson's own GitHub workflow, the shards by GNU parallel, and the commands of the Kubernetes Jobs.

usage: ci_test.py PATH_TO_KEELSON_SIM
"""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

try:
    import yaml
except ImportError:
    print("python3-yaml is not installed")
    sys.exit(77)

PROGRAM = os.path.abspath(sys.argv.pop(1))
ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
CI = os.path.join(ROOT, "tools", "ci")
BROKEN_PROMISES = os.path.join(os.path.dirname(PROGRAM), "..", "test-bin", "broken-promises")
FEW = ["--seeds", "4", "--scenario", "pause"]  # Instead of minutes.
REPOSITORY = """
git init -q --initial-branch main origin && cd origin
git config user.name tester && git config user.email tester@example.org
mkdir -p tools/ci tests/support && cp -r "$CI/action" tools/ci
touch tests/__init__.py && echo 'RELEASES = ["older", "released"]' > tests/support/releases.py
echo true > tools/setup
echo 'mkdir -p build/bin && git log -1 --format=%s | grep -v broken > build/bin/keelson-sim' > tools/build
chmod +x tools/setup tools/build && git add .
commit() { git commit -q --allow-empty -m "$1"; }
commit release && git tag released && commit first && git branch topic && commit broken && commit third
git checkout -q topic && commit topic && git checkout -q -b pull main && git merge -q --no-ff -m merge topic
"""


def load(name):
    with open(os.path.join(CI, name), encoding="utf-8") as file:
        return yaml.safe_load(file)


def steps_of(jobs):
    return {step["name"]: step["run"] for job in jobs.values() for step in job["steps"] if "run" in step}


OWN_JOBS = load("../../.github/workflows/gate.yml")["jobs"]
OWN_STEPS = steps_of(OWN_JOBS)


class Shipped(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        os.makedirs(os.path.join(self.folder, "build", "bin"))
        self.program = os.path.join(self.folder, "build", "bin", "keelson-sim")
        os.symlink(PROGRAM, self.program)

    def shell(self, script, **environment):
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=self.folder, capture_output=True,
                              text=True, env={**os.environ, **environment}, stdin=subprocess.DEVNULL, timeout=500)
        return done.returncode, done.stdout + done.stderr

    def test_the_steps_of_the_workflow_end_in_one_verdict(self):
        jobs, steps = OWN_JOBS, OWN_STEPS
        self.assertIn("tools/build keelson-sim", steps["build"])
        self.assertEqual([name for name, job in jobs.items() if "needs" not in job], ["build"])
        gate = steps["gate"]
        self.assertIn("--time 5m", gate)
        shards = jobs["shard"]["strategy"]["matrix"]["shard"]
        self.assertEqual(len(shards), jobs["shard"]["env"]["SHARDS"])
        for shard in shards:
            code, text = self.shell(gate.replace("--time 5m", " ".join(FEW)), SHARD=str(shard),
                                    SHARDS=str(len(shards)), BASE="c0ffee", IS_NIGHTLY=str(shard == 0).lower())
            self.assertEqual(code, 0, text)
            with open(os.path.join(self.folder, "out", f"shard-{shard}.json"), encoding="utf-8") as file:
                self.assertEqual(json.load(file)["seeds"], 4)
        merge = "".join(line for line in steps["merge"].splitlines(True) if "merge" in line)
        code, text = self.shell(merge)
        self.assertIn(code, (0, 4), text)  # So few seeds may be vacuous.
        self.assertRegex(text, r"(?m)^16 seeds, ")
        with open(os.path.join(self.folder, "out", "junit.xml"), encoding="utf-8") as file:
            self.assertIn('name="pause"', file.read())
        os.symlink(os.path.join(ROOT, "tools"), os.path.join(self.folder, "tools"))
        for _ in range(2):  # The second time the reports are there already.
            code, text = self.shell(steps["count what ran twice"], BASE="c0ffee")
            self.assertEqual(code, 0, text)
            self.assertIn("16 seeds of 1 base ran twice, 0 diverged", text)

    def gate_failing_scenario(self, earlier):
        """Returns the exit code of the workflow's only shard, and the summary of its last job."""
        for each in "out", "build/bin":
            shutil.rmtree(os.path.join(self.folder, each), ignore_errors=True)
        os.mkdir(os.path.dirname(self.program))
        os.symlink(BROKEN_PROMISES, self.program)
        if earlier:
            shutil.copy(earlier, self.program + "-before")
        gate = OWN_STEPS["gate"].replace("--time 5m", "--seeds 20 --scenario assert")
        code, _ = self.shell(gate, SHARD="0", SHARDS="1", BASE="c0ffee", IS_NIGHTLY="false")
        self.assertEqual(self.shell(OWN_STEPS["merge"].replace("tools/setup", "").replace("chmod", ":"))[0], code)
        self.assertIn("::warning::", self.shell(OWN_STEPS["summary"], GITHUB_STEP_SUMMARY="out/summary.md")[1])
        with open(os.path.join(self.folder, "out", "summary.md"), encoding="utf-8") as file:
            return code, file.read()

    def test_an_old_failure_is_not_red_and_is_shown_with_its_file(self):
        os.symlink(os.path.join(ROOT, "tools"), os.path.join(self.folder, "tools"))
        for earlier, codes, words in [(BROKEN_PROMISES, (0, 4), "also before this change: assert/"),  # 4: vacuous.
                                      ("/bin/true", (1,), "cannot run the scenario 'assert'"),
                                      (None, (1,), "BROKEN 'assert'")]:
            with self.subTest(earlier=earlier):
                code, summary = self.gate_failing_scenario(earlier)
                self.assertIn(code, codes, summary)
                self.assertIn(words, summary)
                (name,) = re.findall(r"The artifact shard-0 has the failure `assert/.*` as `(.*)`", summary)
                self.assertIn("broke 'assert'", self.shell(f"build/bin/keelson-sim replay out/shard-0/{name}")[1])
                self.assertEqual(self.shell(OWN_STEPS["count what ran twice"], BASE="c0ffee")[0], 0)

    def test_each_event_gets_the_build_of_its_base(self):
        """The build of each commit writes that commit's subject as its program."""
        code, text = self.shell(REPOSITORY, CI=CI)
        self.assertEqual(code, 0, text)
        ids = dict(line.split() for line in self.shell("git -C origin log --all --format='%s %H'")[1].splitlines())
        for name, head, event, base in [
                ("a push", "third", {"PUSHED_BRANCH": "main", "BEFORE_PUSH": ids["first"]}, "first"),
                ("a first push", "third", {"PUSHED_BRANCH": "main", "BEFORE_PUSH": "0" * 40}, "release"),
                ("a forced push", "third", {"PUSHED_BRANCH": "main", "BEFORE_PUSH": ids["topic"]}, "topic"),
                ("a base that is gone", "third", {"PUSHED_BRANCH": "main", "BEFORE_PUSH": "1" * 40}, "release"),
                ("a broken base", "third", {"PUSHED_BRANCH": "main", "BEFORE_PUSH": ids["broken"]}, "release"),
                ("a new branch", "topic", {"PUSHED_BRANCH": "topic", "BEFORE_PUSH": "0" * 40}, "first"),
                ("a pull request", "merge", {"PUSHED_BRANCH": "1/merge", "BASE_OF_PULL": "HEAD~"}, "third"),
                ("a tag", "third", {}, "release")]:
            with self.subTest(name):
                clone = f"rm -rf clone && git clone -q origin clone && cd clone && git checkout -q {ids[head]}\n"
                usual = {"BASE_OF_PULL": "", "PUSHED_BRANCH": "", "DEFAULT_BRANCH": "main", "BEFORE_PUSH": ""}
                code, text = self.shell(clone + OWN_STEPS["build the base"], RUNNER_TEMP=self.folder, PYTHONPATH="",
                                        **{**usual, **event})
                self.assertEqual(code, 0, text)
                self.assertEqual(self.shell("cat clone/build/bin/keelson-sim-before")[1], base + "\n")

    @unittest.skipUnless(shutil.which("parallel"), "GNU parallel is not installed")
    def test_parallel_shards_are_the_gate_whatever_their_number(self):
        digests = set()
        for shards in ("1", "2", "4"):
            out = os.path.join(self.folder, f"out-{shards}")
            done = subprocess.run([os.path.join(CI, "gate_shards"), "--scenario", "pause"], capture_output=True,
                                  text=True, stdin=subprocess.DEVNULL, timeout=500,
                                  env={**os.environ, "SIM": PROGRAM, "SHARDS": shards, "OUT": out, "JOBS": "2",
                                       "SEEDS": str(8 // int(shards)), "BASE": "c0ffee"})
            self.assertIn(done.returncode, (0, 4), done.stdout + done.stderr)
            self.assertRegex(done.stdout, r"(?m)^8 seeds, ")
            reports = [os.path.join(out, f"shard-{each}.json") for each in range(int(shards))]
            merged = subprocess.run([PROGRAM, "merge", "--json", *reports], capture_output=True, timeout=60)
            digests.add(json.loads(merged.stdout)["digest"])
        self.assertEqual(len(digests), 1, digests)

    def campaign(self, commit, shards):
        """Returns the Jobs of the shards and of the merge, as kubectl makes them."""
        copy = shutil.copytree(CI, os.path.join(self.folder, "ci"), dirs_exist_ok=True)
        with open(os.path.join(copy, "kustomization.yaml"), "r+", encoding="utf-8") as file:
            text = file.read().replace("=unknown", f"={commit}").replace("=16", f"={shards}")
            file.seek(0)
            file.truncate(file.write(text.replace("newTag: latest", "newTag: mine")))
        claim, *jobs = yaml.safe_load_all(self.shell("kubectl kustomize ci")[1])
        for job in jobs:
            pod = job["spec"]["template"]["spec"]
            self.assertEqual(pod["volumes"][0]["persistentVolumeClaim"]["claimName"], claim["metadata"]["name"])
            self.assertEqual(pod["containers"][0]["image"], "my-tests:mine")
            self.assertIn("fsGroup", pod["securityContext"])
        self.assertEqual((jobs[0]["spec"]["completions"], jobs[0]["spec"]["parallelism"]), (shards, shards))
        return jobs

    def run_pod(self, job, index=0):
        container = job["spec"]["template"]["spec"]["containers"][0]
        values = {each["name"]: each["value"] for each in container["env"]}
        words = [re.sub(r"\$\((\w+)\)", lambda name: values[name[1]], word).replace("/reports", self.folder)
                 .replace("--time 10m", "--seeds 4").replace("scenario.toml", "pause")
                 for word in container["command"] + container.get("args", [])]
        return self.shell(shlex.join(words), PATH=os.path.dirname(self.program) + ":" + os.environ["PATH"],
                          JOB_COMPLETION_INDEX=str(index), **values)

    @unittest.skipUnless(shutil.which("kubectl"), "kubectl is not installed")
    def test_the_campaign_counts_only_the_shards_of_its_commit(self):
        gate, merge = self.campaign("1234", 3)
        self.assertEqual(self.run_pod(gate, 2)[0], 0)
        code, text = self.run_pod(merge)
        self.assertEqual(code, 4, text)
        self.assertIn("shard 0/3 and 1/3 of the base '1234'", text)
        self.assertEqual(self.run_pod(self.campaign("next", 3)[1])[0], 2)
        gate, merge = self.campaign("1234", 1)
        self.assertEqual(self.run_pod(gate)[0], 0)
        self.assertRegex(self.run_pod(merge)[1], r"(?m)^4 seeds, ")

    def test_a_merge_with_a_base_ignores_the_reports_of_others(self):
        for base, shard in ("old", "2/3"), ("new", "0/1"):
            self.shell(f"build/bin/keelson-sim gate {' '.join(FEW)} --base {base} --shard {shard} --out shards/{base}")
        self.assertRegex(self.shell("build/bin/keelson-sim merge shards")[1], r"(?m)^8 seeds, ")
        text = self.shell("build/bin/keelson-sim merge shards --base new")[1]
        self.assertRegex(text, r"(?m)^4 seeds, ")
        self.assertNotIn("is missing", text)
        code, text = self.shell("build/bin/keelson-sim merge shards --base other")
        self.assertEqual(code, 2, text)
        self.assertIn("no report has the base 'other'", text)

    def test_the_nightly_workflow_tries_a_killed_shard_again(self):
        steps = steps_of(load("github-nightly.yml")["jobs"])
        dies_once = 'keelson-sim() { if mkdir died; then return 137; fi; build/bin/keelson-sim "$@"; }\n'
        gate = steps["gate"].replace("--scenario scenario.toml --time 1h", " ".join(FEW))
        code, text = self.shell(dies_once + gate, SHARD="0/1", GITHUB_SHA="c0ffee", RUNNER_TEMP="shards")
        self.assertEqual(code, 0, text)
        self.assertRegex(self.shell(dies_once + steps["merge"])[1], r"(?m)^4 seeds, only \d of them run twice")


if __name__ == "__main__":
    unittest.main(verbosity=1)
