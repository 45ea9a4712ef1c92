// Follows all shards of a stream with AWS's client for JavaScript until the stream is closed, then writes the
// records of each shard to a file. After a failure it asks the next node and resumes after its last number.
//
// usage: stream_reader.mjs FOLDER-WITH-CLIENTS OUTPUT-FILE STREAM-ARN ADDRESS...
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const [folder, output, StreamArn, ...addresses] = process.argv.slice(2);
const { DynamoDBStreams } = createRequire(folder + '/')('@aws-sdk/client-dynamodb-streams');
const clients = addresses.map((address) => new DynamoDBStreams({ endpoint: `http://${address}`, maxAttempts: 1 }));

async function follow({ ShardId }, firstNode) {
  const records = [];
  for (let node = firstNode; ; ++node) {
    const client = clients[node % clients.length];
    const SequenceNumber = records.at(-1)?.dynamodb.SequenceNumber;
    const ShardIteratorType = SequenceNumber ? 'AFTER_SEQUENCE_NUMBER' : 'TRIM_HORIZON';
    try {
      let { ShardIterator } = await client.getShardIterator({ StreamArn, ShardId, ShardIteratorType, SequenceNumber });
      while (ShardIterator) {
        const page = await client.getRecords({ ShardIterator });
        records.push(...page.Records);
        ShardIterator = page.NextShardIterator;
        await sleep(250);
      }
      return records;
    } catch (error) {
      if (error.$metadata?.httpStatusCode === 400 && error.name !== 'ThrottlingException') throw error;
      console.log('resumes');
      await sleep(100);
    }
  }
}

const { StreamDescription } = await clients[0].describeStream({ StreamArn });
console.log('follows');
writeFileSync(output, JSON.stringify(await Promise.all(StreamDescription.Shards.map(follow))));
