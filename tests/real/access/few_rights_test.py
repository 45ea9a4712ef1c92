#!/usr/bin/env -S PYTHONPATH=. python3
"""Real programs do their daily work over HTTPS, each as a user who has only the rights for that.

Terraform, mc and Kopia do not run here: boto3 sends calls like theirs.

usage: few_rights_test.py KEELSON-PROGRAM
"""

import datetime
import os
from pathlib import Path

from tests.real.access.access_story import ClientError, outcome, policy, rights
from tests.real.access.https_cluster import HttpsTest
from tests.real.s3.s3_client import LARGE, ODD, tree
from tests.support.clients import JAVASCRIPT_CLIENTS, REGION, aws_environment
from tests.support.commands import run
from tests.support.processes import main, require_programs, skip

HERE = os.path.dirname(os.path.realpath(__file__))
FILES = "ListBucket GetObject PutObject DeleteObject"


class FewRights(HttpsTest):
    flags = ("--encrypted-at-rest",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address = cls.cluster.nodes[1].addresses["s3"]
        cls.folder = Path(cls.children.folder)
        for name, size in (("small", 100), (ODD, 10_000), ("large", LARGE)):
            path = cls.folder / "tree" / name
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(os.urandom(size))

    def worker(self, name, actions, **settings):
        """Makes a bucket, and a user who may do this in it. Returns the user's key."""
        self.make_bucket(name, **settings)
        return self.user(name, rights("Allow", actions, name))

    def command(self, key, *words, **variables):
        """Returns a function that runs the command with more arguments, and returns its output."""
        environment = aws_environment(self.folder, key, **variables)

        def run_program(*arguments, is_denied=False, folder=self.folder):
            done = run(*words, *arguments, env=environment, cwd=folder, expect=None)
            self.assertEqual((done.returncode != 0, "is not authorized to perform" in done.output),
                             (is_denied, is_denied), done.output)
            return done.output
        return run_program

    def assert_restored(self, folder):
        self.assertEqual(tree(self.folder / folder), tree(self.folder / "tree"))

    def keys(self, bucket):
        return [each["Key"] for each in self.root.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def test_restic_prunes_in_a_locked_bucket(self):
        key = self.worker("restic", FILES, ObjectLockEnabledForBucket=True)
        self.root.put_object_lock_configuration(Bucket="restic", ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        restic = self.command(key, "restic", "--no-cache", "--cacert", self.authorities, RESTIC_PASSWORD="a secret",
                              RESTIC_REPOSITORY=f"s3:https://{self.address}/restic")
        restic("init")
        restic("backup", "tree", "tls.pem")
        restic("backup", "tree")
        restic("forget", "--group-by", "host", "--keep-last", "1", "--prune")
        restic("restore", "latest", "--target", "restic")
        self.assert_restored("restic/tree")
        snapshots = self.root.list_object_versions(Bucket="restic", Prefix="snapshots/")
        self.assertEqual((len(snapshots["Versions"]), len(snapshots["DeleteMarkers"])), (2, 1))

    def test_rclone(self):
        key = self.worker("rclone", FILES + " PutObjectAcl")  # rclone sends x-amz-acl with each upload.
        rclone = self.command(key, "rclone", "--ca-cert", self.authorities, "--retries", "1", "--s3-provider", "Other",
                              "--s3-endpoint", f"https://{self.address}", "--s3-region", REGION,
                              "--s3-no-check-bucket", "--s3-upload-cutoff", "5M",
                              RCLONE_S3_ACCESS_KEY_ID=key[0], RCLONE_S3_SECRET_ACCESS_KEY=key[1])
        rclone("sync", "tree", ":s3:rclone/new")
        rclone("move", ":s3:rclone/new", ":s3:rclone/old")
        rclone("sync", ":s3:rclone/old", "rclone")
        self.assert_restored("rclone")
        rclone("delete", ":s3:rclone/old")
        self.assertEqual(self.keys("rclone"), [])
        rclone("ls", ":s3:foreign", is_denied=True)

    def test_s3cmd(self):
        s3cmd = self.command(self.worker("s3cmd", FILES), "s3cmd", "--ssl", "--ca-certs", self.authorities,
                             "--host", self.address, "--host-bucket", self.address, "--region", REGION,
                             "--multipart-chunk-size-mb", "5", "--config", self.children.write("s3cfg", "[default]\n"))
        s3cmd("sync", "tree/", "s3://s3cmd/")
        s3cmd("sync", "s3://s3cmd/", "s3cmd/")
        self.assert_restored("s3cmd")
        s3cmd("del", "--recursive", "--force", "s3://s3cmd/")
        self.assertEqual(self.keys("s3cmd"), [])
        s3cmd("rb", "s3://s3cmd", is_denied=True)

    def test_aws_cli_in_a_bucket_that_demands_encryption(self):
        aws = self.command(self.worker("cli", FILES), "aws", "--endpoint-url", f"https://{self.address}",
                           "--ca-bundle", self.authorities, "s3")
        unencrypted = {"StringNotEquals": {"s3:x-amz-server-side-encryption": "AES256"}}
        self.root.put_bucket_policy(Bucket="cli", Policy=policy(
            rights("Deny", "PutObject", "cli", Principal="*", Condition=unencrypted)))
        aws("sync", "tree", "s3://cli", is_denied=True)
        self.assertEqual(self.keys("cli"), [])
        aws("sync", "--sse", "AES256", "tree", "s3://cli")
        aws("mv", "--recursive", "s3://cli", "cli")
        self.assert_restored("cli")
        self.assertEqual(self.keys("cli"), [])

    def test_boto3_in_a_session(self):
        begun = self.client(self.worker("boto", FILES), "sts").get_session_token()["Credentials"]
        s3 = self.client((begun["AccessKeyId"], begun["SecretAccessKey"], begun["SessionToken"]), node=1)
        large = self.folder / "tree" / "large"
        s3.upload_file(str(large), "boto", "a")
        s3.copy_object(Bucket="boto", Key="b", CopySource="boto/a")
        self.assertTrue(s3.get_object(Bucket="boto", Key="b")["Body"].read() == large.read_bytes())
        self.make_bucket("foreign")
        self.root.put_object(Bucket="foreign", Key="secret", Body=b"secret")
        self.assertEqual(outcome(s3.copy_object, Bucket="boto", Key="c", CopySource="foreign/secret"), "AccessDenied")
        s3.delete_objects(Bucket="boto", Delete={"Objects": [{"Key": "a"}]})
        self.assertEqual(self.keys("boto"), ["b"])

    def test_javascript_clients_of_minio_and_aws(self):
        # MinIO's client asks for the region, and looks for an upload that it can resume.
        key = self.worker("javascript", FILES + " GetObjectVersion GetBucketLocation ListBucketMultipartUploads")
        self.root.put_bucket_versioning(Bucket="javascript", VersioningConfiguration={"Status": "Enabled"})
        node = self.command(key, "node", NODE_EXTRA_CA_CERTS=self.authorities,
                            AWS_ENDPOINT_URL=f"https://{self.address}")
        self.assertIn("both clients did their work",
                      node(os.path.join(HERE, "few_rights_clients.mjs"), folder=JAVASCRIPT_CLIENTS))

    def test_calls_of_terraform(self):
        """Terraform waits until a setting reads back as it was put, and for its 404 after deleting it."""
        key = self.user("terraform", rights("Allow", "CreateBucket DeleteBucket* Get* Put*", "terraform"))
        self.assertEqual(self.client(key, "sts").get_caller_identity()["Account"], "000000000000")
        s3, elsewhere, bucket = self.client(key), self.client(key, node=2), {"Bucket": "terraform"}
        s3.create_bucket(**bucket, CreateBucketConfiguration={"LocationConstraint": REGION})
        for setting, member, value, unset in (
                ("bucket_encryption", "ServerSideEncryptionConfiguration",
                 {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"},
                             "BucketKeyEnabled": True}]}, "ServerSideEncryptionConfigurationNotFoundError"),
                ("bucket_ownership_controls", "OwnershipControls",
                 {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}, "OwnershipControlsNotFoundError"),
                ("public_access_block", "PublicAccessBlockConfiguration",
                 {"BlockPublicAcls": True, "BlockPublicPolicy": False}, "NoSuchPublicAccessBlockConfiguration"),
                ("bucket_policy", "Policy", policy(rights("Deny", "DeleteObject", "terraform", Principal="*")),
                 "NoSuchBucketPolicy")):
            getattr(s3, "put_" + setting)(**bucket, **{member: value})
            self.assertEqual(getattr(elsewhere, "get_" + setting)(**bucket)[member], value)
            getattr(s3, "delete_" + setting)(**bucket)
            self.assertEqual(outcome(getattr(elsewhere, "get_" + setting), **bucket), unset)
        rules = [{"ID": "logs", "Status": "Enabled", "Filter": {}, "Expiration": {"ExpiredObjectDeleteMarker": False},
                  "Transitions": [{"Days": 30, "StorageClass": "GLACIER"}]}]
        s3.put_bucket_lifecycle_configuration(**bucket, LifecycleConfiguration={"Rules": rules})
        self.assertEqual(elsewhere.get_bucket_lifecycle_configuration(**bucket)["Rules"], rules)
        s3.put_bucket_logging(**bucket, BucketLoggingStatus={})
        self.assertEqual(outcome(s3.put_bucket_website, **bucket, WebsiteConfiguration={}), "NotImplemented")
        state = s3.put_object(**bucket, Key="state", Body=b"{}", ServerSideEncryption="AES256")
        self.assertEqual(state["ServerSideEncryption"], "AES256")

        def without_account_in_host(request, **_):
            request.url = request.url.replace("//000000000000.", "//")
        control = self.client(key, "s3control")
        control.meta.events.register("before-sign", without_account_in_host)
        with self.assertRaisesRegex(ClientError, "is not authorized to perform: s3:ListTagsForResource"):
            control.list_tags_for_resource(AccountId="000000000000", ResourceArn="arn:aws:s3:::terraform")

    def test_calls_of_mc_anonymous_set_download(self):
        s3, stranger = self.client(self.worker("media", "PutObject *BucketPolicy")), self.client("everyone", node=2)
        for key in ("open/a", "closed"):
            s3.put_object(Bucket="media", Key=key, Body=b"x")
        everyone = {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Sid": "", "Resource": ["arn:aws:s3:::media"]}
        s3.put_bucket_policy(Bucket="media", Policy=policy(
            {**everyone, "Action": ["s3:GetBucketLocation"]},
            {**everyone, "Action": ["s3:ListBucket"], "Condition": {"StringEquals": {"s3:prefix": ["open"]}}},
            {**everyone, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::media/open*"]}))
        for key, prefix, wanted in (("open/a", "open", 200), ("closed", "", "AccessDenied")):
            self.assertEqual(outcome(stranger.get_object, Bucket="media", Key=key), wanted)
            self.assertEqual(outcome(stranger.list_objects_v2, Bucket="media", Prefix=prefix), wanted)
        s3.delete_bucket_policy(Bucket="media")
        self.assertEqual(outcome(stranger.get_object, Bucket="media", Key="open/a"), "AccessDenied")

    def test_calls_of_kopia(self):
        """Kopia locks each blob, extends the locks, and reads the repository as it was before a deletion."""
        s3 = self.client(self.worker("kopia", FILES + " PutObjectRetention GetObjectRetention GetBucketVersioning"
                                     " ListBucketVersions *ObjectVersion", ObjectLockEnabledForBucket=True))
        blob, day = {"Bucket": "kopia", "Key": "p0123"}, datetime.timedelta(days=1)
        until = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0) + day
        s3.put_object(**blob, Body=b"pack", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
        s3.put_object_retention(**blob, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until + day})
        s3.delete_object(**blob)
        self.assertEqual(s3.get_bucket_versioning(Bucket="kopia")["Status"], "Enabled")
        blob["VersionId"] = s3.list_object_versions(Bucket="kopia", Prefix="p")["Versions"][0]["VersionId"]
        for bypass in (False, True):
            self.assertEqual(outcome(s3.delete_object, **blob, BypassGovernanceRetention=bypass), "AccessDenied")
        found = s3.get_object(**blob, Range="bytes=1-2")
        self.assertEqual((found["Body"].read(), found["ObjectLockRetainUntilDate"]), (b"ac", until + day))


if __name__ == "__main__":
    require_programs("aws", "node", "rclone", "restic", "s3cmd")
    if not os.path.isdir(os.path.join(JAVASCRIPT_CLIENTS, "node_modules", "minio")):
        skip("MinIO's client for JavaScript is not installed (tools/setup --all)")
    main(failfast=False)
