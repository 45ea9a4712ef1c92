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
FEW = ["--seeds", "4", "--scenario", "pause"]  # Instead of minutes.


def load(name):
    with open(os.path.join(CI, name), encoding="utf-8") as file:
        return yaml.safe_load(file)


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
        jobs = load("../../.github/workflows/gate.yml")["jobs"]
        steps = {step["name"]: step["run"] for job in jobs.values() for step in job["steps"] if "run" in step}
        self.assertIn("tools/build keelson-sim", steps["build"])
        self.assertEqual([name for name, job in jobs.items() if "needs" not in job], ["build"])
        gate = steps["gate"]
        self.assertIn("--time 5m", gate)
        shards = jobs["shard"]["strategy"]["matrix"]["shard"]
        self.assertEqual(len(shards), jobs["shard"]["env"]["SHARDS"])
        for shard in shards:
            code, text = self.shell(gate.replace("--time 5m", " ".join(FEW)), SHARD=str(shard),
                                    SHARDS=str(len(shards)), COMMIT="c0ffee")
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
            code, text = self.shell(steps["count what ran twice"], COMMIT="c0ffee")
            self.assertEqual(code, 0, text)
            self.assertIn("16 seeds of 1 base ran twice, 0 diverged", text)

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
        jobs = load("github-nightly.yml")["jobs"]
        steps = {step["name"]: step["run"] for job in jobs.values() for step in job["steps"] if "run" in step}
        dies_once = 'keelson-sim() { if mkdir died; then return 137; fi; build/bin/keelson-sim "$@"; }\n'
        gate = steps["gate"].replace("--scenario scenario.toml --time 1h", " ".join(FEW))
        code, text = self.shell(dies_once + gate, SHARD="0/1", GITHUB_SHA="c0ffee", RUNNER_TEMP="shards")
        self.assertEqual(code, 0, text)
        self.assertRegex(self.shell(dies_once + steps["merge"])[1], r"(?m)^4 seeds, only \d of them run twice")


if __name__ == "__main__":
    unittest.main(verbosity=1)
