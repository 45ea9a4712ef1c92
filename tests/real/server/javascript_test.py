#!/usr/bin/env -S PYTHONPATH=. python3
"""AWS's clients for JavaScript at the one address of a follower: javascript_clients.mjs says what they do."""

import os
import subprocess

from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, signed_cluster
from tests.support.processes import RealTest, main, require_programs, skip

HERE = os.path.dirname(os.path.realpath(__file__))
CLIENTS = os.path.join(HERE, "..", "..", "build", "aws_clients")


class JavaScript(RealTest):
    def test_objects_items_and_messages(self) -> None:
        cluster = signed_cluster(self.children, self.binary)
        follower = cluster.others(cluster.wait_settled())[0]
        done = subprocess.run(
            ["node", os.path.join(HERE, "javascript_clients.mjs")], cwd=CLIENTS, stdin=subprocess.DEVNULL, timeout=120,
            env={"PATH": os.environ["PATH"], "AWS_ENDPOINT_URL": f"http://{follower.addresses['s3']}",
                 "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_REGION": REGION},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (0, "objects, items and messages came back\n"))


if __name__ == "__main__":
    require_programs("node", "setpriv")
    if not os.path.isdir(os.path.join(CLIENTS, "node_modules", "@aws-sdk")):
        skip("AWS's clients for JavaScript are not installed (tools/setup --all)")
    main()
