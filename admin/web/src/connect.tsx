// How programs reach the cluster: addresses, and first commands to copy.
import type { JSX } from "preact";

import { health } from "./health";
import { Copyable, Reading } from "./parts";

const SERVICES = { s3: "S3", dynamodb: "DynamoDB", sqs: "SQS" } as const;
type Service = keyof typeof SERVICES;
const NAMES: Service[] = ["s3", "dynamodb", "sqs"];

// The address of this node for clients of that service; where one address serves all of them, that one.
export function endpointOf(service: Service): string {
  const nodes = health.value.value?.nodes ?? [];
  const isHere = (urls: Record<string, string>): boolean => Object.values(urls).includes(location.origin);
  const told = nodes.flatMap(({ listeners }) => (listeners === undefined ? [] : [listeners]));
  const urls = told.find(isHere) ?? told[0];
  return urls?.["shared"] ?? urls?.[service] ?? "";
}

// The URL of a queue, as clients use it. Its ARN has the account: arn:aws:sqs:REGION:ACCOUNT:NAME.
export function queueUrlOf(arn: string): string {
  const [, , , , account = "", name = ""] = arn.split(":");
  return `${endpointOf("sqs")}/${account}/${name}`;
}

const cliOf = (service: Service, command: string): string =>
  `aws --endpoint-url ${endpointOf(service)} --region us-east-1 ${command}`;

export function QueueAddress(props: { arn: string }): JSX.Element {
  const url = queueUrlOf(props.arn);
  return (
    <details>
      <summary>How to connect</summary>
      <p>
        URL: <code class="command">{url}</code>
        <br />
        ARN: <code class="command">{props.arn}</code>
      </p>
      <Copyable what="the command">{cliOf("sqs", `sqs receive-message --queue-url ${url}`)}</Copyable>
      <Copyable what="the Python code">{`import boto3
sqs = boto3.client("sqs", endpoint_url="${endpointOf("sqs")}", region_name="us-east-1")
sqs.send_message(QueueUrl="${url}", MessageBody="hello")`}</Copyable>
    </details>
  );
}

export function Connect(): JSX.Element {
  const nodes = health.value.value?.nodes.filter(({ listeners }) => listeners !== undefined) ?? [];
  return (
    <>
      <h1>How to connect</h1>
      <Reading of={[health.value]} />
      <p>
        Every node serves every client. Give programs the addresses of several nodes, or a load balancer in front of them.
      </p>
      <div class="card scroll" tabIndex={0}>
        <table id="addresses">
          <thead>
            <tr>
              <th>Node</th>
              {NAMES.map((name) => (
                <th key={name}>{SERVICES[name]}</th>
              ))}
              <th>Console</th>
            </tr>
          </thead>
          <tbody>
            {nodes.map(({ id, listeners = {} }) => (
              <tr key={id}>
                <th scope="row">{id}</th>
                {[...NAMES, "admin"].map((name) => (
                  <td key={name}>
                    <code class="command">{listeners[name] ?? listeners["shared"]}</code>
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <h2>AWS CLI</h2>
      <p class="hint">
        A node that was started with access keys wants them in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and its own
        --region. Without keys, add --no-sign-request.
      </p>
      <Copyable what="the S3 command">{cliOf("s3", "s3 ls")}</Copyable>
      <Copyable what="the DynamoDB command">{cliOf("dynamodb", "dynamodb list-tables")}</Copyable>
      <Copyable what="the SQS command">{cliOf("sqs", "sqs list-queues")}</Copyable>
      <h2>boto3</h2>
      <Copyable what="the Python code">{`import boto3
s3 = boto3.client("s3", endpoint_url="${endpointOf("s3")}", region_name="us-east-1")
print(s3.list_buckets()["Buckets"])`}</Copyable>
    </>
  );
}
