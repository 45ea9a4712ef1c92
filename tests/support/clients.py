"""The credentials of test clusters, and AWS's clients for them."""

import hashlib
import hmac
import os

from tests.support import ROOT
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import skip

ACCESS_KEY = "AKIAKEELSONTEST"
SECRET_KEY = "a secret/with+odd=characters"
REGION = "eu-central-1"
CREDENTIALS = f'''[[credential]]
access_key = "{ACCESS_KEY}"
secret_key = "{SECRET_KEY}"
'''
# A key is (access key, secret key, session token).
ROOT_KEY = (ACCESS_KEY, SECRET_KEY, None)

# This text is the file for --admin-credentials.
OPERATORS = """
[[operator]]
access_key = "alice"
secret_key = "wonderland"
role = "full"

[[operator]]
access_key = "bob"
secret_key = "builder"
role = "read_only"
"""

# tools/setup installs the JavaScript clients of AWS and MinIO here.
JAVASCRIPT_CLIENTS = os.path.join(ROOT, "build", "aws_clients")


def signed_cluster(children, binary, *arguments, **options):
    """Starts a cluster that knows the credentials above. Each node has one address for clients of all services."""
    file = children.write("credentials.toml", CREDENTIALS)
    options.setdefault("nodes", loopback_nodes(3, shares_address=True))
    cluster = Cluster(children, os.path.abspath(binary),
                      arguments=["--credentials", file, "--region", REGION, *arguments], **options)
    cluster.start()
    return cluster


def boto(service, address, key=ROOT_KEY, region=REGION, verify=None, **config):
    """Returns a boto3 client for host:port or a URL. Without a key it does not sign. `config` is botocore's Config."""
    try:
        import boto3
        import botocore.config
    except ImportError:
        skip("not installed: boto3 (tools/setup --all)")
    if key is None:
        config["signature_version"] = botocore.UNSIGNED
    access_key, secret_key, token = key or ROOT_KEY
    return boto3.client(service, region, endpoint_url=address if "://" in address else f"http://{address}",
                        aws_access_key_id=access_key, aws_secret_access_key=secret_key, aws_session_token=token,
                        verify=verify, config=botocore.config.Config(proxies={}, **config))


def aws_environment(home, key=ROOT_KEY, **variables):
    """The whole environment of a client program. It has none of this user's AWS settings."""
    return {"PATH": os.environ["PATH"], "HOME": os.fspath(home), "LC_ALL": "C.UTF-8", "NO_PROXY": "*",
            "AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1],
            **({"AWS_SESSION_TOKEN": key[2]} if key[2] else {}),
            "AWS_REGION": REGION, "AWS_DEFAULT_REGION": REGION, "AWS_PAGER": "", "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, **variables}


def aws_cli(folder, address, *arguments, key=ROOT_KEY, expect=0, **variables):
    """Runs the AWS CLI in `folder` against host:port."""
    return run("aws", "--endpoint-url", f"http://{address}", "--output", "json", *arguments, expect=expect, cwd=folder,
               env=aws_environment(folder, key, **variables))


def signature_of(path, body, headers, secret, method="POST", service="sqs", access_key=ACCESS_KEY,
                 region=REGION):
    """The Authorization header of a request that has these headers, all of them signed (SigV4)."""
    names = sorted(headers, key=str.lower)
    signed = ";".join(names).lower()
    canonical = "\n".join([method, path, "", *(f"{name.lower()}:{headers[name]}" for name in names), "", signed,
                           hashlib.sha256(body).hexdigest()])
    when = headers["X-Amz-Date"]
    scope = f"{when[:8]}/{region}/{service}/aws4_request"
    key = ("AWS4" + secret).encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    text = "\n".join(["AWS4-HMAC-SHA256", when, scope, hashlib.sha256(canonical.encode()).hexdigest()])
    return (f"AWS4-HMAC-SHA256 Credential={access_key}/{scope}, SignedHeaders={signed}, "
            f"Signature={hmac.digest(key, text.encode(), 'sha256').hex()}")
