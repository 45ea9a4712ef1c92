#!/usr/bin/env -S PYTHONPATH=. python3
"""What buckets can do besides keeping objects, by boto3 at the followers of a cluster: tags, versions, locks,
rules."""

import datetime
import socket
from unittest import mock

from tests.support.clients import ACCESS_KEY, REGION, SECRET_KEY, signed_cluster
from tests.support.processes import RealTest, main, skip, wait_until

try:
    import boto3
    from botocore.config import Config
except ImportError:
    boto3 = None


class S3Buckets(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = signed_cluster(cls.children, cls.binary, "--s3-collect-interval-s", "1")
        followers = cls.cluster.others(cls.cluster.wait_settled())
        cls.s3, cls.elsewhere = (cls.client(node) for node in followers)

    @staticmethod
    def client(node, service="s3"):
        return boto3.client(service, endpoint_url=f"http://{node.addresses['s3']}", region_name=REGION,
                            aws_access_key_id=ACCESS_KEY, aws_secret_access_key=SECRET_KEY,
                            config=Config(retries={"max_attempts": 3}))

    def make(self, bucket, **settings):
        self.s3.create_bucket(Bucket=bucket, CreateBucketConfiguration={"LocationConstraint": REGION, **settings})
        return bucket

    def test_tags(self):
        """boto3 puts the account in front of the host, which is no name that anybody knows."""
        find = socket.getaddrinfo
        with mock.patch("socket.getaddrinfo", lambda host, *others, **more:
                        find(host.removeprefix("000000000000."), *others, **more)):
            self.tags_by_control()

    def tags_by_control(self):
        bucket = self.make("tagged", Tags=[{"Key": "team", "Value": "a b"}])
        control = self.client(self.cluster.wait_settled(), "s3control")
        named = {"AccountId": "000000000000", "ResourceArn": f"arn:aws:s3:::{bucket}"}
        self.assertEqual(control.list_tags_for_resource(**named)["Tags"], [{"Key": "team", "Value": "a b"}])
        control.tag_resource(**named, Tags=[{"Key": "team", "Value": "c"}, {"Key": "deleted", "Value": "true"}])
        control.untag_resource(**named, TagKeys=["deleted"])
        self.assertEqual(self.s3.get_bucket_tagging(Bucket=bucket)["TagSet"], [{"Key": "team", "Value": "c"}])
        with self.assertRaises(control.exceptions.ClientError) as refused:
            control.list_tags_for_resource(AccountId="000000000000", ResourceArn="arn:aws:s3:::nobody")
        self.assertEqual(refused.exception.response["Error"]["Code"], "NoSuchBucket")

    def versioned(self, bucket, status="Enabled"):
        self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
        return bucket

    def refused(self, call, **arguments):
        with self.assertRaises(self.s3.exceptions.ClientError) as refused:
            call(**arguments)
        return refused.exception.response["Error"]["Code"]

    def read(self, s3, **name):
        return s3.get_object(**name)["Body"].read()

    def test_versions(self):
        bucket = self.make("versions")
        name = {"Bucket": bucket, "Key": "a/key+1"}
        self.s3.put_object(**name, Body=b"before")
        self.versioned(bucket)
        self.assertEqual(self.elsewhere.get_bucket_versioning(Bucket=bucket)["Status"], "Enabled")
        first = self.elsewhere.put_object(**name, Body=b"first" * 100_000)["VersionId"]
        second = self.s3.put_object(**name, Body=b"second")["VersionId"]
        marker = self.elsewhere.delete_object(**name)["VersionId"]
        self.assertEqual(self.refused(self.s3.get_object, **name), "NoSuchKey")
        self.assertEqual(self.refused(self.s3.head_object, **name, VersionId=marker), "405")
        for version, body in ((first, b"first" * 100_000), (second, b"second"), ("null", b"before")):
            self.assertEqual(self.read(self.elsewhere, **name, VersionId=version), body)
        pages = self.s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
        listed = [version["VersionId"] for page in pages
                  for version in page.get("Versions", []) + page.get("DeleteMarkers", [])]
        self.assertEqual(listed, [marker, second, first, "null"])
        self.s3.copy_object(**name, CopySource={**name, "VersionId": first})
        self.assertEqual(self.read(self.elsewhere, **name), b"first" * 100_000)
        self.assertEqual(self.refused(self.s3.delete_bucket, Bucket=bucket), "BucketNotEmpty")
        # What every script does that empties a bucket.
        boto3.resource("s3", endpoint_url=self.s3.meta.endpoint_url, region_name=REGION, aws_access_key_id=ACCESS_KEY,
                       aws_secret_access_key=SECRET_KEY).Bucket(bucket).object_versions.delete()
        self.elsewhere.delete_bucket(Bucket=bucket)

    def test_versions_of_uploads_in_parts(self):
        bucket = self.versioned(self.make("parts"))
        name = {"Bucket": bucket, "Key": "k"}
        upload = {**name, "UploadId": self.s3.create_multipart_upload(**name)["UploadId"]}
        etag = self.s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]
        parts = {"Parts": [{"PartNumber": 1, "ETag": etag}]}
        made = self.s3.complete_multipart_upload(**upload, MultipartUpload=parts)["VersionId"]
        again = self.elsewhere.complete_multipart_upload(**upload, MultipartUpload=parts)["VersionId"]
        self.assertEqual(made, again)
        self.s3.put_object(**name, Body=b"new")
        self.assertEqual(self.read(self.elsewhere, **name, VersionId=made), b"part")

    def test_locks(self):
        self.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True,
                              CreateBucketConfiguration={"LocationConstraint": REGION})
        name = {"Bucket": "locked", "Key": "k"}
        until = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
        version = {**name, "VersionId": self.s3.put_object(**name, Body=b"kept", ObjectLockMode="COMPLIANCE",
                                                           ObjectLockRetainUntilDate=until)["VersionId"]}
        self.assertEqual(self.elsewhere.head_object(**version)["ObjectLockRetainUntilDate"], until)
        self.assertEqual(self.refused(self.elsewhere.delete_object, **version, BypassGovernanceRetention=True),
                         "AccessDenied")
        self.assertEqual(self.refused(self.s3.put_object_retention, **version, Retention={
            "Mode": "COMPLIANCE", "RetainUntilDate": until - datetime.timedelta(days=1)}), "AccessDenied")
        self.assertEqual(self.refused(self.s3.put_bucket_versioning, Bucket="locked",
                                      VersioningConfiguration={"Status": "Suspended"}), "InvalidBucketState")
        rule = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
        self.s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=rule)
        self.assertEqual(self.elsewhere.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"], rule)
        governed = {**name, "VersionId": self.elsewhere.put_object(**name, Body=b"new")["VersionId"]}
        self.assertEqual(self.refused(self.s3.delete_object, **governed), "AccessDenied")
        self.s3.delete_object(**governed, BypassGovernanceRetention=True)
        self.assertEqual(self.read(self.s3, **name), b"kept")
        self.s3.put_object_legal_hold(**version, LegalHold={"Status": "ON"})
        self.assertEqual(self.elsewhere.get_object_legal_hold(**version)["LegalHold"]["Status"], "ON")

    def test_lifecycle_rules(self):
        bucket = self.versioned(self.make("expiring"))
        for key in ("old/a", "kept"):
            self.s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        rules = [{"ID": "past", "Status": "Enabled", "Filter": {"Prefix": "old/"},
                  "Expiration": {"Date": datetime.datetime(2020, 1, 1, tzinfo=datetime.timezone.utc)}},
                 {"ID": "later", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 3}}]
        self.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})
        got = self.elsewhere.get_bucket_lifecycle_configuration(Bucket=bucket)
        self.assertEqual(got["Rules"], rules)
        self.assertEqual(got["TransitionDefaultMinimumObjectSize"], "all_storage_classes_128K")
        self.assertIn('rule-id="later"', self.elsewhere.head_object(Bucket=bucket, Key="kept")["Expiration"])
        wait_until("the rule has acted", lambda: "Contents" in (
            listed := self.elsewhere.list_objects_v2(Bucket=bucket)) and listed["KeyCount"] == 1, 60)
        self.assertEqual(self.refused(self.s3.get_object, Bucket=bucket, Key="old/a"), "NoSuchKey")
        self.s3.delete_bucket_lifecycle(Bucket=bucket)
        self.assertEqual(self.refused(self.s3.get_bucket_lifecycle_configuration, Bucket=bucket),
                         "NoSuchLifecycleConfiguration")

    def test_z_settings_while_a_node_is_down(self):
        """Not before all nodes were seen to be of this release; that takes the leader a second here."""
        leader = self.cluster.wait_settled()
        self.cluster.kill(self.cluster.others(leader)[0])
        client = self.client(leader)
        client.create_bucket(Bucket="later", CreateBucketConfiguration={"LocationConstraint": REGION})
        client.put_bucket_versioning(Bucket="later", VersioningConfiguration={"Status": "Enabled"})
        self.assertIn("VersionId", client.put_object(Bucket="later", Key="k", Body=b"x"))


if __name__ == "__main__":
    if boto3 is None:
        skip("boto3 is not installed")
    main()
