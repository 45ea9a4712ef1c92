"""Small bugs, each with five harmless edits and a real fix. bench/tester/lasting and the tests use them."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
Edit = dict[str, str]  # Each key is replaced with its value, in the names and the texts of the files.


@dataclass
class Bug:
    files: dict[str, str]
    scenario: list[str]  # These arguments name it for `run`.
    edits: dict[str, Edit]
    fix: Edit

    def write(self, folder: Path, edit: Edit) -> None:
        assert all(any(old in text for text in self.files.values()) for old in edit), edit
        for name, text in self.files.items():
            for old, new in edit.items():
                name, text = name.replace(old, new), text.replace(old, new)
            (folder / name).write_text(text)
        if "build.sh" in self.files:
            subprocess.run(["sh", "build.sh"], cwd=folder, check=True)

    def for_gate(self) -> list[str]:
        return self.scenario if "--" in self.scenario else ["--scenario", *self.scenario]


BANK = """#include <assert.h>
#include <pthread.h>
#include <stdio.h>
volatile int balance = 100;
pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
void* withdraw(void* unused) {
  if (balance >= 70) {
    balance -= 70;
  }
  return unused;
}
int main(void) {
  pthread_t threads[2];
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, withdraw, 0);
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  assert(balance >= 0);
}
"""

SAVE = """import json, os, time
with open("settings.new", "w") as file:
    json.dump({"colour": "green"}, file)
os.rename("settings.new", "settings.json")
"""
LOAD = """import json, os
if os.path.exists("settings.json"):
    assert os.path.getsize("settings.json"), f"{os.getcwd()}/settings.json is empty"
"""

SAVER = """[[machine]]
name = "n1"
data = ["/srv"]
ready = "true"
program = "/bin/sh"
arguments = ["-c", '''
[ -e /srv/state ] && [ ! -s /srv/state ] && echo "saver.sh:1: /srv/state is empty"
while :; do echo saved > /srv/state; sleep 0.5; done''']
[storm]
length = "3s"
faults = ["aimed_kill"]
[promises]
never_printed = ["is empty"]
"""

HOLDER = """#include <assert.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
long now_ms(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}
int main(void) {
  for (;; usleep(150000)) {
    const long lease_ends = now_ms() + 800;
    usleep(50000);
    const long written_at = now_ms();
    assert(written_at < lease_ends);
  }
}
"""
LEASE = """[[machine]]
name = "n1"
program = "./holder"
ready = "true"
[storm]
faults = ["pause"]
"""

REDIS = (ROOT / "scenarios/examples/redis.toml").read_text().replace('"always"', '"everysec"')
COMMENTS = {"#include <assert.h>": "// A comment.\n" * 17 + "#include <assert.h>"}

BUGS = {
    "race": Bug(
        {"bank.c": BANK, "build.sh": "cc -g -O0 -pthread -o bank bank.c"}, ["--", "./bank"],
        {"comments": COMMENTS,
         "optimised": {"-O0": "-O2"},
         "new function": {"void* withdraw": 'void greet(void) { puts("hello"); }\nvoid* withdraw',
                          "  pthread_t t": "  greet();\n  pthread_t t"},
         "renamed file": {"bank.c": "accounts.c"},
         "other values": {"100": "100000", "70": "60000"}},
        {"  if (": "  pthread_mutex_lock(&lock);\n  if (", "  return": "  pthread_mutex_unlock(&lock);\n  return"}),
    "unsynced": Bug(
        {"save.py": SAVE, "load.py": LOAD},
        ["--check", "/usr/bin/python3 -S load.py", "--", "/usr/bin/python3", "-S", "save.py"],
        {"comments": {"import json": "# A comment.\n\nimport json"},
         "renamed file": {"settings.": "options."},
         "a log": {"with open": 'print("saving", file=open("log", "a"), flush=True)\nwith open'},
         "other values": {'"green"': '"blue" * 5000'},
         "later": {"with open": "time.sleep(2)\nwith open"}},
        {"file)\n": "file)\n    file.flush()\n    os.fsync(file.fileno())\n"}),
    "truncated": Bug(
        {"my.toml": SAVER}, ["my.toml"],
        {"comments": {"saver.sh:1": "saver.sh:2", "[ -e": "# A comment.\n[ -e"},
         "renamed file": {"/srv/state": "/srv/progress"},
         "a log": {"do echo": "do date >> /srv/log; echo"},
         "appends first": {"do echo": "do echo saving >> /srv/state; echo"},
         "slower": {"0.5": "0.9"}},
        {"> /srv/state;": "> /srv/next; mv /srv/next /srv/state;"}),
    "lease": Bug(
        {"holder.c": HOLDER, "my.toml": LEASE, "build.sh": "cc -o holder holder.c"}, ["my.toml"],
        {"comments": COMMENTS,
         "later": {"  for (": "  usleep(100000);\n  for ("},
         "slower": {"150000": "330000"},
         "other values": {"800": "1200"},
         "faster": {"(50000": "(20000"}},
        {"    assert": "    if (written_at >= lease_ends) continue;\n    assert"}),
    "redis": Bug(
        {"my.toml": REDIS}, ["my.toml"],
        {name: {'"everysec"': f'"everysec", "--{name}", "{value}"'}
         for name, value in [("hz", "47"), ("loglevel", "debug"), ("appendfilename", "other.aof"),
                             ("aof-use-rdb-preamble", "no"), ("io-threads", "1")]},
        {'"everysec"': '"always"'}),
}
