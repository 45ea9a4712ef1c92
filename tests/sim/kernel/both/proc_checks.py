"""/proc, /sys and /dev. These checks pass on Linux and in the simulator."""
import errno
import fcntl
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import termios
import threading
import unittest


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Proc(unittest.TestCase):
    def test_links_of_the_own_process(self):
        self.assertEqual(os.readlink("/proc/self"), str(os.getpid()))
        self.assertEqual(os.readlink("/proc/self/cwd"), os.getcwd())
        self.assertTrue(os.path.samefile("/proc/self/exe", sys.executable))
        self.assertIn(str(threading.get_native_id()), os.listdir("/proc/self/task"))

    def test_each_thread_shows_the_signals_that_it_blocks(self):
        def blocks(thread):
            mask = text_of(f"/proc/self/task/{thread.native_id}/status").split("SigBlk:")[1].split()[0]
            return bool(int(mask, 16) >> (signal.SIGUSR2 - 1) & 1)

        done = threading.Event()
        other = threading.Thread(target=done.wait)
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])
        other.start()
        self.addCleanup(other.join)
        self.addCleanup(done.set)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGUSR2])
        self.assertEqual((blocks(other), blocks(threading.current_thread())), (True, False))

    def test_another_process_comes_and_goes(self):
        with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE) as child:
            self.assertIn(str(child.pid), os.listdir("/proc"))
            self.assertEqual(text_of(f"/proc/{child.pid}/stat").split()[3], str(os.getpid()))
            pipe = os.fstat(child.stdin.fileno()).st_ino
            self.assertEqual(os.readlink(f"/proc/{child.pid}/fd/0"), f"pipe:[{pipe}]")
        self.assertFalse(os.path.exists(f"/proc/{child.pid}"))

    def test_a_pipe_is_opened_by_its_descriptor(self):
        done = subprocess.run(["/bin/cat", "/dev/stdin"], input=b"piped", stdout=subprocess.PIPE, check=True)
        self.assertEqual(done.stdout, b"piped")

    def test_the_machine(self):
        self.assertEqual(text_of("/proc/sys/kernel/hostname"), os.uname().nodename + "\n")
        self.assertIn("\nbtime ", text_of("/proc/stat"))
        self.assertIn(" /proc proc ", text_of("/proc/mounts"))
        self.assertTrue(text_of("/sys/devices/system/cpu/online").startswith("0"))
        places = ["/", "/proc", "/sys", "/dev", "/dev/shm"]
        self.assertEqual(len({os.stat(place).st_dev for place in places}), len(places))

    def test_every_process_has_all_fields(self):
        for process in ("1", "self", "thread-self"):
            self.assertEqual(len(text_of(f"/proc/{process}/stat").rpartition(")")[2].split()), 50)
            self.assertEqual(len(text_of(f"/proc/{process}/statm").split()), 7)
        self.assertIn("1", os.listdir("/proc"))

    def test_reads_and_writes_are_counted(self):
        def counts():
            return {line.split(":")[0]: int(line.split()[1]) for line in text_of("/proc/self/io").splitlines()}
        with tempfile.TemporaryFile(dir=".", buffering=0) as file:
            before = counts()
            file.write(bytes(50_000))
            os.pread(file.fileno(), 30_000, 0)
            after = counts()
        self.assertEqual((after["wchar"] - before["wchar"], after["syscw"] - before["syscw"]), (50_000, 1))
        self.assertAlmostEqual(after["rchar"] - before["rchar"], 30_000, delta=500)

    def test_settings_of_a_process_are_kept(self):
        script = ("echo 1000 > /proc/$$/oom_score_adj; cat /proc/self/oom_score_adj /proc/self/oom_adj; "
                  "printf named > /proc/$$/comm; cat /proc/$$/comm; echo 1001 > /proc/$$/oom_score_adj || echo refused")
        done = subprocess.run(["/bin/sh", "-c", script], capture_output=True, check=True)
        self.assertEqual(done.stdout.split(), [b"1000", b"15", b"named", b"refused"])

    def test_locks_are_listed_while_they_are_held(self):
        def listed():
            lines = map(str.split, text_of("/proc/locks").splitlines())
            return sorted(each[1:5] + each[6:] for each in lines if each[5].endswith(f":{inode}"))
        with tempfile.TemporaryFile(dir=".") as file:
            inode, own = os.fstat(file.fileno()).st_ino, str(os.getpid())
            fcntl.flock(file, fcntl.LOCK_SH)
            fcntl.lockf(file, fcntl.LOCK_EX, 10, 5)
            self.assertEqual(listed(), [["FLOCK", "ADVISORY", "READ", own, "0", "EOF"],
                                        ["POSIX", "ADVISORY", "WRITE", own, "5", "14"]])
        self.assertEqual(listed(), [])

    def test_each_count_of_the_network_has_a_name(self):
        with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()):
            lines = [line.split() for name in ("snmp", "netstat") for line in text_of("/proc/net/" + name).splitlines()]
            self.assertRegex(text_of("/proc/net/sockstat"), "TCP: inuse [1-9]")
        counts = {names[0]: dict(zip(names, values, strict=True)) for names, values in zip(lines[::2], lines[1::2])}
        self.assertGreater(int(counts["Tcp:"]["CurrEstab"]), 0)

    def test_the_files_agree_on_processors_and_memory(self):
        self.assertEqual(text_of("/proc/cpuinfo").count("processor\t:"), os.cpu_count())
        self.assertEqual(text_of("/proc/stat").count("\ncpu"), os.cpu_count())
        self.assertEqual(int(text_of("/proc/meminfo").split()[1]), os.sysconf("SC_PHYS_PAGES") * 4)
        self.assertTrue(os.path.isdir("/sys/fs/cgroup"))

    def test_devices(self):
        for name, content in [("null", b""), ("zero", bytes(3)), ("full", bytes(3))]:
            with open("/dev/" + name, "rb", buffering=0) as device:
                self.assertEqual(device.read(3), content)
        with open("/dev/full", "wb", buffering=0) as full, self.assertRaises(OSError) as caught:
            full.write(b"x")
        self.assertEqual(caught.exception.errno, errno.ENOSPC)

    def test_a_terminal_echoes_and_delivers_lines(self):
        master, terminal = os.openpty()
        self.assertTrue(os.isatty(terminal) and os.path.exists(os.ttyname(terminal)))
        os.write(master, b"one\rtwo\n\x04")
        self.assertEqual([os.read(terminal, 99) for _ in range(3)], [b"one\n", b"two\n", b""])
        os.close(terminal)
        with open(master, "rb") as echo:
            self.assertEqual(echo.read(10), b"one\r\ntwo\r\n")
            self.assertRaises(OSError, echo.read, 1)

    def test_both_forms_of_a_terminals_settings_agree(self):
        tcgets2, other_speed, layout = 0x802c542a, 0o10000, struct.Struct("4I20s2I")
        _, terminal = os.openpty()

        def settings():
            return list(layout.unpack(fcntl.ioctl(terminal, tcgets2, bytes(layout.size))))

        self.assertEqual(settings()[5:], [38400, 38400])
        for request, code, speed in [(0x402c542b, other_speed, 12345), (0x402c542c, 0o15, 9600),
                                     (0x402c542d, 0o10002, 115200), (termios.TCSETS, 0o16, 19200)]:
            wanted = settings()
            wanted[2] = wanted[2] & ~termios.CBAUD | code
            wanted[3] ^= termios.ECHO
            fcntl.ioctl(terminal, request, layout.pack(*wanted[:5], 1, 12345))
            self.assertEqual(settings(), [*wanted[:5], speed, speed])
            self.assertEqual(fcntl.ioctl(terminal, termios.TCGETS, bytes(layout.size)), layout.pack(*wanted[:5], 0, 0))


if __name__ == "__main__":
    unittest.main()
