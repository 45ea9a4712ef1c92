"""A web service, PostgreSQL, redis and a migration, in images that umoci makes from Debian's packages."""

import glob
import json
import os
import pathlib
import shutil
import tempfile

import pytest

from tests.support.commands import run
from tests.support.images import Layer, write_with_umoci
from tests.support.processes import find_program, require_programs

POSTGRES = min(glob.glob("/usr/lib/postgresql/*"), default="/usr/lib/postgresql")
COMPOSE = """
x-check: &check {interval: 1s, timeout: 5s, retries: 20}
services:
  db:
    image: postgres:15
    volumes: [data:/var/lib/db]
    healthcheck: {<<: *check, test: [CMD, pg_isready, -h, db]}
  cache:
    image: redis:7
    restart: always
    healthcheck: {<<: *check, test: redis-cli ping | grep PONG}
  migrate:
    image: postgres:15
    entrypoint: psql -h db -U postgres -c "create table items as select 'kettle' as name"
    depends_on: {db: {condition: service_healthy}}
  web:
    image: web
    ports: ["8080:80"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      cache: {condition: service_healthy}
    healthcheck: {<<: *check, test: "wget -qO- localhost/cgi-bin/items | grep 'kettle PONG'"}
volumes:
  data:
x-keelson:
  storm: {length: 3s}
"""
ENTRY = """#!/bin/sh
set -e
if [ "$(id -u)" = 0 ]; then
  chown -R postgres "$PGDATA"
  chmod 700 "$PGDATA"
  exec gosu postgres "$0" "$@"
fi
rm -f "$PGDATA/postmaster.pid"  # A power loss may have left it empty.
exec "$@"
"""
PAGE = """#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
echo $(psql -h db -U postgres -Atc 'select name from items') $(redis-cli -h cache ping)
"""


def without_root(*command):
    if os.geteuid() != 0:
        return command
    return find_program("setpriv"), "--reuid=65534", "--regid=65534", "--clear-groups", *command


def make_database(folder):
    """The image brings the database, which belongs to root there. Ten runs of initdb would take half a minute."""
    run(*without_root(f"{POSTGRES}/bin/initdb", "-D", folder, "-U", "postgres", "-A", "trust", "-N", "--no-locale",
                      "--wal-segsize=1"), cwd=folder.parent, env={"TZ": "UTC"})
    for template in ["1", "4"]:
        shutil.rmtree(folder / "base" / template)
    (folder / "pg_hba.conf").write_text("host all all all trust\n")
    (folder / "postgresql.conf").write_text("listen_addresses='*'\nunix_socket_directories=''\nshared_buffers=1MB\n")
    return Layer().copy(str(folder), "/var/lib/db")


def write_images(folder):
    base = (Layer().busybox().text("/etc/passwd", "root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n")
            .text("/etc/group", "root:x:0:\npostgres:x:999:\n"))
    path = f"--config.env=PATH={POSTGRES}/bin:/usr/bin:/bin"
    database = Layer().text("/entry", ENTRY, 0o755).program(find_program("gosu"), "/bin/gosu")
    for name in ["postgres", "psql", "pg_isready"]:
        database.program(f"{POSTGRES}/bin/{name}")
    shared = POSTGRES.replace("/lib/", "/share/")
    database.folder(f"{POSTGRES}/lib").copy(f"{shared}/timezonesets").copy("/usr/share/zoneinfo/UTC")
    write_with_umoci(folder / "postgres", "15", [base, database, make_database(folder.parent / "db")], path,
                     "--config.env=PGDATA=/var/lib/db", "--config.entrypoint=/entry", "--config.cmd=postgres",
                     "--config.stopsignal=SIGINT")
    redis = Layer().program("/usr/bin/redis-server").program("/usr/bin/redis-cli")
    write_with_umoci(folder / "redis", "7", [base, redis], path, "--config.cmd=redis-server",
                     "--config.cmd=--protected-mode no", "--config.workingdir=/data", "--config.volume=/data")
    web = Layer().text("/www/cgi-bin/items", PAGE, 0o755).program(f"{POSTGRES}/bin/psql").program("/usr/bin/redis-cli")
    write_with_umoci(folder / "web", "latest", [base, web], path, "--config.workingdir=/www", "--config.cmd=httpd",
                     "--config.cmd=-f")


def test_five_seeds_run_twice_alike_without_root(programs):
    require_programs("gosu", "redis-server", f"{POSTGRES}/bin/postgres")
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        folder.chmod(0o777)
        write_images(folder / "images")
        run("chmod", "-R", "a+rX", folder / "images")
        (folder / "docker-compose.yaml").write_text(COMPOSE)
        command = without_root(shutil.copy(programs / "keelson-sim", folder))
        done = run(*command, "run", "docker-compose.yaml", "--seeds", "5", "--twice", "--json", cwd=folder,
                   env={"HOME": name, "PATH": name}, expect=None)
    if done.returncode == 2 and "packaged program" in done.stderr:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.output
    report = json.loads(done.stdout)
    assert (report["seeds"], report["failures"], report["divergences"]) == (5, [], [])
    assert sum(count["effective"] for count in report["faults"].values()) > 0
