"""Makes container images from the files of this computer's Debian packages, without a container engine."""

import functools
import gzip
import hashlib
import io
import json
import os
import re
import tarfile

from tests.support.commands import run
from tests.support.processes import find_program, require_programs

MEDIA = "application/vnd.oci.image."


@functools.cache
def libraries_of(program):
    return re.findall(r"(/\S+) \(0x", run("ldd", program, expect=None).stdout)


class Layer:
    """The entries of a layer's archive. Each method adds some, and returns the layer."""

    def __init__(self):
        self.entries = {}

    def add(self, path, kind, content=b"", mode=0o644, user=0, target=""):
        entry = tarfile.TarInfo(path.lstrip("/"))
        entry.type, entry.mode, entry.uid, entry.gid, entry.linkname = kind, mode, user, user, target
        entry.size, entry.mtime = len(content), 1_600_000_000
        self.entries[path] = entry, content
        return self

    def text(self, path, text, mode=0o644, user=0):
        return self.add(path, tarfile.REGTYPE, text if isinstance(text, bytes) else text.encode(), mode, user)

    def folder(self, path, mode=0o755, user=0):
        return self.add(path, tarfile.DIRTYPE, mode=mode, user=user)

    def link(self, path, target):
        return self.add(path, tarfile.SYMTYPE, mode=0o777, target=target)

    def hard_link(self, path, target):
        return self.add(path, tarfile.LNKTYPE, target=target.lstrip("/"))

    def fifo(self, path):
        return self.add(path, tarfile.FIFOTYPE, mode=0o666)

    def device(self, path, major, minor):
        entry, _ = self.add(path, tarfile.CHRTYPE, mode=0o666).entries[path]
        entry.devmajor, entry.devminor = major, minor
        return self

    def attribute(self, path, name, value):
        """Gives an entry an extended attribute."""
        self.entries[path][0].pax_headers[f"SCHILY.xattr.{name}"] = value.decode(errors="surrogateescape")
        return self

    def copy(self, source, path=None):
        """Adds a file or a folder of this computer. Links are followed."""
        path = path or source
        if os.path.isdir(source):
            self.folder(path)
            for name in sorted(os.listdir(source)):
                self.copy(f"{source}/{name}", f"{path}/{name}")
        elif os.path.exists(source):
            with open(source, "rb") as file:
                self.text(path, file.read(), 0o755 if os.access(source, os.X_OK) else 0o644)
        return self

    def program(self, source, path=None):
        """Adds a program of this computer and its libraries."""
        for library in libraries_of(source):
            # An image has no ld.so.cache, so its loader looks only in the system's folders.
            is_standard = library.startswith(("/lib", "/usr/lib"))
            self.copy(library, None if is_standard else f"/usr/lib/{os.path.basename(library)}")
        return self.copy(source, path)

    def busybox(self):
        require_programs("busybox")
        busybox = find_program("busybox")
        for name in run(busybox, "--list").stdout.split():
            self.link(f"/bin/{name}", "busybox")
        return self.program(busybox, "/bin/busybox")

    def archive(self):
        whole = io.BytesIO()
        with tarfile.open(fileobj=whole, mode="w") as archive:
            for entry, content in self.entries.values():
                archive.addfile(entry, io.BytesIO(content))
        return whole.getvalue()


def digest_of(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def configuration(archives, architecture="amd64", **settings):
    return json.dumps({"architecture": architecture, "os": "linux", "config": settings,
                       "rootfs": {"type": "layers", "diff_ids": list(map(digest_of, archives))}}).encode()


def write_layout(folder, name, layers, compress=functools.partial(gzip.compress, compresslevel=1), **settings):
    """Writes an OCI layout. A layer may be the bytes of an archive. `settings` are Cmd, Env, User and so on."""
    blobs = folder / "blobs" / "sha256"
    blobs.mkdir(parents=True, exist_ok=True)

    def store(content, kind):
        (blobs / digest_of(content).removeprefix("sha256:")).write_bytes(content)
        return {"mediaType": MEDIA + kind, "digest": digest_of(content), "size": len(content)}

    archives = [layer if isinstance(layer, bytes) else layer.archive() for layer in layers]
    manifest = {"schemaVersion": 2, "config": store(configuration(archives, **settings), "config.v1+json"),
                "layers": [store(compress(archive), "layer.v1.tar+gzip") for archive in archives]}
    entry = store(json.dumps(manifest).encode(), "manifest.v1+json")
    entry["annotations"] = {"org.opencontainers.image.ref.name": name}
    (folder / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
    (folder / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')


def write_saved(path, name, layers, **settings):
    """Writes an archive as `docker save` does."""
    archives = [layer.archive() for layer in layers]
    names = [f"{number}/layer.tar" for number in range(len(archives))]
    saved = Layer().text("config.json", configuration(archives, **settings))
    for member, archive in zip(names, archives):
        saved.text(member, archive)
    saved.text("manifest.json", json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": names}]))
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(saved.archive())


def write_with_umoci(folder, name, layers, *settings):
    """Lets umoci write an OCI layout. `settings` are flags of `umoci config`."""
    require_programs("umoci")
    folder.parent.mkdir(parents=True, exist_ok=True)
    image = f"{folder}:{name}"
    run("umoci", "init", "--layout", folder)
    run("umoci", "new", "--image", image)
    for layer in layers:
        archive = folder / "layer.tar"
        archive.write_bytes(layer.archive())
        run("umoci", "raw", "add-layer", "--image", image, archive)
        archive.unlink()
    run("umoci", "config", "--image", image, *settings)
