"""Random calls on files, whose results must be the same on Linux and in the simulator."""
import errno
import fcntl
import mmap
import os
import random
import shutil
import stat
import struct
import tempfile

CALLS = 60
PATHS = ["a", "b", "c", "d", "d/a", "d/b", "a/a", "b/", "d/", "d/.", "d/../a", "a/../b", "./c", ""]
OPEN_FLAGS = [os.O_CREAT, os.O_CREAT, os.O_EXCL, os.O_TRUNC, os.O_APPEND, os.O_NOFOLLOW, os.O_SYNC, os.O_PATH]
LOCK_LAYOUT = "hhqqi4x"


def described(about: os.stat_result) -> tuple:
    """Leaves out what differs between file systems."""
    if stat.S_ISDIR(about.st_mode):
        return (oct(about.st_mode),)
    return oct(about.st_mode), about.st_nlink, about.st_size


def write_through_memory(file: int, offset: int, byte: int) -> None:
    with mmap.mmap(file, 0) as memory:
        memory[offset % len(memory)] = byte


def lock_range(file: int, command: int, kind: int, start: int, length: int) -> tuple:
    return struct.unpack(LOCK_LAYOUT, fcntl.fcntl(file, command, struct.pack(LOCK_LAYOUT, kind, 0, start, length, 0)))


class Calls:
    """Each method draws the arguments of a call, and returns the function and them."""

    def __init__(self, rng: random.Random):
        self.rng = rng
        self.files: list[int] = []

    def path(self) -> str:
        return self.rng.choice(PATHS[:self.rng.choice([4, 6, len(PATHS)])])

    def offset(self) -> int:
        return self.rng.choice([0, 0, 1, 7, 4095, 4096, 70000, -1])

    def open(self, path: str, flags: int) -> None:
        self.files.append(os.open(path, flags, 0o666))

    def close(self, file: int) -> None:
        self.files.remove(file)
        os.close(file)

    def on_path(self) -> tuple:
        rng = self.rng
        flags = rng.choice([os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_RDWR])
        for flag in rng.sample(OPEN_FLAGS, rng.randrange(4)):
            flags |= flag
        return rng.choice([
            ("open", self.open, self.path(), flags), ("open", self.open, self.path(), flags | os.O_CREAT),
            ("open", self.open, self.path(), os.O_RDWR | os.O_CREAT), ("mkdir", os.mkdir, self.path()),
            ("rmdir", os.rmdir, self.path()), ("unlink", os.unlink, self.path()),
            ("rename", os.rename, self.path(), self.path()), ("link", os.link, self.path(), self.path()),
            ("symlink", os.symlink, rng.choice(["a", "b", "d", "d/a", "b/"]), self.path()),
            ("readlink", os.readlink, self.path()), ("truncate", os.truncate, self.path(), self.offset()),
            ("chmod", os.chmod, self.path(), rng.choice([0o700, 0o755, 0o1777])),
            ("stat", lambda path: described(os.stat(path)), self.path()),
            ("lstat", lambda path: described(os.lstat(path)), self.path()),
            ("listdir", lambda path: sorted(os.listdir(path)), self.path()),
        ])

    def on_file(self) -> tuple:
        rng = self.rng
        file = rng.choice(self.files)
        content = rng.randbytes(rng.choice([1, 5, 20]))
        kind = rng.choice([fcntl.F_RDLCK, fcntl.F_WRLCK])
        calls = [("fstat", lambda file: described(os.fstat(file))), ("close", self.close), ("fsync", os.fsync),
                 ("read", os.read, 9), ("write", os.write, content), ("pread", os.pread, 9, self.offset()),
                 ("pwrite", os.pwrite, content, self.offset()), ("ftruncate", os.ftruncate, self.offset()),
                 ("flags", fcntl.fcntl, fcntl.F_GETFL),
                 ("flock", fcntl.flock, rng.choice([fcntl.LOCK_SH, fcntl.LOCK_EX, fcntl.LOCK_UN]) | fcntl.LOCK_NB),
                 ("lock", lock_range, fcntl.F_OFD_SETLK, rng.choice([kind, fcntl.F_UNLCK]), rng.randrange(9),
                  rng.randrange(-2, 6))]
        if stat.S_ISREG(os.fstat(file).st_mode):
            calls += [("lseek", os.lseek, self.offset(), rng.randrange(3)),
                      ("fallocate", os.posix_fallocate, self.offset(), rng.choice([0, 1, 5000])),
                      ("mmap", write_through_memory, self.offset(), content[0])]
        name, function, *arguments = rng.choice(calls)
        return (name, function, file, *arguments)


def run(rng: random.Random) -> list[str]:
    before, umask = os.getcwd(), os.umask(0o022)
    directory = os.path.abspath(tempfile.mkdtemp(dir="."))
    os.chdir(directory)
    calls, lines = Calls(rng), []
    for _ in range(CALLS):
        is_on_file = bool(calls.files) and rng.random() < 0.5
        name, function, *arguments = calls.on_file() if is_on_file else calls.on_path()
        shown = [calls.files.index(arguments[0]), *arguments[1:]] if is_on_file else arguments
        try:
            result = repr(function(*arguments))
        except OSError as error:
            result = errno.errorcode[error.errno]
        except ValueError as error:
            result = str(error)
        lines.append(f"{name}{shown} = {result}")
    for file in calls.files:
        os.close(file)
    os.chdir(before)
    os.umask(umask)
    shutil.rmtree(directory)
    return lines
