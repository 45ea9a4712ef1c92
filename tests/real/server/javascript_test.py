#!/usr/bin/env -S PYTHONPATH=. python3
"""AWS's clients for JavaScript at the one address of a follower: javascript_clients.mjs says what they do."""

import os

from tests.support.clients import JAVASCRIPT_CLIENTS, aws_environment, signed_cluster
from tests.support.commands import run
from tests.support.processes import RealTest, main, require_programs, skip

HERE = os.path.dirname(os.path.realpath(__file__))


class JavaScript(RealTest):
    def test_objects_items_and_messages(self) -> None:
        cluster = signed_cluster(self.children, self.binary)
        follower = cluster.others(cluster.wait_settled())[0]
        environment = aws_environment(self.children.folder, AWS_ENDPOINT_URL=f"http://{follower.addresses['s3']}")
        done = run("node", os.path.join(HERE, "javascript_clients.mjs"), cwd=JAVASCRIPT_CLIENTS, env=environment)
        self.assertEqual(done.output, "objects, items and messages came back\n")


if __name__ == "__main__":
    require_programs("node", "setpriv")
    if not os.path.isdir(os.path.join(JAVASCRIPT_CLIENTS, "node_modules", "@aws-sdk")):
        skip("AWS's clients for JavaScript are not installed (tools/setup --all)")
    main()
