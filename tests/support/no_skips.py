"""Runs a test, and fails it if it skips anything that this host could run: no_skips.py COMMAND...

ctest runs every test through this file, which acts only under CI=true. A missing package is no excuse there, because
CI installs them all. A test that has asked the system itself, and found that it cannot run, gives a reason that begins
with "this host".
"""

import ctypes
import os
import platform
import re
import subprocess
import sys

SKIPPED = 77
# These are the lines of processes.skip(), of pytest and of a verbose unittest.
REASON = re.compile(r"^SKIPPED(?::| \[\d+\] \S+:) (.*)|\.\.\. skipped ['\"](.*)", re.MULTILINE)
COUNT_OF_UNITTEST = re.compile(r"^OK \(.*\bskipped=(\d+)", re.MULTILINE)
# The house rules let a C++ test skip only for this reason.
SKIP_OF_GOOGLETEST = "\n[  SKIPPED ] "
NO_TRACING = "packaged program"


def can_trace():
    """The simulator's own check has no say here, because a bug in it would switch its tests off."""
    if platform.machine() != "x86_64" or not os.path.exists("/proc/self/fd"):
        return False
    if (child := os.fork()) == 0:
        libc = ctypes.CDLL(None)
        trace_me, no_new_privileges, set_seccomp, filter_mode = 0, 38, 22, 2
        allow_all = ctypes.c_uint64(0x7fff0000_00000006)
        program = (ctypes.c_uint64 * 2)(1, ctypes.addressof(allow_all))
        os._exit(libc.ptrace(trace_me, 0, 0, 0) or libc.prctl(no_new_privileges, 1, 0, 0, 0)
                 or libc.prctl(set_seccomp, filter_mode, program, 0, 0))
    return os.waitpid(child, 0)[1] == 0


def needless_skips(output, code):
    output = re.sub(r"\x1b\[[\d;]*m", "", output)  # Many CIs ask for colours.
    reasons = [first or second for first, second in REASON.findall(output)]
    if SKIP_OF_GOOGLETEST in output:
        reasons.append(f"no {NO_TRACING} runs")
    if len(reasons) < max([code == SKIPPED, *map(int, COUNT_OF_UNITTEST.findall(output))]):
        reasons.append("it gives no reason")
    # The simulator's message may have several lines, of which a reason shows only the first.
    if reasons and (NO_TRACING in output or SKIP_OF_GOOGLETEST in output) and not can_trace():
        return []
    return [reason for reason in reasons if not reason.startswith("this host")]


def main(command):
    output = b""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as test:
        while piece := test.stdout.read1():
            output += piece
            sys.stdout.buffer.write(piece)
            sys.stdout.flush()
    code = test.returncode if test.returncode >= 0 else 128 - test.returncode
    if os.environ.get("CI") != "true" or code not in (0, SKIPPED):
        return code
    needless = needless_skips(output.decode(errors="replace"), code)
    for reason in needless:
        print(f"FAILED: CI may skip nothing that its host could run: {reason}")
    return 1 if needless else code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
