"""A suite of ten tests that speaks like GoogleTest. Three have threads, and `adds` can fail in two ways."""

from tests.support import commands
from tests.tools.gate_support import GATE, report_of

LIST = "keelson-known.txt"
SUITE = r"""
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
static _Atomic int sum, work, done, is_set_up;
#define TEN(step) step, step, step, step, step, step, step, step, step, step
static void* add(void* unused) {
  ADD;
  TEN(++work), TEN(++work);
  ++done;
  return unused;
}
static void* idle(void* unused) { return ++work, unused; }
static const char* run(const char* name) {
  if (strstr(name, "plain")) return is_set_up = 1, NULL;
  const int adds = !strcmp(name, "S.adds");
  pthread_t threads[2];
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, adds ? add : idle, 0);
  for (int i = 0; i < 60; ++i) getppid();
  usleep(PATIENCE);
  const int is_late = done < 2;
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  if (!adds) return strcmp(name, "S.follows") || is_set_up ? NULL : "it needs an earlier test";
  return is_late ? "too late" : sum != 2 ? "WORDS" : NULL;
}
int main(void) {
  const char* names[] = {"S.plain1", "S.plain2", "S.plain3", "S.plain4", "S.plain5", "S.plain6", "S.plain7",
                         "S.idles", "S.follows", "S.adds"};
  int count = 0, failed = 0;
  setlinebuf(stdout);
  for (int i = 0; i < 10; ++i) {
    const char *filter = getenv("GTEST_FILTER"), *minus = filter ? strchr(filter, '-') : NULL;
    if (minus && strstr(minus, names[i])) continue;
    if (filter && *filter != '-' && *filter != '*' && !strstr(filter, names[i])) continue;
    printf("[ RUN      ] %s\n", names[i]);
    while (!strcmp(names[i], "ENDLESS")) getppid();
    const char* why = run(names[i]);
    printf("%s\n[%s] %s (0 ms)\n", why ? why : "", why ? "  FAILED  " : "       OK ", names[i]);
    ++count, failed |= why != NULL;
  }
  printf("[==========] %d tests ran.\n", count);
  return failed;
}
"""


def build_suite(folder, is_racy=False, is_hasty=False, words="a wrong sum", endless=""):
    source = SUITE.replace("ADD", "sum = sum + 1" if is_racy else "++sum").replace("WORDS", words)
    source = source.replace("ENDLESS", endless)
    folder.mkdir(exist_ok=True)
    (folder / "suite.c").write_text(source.replace("PATIENCE", "15000" if is_hasty else "9000000"))
    commands.run("cc", "-g", "-O1", "-pthread", "suite.c", "-o", "suite", cwd=folder)


def gate_flags(seeds):
    return (*GATE, "--seeds", str(seeds), "--twice", "0")


def gate_over(sim, *arguments, seeds=60, expect=0):
    """Returns the summary of the gate's one scenario."""
    return report_of(sim, *gate_flags(seeds), *arguments, expect=expect)["scenarios"][0]
