// AWS's clients for JavaScript, configured by the environment alone: AWS_ENDPOINT_URL and keys.
// javascript_test.py runs it in a folder that has them.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

const load = createRequire(process.cwd() + '/');
const s3 = load('@aws-sdk/client-s3');
const dynamodb = load('@aws-sdk/client-dynamodb');
const sqs = load('@aws-sdk/client-sqs');

async function objects() {
  const client = new s3.S3({ forcePathStyle: true });
  const name = { Bucket: 'javascript', Key: 'a folder/ünd & <odd>+name%.txt' };
  await client.createBucket({ Bucket: name.Bucket });
  await client.putObject({ ...name, Body: 'meow', Metadata: { colour: 'blue' } });
  const found = await client.getObject(name);
  assert.equal(await found.Body.transformToString(), 'meow');
  assert.deepEqual(found.Metadata, { colour: 'blue' });
  const { UploadId } = await client.createMultipartUpload({ ...name, Key: 'large' });
  const part = { ...name, Key: 'large', UploadId, PartNumber: 1 };
  const { ETag, ChecksumCRC32 } = await client.uploadPart({ ...part, Body: Buffer.alloc(100_000, 'x') });
  await client.completeMultipartUpload(
    { ...name, Key: 'large', UploadId, MultipartUpload: { Parts: [{ ETag, ChecksumCRC32, PartNumber: 1 }] } });
  const listed = await client.listObjectsV2({ Bucket: name.Bucket });
  assert.deepEqual(listed.Contents.map((each) => [each.Key, each.Size]), [[name.Key, 4], ['large', 100_000]]);
  await assert.rejects(client.getObject({ ...name, Key: 'none' }), s3.NoSuchKey);
}

async function items() {
  const client = new dynamodb.DynamoDB();
  const TableName = 'javascript';
  await client.createTable({
    TableName, BillingMode: 'PAY_PER_REQUEST', KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }] });
  await dynamodb.waitUntilTableExists({ client, maxWaitTime: 30 }, { TableName });
  const Item = { id: { S: 'a' }, count: { N: '7' }, bytes: { B: new Uint8Array([0, 255]) } };
  const once = { TableName, Item, ConditionExpression: 'attribute_not_exists(id)' };
  await client.putItem(once);
  await assert.rejects(client.putItem(once), dynamodb.ConditionalCheckFailedException);
  assert.deepEqual((await client.getItem({ TableName, Key: { id: { S: 'a' } }, ConsistentRead: true })).Item, Item);
}

async function messages() {
  const client = new sqs.SQS();
  const { QueueUrl } = await client.createQueue({ QueueName: 'javascript' });
  const Entries = ['a', 'b'].map((text) => ({ Id: text, MessageBody: text }));
  assert.equal((await client.sendMessageBatch({ QueueUrl, Entries })).Successful.length, 2);
  const received = [];
  while (received.length < 2) {
    const answer = await client.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 5 });
    for (const { Body, ReceiptHandle } of answer.Messages ?? []) {
      received.push(Body);
      await client.deleteMessage({ QueueUrl, ReceiptHandle });
    }
  }
  assert.deepEqual(received.sort(), ['a', 'b']);
  await assert.rejects(client.getQueueUrl({ QueueName: 'none' }), sqs.QueueDoesNotExist);
}

await Promise.all([objects(), items(), messages()]);
console.log('objects, items and messages came back');
