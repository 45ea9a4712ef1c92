#!/usr/bin/env -S PYTHONPATH=. python3
"""The manifests of tools/kubernetes, made by the commands of their page, and acted upon as Kubernetes would.

kubectl puts them together. Then this test is the kubelet: it starts each container's command with its variables, files
and names, in a network namespace and a root folder of its own, and replaces the nodes one after the other under load.
Each comes back at another address, which DNS tells late. No request fails but with a 503 that may be sent
again. Then it follows the page to scale the cluster, back it up and restore it.
"""

import base64
import hashlib
import importlib.machinery
import importlib.util
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import threading
import time

from tests.support import ROOT, sanitizers
from tests.support.clients import signature_of
from tests.support.cluster import Cluster
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.name_server import NameServer
from tests.support.namespaces import Fabric, reenter_in_namespace, require_kernel_support
from tests.support.processes import RealTest, find_program, main, require_programs, skip, wait_until
from tests.support.rolling_load import Client, ItemClient, Load, MessageClient, ObjectClient

try:
    import yaml
except ImportError:
    skip("python3-yaml is not installed (tools/setup --all)")

TOOLS = os.path.join(ROOT, "tools")
PATIENCE_S = 60
DNS_LAG_S = 30  # This is what the Corefile of Kubernetes's documentation allows.
SPEEDUP = 7  # That lag and the pauses of a drain are this much shorter here.
LEADER = "127.0.0.1:4566"  # The balancer runs in this test's own namespace.


def load_image_tool():
    loader = importlib.machinery.SourceFileLoader("image", os.path.join(TOOLS, "package", "image"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("image", loader))
    loader.exec_module(module)
    return module


def read_page():
    with open(os.path.join(ROOT, "docs", "node", "kubernetes.md"), encoding="utf-8") as page:
        return page.read()


def render(folder):
    """Types the page's commands, with `kubectl kustomize` for the one that needs a cluster."""
    for name in ("kubernetes", "balancers"):
        shutil.copytree(os.path.join(TOOLS, name), os.path.join(folder, name))
    here = os.path.join(folder, "kubernetes")
    commands = re.findall("^    (.*)$", read_page(), re.MULTILINE)
    commands = commands[:commands.index("kubectl apply -k .")]
    done = run("bash", "-e", stdin="\n".join([*commands, "kubectl kustomize ."]), cwd=here)
    return [each for each in yaml.safe_load_all(done.stdout) if each]


def variables_of(container, labels):
    """As the kubelet makes them: $(NAME) stands for an earlier one."""
    found = {}
    for each in container.get("env", []):
        if "valueFrom" in each:
            path = each["valueFrom"]["fieldRef"]["fieldPath"]
            label = re.fullmatch(r"metadata\.labels\['(.*)'\]", path)
            found[each["name"]] = labels[label[1]] if label else {"metadata.namespace": "default"}[path]
        else:
            found[each["name"]] = re.sub(r"\$\((\w+)\)", lambda name: found[name[1]], each["value"])
    return found


class Kubernetes(RealTest):
    publication = None  # The timer after which DNS has the address of the newest pod.

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.objects = {(each["kind"], each["metadata"]["name"]): each for each in render(cls.children.folder)}
        cls.nodes = cls.objects["StatefulSet", "keelson"]["spec"]
        cls.balancer = cls.objects["Deployment", "keelson-balancer"]["spec"]

    def write_volume(self, volumes, name, volume_of_container):
        """The folder that a secret or a configuration is mounted as."""
        volume = next(each for each in volumes if each["name"] == volume_of_container)
        source = (("Secret", volume["secret"]["secretName"]) if "secret" in volume else
                  ("ConfigMap", volume["configMap"]["name"]))
        folder = os.path.join(self.children.folder, name)
        os.mkdir(folder)
        for file, text in self.objects[source]["data"].items():
            with open(os.path.join(folder, file), "wb") as out:
                out.write(base64.b64decode(text) if source[0] == "Secret" else text.encode())
        return folder

    def test_1_what_the_manifests_name_is_there(self):
        templates = [self.nodes["template"], self.balancer["template"]]
        for (kind, name), each in self.objects.items():
            if kind != "Service":
                continue
            selected = [template for template in templates
                        if each["spec"]["selector"].items() <= template["metadata"]["labels"].items()]
            self.assertEqual(len(selected), 1, name)
            ports = {port["name"] for port in selected[0]["spec"]["containers"][0]["ports"]}
            self.assertLessEqual({port["targetPort"] for port in each["spec"]["ports"]}, ports, name)
        self.assertIn(("Service", self.nodes["serviceName"]), self.objects)
        budget = self.objects["PodDisruptionBudget", "keelson"]["spec"]
        self.assertEqual((budget["maxUnavailable"], budget["selector"]), (1, self.nodes["selector"]))
        drain_ms = int(variables_of(templates[0]["spec"]["containers"][0],
                                    {"apps.kubernetes.io/pod-index": "1"})["KEELSON_DRAIN_TIMEOUT_MS"])
        self.assertGreater(self.nodes["minReadySeconds"], DNS_LAG_S)
        self.assertGreater(templates[0]["spec"]["terminationGracePeriodSeconds"] * 1000, drain_ms)

    def test_1_every_pod_meets_the_level_restricted(self):
        with open(os.path.join(TOOLS, "kubernetes", "restore.yaml"), encoding="utf-8") as file:
            _, restore = yaml.safe_load_all(file)
        for pod in (self.nodes["template"]["spec"], self.balancer["template"]["spec"], restore["spec"]):
            context = pod["securityContext"]
            self.assertEqual((context["runAsNonRoot"], context["seccompProfile"]), (True, {"type": "RuntimeDefault"}))
            self.assertGreater(context["runAsUser"], 0)
            for container in pod["containers"]:
                own = container["securityContext"]
                self.assertEqual((own["allowPrivilegeEscalation"], own["capabilities"]), (False, {"drop": ["ALL"]}))

    def write_names(self):
        """Writes the cluster's DNS names: each pod's address for its peers, and all pods' for the balancer."""
        lines = ["127.0.0.1 localhost"]
        for index, node in enumerate(self.cluster.nodes, 1):
            lines.append(f"{node.addresses['raft'].split(':')[0]} keelson-{index}.{self.nodes['serviceName']}")
        self.name_server.addresses[f"{self.nodes['serviceName']}.default.svc.cluster.local"] = [
            node.addresses["s3"].split(":")[0] for node in self.cluster.nodes[:self.nodes["replicas"]]]
        with open(self.names, "w", encoding="ascii") as file:  # In place, as it is bound elsewhere.
            file.write("\n".join(lines) + "\n")

    def make_root(self):
        """What the image has, without its package. All pods share it."""
        image = load_image_tool()
        root = os.path.join(self.children.folder, "root")
        sources = {"usr/bin/keelson": self.binary, "usr/bin/keelsonctl": self.program("keelsonctl"),
                   **image.libraries(self.binary), **image.libraries(self.program("keelsonctl"))}
        for path, source in sources.items():
            os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
            shutil.copy(source, os.path.join(root, path))
        for path, text in {**image.FILES, "etc/hosts": ""}.items():
            os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
            with open(os.path.join(root, path), "w", encoding="ascii") as file:
                file.write(text)
        for folder in ("data", "tmp", "etc/keelson"):
            os.mkdir(os.path.join(root, folder))
        return root, image.ENVIRONMENT, f"{image.USER}:{image.USER}"

    def in_pod(self, index, container=None):
        """Returns the start of a command line that runs in that pod, as its manifest and the image have it."""
        node = self.cluster.nodes[index - 1]
        pod = self.nodes["template"]["spec"]
        container = container or pod["containers"][0]
        variables = {**self.environment, **variables_of(container, {"apps.kubernetes.io/pod-index": str(index)})}
        for name in variables.keys() & {"KEELSON_DRAIN_GRACE_MS", "KEELSON_DRAIN_TIMEOUT_MS"}:
            variables[name] = int(variables[name]) // SPEEDUP
        data = os.path.join(self.children.folder, f"data-{index}")
        os.makedirs(data, exist_ok=True)
        shutil.chown(data, pod["securityContext"]["runAsUser"], pod["securityContext"]["fsGroup"])
        sources = {"data": data, "secrets": self.secrets}
        mounts = [(sources[each["name"]], each["mountPath"]) for each in container["volumeMounts"]]
        if sanitizers.ARE_ON:
            variables.update(sanitizers.OPTIONS)
            for path in ("/proc", sanitizers.REPORTS):
                os.makedirs(self.root + path, exist_ok=True)
                mounts.append((path, path))
        binds = "".join(f"mount --bind {source} {self.root}{path} && "
                        for source, path in [*mounts, (self.names, "/etc/hosts")])
        return [*node.prefix, find_program("unshare"), "--mount", "sh", "-c", binds + 'exec "$@"', "sh",
                find_program("env"), "-i", *(f"{name}={value}" for name, value in variables.items()),
                find_program("chroot"), f"--userspec={self.user}", self.root]

    def start_pod(self, index):
        arguments = self.nodes["template"]["spec"]["containers"][0]["args"]
        self.cluster.nodes[index - 1].process = self.children.start(
            f"keelson-{index}", [*self.in_pod(index), "/usr/bin/keelson", *arguments])

    def wait_ready(self, index):
        probe = self.nodes["template"]["spec"]["containers"][0]["readinessProbe"]["httpGet"]
        node = self.cluster.nodes[index - 1]

        def is_ready():
            self.assertIsNone(node.process.poll(), f"{node} ended")
            return request(node.addresses["s3"], "GET", probe["path"]).status == 200
        wait_until(f"{node} is ready", is_ready, PATIENCE_S)

    def start_balancer(self):
        container = self.balancer["template"]["spec"]["containers"][0]
        folder = self.write_volume(self.balancer["template"]["spec"]["volumes"], "haproxy", "configuration")
        place = container["volumeMounts"][0]["mountPath"]
        binds = f"mount --bind {folder} {place}"
        self.children.start("haproxy", [
            *NameServer.prefix(self.children), "sh", "-c", binds + ' && exec "$@"', "sh",
            find_program(container["command"][0]), *container["command"][1:]], variables_of(container, {}))

    def sign_with_the_key_of_the_page(self):
        with open(os.path.join(self.secrets, "credentials.toml"), encoding="ascii") as file:
            access_key, secret = re.findall('"(.*)"', file.read())

        def sign(service, address, method, path, body, headers):
            octets = body.encode() if isinstance(body, str) else body
            headers = {"Host": address, "X-Amz-Date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()),
                       "X-Amz-Content-Sha256": hashlib.sha256(octets).hexdigest(), **headers}
            signature = signature_of(path, octets, headers, secret, method, service, access_key, "us-east-1")
            return {**headers, "Authorization": signature}
        Client.sign = sign

    def test_2_nodes_are_replaced_scaled_and_restored(self):
        self.cluster = Cluster(self.children, self.binary, Fabric(self.children, 4).nodes)
        self.name_server = NameServer()
        for node in self.cluster.nodes:
            host = node.addresses["s3"].split(":")[0]
            node.addresses.update({name: f"{host}:4566" for name in ("s3", "dynamodb", "sqs")})
        self.names = os.path.join(self.children.folder, "hosts")
        self.write_names()
        self.root, self.environment, self.user = self.make_root()
        self.secrets = self.write_volume(self.nodes["template"]["spec"]["volumes"], "secrets", "secrets")
        self.sign_with_the_key_of_the_page()
        for index in (1, 2, 3):
            self.start_pod(index)
        self.type_commands(re.search("^    (kubectl exec .* bootstrap)$", read_page(), re.MULTILINE)[1])
        for index in (1, 2, 3):
            self.wait_ready(index)
        self.start_balancer()
        kinds = [ObjectClient, ItemClient, MessageClient]
        for kind in kinds:
            wait_until(f"{kind.listener} is ready", lambda of=kind: of.prepare(LEADER).status in (200, 409), PATIENCE_S)
        self.assertEqual(request(LEADER, "PUT", "/stolen").status, 403)
        load = Load([kind(LEADER) for kind in kinds])
        with load:
            for index in (3, 2, 1):  # As evictions do it, which do not wait for minReadySeconds.
                self.replace(index)
                before = load.counts()
                wait_until("every client writes", lambda counts=before: load.failures() or all(
                    now - then >= 30 for now, then in zip(load.counts(), counts)), PATIENCE_S)
        self.publication.join()
        self.assertEqual(load.failures(), [], load.told())
        print(f"\n  {load.told()}", flush=True)
        self.follow_the_page(load.clients)

    def follow_the_page(self, clients):
        grow, leave, shrink, back_up, verify, restore = re.findall("```sh\n(.*?)```", read_page(), re.DOTALL)
        self.type_commands(grow)
        self.wait_ready(4)
        wait_until("the new pod holds data", lambda: any(
            "n4" in group["voters"] for group in self.growth()["groups"][1:]), PATIENCE_S, 0.5)
        self.type_in_a_shell(leave)
        self.type_commands(shrink)
        self.type_in_a_shell(back_up + verify)
        self.type_commands(restore)
        for client in clients:
            self.assertEqual(client.missing_at(self.cluster.nodes[2]), [])
        wait_until("every group has three voters again", lambda: all(
            len(group["voters"]) == 3 for group in self.growth()["groups"]), PATIENCE_S, 0.5)

    def growth(self):
        return json.loads(run(*self.in_pod(1), "/usr/bin/keelsonctl", "--json", "growth").stdout)

    def type_in_a_shell(self, lines):
        """Runs lines that use kubectl only for commands in the first pod."""
        kubectl = f'kubectl() {{ while [ "$1" != -- ]; do shift; done; shift; {shlex.join(self.in_pod(1))} "$@"; }}\n'
        run("bash", "-ec", kubectl + lines, cwd=self.children.folder, timeout=2 * PATIENCE_S)

    def type_commands(self, lines):
        """Does what kubectl and Kubernetes would do for each line."""
        for line in lines.splitlines():
            _, verb, *words = shlex.split(line)
            if verb == "exec":
                self.run_in_pod(self.in_pod(int(words[0][-1])), words[2:])
            elif verb == "scale":
                self.scale(int(words[-1]))
            elif (verb, words[0]) == ("delete", "pvc"):
                for index in (1, 2, 3) if words[1] == "--selector" else (words[1][-1],):
                    shutil.rmtree(os.path.join(self.children.folder, f"data-{index}"))
            elif verb == "attach":
                with open(os.path.join(TOOLS, "kubernetes", "restore.yaml"), encoding="utf-8") as file:
                    claim, pod = yaml.safe_load_all(file)
                self.assertEqual(claim["spec"], self.nodes["volumeClaimTemplates"][0]["spec"])
                container = pod["spec"]["containers"][0]
                self.run_in_pod(self.in_pod(1, container), [*container["command"], *container["args"], *words[2:]])
            elif verb == "set":
                name, value = words[-1].split("=")
                self.nodes["template"]["spec"]["containers"][0]["env"].append({"name": name, "value": value})
            elif verb == "rollout":
                for index in range(1, self.nodes["replicas"] + 1):
                    self.wait_ready(index)
            else:
                self.assertRegex(line, "restore.yaml|keelson-restore")

    def run_in_pod(self, prefix, words):
        """Honours a last `< FILE`, through a pipe as kubectl does."""
        piped = shlex.join([*prefix, *words])
        if words[-2] == "<":
            piped = f"cat {os.path.join(self.children.folder, words[-1])} | {shlex.join([*prefix, *words[:-2]])}"
        subprocess.run(["bash", "-o", "pipefail", "-c", piped], check=True, timeout=PATIENCE_S)

    def scale(self, replicas):
        before, self.nodes["replicas"] = self.nodes["replicas"], replicas
        if 0 < replicas < before:
            self.assertEqual(len(self.growth()["machines"]), replicas, "the page removes a pod that has not left")
        for node in self.cluster.nodes[replicas:before]:
            node.process.kill()
            node.process.wait()
        self.write_names()
        for index in range(before + 1, replicas + 1):
            self.start_pod(index)

    def replace(self, index):
        node = self.cluster.nodes[index - 1]
        node.process.send_signal(signal.SIGTERM)
        self.assertEqual(node.process.wait(self.nodes["template"]["spec"]["terminationGracePeriodSeconds"]), 0)
        host, port = node.addresses["raft"].split(":")
        other = f"10.77.0.{10 + index}"
        run(*node.prefix, find_program("ip"), "address", "delete", f"{host}/24", "dev", "peers")
        run(*node.prefix, find_program("ip"), "address", "add", f"{other}/24", "dev", "peers")
        self.assertFalse(self.publication and self.publication.is_alive(), f"{node} ended before its peers had names")

        def publish():
            node.addresses["raft"] = f"{other}:{port}"
            self.write_names()
        self.publication = threading.Timer(DNS_LAG_S / SPEEDUP, publish)
        self.publication.start()
        self.start_pod(index)
        self.wait_ready(index)


if __name__ == "__main__":
    require_programs("kubectl", "haproxy", "unshare", "nsenter", "setpriv", "ip", "nft", "openssl")
    if os.getuid() != 0:
        skip("this host runs the tests without root, and the containers run as another user")
    reenter_in_namespace()
    require_kernel_support()
    main()
