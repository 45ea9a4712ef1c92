"""What the packaging scripts share: a program's libraries, and tar files and images that are the same every time."""

import datetime
import functools
import io
import json
import os
import re
import subprocess
import tarfile
import tempfile
from typing import NamedTuple

TREE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))


class Entry(NamedTuple):
    """A member of a tar file. The content of a symbolic link is its target."""
    content: bytes = b""
    mode: int = 0o644
    kind: bytes = tarfile.REGTYPE
    owner: int = 0


def run(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, check=True).stdout


def needed_by(path: str) -> list[str]:
    return re.findall(r"\(NEEDED\)\s+Shared library: \[(.+)\]", run("readelf", "-dW", path))


def own_folders(program: str) -> list[str]:
    """Returns the folders of the libraries that the program brings along."""
    paths = re.findall(r"\$ORIGIN/([^:\]]+)", run("readelf", "-dW", program))
    return [os.path.normpath(os.path.join(os.path.dirname(os.path.realpath(program)), path)) for path in paths]


def libraries(program: str, sysroot: str = "") -> dict[str, str]:
    """Maps the image's path of each library that the program loads to its file, beside it or below `sysroot`."""
    loader = re.search(r"program interpreter: /([^]]+)", run("readelf", "-lW", program))
    if not loader:
        raise SystemExit(f"{program} is no dynamic program")
    triplet = "aarch64-linux-gnu" if "AArch64" in run("readelf", "-hW", program) else "x86_64-linux-gnu"
    found: dict[str, str] = {}
    folders = [*own_folders(program), f"{sysroot}/usr/lib/{triplet}", f"{sysroot}/lib/{triplet}"]
    loader_name = os.path.basename(loader[1])
    names = [loader_name, *needed_by(program)]
    while names:
        name = names.pop()
        path = loader[1] if name == loader_name else f"usr/lib/{triplet}/{name}"
        if path in found:
            continue
        files = [f"{folder}/{name}" for folder in folders]
        if not any(map(os.path.exists, files)):
            raise SystemExit(f"{files[-2]} is missing; a package of another architecture needs --sysroot")
        found[path] = next(filter(os.path.exists, files))
        names += needed_by(found[path])
    return found


@functools.cache
def lists_of_packages(sysroot: str) -> dict[str, bytes]:
    folder = f"{sysroot}/DEBIAN" if sysroot else "/var/lib/dpkg/info"
    return {name: read(f"{folder}/{name}") for name in sorted(os.listdir(folder)) if name.endswith(".list")}


def licence_of(library: str, sysroot: str) -> str:
    """Returns the path, below `sysroot`, of the copyright file of the library's Debian package."""
    path = os.path.realpath(library).removeprefix(sysroot).removeprefix("/usr")
    for name, files in lists_of_packages(sysroot).items():
        if f"{path}\n".encode() in files:
            return f"usr/share/doc/{name.removesuffix('.list').split(':')[0]}/copyright"
    raise SystemExit(f"no Debian package has {library}")


def parents(path: str) -> list[str]:
    parts = path.split("/")
    return ["/".join(parts[:count]) for count in range(1, len(parts))]


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def time_of_files() -> int:
    return int(os.environ.get("SOURCE_DATE_EPOCH") or run("git", "-C", TREE, "log", "-1", "--format=%ct"))


def tar_of(entries: dict[str, Entry], time: int) -> bytes:
    """Returns a tar file of the entries and the folders above them, in the order of their paths."""
    folders = {parent: Entry(mode=0o755, kind=tarfile.DIRTYPE) for path in entries for parent in parents(path)}
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as archive:
        for path, entry in sorted((folders | entries).items()):
            member = tarfile.TarInfo(path)
            member.mtime, member.mode, member.type = time, entry.mode, entry.kind
            member.uid = member.gid = entry.owner
            if entry.kind == tarfile.SYMTYPE:
                member.linkname = entry.content.decode()
            else:
                member.size = len(entry.content)
            archive.addfile(member, io.BytesIO(entry.content))
    return out.getvalue()


def write_image(out: str, entries: dict[str, Entry], time: int, tags: list[str], options: list[str]) -> None:
    """Writes an image of one layer that Docker and Podman can load. `options` are those of `umoci config`."""
    date = datetime.datetime.fromtimestamp(time, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    with tempfile.TemporaryDirectory() as folder:
        layout, layer = os.path.join(folder, "layout"), os.path.join(folder, "layer.tar")
        image = f"{layout}:latest"
        run("umoci", "init", "--layout", layout)
        run("umoci", "new", "--image", image)
        with open(layer, "wb") as file:
            file.write(tar_of(entries, time))
        run("umoci", "raw", "add-layer", "--image", image, "--history.created", date, "--history.created_by",
            "tools/package/image", layer)
        run("umoci", "config", "--image", image, "--no-history", "--created", date, "--os", "linux", *options)
        run("umoci", "gc", "--layout", layout)
        write_archive(out, layout, tags)


def docker_manifest(layout: str, tags: list[str]) -> bytes:
    """What Docker before version 25 looks for in such a file."""
    def blob(descriptor: dict[str, str]) -> str:
        return "blobs/" + descriptor["digest"].replace(":", "/")

    index = json.loads(read(os.path.join(layout, "index.json")))
    manifest = json.loads(read(os.path.join(layout, blob(index["manifests"][0]))))
    return json.dumps([{"Config": blob(manifest["config"]), "RepoTags": tags,
                        "Layers": [blob(layer) for layer in manifest["layers"]]}]).encode()


def named_index(layout: str, tags: list[str]) -> bytes:
    """Podman and containerd take an image's names from the index, where umoci writes only a tag."""
    index = json.loads(read(os.path.join(layout, "index.json")))
    [image] = index["manifests"]
    index["manifests"] = [image | {"annotations": {"io.containerd.image.name": f"docker.io/library/{tag}",
                                                   "org.opencontainers.image.ref.name": tag.split(":")[1]}}
                          for tag in tags]
    return json.dumps(index).encode()


def write_archive(out: str, layout: str, tags: list[str]) -> None:
    contents = {"manifest.json": docker_manifest(layout, tags)}
    for folder, _, names in os.walk(layout):
        for name in names:
            path = os.path.join(folder, name)
            contents[os.path.relpath(path, layout)] = read(path)
    contents["index.json"] = named_index(layout, tags)
    with tarfile.open(out + ".new", "w", format=tarfile.PAX_FORMAT) as archive:
        for path in sorted(contents):
            entry = tarfile.TarInfo(path)
            entry.size = len(contents[path])
            archive.addfile(entry, io.BytesIO(contents[path]))
    os.replace(out + ".new", out)
