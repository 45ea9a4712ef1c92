// The JavaScript clients of MinIO and AWS, as a user who may work in one versioned bucket.
// few_rights_test.py runs this in a folder that has them, and sets the environment.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';

const load = createRequire(process.cwd() + '/');
const Bucket = 'javascript';

async function minio() {
  const { hostname, port } = new URL(process.env.AWS_ENDPOINT_URL);
  const client = new (load('minio').Client)({
    endPoint: hostname, port: Number(port), partSize: 5 << 20,
    accessKey: process.env.AWS_ACCESS_KEY_ID, secretKey: process.env.AWS_SECRET_ACCESS_KEY });
  const large = Buffer.alloc(6 << 20, 'abc');
  const { versionId } = await client.putObject(Bucket, 'minio/a', large);
  await client.putObject(Bucket, 'minio/a', 'new');
  assert.equal(await (await fetch(await client.presignedGetObject(Bucket, 'minio/a'))).text(), 'new');
  assert.deepEqual((await client.listObjectsV2(Bucket, 'minio/').toArray()).map((each) => each.name), ['minio/a']);
  await client.removeObjects(Bucket, ['minio/a']);
  await assert.rejects(client.statObject(Bucket, 'minio/a'), { code: 'NotFound' });
  assert.ok(large.equals(await buffer(await client.getObject(Bucket, 'minio/a', { versionId }))));
  await assert.rejects(client.removeObject(Bucket, 'minio/a', { versionId }), { code: 'AccessDenied' });

  const policy = client.newPostPolicy();
  policy.setBucket(Bucket);
  policy.setKey('minio/form');
  const { postURL, formData } = await client.presignedPostPolicy(policy);
  const body = new FormData();
  for (const [name, value] of Object.entries(formData)) body.append(name, value);
  body.append('file', new Blob(['posted']));
  const { headers } = await fetch(postURL, { method: 'POST', body });
  assert.equal(headers.get('location'), `${process.env.AWS_ENDPOINT_URL}/${Bucket}/minio/form`);
  assert.equal(headers.get('x-amz-version-id'), (await client.statObject(Bucket, 'minio/form')).versionId);
}

async function aws() {
  const client = new (load('@aws-sdk/client-s3').S3)({ forcePathStyle: true });
  const name = { Bucket, Key: 'aws/a' };
  const { VersionId } = await client.putObject({ ...name, Body: 'old' });
  assert.equal((await client.deleteObject(name)).DeleteMarker, true);
  await client.copyObject({ ...name, CopySource: `${Bucket}/${name.Key}?versionId=${VersionId}` });
  assert.equal(await (await client.getObject(name)).Body.transformToString(), 'old');
  assert.equal((await client.listObjectsV2({ Bucket, Prefix: 'aws/' })).KeyCount, 1);
  await assert.rejects(client.deleteObject({ ...name, VersionId }), { name: 'AccessDenied' });
  await assert.rejects(client.getObject({ Bucket: 'foreign', Key: 'secret' }), { name: 'AccessDenied' });
}

await minio();
await aws();
console.log('both clients did their work');
