"""Ways of being broken, planted in a small project that has no settings for Keelson. None may pass in silence."""

import pytest

COMPOSE = """
    services:
      store:
        image: box
        command: sh /store
        volumes: [./store:/store:ro, /data]
        restart: unless-stopped
        healthcheck: {test: "timeout 1 wget -qO- localhost/cgi-bin/count", interval: 1s}
      web:
        image: box
        command: sh /web
        volumes: [./web:/web:ro, /data]
        ports: ["8080:80"]
        restart: unless-stopped
      client:
        image: box
        command: sh /client
        volumes: [./client:/client:ro, ./suite:/opt/antithesis/test/v1:ro]
    """
# The store counts the requests that it has acknowledged.
STORE = """
    mkdir -p /run/www/cgi-bin
    printf '#!/bin/sh\\necho >>/data/log && sync /data/log && echo && echo added\\n' >/run/www/cgi-bin/add
    printf '#!/bin/sh\\necho; cat /data/log | wc -l\\n' >/run/www/cgi-bin/count
    chmod +x /run/www/cgi-bin/*
    exec httpd -f -h /run/www
    """
WEB = "exec httpd -f -h /etc"
CLIENT = """echo '{"antithesis_setup": {"status": "complete"}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; exec sleep 1d"""
ADD = "#!/bin/sh\nif timeout 1 wget -qO- store/cgi-bin/add | grep added; then echo >>/added; fi; sleep 1"
VERIFY = """#!/bin/sh
touch /added
[ "$(timeout 5 wget -qO- store/cgi-bin/count)" -ge "$(wc -l </added)" ] || { echo lost a write; exit 1; }"""
RESTARTED = "! mkdir /data/lock 2>/dev/null"


def run(project, **changes):
    project.add_image()
    for name, text in ({"store": STORE, "web": WEB, "client": CLIENT} | changes).items():
        project.write(name, text)
    project.write("suite/main/serial_driver_add", ADD, 0o755)
    project.write("suite/main/finally_verify", VERIFY, 0o755)
    project.write("compose.yaml", COMPOSE)
    return project.sim("run", "compose.yaml", "--seeds", "12", "--until-failure", "--jobs", "1", "--explain", "0",
                       expect=None)


def test_the_correct_project_is_not_accused(project):
    done = run(project)
    assert done.returncode == 0 and "Held" in done.stdout and "warning" not in done.stdout.lower(), done.output


def once_in_storm(fault):
    """Returns a server that does this once, four seconds after a start."""
    return f"[ -e /data/done ] && {WEB}; httpd -h /etc; sleep 4; touch /data/done; {fault}"


# The changed scripts, the exit code, and what the report says.
PLANTED = {
    "never starts": ({"web": "sleep 1; echo no settings; exit 1"}, 1, "web does not stay up"),
    "goes into the background": ({"web": "httpd -h /etc"}, 1, "must stay in the foreground"),
    "exits cleanly again and again": ({"web": "timeout 5 httpd -f; exit 0"}, 1, "web does not stay up"),
    "hangs before it listens": ({"web": "exec sleep 1d"}, 0, "web declares a port, but listened on none"),
    "stays down after a kill": ({"web": f"{RESTARTED} && exit 1; {WEB}"}, 1, "web does not stay up"),
    "does not listen again": ({"web": f"{RESTARTED} && exec sleep 1d; {WEB}"}, 1, "no connection on port 80"),
    "loses its listener": ({"web": once_in_storm("killall httpd; exec sleep 1d")}, 1, "no connection on port 80"),
    "panics": ({"web": once_in_storm("echo 'panic: nil map'; exit 2")}, 1, "panic: nil map"),
    "exits with an error": ({"web": once_in_storm("echo giving up; exit 3")}, 1, "3, which no fault explains"),
    "crashes": ({"web": once_in_storm("kill -SEGV $$")}, 1, "SIGSEGV"),
    "hangs in requests": ({"store": STORE.replace("exec", f"{RESTARTED} && sed -i '1a sleep 9' /run/www/*/*; exec")},
                          1, "store is not ready"),
    "loses data": ({"store": STORE.replace("exec", ": >/data/log; exec")}, 1, "lost a write"),
}


@pytest.mark.parametrize("way", PLANTED)
def test_a_broken_project_does_not_pass_in_silence(project, way):
    changes, code, words = PLANTED[way]
    done = run(project, **changes)
    assert done.returncode == code and words in done.stdout, done.output
