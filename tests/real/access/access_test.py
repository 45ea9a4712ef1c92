#!/usr/bin/env -S PYTHONPATH=. python3
"""Who may do what, as boto3 finds it at three nodes: callers x policies of a bucket.

Each policy is put at one node, and binds the request that follows at another.

usage: access_test.py KEELSON-PROGRAM
"""

import signal
import time

from tests.real.access.access_story import INSECURE, AccessStory, outcome, policy, rights
from tests.support.clients import CREDENTIALS, REGION, SECRET_KEY
from tests.support.processes import main, wait_until

BUCKET = "shared"


def statement(effect, action, resource="/*", **more):
    return {"Effect": effect, "Principal": "*", "Action": action,
            "Resource": f"arn:aws:s3:::{BUCKET}{resource}", **more}


EVERYTHING, NOTHING = "get put list delete", ""
OBJECTS = "get put delete"
READER = {"AWS": "arn:aws:iam::000000000000:user/reader"}
# The reader's own policy allows get and list, and denies delete. The other user has no rights to the bucket. The
# policy of both sessions allows get and put.
CALLERS = ("root", "root's session", "reader", "reader's session", "other user", "everyone")
UNCHANGED = (EVERYTHING, "get put", "get list", "get", NOTHING, NOTHING)
# The bucket's policy, and what each caller may do under it.
POLICIES = {
    "none": ([], UNCHANGED),
    "public to read": ([statement("Allow", "s3:GetObject")], (EVERYTHING, "get put", "get list", "get", "get", "get")),
    "public to list": ([statement("Allow", "s3:ListBucket", "")],
                       (EVERYTHING, "get put", "get list", "get", "list", "list")),
    "open to all": ([statement("Allow", "s3:*"), statement("Allow", "s3:*", "")],
                    (EVERYTHING, "get put", "get put list", "get put", EVERYTHING, EVERYTHING)),
    "open to the account": ([statement("Allow", "s3:*", Principal={"AWS": "000000000000"})], UNCHANGED),
    "open to another account": ([statement("Allow", "s3:*", Principal={"AWS": "111111111111"})], UNCHANGED),
    "open to the reader": ([statement("Allow", "s3:*", Principal=READER)],
                           (EVERYTHING, "get put", "get put list", "get put", NOTHING, NOTHING)),
    "closed to the reader": ([statement("Deny", "s3:*", Principal=READER)],
                             (EVERYTHING, "get put", "list", NOTHING, NOTHING, NOTHING)),
    "closed to all others": ([rights("Deny", "*", BUCKET, NotPrincipal=READER)],
                             (NOTHING, NOTHING, "get list", "get", NOTHING, NOTHING)),
    "from elsewhere": ([statement("Allow", "s3:*", Condition={"IpAddress": {"aws:SourceIp": "203.0.113.0/24"}})],
                       UNCHANGED),
    "from here": ([statement("Allow", "s3:*", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}})],
                  (EVERYTHING, "get put", "get put list", "get put", OBJECTS, OBJECTS)),
    "read only": ([statement("Allow", "s3:GetObject"), statement("Deny", ["s3:PutObject", "s3:DeleteObject"])],
                  ("get list", "get", "get list", "get", "get", "get")),
    "no plain text": ([statement("Deny", "s3:*", Condition=INSECURE)],
                      ("list", NOTHING, "list", NOTHING, NOTHING, NOTHING)),
}


class Access(AccessStory):
    flags = ("--trusted-proxy", "127.0.0.0/8")

    def session(self, caller, **more):
        begun = self.client(caller, "sts").assume_role(RoleArn="arn:aws:iam::000000000000:role/any",
                                                       RoleSessionName="test", **more)
        self.assertTrue(begun["AssumedRoleUser"]["Arn"])
        return tuple(begun["Credentials"][part] for part in ("AccessKeyId", "SecretAccessKey", "SessionToken"))

    def put_policy(self, statements):
        if statements:
            self.client().put_bucket_policy(Bucket=BUCKET, Policy=policy(*statements))
        else:
            self.client().delete_bucket_policy(Bucket=BUCKET)

    def may(self, caller):
        """What the caller is let do, each at another node."""
        calls = {
            "get": lambda: self.client(caller).get_object(Bucket=BUCKET, Key="k"),
            "put": lambda: self.client(caller).put_object(Bucket=BUCKET, Key="new", Body=b"x" * 10_000),
            "list": lambda: self.client(caller).list_objects_v2(Bucket=BUCKET),
            "delete": lambda: self.client(caller).delete_object(Bucket=BUCKET, Key="new"),
        }
        allowed = []
        for name, call in calls.items():
            result = outcome(call)
            self.assertIn(result, (200, 204, "AccessDenied"), f"{caller} {name}")
            if result != "AccessDenied":
                allowed.append(name)
        return " ".join(allowed)

    def test_1_callers_and_policies(self):
        root = self.client()
        root.create_bucket(Bucket=BUCKET, CreateBucketConfiguration={"LocationConstraint": REGION})
        root.put_object(Bucket=BUCKET, Key="k", Body=b"content")
        reader = self.user("reader", rights("Allow", "GetObject ListBucket", BUCKET), rights("Deny", "Delete*", BUCKET))
        limit = policy(rights("Allow", "GetObject PutObject", BUCKET))
        keys = ("root", self.session("root", Policy=limit), reader, self.session(reader, Policy=limit),
                self.user("other", rights("Allow", "*", "elsewhere")), "everyone")
        for name, (statements, row) in POLICIES.items():
            self.put_policy(statements)
            for caller, key, allowed in zip(CALLERS, keys, row, strict=True):
                with self.subTest(policy=name, caller=caller):
                    self.assertEqual(self.may(key), allowed)
        self.put_policy([])
        for name in ("reader", "other"):
            self.ctl("remove", name)

    def test_2_a_policy_comes_back_as_it_was_put(self):
        text = policy(statement("Allow", "s3:GetObject")).replace(" ", "\n ")
        self.client().put_bucket_policy(Bucket=BUCKET, Policy=text)
        self.assertEqual(self.client().get_bucket_policy(Bucket=BUCKET)["Policy"], text)
        self.assertIs(self.client().get_bucket_policy_status(Bucket=BUCKET)["PolicyStatus"]["IsPublic"], True)
        self.put_policy([])
        self.assertEqual(outcome(self.client().get_bucket_policy, Bucket=BUCKET), "NoSuchBucketPolicy")
        self.assertEqual(outcome(self.client().put_bucket_policy, Bucket=BUCKET, Policy="{}"), "MalformedPolicy")

    def test_3_the_public_access_block(self):
        block = {"BlockPublicAcls": False, "IgnorePublicAcls": False, "BlockPublicPolicy": False,
                 "RestrictPublicBuckets": True}
        self.put_policy([statement("Allow", "s3:GetObject")])
        self.client().put_public_access_block(Bucket=BUCKET, PublicAccessBlockConfiguration=block)
        self.assertEqual(self.client().get_public_access_block(Bucket=BUCKET)["PublicAccessBlockConfiguration"], block)
        self.assertEqual(self.may("everyone"), NOTHING)
        self.client().delete_public_access_block(Bucket=BUCKET)
        self.assertEqual(self.may("everyone"), "get")
        self.put_policy([])

    def test_4_public_objects(self):
        """As Mastodon has them: each upload says public-read, and media are hidden later."""
        self.client().put_object(Bucket=BUCKET, Key="k", Body=b"content", ACL="public-read")
        self.assertEqual(self.may("everyone"), "get")
        self.put_policy([statement("Deny", "s3:GetObject")])
        self.assertEqual(self.may("everyone"), NOTHING, "a public ACL does not undo a Deny")
        self.put_policy([])
        self.client().put_object_acl(Bucket=BUCKET, Key="k", ACL="private")
        self.assertEqual(self.may("everyone"), NOTHING)

    def test_5_users(self):
        home = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}
        bob = self.user("bob", home)
        self.assertEqual(self.may(bob), "get")
        self.put_policy([statement("Allow", "s3:PutObject", Principal={"AWS": "arn:aws:iam::000000000000:user/bob"})])
        self.assertEqual(self.may(bob), "get put")
        self.put_policy([statement("Deny", "s3:GetObject", Principal={"AWS": "arn:aws:iam::000000000000:user/bob"})])
        self.assertEqual(self.may(bob), NOTHING)
        self.assertEqual(self.may("root"), EVERYTHING)
        self.put_policy([])
        refused = outcome(self.client(bob).get_bucket_tagging, Bucket=BUCKET)
        self.assertEqual(refused, "AccessDenied")

        self.ctl("disable", "bob")
        time.sleep(1)
        for _ in self.cluster.nodes:
            self.assertEqual(outcome(self.client(bob).get_object, Bucket=BUCKET, Key="k"), "InvalidAccessKeyId")
        self.ctl("remove", "bob")
        self.assertEqual(self.ctl("list"), {"users": []})

    def test_6_sessions(self):
        read = policy({"Effect": "Allow", "Action": ["s3:GetObject", "kms:Decrypt"], "Resource": "*"})
        session = self.session
        self.assertEqual(self.client(service="sts").get_caller_identity()["Account"], "000000000000")
        self.assertEqual(self.may(session("root")), EVERYTHING)
        reader = session("root", Policy=read)
        self.assertEqual(self.may(reader), "get")
        self.assertEqual(self.may(session(reader)), "get")
        eve = self.user("eve", {"Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"})
        self.assertEqual(self.may(session(eve)), "put")
        self.assertEqual(self.may(session(eve, Policy=read)), NOTHING)
        url = self.client(reader).generate_presigned_url("get_object", Params={"Bucket": BUCKET, "Key": "k"})
        node = self.next_node()
        answer = node.request("s3", "GET", url[url.index("/", len("http://")):], headers={"Host": url.split("/")[2]})
        self.assertEqual((answer.status, answer.body), (200, b"content"))
        wrong = (reader[0], reader[1], "another token")
        self.assertEqual(outcome(self.client(wrong).get_object, Bucket=BUCKET, Key="k"), "InvalidToken")

    def test_7_each_call_needs_its_own_right_and_no_other(self):
        self.client().put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        s3 = self.client(self.user("writer", rights("Allow", "GetObject PutObject", BUCKET), {
            "Effect": "Allow", "Action": "s3:DeleteObject", "Resource": f"arn:aws:s3:::{BUCKET}/${{aws:username}}/*"}))
        name = {"Bucket": BUCKET, "Key": "k"}
        version = s3.put_object(**name, Body=b"content")["VersionId"]
        self.assertEqual(outcome(s3.get_object, **name), 200)
        self.assertEqual(outcome(s3.get_object, **name, VersionId=version), "AccessDenied")
        self.assertEqual(outcome(s3.put_bucket_policy, Bucket=BUCKET, Policy=policy(statement("Allow", "s3:*"))),
                         "AccessDenied")
        done = s3.delete_objects(Bucket=BUCKET, Delete={"Objects": [{"Key": "k"}, {"Key": "writer/a/b"}]})
        self.assertEqual([each["Key"] for each in done["Errors"]], ["k"])
        listed = self.client().list_object_versions(Bucket=BUCKET, Prefix="writer")
        self.assertEqual([each["Key"] for each in listed["DeleteMarkers"] + listed.get("Versions", [])], ["writer/a/b"],
                         "folders are not listed among the versions")

    def test_8_tls_that_ends_at_a_trusted_proxy(self):
        self.put_policy([statement("Allow", "s3:GetObject"), statement("Deny", "s3:*", Condition=INSECURE)])
        for scheme, status in (("https", 200), ("http", 403)):
            answer = self.next_node().request("s3", "GET", f"/{BUCKET}/k", headers={"X-Forwarded-Proto": scheme})
            self.assertEqual(answer.status, status)
        self.put_policy([])

    def test_9_users_outlast_a_new_root_secret(self):
        user = self.user("lasting", rights("Allow", "GetObject", BUCKET))
        self.children.write("credentials.toml", CREDENTIALS.replace(SECRET_KEY, "another secret"))
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGHUP)
        wait_until("the old secret is refused", lambda: all(
            outcome(self.client().list_buckets) == "SignatureDoesNotMatch" for _ in self.cluster.nodes), 20)
        self.assertEqual(self.may(user), "get")


if __name__ == "__main__":
    main()
