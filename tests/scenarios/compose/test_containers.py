"""The keys of a Compose file have their effects on the containers."""

import re

import pytest

from tests.support.images import Layer


def test_the_image_and_the_file_make_the_command(project):
    project.add_image(Entrypoint=["echo", "entry"], Cmd=["cmd"])
    assert project.printed("""
        services:
          a: {image: box}
          b: {image: box, command: one 'two  three'}
          c: {image: box, entrypoint: echo own}
          d: {image: box, entrypoint: [""], command: [echo, alone]}
          e: {image: box, command: []}
        """) == {"a": ["entry cmd"], "b": ["entry one two  three"], "c": ["own"], "d": ["alone"], "e": ["entry"]}


def test_user_environment_and_directory(project):
    script = "echo $(id -u) $(id -G) $PWD $HOME $A $B $HOSTNAME; touch /etc/x 2>/dev/null || echo denied"
    project.add_image(Cmd=["sh", "-c", script], User="app", Env=["A=image", "B=image"], WorkingDir="/etc")
    assert project.printed("""
        services:
          a: {image: box}
          b: {image: box, user: "0:7", group_add: [extra], working_dir: /new, environment: [B=file], hostname: h}
        """) == {"a": ["1000 1000 /etc /app image image a", "denied"], "b": ["0 7 50 /new /root image file h"]}


def test_what_entry_scripts_rely_on(project):
    project.add_image(Layer().folder("/run/app", user=1000).link("/var/run", "/run")
                      .link("/var/log/out", "/dev/stdout"))
    assert project.shell("""
        su app -c 'touch /var/run/app/pid && echo link > /var/log/out'
        (echo first process > /proc/1/fd/1) > /dev/null
        echo 10.1.1.1 added >> /etc/hosts; tail -1 /etc/hosts
        chown -R app /etc; stat -c %U /etc/group
        [ -f /.dockerenv ] && readlink /etc/mtab
        """) == ["link", "first process", "10.1.1.1 added", "app", "/proc/mounts"]


def test_names_and_addresses(project):
    script = "for name in db base host short old pool-2 far; do nc $name 80 </dev/null; done; hostname -i"
    project.add_image(Layer().text("/ask", script), Cmd=["nc", "-ll", "-p", "80", "-e", "hostname", "-i"])
    assert project.printed("""
        networks: {inner: {ipam: {config: [{subnet: 10.5.0.9/24}]}}}
        services:
          db: {image: box, container_name: base, hostname: host,
               networks: {inner: {ipv4_address: 10.5.0.2, aliases: [short]}}}
          pool: {image: box, deploy: {replicas: 2}, networks: [inner]}
          a: {image: box, command: sh -c 'sleep 1; . /ask', networks: [inner], links: ["db:old"],
              extra_hosts: ["far:10.5.0.3"]}
        """)["a"] == ["10.5.0.2"] * 5 + ["10.5.0.4", "10.5.0.3", "10.5.0.5"]


def test_services_wait_for_each_other(project):
    project.add_image(Healthcheck={"Test": ["CMD-SHELL", "test -e /ready"], "Interval": 3 * 10**9})
    trace = project.trace("""
        x-plain: &plain {image: box, healthcheck: {disable: true}}
        services:
          last: {<<: *plain, command: echo go, depends_on: {once: {condition: service_completed_successfully}}}
          once: {<<: *plain, command: sh -c 'echo go; sleep 4', depends_on: {db: {condition: service_healthy}}}
          db: {image: box, command: sh -c 'echo go; sleep 4; touch /ready; sleep 1000'}
        """)
    starts = re.findall(r"^\[ *(\d+)\.\d+s\] +(\S+) +program: go$", trace, re.MULTILINE)
    assert starts == [("0", "db"), ("6", "once"), ("10", "last")]


def test_a_service_that_cannot_start_fails_the_run(project):
    project.add_image()
    report = project.trace("services: {a: {image: box, command: sh -c 'sleep 1; echo no config; exit 3'}}", expect=1)
    assert "exit code 3 before any fault" in report
    assert "nothing cannot be started" in project.trace("services: {a: {image: box, command: nothing}}", expect=1)


def test_restart_and_open_input(project):
    project.add_image()
    assert project.printed("""
        services:
          a: {image: box, restart: on-failure, command: sh -c 'echo try; test -e /x || ! touch /x'}
          b: {image: box, stdin_open: true, command: sh -c 'echo waits; read x; echo ended'}
        """) == {"a": ["try", "try"], "b": ["waits"]}


def test_mounts(project):
    project.write("conf/file", "bound\n")
    project.write("password", "secret\n")
    project.write("look", """
        cat /data/seed /conf/file /etc/one /run/secrets/password /inline
        ls /empty /scratch /conf/cache | grep -v : | grep -c .
        echo changed > /rw/file; cat /rw/file
        for path in /conf/file /conf/new /etc/one; do touch $path 2>&1 | grep -o Read-only; done
        """)
    project.add_image(Layer().text("/data/seed", "seed\n").text("/empty/x", "").text("/scratch/x", ""))
    project.write("rw/file", "unchanged\n")
    assert project.printed("""
        volumes: {data: , blank: }
        secrets: {password: {file: password}}
        configs: {inline: {content: "inline\\n"}}
        services:
          a:
            image: box
            command: sh /look
            volumes: [data:/data, blank:/empty:nocopy, ./conf:/conf:ro, /conf/cache, ./conf/file:/etc/one:ro,
                      ./rw:/rw, ./look:/look]
            tmpfs: /scratch
            secrets: [password]
            configs: [inline]
        """)["a"] == ["seed", "bound", "bound", "secret", "inline", "0", "changed"] + ["Read-only"] * 3
    assert (project.folder / "rw/file").read_text() == "unchanged\n"


@pytest.mark.parametrize("keys, message", [
    ("volumes: [./conf:/conf:ro, /conf/file]", "nothing can be mounted at /conf/file: Not a directory"),
    ("volumes: [./conf:/conf:ro, ./conf/file:/conf/sub]", "nothing can be mounted at /conf/sub: Is a directory"),
    ("volumes: [./conf/file:/dev/shm]", "nothing can be mounted at /dev/shm: Is a directory"),
    ("working_dir: /etc/passwd", "/etc/passwd cannot be the working directory: Not a directory"),
])
def test_a_container_does_not_start_without_a_mount_or_its_directory(project, keys, message):
    project.write("conf/file", "")
    project.write("conf/sub/file", "")
    project.add_image(Cmd=["true"])
    assert message in project.trace(f"services: {{a: {{image: box, {keys}}}}}", expect=1)


def test_containers_share_a_volume_and_its_locks(project):
    project.add_image(Layer().program("/usr/bin/flock"))
    assert project.printed("""
        volumes: {shared: }
        services:
          a:
            image: box
            volumes: [shared:/mine]
            command: sh -c 'exec 9>/mine/lock; /usr/bin/flock 9; sleep 1; echo late > /mine/file'
          b:
            image: box
            volumes: [shared:/var/theirs]
            working_dir: /var/theirs
            command: sh -c 'sleep 0.5; /usr/bin/flock lock cat file; pwd -P; cd -P ..; pwd -P'
          c: {image: box, volumes_from: ["a:ro"], command: sh -c 'sleep 1.5; cat /mine/file; ! rm -f /mine/file'}
        """) == {"b": ["late", "/var/theirs", "/var"],
                 "c": ["late", "rm: can't remove '/mine/file': Read-only file system"]}


@pytest.mark.parametrize("other, expect", [("./other:/data", 1), ("./data:/data", 0)])
def test_a_power_loss_reaches_only_a_volume_that_is_not_shared(project, other, expect):
    project.write("write", """
        exec 9>/data/lock; /usr/bin/flock -n 9 || echo LOST the lock
        [ -e /witness/written ] && [ ! -s /data/file ] && echo LOST a write
        echo x > /data/file; : > /witness/written
        exec sleep 1000""")
    project.add_image(Layer().program("/usr/bin/flock"))
    project.write("compose.yaml", f"""
        x-keelson: {{storm: {{faults: [crash, bad_disk], length: 5s}}, promises: {{never_printed: [LOST]}}}}
        services:
          a: {{image: box, command: sh /write, volumes: [./write:/write, ./data:/data, ./witness:/witness]}}
          b: {{image: box, command: sleep 1000, volumes: [{other}, ./witness:/witness], x-keelson: {{faults: false}}}}
        """)
    report = project.report("run", "compose.yaml", "--seeds", "12", "--until-failure", "--jobs", "1", "--explain", "0",
                            expect=expect)
    assert report["faults"]["machine.crash"]["effective"] > 0
    assert all("LOST a write" in failure["message"] for failure in report["failures"])


def test_mounted_test_commands_run_and_their_container_is_spared(project):
    project.add_image(Layer().text("/ready", """
        test -s /usr/lib/libvoidstar.so || exit 1
        echo '{"antithesis_setup": {"status": "complete"}}' > $ANTITHESIS_OUTPUT_DIR/sdk.jsonl; exec sleep 1000"""))
    project.write("suite/main/singleton_driver_wait", "#!/bin/sh\nsleep 8; echo driver ended\n", 0o755)
    project.write("compose.yaml", """
        services:
          server: {image: box, command: sleep 1000}
          client: {image: box, command: sh /ready, volumes: ["./suite:/opt/antithesis/test/v1:ro"]}
        """)
    traces = [project.sim("run", "compose.yaml", "--seed", str(seed), "--trace", "-").stdout for seed in range(1, 7)]
    assert all("driver ended" in trace for trace in traces)
    assert set(re.findall(r"(\w+):? .*power loss", "".join(traces).replace("s] ", "s]\n"))) == {"server"}


def test_a_toml_file_adds_to_a_compose_file(project):
    project.add_image(Layer().text("/www/index.html", "hello"))
    project.write("deploy/compose.yaml", "services: {web: {image: box, command: httpd -f -h /www}}")
    text = """
        compose = "deploy/compose.yaml"
        setup = [{command = ["test", "-e", "/www"]}]
        client = [{name = "c", get = "http://web/", expect = "%s"}]
        storm = {length = "1s"}
        promises = {start_within = "2s"}
        """
    project.write("test.toml", text % "hello")
    project.sim("run", "test.toml", "--images", "images")
    project.write("test.toml", text % "goodbye")
    project.sim("run", "test.toml", "--images", "images", expect=1)


@pytest.mark.parametrize("line, message", [
    ("network_mode: host", "'network_mode: host' is not supported"),
    ("pid: service:b", "'pid: service:b' is not supported"),
    ("devices: [/dev/kvm]", "'devices' is not supported"),
    ("pre_start: [{command: ls}]", "'pre_start' is not supported"),
    ("post_start: [{user: app}]", "'post_start' needs a 'command'"),
    ("cap_add: [NET_ADMINS]", "'NET_ADMINS', which is no capability"),
    ("sysctls: {net.ipv4.ping_group_range: 1}", "'net.ipv4.ping_group_range' must be like"),
    ("volumes: [./engine.sock:/engine.sock]", "a container cannot reach this computer"),
    ("volumes: [./missing:/etc/passwd]", "'/etc/passwd' is a file in the container"),
    ("volumes: [/etc/passwd/x/y]", "nothing can be mounted at '/etc/passwd/x/y': '/etc/passwd' is a file"),
    ("tmpfs: /etc/passwd/x", "nothing can be mounted at '/etc/passwd/x': '/etc/passwd' is a file"),
    ("volumes: [unknown:/data]", "'unknown', which is not among the volumes"),
    ("enviroment: [A=1]", "did you mean 'environment'?"),
    ("depends_on: [a]", "makes a cycle: a waits for a"),
    ("depends_on: {b: {condition: service_healthy}}", "'b' has no health check"),
    ("healthcheck: {test: ls, interval: 5}", "'interval' must be a time"),
    ("restart: sometimes", "'restart' must be no, always"),
    ("networks: {default: {ipv4_address: 10.0.0.256}}", "must be an address"),
    ("x-keelson: {fault: false}", "did you mean 'faults'?"),
    ("user: ${WHO:?name one}", "the variable WHO needs a value: name one"),
    ("image: again", "the key 'image' appears twice"),
    ("user: *nothing", "has no anchor"),
    ("user: a: b", "this is not valid YAML"),
])
def test_a_refusal_names_the_key_and_its_line(project, line, message):
    project.add_image(Cmd=["true"])
    error = project.refusal(f"services:\n  b: {{image: box}}\n  a:\n    image: box\n    {line}\n")
    assert "compose.yaml:5: " in error and message in error


def test_an_error_in_the_own_section_has_its_line(project):
    project.add_image(Cmd=["true"])
    error = project.refusal("services: {a: {image: box}}\nx-keelson:\n  storm:\n    length: 1s\n    with: [rott]\n")
    assert "compose.yaml:5: 'with'" in error and "'rot'" in error


def test_keys_without_effect_are_accepted(project):
    project.add_image(Cmd=["echo", "runs"])
    assert project.printed("""
        version: "3.8"
        services:
          a: {image: box, ports: ["80:80"], platform: linux/amd64, pull_policy: never,
              labels: {a: b}, logging: {driver: none}, cpu_shares: 512, build: ., x-note: 1}
          tool: {image: absent, profiles: [debug]}
        """) == {"a": ["runs"]}


@pytest.mark.parametrize("keys, seconds", [("", 10), ("stop_grace_period: 3m", 180), ("stop_grace_period: 0s", 0)])
def test_a_container_that_does_not_stop_is_killed_after_its_grace_period(project, keys, seconds):
    project.add_image(Cmd=["sh", "-c", "trap 'rm /run/up' TERM; touch /run/up; while :; do sleep 1; done"])
    project.write("compose.yaml", f"""
        x-keelson: {{storm: {{faults: [stop], length: 1s}}}}
        services: {{a: {{image: box, healthcheck: {{test: test -e /run/up, interval: 1s}}, {keys}}}}}""")
    trace = project.sim("run", "compose.yaml", "--trace", "-").stdout
    stopped, killed = (float(re.search(rf"\[ *([\d.]+)s\].*{text}", trace)[1]) for text in ("s: stop a", "is killed"))
    assert killed - stopped == pytest.approx(seconds, abs=0.01)


def test_the_storm_waits_for_a_server_that_declares_a_port(project):
    project.add_image()
    text = "services: {a: {image: box, command: sh -c 'sleep 20; echo late; exec httpd -f', %s}}"
    assert project.printed(text % "ports: ['8080:80']") == project.printed(text % "expose: [80]") == {"a": ["late"]}
    assert project.printed(text % "ports: ['53:53/udp']") == {}
