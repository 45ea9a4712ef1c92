"""A file system on a real block device that can hang. It needs root, for loop devices.

The device's image lies on a second file system. While that one is frozen, the device completes no write and no sync.
Both are mounted in an anonymous namespace, so they go away with its last process.
"""

import os
import subprocess

from loads import CannotRun

# No signal ends a process that waits for the disk. So the shell outlives a kill of this program, and thaws the disk
# when its input ends.
SCRIPT = """
make_and_mount() {
  truncate -s "$1" "$2"
  mkfs.ext4 -q -T largefile "$2"
  mkdir "$3"
  mount -o loop,noinit_itable "$2" "$3"
}
make_and_mount 9G "$0.image" "$0.below"
make_and_mount 8G "$0.below/image" "$0"
rmdir "$0/lost+found"
echo mounted
read -r _ || exit 0
trap 'fsfreeze --unfreeze "$0.below"' EXIT
trap '' PIPE
fsfreeze --freeze "$0.below"
echo hangs
read -r _
"""


class HangingDisk:
    """Creates the folder. A command sees the disk there if it begins with `prefix`."""

    def __init__(self, folder: str) -> None:
        self._shell = subprocess.Popen(["unshare", "--mount", "sh", "-ec", SCRIPT, folder], text=True, bufsize=1,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                       env={"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}, start_new_session=True)
        self._expect("mounted")
        self.prefix = ["nsenter", "--mount", "--target", str(self._shell.pid)]

    def hang(self) -> None:
        print(file=self._shell.stdin)
        self._expect("hangs")

    def close(self) -> None:
        """Ends the hang. Processes that use the disk keep it."""
        self._shell.communicate()

    def _expect(self, word: str) -> None:
        assert self._shell.stdout
        if (line := self._shell.stdout.readline().strip()) != word:
            self.close()
            raise CannotRun(f"a hung disk needs root, loop devices and mkfs.ext4: {line}")
