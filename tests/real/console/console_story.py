"""Three real nodes, and a browser that shows the console of one that does not lead."""

import json

from tests.real.console.console_reader import Reader
from tests.support.browser import require_browser
from tests.support.clients import ACCESS_KEY, CREDENTIALS, OPERATORS, SECRET_KEY, boto
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import RealTest, skip, wait_until

TOKEN = "a token of sixteen octets and more"
# Objects for previews. Their scripts must never run.
PICTURE = b"""<svg xmlns="http://www.w3.org/2000/svg" width="480" height="240"><script>top.ran = 1</script>
<path d="M0 0h480v240H0z" fill="#bde"/><path d="M240 30v150H150zM130 190h220l-30 30H160z" fill="#066"/></svg>"""
PAGE = b"<h1>Hello</h1><script>top.ran = 1</script>"
PDF = b"""%PDF-1.4
1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj
2 0 obj <</Type/Pages/Kids[3 0 R]/Count 1>> endobj
3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 300 150]/Contents 4 0 R>> endobj
4 0 obj <</Length 17>> stream
50 50 200 50 re f
endstream endobj
trailer <</Root 1 0 R>>
%<script>top.ran = 1</script>
%%EOF"""


class ConsoleTest(RealTest):
    is_patient = False  # Whether the leader dies in every change that can do without it.
    node_count = 3
    records_requests = False
    is_signed = False  # If it is true, clients need the keys of support/clients.py.

    @classmethod
    def setUpClass(cls):
        require_browser()
        super().setUpClass()
        cls.start()

    @classmethod
    def start(cls):
        """Starts the nodes and the browser. conftest.py does that for pytest files."""
        cls.keys = cls.children.write("operators.toml", OPERATORS)
        cls.session_key = cls.children.write("session-key", "0123456789abcdef" * 8 + "\n")
        # The console is at the one address of all services, too.
        nodes = loopback_nodes(cls.node_count, shares_address=True)
        cls.cluster = Cluster(cls.children, cls.binary, nodes, arguments=[
            "--admin-credentials", cls.keys, "--admin-session-key-file", cls.session_key, "--admin-token-file",
            cls.children.write("token", TOKEN), "--groups", "2", "--balance-interval-ms", "0"])
        if cls.is_signed:
            cls.cluster.arguments += ["--credentials", cls.children.write("credentials.toml", CREDENTIALS)]
        cls.cluster.start()
        cls.leader = cls.cluster.wait_settled()
        cls.node = cls.cluster.others(cls.leader)[0]  # Which shows the console.
        cls.address = cls.node.addresses["admin"]
        if cls.node.request("admin", "GET", "/admin").status == 404:
            skip("the server was built without the console (tools/setup --all, then build again)")
        cls.browser = Reader(records_requests=cls.records_requests)
        cls.addClassCleanup(cls.browser.close)

    def admin(self, method, path, body):
        """What somebody else does meanwhile."""
        answer = self.node.request("admin", method, "/admin/api/v1/" + path, body=json.dumps(body), timeout=30,
                                   headers={"Content-Type": "application/json", "Authorization": "Bearer " + TOKEN})
        self.assertIn(answer.status, (200, 201, 204), answer.body)
        return json.loads(answer.body or "{}")

    @classmethod
    def client(cls, service, access_key=ACCESS_KEY, secret_key=SECRET_KEY):
        """AWS's own client: it checks what the console says it has done."""
        return boto(service, cls.address, (access_key, secret_key, None), "us-east-1")

    @classmethod
    def enter(cls, access_key="alice", secret_key="wonderland"):
        cls.browser.log_in(cls.address, access_key, secret_key)
        cls.browser.reads("All is well")

    def create_table(self, name, **more):
        self.admin("POST", "dynamo/tables", {"table_name": name, "partition_key": {"name": "id", "type": "S"}, **more})

    def create_bucket(self, name, *contents, has_locks=False):
        """The contents become the versions of the object a.txt, if the bucket has locks."""
        s3 = self.client("s3")
        s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=has_locks)
        for content in contents:
            s3.put_object(Bucket=name, Key="a.txt", Body=content)

    def export(self, kind, name):
        """Exports the open table in that format, and returns the text of the file."""
        self.browser.save_downloads()
        self.browser.press_on("Export")
        self.browser.choose("[name=format]", kind)
        self.browser.say_yes()
        return self.browser.downloaded(name).decode("utf-8-sig")

    def let_lead(self, node):
        if node.probe_leader().status == 200:
            return
        self.admin("POST", "cluster/groups/g0/transfer", {"target": node.name})
        wait_until(f"{node} leads", lambda: node.probe_leader().status == 200, 20)

    def may_lose_one(self):
        members = self.admin("GET", "cluster/groups/g0", {})["members"]
        return [member["role"] for member in members] == ["voter"] * 3

    def change(self, button="", as_the_leader_dies=False):
        """Presses that button, or says yes to the question that is open."""
        dying = None
        if as_the_leader_dies or (self.is_patient and self.may_lose_one()):
            dying = self.cluster.wait_settled()
            if dying is self.node:
                dying = self.cluster.others(self.node)[0]
                self.let_lead(dying)
            self.cluster.kill(dying)
        if button:
            self.browser.press_on(button)
        else:
            self.browser.say_yes()
        if dying:
            self.cluster.start_node(dying)

    def sqs(self, action, **members):
        return self.node.request("sqs", "POST", "/", body=json.dumps(members),
                                 headers={"X-Amz-Target": "AmazonSQS." + action})
