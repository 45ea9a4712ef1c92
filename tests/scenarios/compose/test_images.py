"""Finding, reading and unpacking images."""

import gzip
import io
import json
import re
import shutil
import subprocess
import tarfile

import pytest

from tests.scenarios.compose.projects import busybox
from tests.support.commands import run
from tests.support.images import Layer, digest_of, write_layout, write_saved, write_with_umoci
from tests.support.processes import find_program, require_programs

LAYERS = [busybox(), Layer().text("/hello", "hello\n")]
ONE_SERVICE = "services:\n  a:\n    image: box\n    command: 'true'\n"


def zstd(content):
    require_programs("zstd")
    return subprocess.run(["zstd", "-1"], input=content, capture_output=True, check=True).stdout


def as_archive(images):
    write_layout(images.parent / "layout", "box:latest", LAYERS)
    images.mkdir()
    shutil.make_archive(images / "any", "tar", images.parent / "layout")


def as_compressed_save(images):
    write_saved(images / "any", "box:latest", LAYERS)
    (images / "any.tar.gz").write_bytes(gzip.compress((images / "any").read_bytes(), 1))


def for_two_platforms(images):
    entries = []
    for architecture in ["arm64", "amd64"]:
        write_layout(images, "", LAYERS, architecture=architecture)
        entries += json.loads((images / "index.json").read_text())["manifests"]
        entries[-1]["platform"] = {"os": "linux", "architecture": architecture}
    nested = json.dumps({"manifests": entries}).encode()
    (images / "blobs" / digest_of(nested).replace(":", "/")).write_bytes(nested)
    named = {"digest": digest_of(nested), "annotations": {"io.containerd.image.name": "docker.io/library/box:latest"}}
    (images / "index.json").write_text(json.dumps({"manifests": [named]}))


FORMATS = {
    "gzip": lambda images: write_layout(images / "any", "box:latest", LAYERS),
    "zstd": lambda images: write_layout(images / "any", "box:latest", LAYERS, compress=zstd),
    "umoci": lambda images: write_with_umoci(images / "box", "latest", LAYERS),
    "docker save": lambda images: write_saved(images / "any.tar", "docker.io/library/box:latest", LAYERS),
    "docker save, compressed": as_compressed_save,
    "layout in an archive": as_archive,
    "two platforms": for_two_platforms,
}


@pytest.mark.parametrize("write", FORMATS.values(), ids=FORMATS)
def test_formats(project, write):
    write(project.folder / "given")
    assert project.shell("cat /hello", "--images", "given") == ["hello"]


def test_layers_hide_and_link_files(project):
    lower = Layer().text("/d/gone", "").text("/d/kept", "kept\n").text("/o/old", "").link("/via", "d")
    upper = (Layer().text("/o/new", "").text("/o/.wh..wh..opq", "").text("/d/.wh.gone", "").text("/via/linked", "")
             .hard_link("/d/second", "/d/kept").text("/d/ü" + "x" * 120, "long\n", 0o4750, 1000))
    project.add_image(lower, upper)
    assert project.shell("cd /d; echo [a-z]* /o/*; cat second *x; stat -c '%a %u' *x") == [
        "kept linked second /o/new", "kept", "long", "4750 1000"]


def linked_layer():
    return Layer().text("/d/a", "one\n").hard_link("/d/b", "/d/a").hard_link("/e/f/c", "/d/a").text("/d/copy", "one\n")


@pytest.mark.parametrize("script, lines", [
    ("stat -c %h /d/a /e/f/c /d/copy; stat -c %i /d/* /e/f/c | sort -u | wc -l", ["3", "3", "1", "2"]),
    ("echo two >/d/b; cat /d/a /e/f/c /d/copy", ["two", "two", "one"]),
    ("chmod 600 /e/f/c; stat -c %a /d/a", ["600"]),
    ("rm /d/a; stat -c %h /d/b; cat /e/f/c; ls /d", ["2", "one", "b", "copy"]),
    ("mv /e /moved; echo two >/d/a; cat /moved/f/c; stat -c %h /d/b", ["two", "3"]),
    ("ln /d/b /new; mv /d/a /d/z; stat -c %h /new; [ /d/z -ef /e/f/c ] && echo same", ["4", "same"]),
])
def test_hard_links_stay_one_file(project, script, lines):
    project.add_image(linked_layer())
    assert project.shell(script) == lines


def test_later_layers_change_the_names_of_a_file(project):
    project.add_image(linked_layer(), Layer().text("/d/.wh.a", "").text("/d/b", "own\n").hard_link("/late", "/e/f/c"))
    assert project.shell("stat -c %h /d/b /late; cat /d/b /late") == ["1", "2", "own", "one"]


def test_hard_links_stay_one_file_in_volumes_and_after_a_restart(project):
    project.add_image(linked_layer().text("/check", """
        [ /d/a -ef /d/b ] && [ "$(cat /d/a)" = "$(cat /d/b)" ] && echo names $(stat -c %h /d/b) || echo LOST
        echo more >>/d/a; exec sleep 1d"""))
    project.write("compose.yaml", """
        x-keelson: {storm: {faults: [crash], length: 10s}, promises: {never_printed: [LOST]}}
        volumes: {shared: }
        services:
          root: {image: box, command: sh /check}
          own: {image: box, command: sh /check, volumes: [/d]}
          shared: {image: box, command: sh /check, volumes: [shared:/d, shared:/again]}
        """)
    trace = "".join(project.sim("run", "compose.yaml", "--seed", seed, "--trace", "-").stdout for seed in "123")
    starts = re.findall(r"(\w+) +program: names (\d)", trace)
    assert set(starts) == {("root", "3"), ("own", "2"), ("shared", "2")} and starts.count(("root", "3")) > 3


def test_layers_keep_fifos_and_devices(project):
    project.add_image(Layer().fifo("/srv/pipe").device("/jail/zero", 1, 5))
    assert project.shell("""
        echo through >/srv/pipe & cat /srv/pipe
        stat -c %F /srv/pipe /jail/zero; head -c 3 /jail/zero | wc -c
        """) == ["through", "fifo", "character special file", "3"]


def test_a_container_sees_nothing_of_this_computer(project):
    project.add_image()
    assert project.shell(f"ls /usr/bin/python3 {project.folder} 2>&1 | grep -c 'No such'") == ["2"]


def test_a_layer_is_unpacked_once(project):
    write_layout(project.folder / "images", "box", LAYERS)
    project.shell("cat /hello")
    for blob in (project.folder / "images" / "blobs" / "sha256").iterdir():
        if blob.read_bytes().startswith(b"\x1f\x8b"):
            blob.unlink()
    assert project.shell("cat /hello") == ["hello"]


def test_links_in_an_archive_stay_inside_the_image(project, tmp_path):
    outside = tmp_path / "outside"
    outside.mkdir()
    project.add_image(Layer().link("/out", str(outside)).text("/out/file", "inside\n"))
    assert project.shell("cat /out/file") == ["inside"]
    assert not list(outside.iterdir())


def huge_archive():
    entry = tarfile.TarInfo("huge")
    entry.size = 17 << 30
    return entry.tobuf(tarfile.GNU_FORMAT) + bytes(io.DEFAULT_BUFFER_SIZE)


@pytest.mark.parametrize("layer, settings, message", [
    (Layer().text("a/../../file", "x"), {}, "the path 'a/../../file' leaves the image"),
    (Layer().hard_link("/file", "../file"), {}, "leaves the image"),
    (Layer().hard_link("/file", "/etc/hosts"), {}, "leads to no file"),
    (huge_archive(), {}, "at most 16 GiB"),
    (b"no archive" * 200, {}, "the archive is damaged"),
    (Layer().text("/file", "abc"), {"compress": lambda content: content.replace(b"abc", b"abd")}, "it is damaged"),
    (Layer(), {"architecture": "arm64"}, "it is for linux/arm64"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_bad_image_is_refused(project, tmp_path, layer, settings, message):
    write_layout(project.folder / "images", "box", [layer], **settings)
    error = project.refusal(ONE_SERVICE)
    assert "compose.yaml:3: cannot use the image 'box'" in error and message in error
    assert not list(tmp_path.glob("cache/**/partial*")) and not list(tmp_path.glob("**/file"))


def test_all_missing_images_are_named_with_their_commands(project):
    error = project.refusal("services:\n  a:\n    image: redis:7\n  b:\n    build: .\n")
    assert "compose.yaml:3: the image 'redis:7' was not found" in error and "docker pull redis:7" in error
    assert f"skopeo copy docker://redis:7 oci-archive:{project.folder}/images/redis_7.tar" in error
    assert "the image 'shop-b' was not found" in error and "docker compose -f compose.yaml build b" in error


@pytest.mark.parametrize("tool, script", [
    ("docker", 'if [ "$1" = save ]; then /bin/cp ../saved.tar "$3"; else echo sha256:1; fi'),
    ("podman", 'if [ "$1" = save ]; then /bin/cp ../saved.tar "$3"; else echo 1; fi'),
    ("skopeo", 'to=${7#oci:}; [ "$6" = docker://box ] && /bin/cp -r ../layout "${to%:*}"'),
])
def test_an_installed_tool_is_asked_for_the_image_once(project, tmp_path, tool, script):
    """The tools are stand-ins."""
    write_saved(tmp_path / "saved.tar", "box:latest", LAYERS)
    write_layout(tmp_path / "layout", "pulled", LAYERS)
    project.write(f"../tools/{tool}", f'#!/bin/sh\necho "$1" >> ../calls\n{script}\n', 0o755)
    assert project.shell("cat /hello") == project.shell("cat /hello") == ["hello"]
    assert len([call for call in (tmp_path / "calls").read_text().split() if call != "image"]) == 1


def test_a_program_with_musl_has_threads_and_resolves_names(project):
    require_programs("musl-gcc")
    source = project.write("musl.c", r"""
        #include <arpa/inet.h>
        #include <netdb.h>
        #include <pthread.h>
        #include <stdio.h>
        #include <time.h>
        static void* look_up(void* name) {
          struct addrinfo* found;
          if (getaddrinfo(name, 0, 0, &found) == 0) puts(inet_ntoa(((struct sockaddr_in*)found->ai_addr)->sin_addr));
          return 0;
        }
        int main(void) {
          pthread_t thread;
          const time_t start = time(0);
          pthread_create(&thread, 0, look_up, "shop-a-1");
          pthread_join(thread, 0);
          nanosleep(&(struct timespec){1, 0}, 0);
          printf("%d s\n", time(0) > start);
        }""")
    run(find_program("musl-gcc"), source, "-o", project.folder / "musl")
    project.add_image(Layer().copy(str(project.folder / "musl"), "/bin/musl").copy("/lib/ld-musl-x86_64.so.1"))
    assert project.shell("musl") == ["172.18.0.2", "1 s"]
