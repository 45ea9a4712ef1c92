"""Processes, as Linux has them. These checks run on the real kernel and on the simulated one."""

import ctypes
import errno
import os
import resource
import select
import signal
import subprocess
import sys
import threading
import time
import unittest

LIBC = ctypes.CDLL(None, use_errno=True)


def start(action):
    child = os.fork()
    if child == 0:
        try:
            os._exit(int(action() or 0))
        finally:
            os._exit(99)
    return child


def exit_code_of(action):
    return os.waitstatus_to_exitcode(os.waitpid(start(action), 0)[1])


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return 0


def write_program(name, content):
    with open(name, "wb") as file:
        file.write(content)
    os.chmod(name, 0o755)
    return os.path.abspath(name)


class Waiting(unittest.TestCase):
    def test_waitid_can_leave_the_child(self):
        child = start(lambda: 3)
        for options in (os.WNOWAIT, 0):
            about = os.waitid(os.P_PID, child, os.WEXITED | options)
            self.assertEqual((about.si_pid, about.si_code, about.si_status), (child, os.CLD_EXITED, 3))
        self.assertEqual(error_of(os.waitpid, child, 0), errno.ECHILD)

    def test_a_process_descriptor_becomes_readable_at_its_end(self):
        child = start(signal.pause)
        handle = os.pidfd_open(child)
        self.assertEqual(select.select([handle], [], [], 0)[0], [])
        signal.pidfd_send_signal(handle, signal.SIGKILL)
        self.assertEqual(select.select([handle], [], [])[0], [handle])
        self.assertEqual(os.waitid(os.P_PIDFD, handle, os.WEXITED).si_code, os.CLD_KILLED)

    def test_a_parent_that_ignores_sigchld_leaves_no_zombie(self):
        def parent():
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)
            start(lambda: 0)
            return error_of(os.wait)
        self.assertEqual(exit_code_of(parent), errno.ECHILD)

    def test_ambient_capabilities_can_be_cleared_and_read(self):
        ambient, is_set, lower, clear_all = 47, 1, 3, 4
        for request, capability, result in ((clear_all, 0, 0), (lower, 10, 0), (is_set, 10, 0), (is_set, 99, -1),
                                            (5, 0, -1)):
            self.assertEqual(LIBC.prctl(*map(ctypes.c_ulong, (ambient, request, capability, 0, 0))), result)

    def test_a_subreaper_adopts_orphans_that_end_with_their_parent(self):
        def grandchild(ready):
            LIBC.prctl(1, signal.SIGKILL)
            os.write(ready, b".")
            signal.pause()

        def child():
            reading, writing = os.pipe()
            start(lambda: grandchild(writing))
            os.read(reading, 1)

        def reaper():
            LIBC.prctl(36, 1)
            exit_code_of(child)
            return os.WTERMSIG(os.wait()[1])
        self.assertEqual(exit_code_of(reaper), signal.SIGKILL)


class Executing(unittest.TestCase):
    def test_a_script_gets_its_interpreters_option_and_its_path(self):
        path = write_program("script", b"#! /bin/echo  one option \n")
        self.assertEqual(subprocess.check_output([path, "x"]), f"one option {path} x\n".encode())

    def test_a_program_runs_from_a_file_that_was_just_written(self):
        with open("/bin/echo", "rb") as file:
            path = write_program("echo", file.read())
        self.assertEqual(subprocess.check_output([path, "hello"]), b"hello\n")

    def test_what_cannot_be_executed_says_why(self):
        cases = {write_program("text", b"no program"): errno.ENOEXEC, "/etc/passwd": errno.EACCES,
                 write_program("lost", b"#!/no/shell\n"): errno.ENOENT, "/usr": errno.EACCES}
        for path, expected in cases.items():
            self.assertEqual(error_of(os.execv, path, ["name"]), expected, path)

    def test_any_thread_can_execute_a_program(self):
        def child():
            command = ["sh", "-c", f"[ $$ = {os.getpid()} ] && exit 5"]
            threading.Thread(target=os.execv, args=["/bin/sh", command]).start()
            time.sleep(100)
        self.assertEqual(exit_code_of(child), 5)

    def test_each_program_gets_other_random_bytes(self):
        show = "import ctypes as c; f = c.CDLL(None).getauxval; f.restype = c.c_ulong; print(c.string_at(f(25), 16))"
        self.assertNotEqual(*(subprocess.check_output([sys.executable, "-BISc", show]) for _ in range(2)))


class Settings(unittest.TestCase):
    def test_root_cannot_be_regained(self):
        def child():
            error_of(os.setuid, 65534)
            return error_of(os.setuid, 0)
        self.assertEqual(exit_code_of(child), errno.EPERM)

    def test_limits_are_kept_and_inherited(self):
        def child():
            resource.setrlimit(resource.RLIMIT_NOFILE, (50, 60))
            return int(subprocess.check_output("ulimit -n", shell=True))
        self.assertEqual(exit_code_of(child), 50)

    def test_a_group_leader_cannot_begin_a_session(self):
        self.assertEqual(exit_code_of(lambda: os.setpgid(0, 0) or error_of(os.setsid)), errno.EPERM)

    def test_sleeping_takes_no_processor_time(self):
        before = time.process_time()
        time.sleep(0.3)
        self.assertLess(time.process_time() - before, 0.15)

    def test_proc_tells_of_the_process(self):
        with open("/proc/self/stat") as file:
            fields = file.read().split()
        self.assertEqual((len(fields), int(fields[0]), int(fields[3])), (52, os.getpid(), os.getppid()))
        with open("/proc/self/maps") as file:
            self.assertIn("libc.so.6", file.read())

    def test_a_semaphore_is_released_when_its_holder_ends(self):
        semaphores = LIBC.semget(0, 1, 0o600)
        self.addCleanup(LIBC.semctl, semaphores, 0, 0)
        LIBC.semctl(semaphores, 0, 16, 1)
        take_with_undo = (ctypes.c_short * 3)(0, -1, 0x1000)
        self.assertEqual(exit_code_of(lambda: LIBC.semop(semaphores, take_with_undo, 1)), 0)
        self.assertEqual(LIBC.semctl(semaphores, 0, 12), 1)


if __name__ == "__main__":
    unittest.main()
