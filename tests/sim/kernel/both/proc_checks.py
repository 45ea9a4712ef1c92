"""/proc, /sys and /dev. These checks pass on Linux and in the simulator."""
import errno
import os
import subprocess
import sys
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


if __name__ == "__main__":
    unittest.main()
