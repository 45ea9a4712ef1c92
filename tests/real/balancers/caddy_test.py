#!/usr/bin/env -S PYTHONPATH=. python3
"""tools/balancers/Caddyfile keeps S3 clients at the leader."""

import os

from tests.real.balancers import balancer_story
from tests.support import ROOT
from tests.support.commands import run
from tests.support.processes import main, require_programs

CONFIGURATION = os.path.join(ROOT, "tools", "balancers", "Caddyfile")


class CaddyTest(balancer_story.BalancerStory):
    balancer_name = "Caddy"

    def start_balancer(self, listen, environment):
        host, port = listen.split(":")
        own = {"HOME": self.children.folder, "XDG_CONFIG_HOME": self.children.folder,
               "XDG_DATA_HOME": self.children.folder, "KEELSON_BIND": host, "KEELSON_LISTEN_PORT": port}
        self.children.start("caddy", ["caddy", "run", "--adapter", "caddyfile", "--config",
                                      os.path.abspath(CONFIGURATION)], {**environment, **own})

    def test_4_probes_that_say_no_leave_no_lines_in_the_log(self):
        # Followers have said no ten times a second all along.
        self.assertNotIn("/healthz/leader", self.children.log_of("caddy"))

    def test_5_a_site_with_a_host_is_refused(self):
        own = {"HOME": self.children.folder, "KEELSON_LISTEN": "http://s3.example.com:9191"}
        refused = run("caddy", "adapt", "--adapter", "caddyfile", "--config", CONFIGURATION, env=own, expect=1)
        self.assertIn("use-KEELSON_BIND-and-KEELSON_LISTEN_PORT", refused.output)


if __name__ == "__main__":
    require_programs("caddy", "setpriv")
    main()
