"""Advisory locks. These checks pass on Linux and in the simulator."""
import errno
import fcntl
import os
import struct
import tempfile
import unittest

LAYOUT = "hhqqi4x"


def lock(file, command, kind, start=0, length=0):
    """Returns the kind, start, length and process of the resulting lock, or the error's name."""
    try:
        result = struct.unpack(LAYOUT, fcntl.fcntl(file, command, struct.pack(LAYOUT, kind, 0, start, length, 0)))
    except OSError as error:
        return errno.errorcode[error.errno]
    return (result[0], *result[2:])


def start_child(action):
    """The child exits with 1 if the action returns something true, else with 0."""
    child = os.fork()
    if child == 0:
        code = 2
        try:
            code = int(bool(action()))
        finally:
            os._exit(code)
    return child


def result_of(child):
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


class Locks(unittest.TestCase):
    def setUp(self):
        self.one = self.enterContext(tempfile.NamedTemporaryFile(dir="."))
        self.other = self.enterContext(open(self.one.name, "r+b"))

    def test_flock_belongs_to_the_description(self):
        fcntl.flock(self.one, fcntl.LOCK_SH)
        fcntl.flock(self.other, fcntl.LOCK_SH)
        self.assertRaises(BlockingIOError, fcntl.flock, self.one, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.assertNotIsInstance(lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK), str)
        self.other.close()
        fcntl.flock(self.one, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def test_ranges_split_and_merge(self):
        lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK, 0, 10)
        lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK, 10, 10)
        lock(self.one, fcntl.F_SETLK, fcntl.F_UNLCK, 3, 2)
        self.assertEqual(lock(self.other, fcntl.F_OFD_GETLK, fcntl.F_RDLCK, 4), (fcntl.F_WRLCK, 5, 15, os.getpid()))
        self.assertEqual(lock(self.other, fcntl.F_OFD_SETLK, fcntl.F_RDLCK, 2, 2), "EAGAIN")

    def test_any_close_drops_the_locks_of_a_process(self):
        def is_refused():
            return lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK) == "EAGAIN"
        lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK)
        self.assertEqual(result_of(start_child(is_refused)), 1)
        self.other.close()
        self.assertEqual(result_of(start_child(is_refused)), 0)

    def test_one_of_two_deadlocked_processes_is_told(self):
        reader, writer = os.pipe()

        def lock_both():
            lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK, 1, 1)
            os.write(writer, b"x")
            return lock(self.one, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1) == "EDEADLOCK"
        lock(self.one, fcntl.F_SETLK, fcntl.F_WRLCK, 0, 1)
        child = start_child(lock_both)
        os.read(reader, 1)
        is_told = lock(self.one, fcntl.F_SETLKW, fcntl.F_WRLCK, 1, 1) == "EDEADLOCK"
        lock(self.one, fcntl.F_SETLK, fcntl.F_UNLCK)
        self.assertEqual(is_told + result_of(child), 1)
        os.close(reader)
        os.close(writer)


if __name__ == "__main__":
    unittest.main()
