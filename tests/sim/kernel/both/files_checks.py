"""Names, attributes and bytes of files. These checks pass on Linux and in the simulator."""
import ctypes
import errno
import fcntl
import mmap
import os
import resource
import select
import shutil
import signal
import stat
import struct
import subprocess
import tempfile
import time
import unittest

LIBC = ctypes.CDLL(None, use_errno=True)
NOBODY = 65534


def error_of(action, *arguments, **more):
    """Returns the name of the error with which the action fails, or None."""
    try:
        action(*arguments, **more)
    except OSError as error:
        return errno.errorcode[error.errno]
    return None


def write(path, content=b""):
    with open(path, "wb") as file:
        file.write(content)


def read(path):
    with open(path, "rb") as file:
        return file.read()


class InOwnDirectory(unittest.TestCase):
    def setUp(self):
        directory = os.path.abspath(tempfile.mkdtemp(dir="."))
        self.addCleanup(shutil.rmtree, directory)
        self.addCleanup(os.chdir, os.getcwd())
        self.addCleanup(os.umask, os.umask(0o022))
        os.chdir(directory)

    def open(self, path, flags, **more):
        descriptor = os.open(path, flags, **more)
        self.addCleanup(os.close, descriptor)
        return descriptor


class Names(InOwnDirectory):
    def test_errors(self):
        os.makedirs("d/inner")
        os.mkdir("empty")
        write("f")
        os.symlink("loop", "loop")
        os.symlink("nowhere", "dangling")
        for expected, action, *arguments in [
            ("ENOTDIR", os.stat, "f/"), ("ENOTDIR", os.stat, "f/."), ("ENOENT", os.stat, "none/.."),
            ("ELOOP", os.stat, "loop"), ("ENAMETOOLONG", os.stat, "x" * 256), ("ENAMETOOLONG", os.stat, "x/" * 2048),
            ("EEXIST", os.mkdir, "dangling"), ("EEXIST", os.mkdir, "."), ("ENOENT", os.symlink, "f", "new/"),
            ("EISDIR", os.unlink, "d"), ("ENOTDIR", os.rmdir, "f"), ("ENOTEMPTY", os.rmdir, "d"),
            ("EINVAL", os.rmdir, "empty/."), ("EPERM", os.link, "d", "new"), ("EINVAL", os.readlink, "f"),
            ("EINVAL", os.rename, "d", "d/inner/d"), ("ENOTEMPTY", os.rename, "empty", "d"),
            ("EISDIR", os.rename, "f", "empty"), ("ENOTDIR", os.rename, "empty", "f"),
            ("EXDEV", os.rename, "f", "/proc/f"), ("EISDIR", os.open, "d", os.O_WRONLY),
            ("EISDIR", os.open, "new/", os.O_CREAT), ("ELOOP", os.open, "dangling", os.O_NOFOLLOW),
            ("EEXIST", os.open, "dangling", os.O_CREAT | os.O_EXCL), ("ENOTDIR", os.open, "f", os.O_DIRECTORY),
        ]:
            with self.subTest(action=action.__name__, arguments=str(arguments)[:60]):
                self.assertEqual(error_of(action, *arguments), expected)

    def test_hard_links_share_a_file(self):
        write("a", b"one")
        os.link("a", "b")
        write("b", b"two")
        self.assertEqual((read("a"), os.stat("a").st_nlink), (b"two", 2))
        os.rename("a", "b")
        self.assertEqual(sorted(os.listdir()), ["a", "b"])

    def test_open_files_follow_renames_and_outlive_removal(self):
        os.mkdir("old")
        write("old/f", b"kept")
        directory, file = self.open("old", os.O_RDONLY), self.open("old/f", os.O_RDONLY)
        os.rename("old", "new")
        os.unlink("f", dir_fd=directory)
        self.assertEqual((os.read(file, 9), os.fstat(file).st_nlink), (b"kept", 0))
        self.assertEqual(os.readlink(f"/proc/self/fd/{file}"), os.path.abspath("new/f") + " (deleted)")
        os.rmdir("new")
        self.assertEqual(error_of(os.mkdir, "x", dir_fd=directory), "ENOENT")

    def test_exchange(self):
        write("file", b"x")
        os.mkdir("directory")
        self.assertEqual(LIBC.renameat2(-100, b"file", -100, b"directory", 2), 0)
        self.assertEqual((read("directory"), os.listdir("file")), (b"x", []))

    def test_a_temporary_file_gets_a_name(self):
        file = self.open(".", os.O_TMPFILE | os.O_RDWR)
        os.write(file, b"late")
        self.assertEqual(os.listdir(), [])
        os.link(f"/proc/self/fd/{file}", "named", src_dir_fd=file, follow_symlinks=True)
        self.assertEqual(read("named"), b"late")

    def test_a_path_descriptor_only_names(self):
        os.symlink("target", "link")
        link = self.open("link", os.O_PATH | os.O_NOFOLLOW)
        self.assertTrue(stat.S_ISLNK(os.fstat(link).st_mode))
        self.assertEqual((os.readlink("", dir_fd=link), error_of(os.read, link, 1)), ("target", "EBADF"))

    def test_a_fifo_joins_its_openers(self):
        os.mkfifo("fifo")
        self.assertEqual(error_of(os.open, "fifo", os.O_WRONLY | os.O_NONBLOCK), "ENXIO")
        reader = self.open("fifo", os.O_RDONLY | os.O_NONBLOCK)
        write("fifo", b"through")
        self.assertEqual(os.read(reader, 99), b"through")

    def test_a_copied_program_runs_and_is_busy(self):
        shutil.copy("/bin/cat", "cat")
        with subprocess.Popen(["./cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
            self.assertEqual(error_of(os.open, "cat", os.O_WRONLY), "ETXTBSY")
            self.assertEqual(child.communicate(b"said")[0], b"said")
        os.chmod("cat", 0o644)
        self.assertEqual(error_of(subprocess.run, ["./cat"]), "EACCES")


class Attributes(InOwnDirectory):
    def test_times(self):
        write("f")
        os.utime("f", ns=(1, 2_000_000_003))
        os.utime(".", (5, 5))
        self.assertEqual((os.stat("f").st_atime_ns, os.stat("f").st_mtime_ns), (1, 2_000_000_003))
        write("f", b"x")
        write("g")
        for path in "f", ".":
            self.assertLess(abs(time.time() - os.stat(path).st_mtime), 600)

    def test_permissions(self):
        os.chmod(".", 0o777)
        if os.geteuid() == 0:
            os.seteuid(NOBODY)
            self.addCleanup(os.seteuid, 0)
        os.mkdir("d")
        write("d/f")
        os.chmod("d/f", 0o400)
        self.assertEqual([error_of(write, "d/f"), error_of(os.chown, "d/f", 0, -1)], ["EACCES", "EPERM"])
        os.chmod("d", 0o500)
        self.assertEqual([error_of(os.unlink, "d/f"), error_of(read, "d/f")], ["EACCES", None])
        os.chmod("d", 0o600)
        self.assertEqual((error_of(read, "d/f"), os.listdir("d")), ("EACCES", ["f"]))
        os.chmod("d", 0o700)

    def test_extended_attributes(self):
        write("f")
        os.setxattr("f", "user.a", b"1")
        self.assertEqual((os.getxattr("f", "user.a"), "user.a" in os.listxattr("f")), (b"1", True))
        self.assertEqual(error_of(os.setxattr, "f", "user.a", b"2", os.XATTR_CREATE), "EEXIST")
        self.assertEqual(error_of(os.setxattr, "f", "other.a", b"2"), "ENOTSUP")
        os.removexattr("f", "user.a")
        self.assertEqual(error_of(os.getxattr, "f", "user.a"), "ENODATA")

    def test_inotify(self):
        watcher = LIBC.inotify_init1(os.O_NONBLOCK)
        self.addCleanup(os.close, watcher)
        self.assertEqual(LIBC.inotify_add_watch(watcher, b".", 0xfff), 1)
        with select.epoll() as poller:
            poller.register(watcher, select.EPOLLIN)
            write("a", b"x")
            self.assertEqual(poller.poll(0), [(watcher, select.EPOLLIN)])
        os.rename("a", "b")
        os.unlink("b")
        os.mkdir("d")
        events = [(mask, name.rstrip(b"\0")) for _, mask, _, _, name in
                  struct.iter_unpack("iIII16s", os.read(watcher, 4096))]
        self.assertEqual(events, [(0x100, b"a"), (0x20, b"a"), (0x2, b"a"), (0x8, b"a"), (0x40, b"a"), (0x80, b"b"),
                                  (0x200, b"b"), (0x40000100, b"d")])


class Content(InOwnDirectory):
    def test_holes(self):
        file = self.open("f", os.O_CREAT | os.O_RDWR)
        os.pwrite(file, b"x" * 8192, 1 << 20)
        os.ftruncate(file, 1 << 32)
        self.assertLess(os.fstat(file).st_blocks, 1000)
        self.assertEqual(os.lseek(file, 0, os.SEEK_DATA), 1 << 20)
        self.assertEqual(os.lseek(file, 1 << 20, os.SEEK_HOLE), (1 << 20) + 8192)
        self.assertEqual(LIBC.fallocate(file, 3, ctypes.c_long(1 << 20), ctypes.c_long(4097)), 0)
        self.assertEqual(os.pread(file, 2, (1 << 20) + 4096), b"\0x")

    def test_append_ignores_offsets(self):
        file = self.open("f", os.O_CREAT | os.O_RDWR | os.O_APPEND)
        os.write(file, b"a")
        os.pwrite(file, b"b", 0)
        self.assertEqual((read("f"), os.lseek(file, 0, os.SEEK_CUR)), (b"ab", 1))

    def test_direct_writes_take_aligned_memory(self):
        file = self.open("f", os.O_CREAT | os.O_RDWR | os.O_DIRECT)
        self.assertEqual(os.write(file, mmap.mmap(-1, 4096)), 4096)

    def test_the_size_limit(self):
        before = resource.getrlimit(resource.RLIMIT_FSIZE)
        self.addCleanup(signal.signal, signal.SIGXFSZ, signal.signal(signal.SIGXFSZ, signal.SIG_IGN))
        file = self.open("f", os.O_CREAT | os.O_RDWR)
        resource.setrlimit(resource.RLIMIT_FSIZE, (10, before[1]))
        results = [os.write(file, bytes(20)), error_of(os.write, file, b"x"), error_of(os.ftruncate, file, 11)]
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
        self.assertEqual(results, [10, "EFBIG", "EFBIG"])

    def test_copy_file_range(self):
        write("from", b"0123456789")
        source, target = self.open("from", os.O_RDONLY), self.open("to", os.O_CREAT | os.O_WRONLY)
        self.assertEqual(os.copy_file_range(source, target, 99, 6), 4)
        self.assertEqual((read("to"), os.lseek(source, 0, 1), os.lseek(target, 0, 1)), (b"6789", 0, 4))

    def test_seals(self):
        file = os.memfd_create("sealed", os.MFD_ALLOW_SEALING)
        self.addCleanup(os.close, file)
        os.write(file, b"abc")
        fcntl.fcntl(file, fcntl.F_ADD_SEALS, fcntl.F_SEAL_GROW | fcntl.F_SEAL_SEAL)
        self.assertEqual([error_of(os.write, file, b"d"), error_of(os.ftruncate, file, 1)], ["EPERM", None])
        self.assertEqual(error_of(fcntl.fcntl, file, fcntl.F_ADD_SEALS, fcntl.F_SEAL_WRITE), "EPERM")

    def test_bad_pointers(self):
        write("f", b"x")
        file = self.open("f", os.O_RDWR)
        for call in [lambda: LIBC.read(file, 8, 1), lambda: LIBC.write(file, 8, 1), lambda: LIBC.mkdir(8, 0),
                     lambda: LIBC.stat(b"f", 8), lambda: LIBC.fcntl(file, fcntl.F_GETLK, 8)]:
            self.assertEqual((call(), ctypes.get_errno()), (-1, errno.EFAULT))


if __name__ == "__main__":
    unittest.main()
