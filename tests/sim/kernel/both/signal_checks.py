"""Signals and timers, as Linux has them. These checks run on the real kernel and on the simulated one."""

import ctypes
import os
import signal
import struct
import subprocess
import sys
import time
import unittest

LIBC = ctypes.CDLL(None, use_errno=True)


class Signals(unittest.TestCase):
    def block(self, *signals):
        self.addCleanup(signal.pthread_sigmask, signal.SIG_SETMASK, signal.pthread_sigmask(signal.SIG_BLOCK, signals))

    def test_only_real_time_signals_queue_up(self):
        for number, expected in ((signal.SIGUSR1, 1), (signal.SIGRTMIN, 3)):
            self.block(number)
            for _ in range(3):
                os.kill(os.getpid(), number)
            self.assertIn(number, signal.sigpending())
            self.assertEqual(sum(signal.sigtimedwait([number], 0) is not None for _ in range(4)), expected)

    def test_a_process_stops_and_continues(self):
        child = os.fork()
        if child == 0:
            signal.pause()
        for number, code in ((signal.SIGSTOP, os.CLD_STOPPED), (signal.SIGCONT, os.CLD_CONTINUED),
                             (signal.SIGTERM, os.CLD_KILLED)):
            os.kill(child, number)
            about = os.waitid(os.P_PID, child, os.WEXITED | os.WSTOPPED | os.WCONTINUED)
            self.assertEqual((about.si_code, about.si_status), (code, number))

    def test_a_new_program_keeps_what_is_blocked_and_ignored(self):
        self.block(signal.SIGUSR1)
        self.addCleanup(signal.signal, signal.SIGUSR2, signal.signal(signal.SIGUSR2, signal.SIG_IGN))
        show = "from signal import *; print(SIGUSR1 in pthread_sigmask(0, []), getsignal(SIGUSR2) == SIG_IGN)"
        self.assertEqual(subprocess.check_output([sys.executable, "-BISc", show]), b"True True\n")

    def test_an_alarm_interrupts_a_sleep(self):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        signal.alarm(100)
        self.assertGreater(signal.alarm(0), 90)
        with self.assertRaises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.01)
            time.sleep(100)

    def test_a_created_timer_sends_its_signal_to_a_descriptor(self):
        self.block(signal.SIGALRM)
        signals = LIBC.signalfd(-1, ctypes.byref((ctypes.c_ulong * 16)(1 << signal.SIGALRM - 1)), 0)
        timer = ctypes.c_void_p()
        self.assertEqual(LIBC.timer_create(time.CLOCK_MONOTONIC, None, ctypes.byref(timer)), 0)
        self.assertEqual(LIBC.timer_settime(timer, 0, struct.pack("4q", 0, 0, 0, 1000000), None), 0)
        self.assertEqual(struct.unpack("3i", os.read(signals, 128)[:12]), (signal.SIGALRM, 0, -2))
        self.assertEqual(LIBC.timer_delete(timer), 0)

    def test_timers_of_processor_time_expire_only_by_work(self):
        def created(clock):
            timer = ctypes.c_void_p()
            self.assertEqual(LIBC.timer_create(clock, None, ctypes.byref(timer)), 0)
            self.addCleanup(LIBC.timer_delete, timer)
            LIBC.timer_settime(timer, 0, struct.pack("4q", 0, 0, 0, 20000000), None)

        for number, start in ((signal.SIGVTALRM, lambda: signal.setitimer(signal.ITIMER_VIRTUAL, 0.02)),
                              (signal.SIGPROF, lambda: signal.setitimer(signal.ITIMER_PROF, 0.02)),
                              (signal.SIGALRM, lambda: created(time.CLOCK_PROCESS_CPUTIME_ID)),
                              (signal.SIGALRM, lambda: created(time.CLOCK_THREAD_CPUTIME_ID))):
            self.block(number)
            start()
            self.assertIsNone(signal.sigtimedwait([number], 0.05))
            while signal.sigtimedwait([number], 0) is None:
                for _ in range(1000):
                    time.monotonic()

    def test_a_timer_descriptor_counts_its_expirations(self):
        timer = LIBC.timerfd_create(time.CLOCK_MONOTONIC, 0)
        LIBC.timerfd_settime(timer, 0, struct.pack("4q", 0, 1000000, 0, 1000000), None)
        time.sleep(0.02)
        self.assertGreaterEqual(struct.unpack("Q", os.read(timer, 8))[0], 19)


if __name__ == "__main__":
    unittest.main()
