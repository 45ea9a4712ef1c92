"""Machines as operators know them: Debian's package installed, its service under systemd, a cable to the others.

Each is a set of namespaces with its own network (10.0.0.I), /etc, /var and /run, and ends with the test. Programs are
those under test; systemctl, apt-get and journalctl are stand-ins that know the one service and its package. So what a
page says to type can be typed: as root, with the real paths, ports and addresses.

REQUIRES: namespaces.reenter_in_namespace() was called, by root.
"""

import os
import re
import shutil
import subprocess
import tempfile

from tests.support import ROOT, sanitizers
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.processes import find_program, skip, wait_until

PACKAGE = os.path.join(ROOT, "tools", "package")
USER = 990  # Of the service; nobody else's here.
# Shorter than by default, so that tests are.
TIMING = 'election-timeout-ms = 1000\nheartbeat-ms = 100\ndrain-grace-ms = 500\n'

SETUP = """
PATH=$PATH:/usr/sbin:/sbin
mount -t tmpfs tmpfs /run
mkdir /run/etc
mount --bind /etc /run/etc
{disk}
mount --bind {folder}/etc /etc
mount --bind {folder}/var /var
mount --bind {folder}/bin /usr/local/bin
ip link set lo up
echo ready > {folder}/ready
exec cat
"""

# `restart` waits for the end of the old process. Unlike systemd, it does not wait until the new one serves.
SYSTEMCTL = """#!/bin/sh
pid=/run/keelson.pid
case "$*" in *keelson) ;; *) echo "systemctl $*: not known here" >&2; exit 1 ;; esac
case "$1" in
  enable) touch /etc/keelson.enabled ;;
  is-enabled) exec test -e /etc/keelson.enabled ;;
esac
case "$1" in stop|restart|disable)
  if [ -e $pid ]; then kill -TERM "$(cat $pid)"; fi
  while [ -e $pid ]; do sleep 0.05; done ;;
esac
case "$*" in start*|restart*|"enable --now"*)
  [ -e $pid ] && exit 0
  mkdir -p /var/lib/keelson && chown keelson: /var/lib/keelson && chmod 700 /var/lib/keelson
  touch $pid
  setsid sh -c 'setpriv --reuid keelson --regid keelson --clear-groups %s & echo $! > /run/keelson.pid
                wait; rm /run/keelson.pid' </dev/null >>/var/log/keelson.log 2>&1 &
  while ! [ -s $pid ]; do sleep 0.01; done ;;
esac
"""
APT_GET = """#!/bin/sh
case "$*" in
  "install ./keelson_"*"_amd64.deb") install %s/* /usr/local/bin ;;
  clean) ;;
  *) echo "apt-get $*: not known here" >&2; exit 1 ;;
esac
"""
JOURNALCTL = """#!/bin/sh
case "$*" in
  --vacuum-size=*) rm -f /var/log/journal/* ;;
  "-u keelson"*) tail -n 50 /var/log/keelson.log ;;
  *) echo "journalctl $*: not known here" >&2; exit 1 ;;
esac
"""


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def link(path, folder):
    """The file in the folder, too, without a copy if that can be."""
    target = os.path.join(folder, os.path.basename(path))
    try:
        os.link(path, target)
    except OSError:
        shutil.copy(path, target)


def require_mounts():
    """Skips the test where a container may have networks of its own, and no file systems."""
    tried = subprocess.run([find_program("unshare"), "--mount", "--pid", "--fork", "--mount-proc",
                            "mount", "-t", "tmpfs", "tmpfs", "/run"], stderr=subprocess.PIPE, text=True, check=False)
    if tried.returncode != 0:
        skip(f"this host permits no mounts: {tried.stderr.strip()}")


class Site:
    """A switch, and this program at it as a client."""

    def __init__(self, children, binary):
        self.children = children
        self.packages = {"": self._package("package", binary)}
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "switch", "type", "bridge")
        run("ip", "address", "add", "10.0.0.254/24", "dev", "switch")
        run("ip", "link", "set", "switch", "up")

    def _package(self, name, binary):
        """A folder with the programs that the package would install."""
        folder = os.path.join(self.children.folder, name)
        os.mkdir(folder)
        for program in ("keelson", "keelsonctl"):
            path = os.path.join(os.path.dirname(binary), program)
            if os.path.exists(path):
                link(path, folder)
        return folder

    def add_package(self, name, binary):
        self.packages[name] = self._package(name, binary)


class Machine:
    """`release`: which package is installed at first. `disk_mib`: /var is a disk of its own, of that size."""

    def __init__(self, site, name, release="", disk_mib=None):
        self.name = name
        self.address = f"10.0.0.{name[1:]}"
        self._children = site.children
        self.folder = tempfile.mkdtemp(prefix=name + "-", dir=site.children.folder)
        for each in ("bin", "etc", "var"):
            os.makedirs(os.path.join(self.folder, each))
        self._fill_etc()
        self._fill_bin(site, release)
        disk = f"mount -t tmpfs -o size={disk_mib}m,mode=755 tmpfs {self.folder}/var" if disk_mib else ""
        setup = site.children.write(name + ".sh", "set -e\n" + SETUP.format(folder=self.folder, disk=disk))
        # cat ends with its input: with this program, whatever becomes of it; and with it all that runs here.
        self._holder = site.children.start("machine-" + name, [
            "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", setup],
            stdin=subprocess.PIPE)
        wait_until(f"{name} is up", lambda: os.path.exists(os.path.join(self.folder, "ready")), 20)
        with open(f"/proc/{self._holder.pid}/task/{self._holder.pid}/children", encoding="ascii") as file:
            self._inside = file.read().split()[0]
        run("ip", "link", "add", "to-" + name, "type", "veth", "peer", "name", "eth0", "netns", self._inside)
        run("ip", "link", "set", "to-" + name, "master", "switch", "up")
        code, said = self.type(f"""
            mkdir -p /var/lib/keelson /var/backups /var/log/journal && chown keelson: /var/lib/keelson &&
            ip address add {self.address}/24 dev eth0 && ip link set eth0 up""")
        assert code == 0, said

    def _fill_etc(self):
        etc = os.path.join(self.folder, "etc")
        for entry in os.listdir("/etc"):
            if entry not in ("passwd", "group", "keelson"):
                os.symlink("/run/etc/" + entry, os.path.join(etc, entry))
        for name, line in (("passwd", f"keelson:x:{USER}:{USER}::/var/lib/keelson:/usr/sbin/nologin"),
                           ("group", f"keelson:x:{USER}:")):
            with open(os.path.join(etc, name), "w", encoding="utf-8") as file:
                file.write(read("/etc/" + name) + line + "\n")
        os.mkdir(os.path.join(etc, "keelson"))

    def _fill_bin(self, site, release):
        starts = re.search("^ExecStart=/usr/bin/(.*)$", read(os.path.join(PACKAGE, "keelson.service")), re.MULTILINE)[1]
        for name, text in (("systemctl", SYSTEMCTL % starts), ("apt-get", APT_GET % site.packages[""]),
                           ("journalctl", JOURNALCTL)):
            path = os.path.join(self.folder, "bin", name)
            with open(path, "w", encoding="ascii") as file:
                file.write(text)
            os.chmod(path, 0o755)
        for program in os.listdir(site.packages[release]):
            link(os.path.join(site.packages[release], program), os.path.join(self.folder, "bin"))

    def configure(self, names, more=""):
        """As somebody would who has read the package's configuration file: takes the lines that it offers."""
        text = read(os.path.join(PACKAGE, "keelson.toml"))
        peers = ",".join(f"{name}=10.0.0.{name[1:]}:7000" for name in names)
        values = {"node-id": self.name, "cluster-id": "prod", "peers": peers,
                  "peer-secret-file": "/etc/keelson/secret", "s3-listen": "0.0.0.0:9000"}
        for key, value in values.items():
            text, found = re.subn(f'^#{key} = .*$', f'{key} = "{value}"', text, flags=re.MULTILINE)
            assert found == 1, key
        text += TIMING + "allow-unsigned = true\n" + more
        folder = os.path.join(self.folder, "etc", "keelson")
        for name, content in (("keelson.toml", text), ("secret", "a secret of sixteen octets and more\n")):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(content)

    def type(self, command, timeout=120):
        """What root types here: (exit code, what it said)."""
        done = subprocess.run(
            [find_program("nsenter"), "--target", self._inside, "--net", "--mount", "--pid", "--wd=/",
             "bash", "-c", command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout,
            env={"PATH": "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", "HOME": "/", "LANG": "C.UTF-8",
                 **sanitizers.OPTIONS}, check=False)
        return done.returncode, done.stdout

    def lose_power(self):
        """Only the node notices: the disk keeps what was not synced."""
        self.type('kill -KILL "$(cat /run/keelson.pid)"; while [ -e /run/keelson.pid ]; do sleep 0.05; done')

    def boot(self):
        self.type("systemctl is-enabled keelson && systemctl start keelson")

    def s3(self, method, path, body=None, timeout=15.0):
        return request(f"{self.address}:9000", method, path, body, timeout=timeout)

    def log(self):
        return self.type("cat /var/log/keelson.log")[1]

    def destroy(self):
        run("ip", "link", "delete", "to-" + self.name)  # The kernel would, but later.
        self._holder.kill()
        self._holder.wait()
