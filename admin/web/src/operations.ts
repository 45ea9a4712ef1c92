// Readable names for the requests in the audit. A * stands for one segment of the path, and $1 repeats the first.
const NAMES = {
  "POST auth/login": "Log in",
  "POST auth/logout": "Log out",
  "GET cluster/backup": "Download a backup",
  "POST cluster/drain": "Drain the node",
  "POST cluster/shards/split": "Split a shard",
  "POST cluster/shards/move": "Move a shard",
  "POST cluster/groups/*/transfer": "Change the leader of $1",
  "POST cluster/groups/*/learners": "Add a learner to $1",
  "POST cluster/groups/*/promote": "Promote a learner of $1",
  "POST cluster/groups/*/demote": "Demote a voter of $1",
  "POST cluster/groups/*/remove": "Remove a member of $1",
  "POST cluster/groups/*/replace": "Replace a voter of $1",
  "POST cluster/groups/*/snapshot": "Take a snapshot of $1",
  "POST s3/buckets": "Create bucket",
  "DELETE s3/buckets/*": "Delete bucket",
  "PUT s3/buckets/*/acl": "Change public access",
  "PUT s3/buckets/*/versioning": "Change versioning",
  "PUT s3/buckets/*/lock": "Change object lock",
  "POST s3/buckets/*/rules": "Add lifecycle rule",
  "DELETE s3/buckets/*/rules/*": "Delete lifecycle rule",
  "PUT s3/buckets/*/objects/*": "Upload object",
  "DELETE s3/buckets/*/objects/*": "Delete object",
  "POST s3/buckets/*/deletions": "Delete objects",
  "POST s3/buckets/*/versions/*": "Restore version",
  "PUT s3/buckets/*/locks/*": "Change lock",
  "POST s3/buckets/*/links/*": "Share object",
  "POST dynamo/tables": "Create table",
  "DELETE dynamo/tables/*": "Delete table",
  "POST dynamo/tables/*/indexes": "Create index",
  "DELETE dynamo/tables/*/indexes/*": "Delete index",
  "PUT dynamo/tables/*/items/*": "Save item",
  "DELETE dynamo/tables/*/items/*": "Delete item",
  "POST sqs/queues": "Create queue",
  "DELETE sqs/queues/*": "Delete queue",
  "PUT sqs/queues/*/attributes": "Change queue settings",
  "POST sqs/queues/*/messages": "Send message",
  "DELETE sqs/queues/*/messages": "Purge queue",
  "POST sqs/queues/*/receipts": "Receive message",
  "PUT sqs/queues/*/receipts/*": "Put message back",
  "DELETE sqs/queues/*/receipts/*": "Delete message",
  "POST sqs/queues/*/redrive": "Move dead letters",
  "DELETE sqs/queues/*/redrive": "Stop moving dead letters",
  "POST users": "Create user",
  "PUT users/*": "Enable or disable user",
  "DELETE users/*": "Delete user",
  "POST users/*/keys": "Create access key",
  "DELETE users/*/keys/*": "Delete access key",
  "PUT users/*/policies/*": "Save policy",
  "DELETE users/*/policies/*": "Delete policy",
};

const PATTERNS = Object.entries(NAMES).map(([route, name]) => ({
  pattern: new RegExp(`^${route.replaceAll("*", "([^/]+)")}$`),
  name,
}));

export function operationText(method: string, path: string): string {
  const request = `${method} ${path.replace("/admin/api/v1/", "")}`;
  const found = PATTERNS.find(({ pattern }) => pattern.test(request));
  return found === undefined ? request : request.replace(found.pattern, found.name);
}
