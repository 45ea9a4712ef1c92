#!/usr/bin/env python3
"""Who may do what, as boto3 finds it at three nodes: callers x policies of a bucket.

Each policy is put at one node, and binds the request that follows at another.

usage: access_test.py KEELSON-PROGRAM
"""

import time

from access_story import AccessStory, outcome, policy
from processes import main
from s3_client import REGION

BUCKET = "shared"


def statement(effect, action, resource="/*", **more):
    return {"Effect": effect, "Principal": "*", "Action": action,
            "Resource": f"arn:aws:s3:::{BUCKET}{resource}", **more}


# What a caller may do under each policy: get, put, list, delete.
EVERYTHING, NOTHING = "get put list delete", ""
POLICIES = {
    "none": ([], {"root": EVERYTHING, "everyone": NOTHING}),
    "public to read": ([statement("Allow", "s3:GetObject")], {"root": EVERYTHING, "everyone": "get"}),
    "public to list": ([statement("Allow", "s3:ListBucket", "")], {"root": EVERYTHING, "everyone": "list"}),
    "open to all": ([statement("Allow", "s3:*"), statement("Allow", "s3:*", "")],
                    {"root": EVERYTHING, "everyone": EVERYTHING}),
    "from elsewhere": ([statement("Allow", "s3:*", Condition={"IpAddress": {"aws:SourceIp": "203.0.113.0/24"}})],
                       {"root": EVERYTHING, "everyone": NOTHING}),
    "from here": ([statement("Allow", "s3:*", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}})],
                  {"root": EVERYTHING, "everyone": "get put delete"}),
    "read only": ([statement("Allow", "s3:GetObject"), statement("Deny", ["s3:PutObject", "s3:DeleteObject"])],
                  {"root": "get list", "everyone": "get"}),
    "no plain text": ([statement("Deny", "s3:*", Condition={"Bool": {"aws:SecureTransport": "false"}})],
                      {"root": "list", "everyone": NOTHING}),
}


class Access(AccessStory):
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
        for name, (statements, rights) in POLICIES.items():
            self.put_policy(statements)
            for caller, allowed in rights.items():
                with self.subTest(policy=name, caller=caller):
                    self.assertEqual(self.may(caller), allowed)
        self.put_policy([])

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
        role = {"RoleArn": "arn:aws:iam::000000000000:role/any", "RoleSessionName": "test"}

        def session(caller, **more):
            begun = self.client(caller, "sts").assume_role(**role, **more)
            self.assertTrue(begun["AssumedRoleUser"]["Arn"])
            return tuple(begun["Credentials"][part] for part in ("AccessKeyId", "SecretAccessKey", "SessionToken"))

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


if __name__ == "__main__":
    main()
