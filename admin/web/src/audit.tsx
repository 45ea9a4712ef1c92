// Who has changed what, on all nodes.
import type { JSX } from "preact";

import { queryOf } from "./api";
import { useData } from "./data";
import { valuesOf } from "./forms";
import { operationText } from "./operations";
import { Name, Reading, timeText } from "./parts";
import { go, hrefOf, place } from "./router";

interface Record_ {
  at: string;
  node: string;
  who: string;
  role: string;
  method: string;
  path: string;
  target?: string;
  status: number;
  from: string;
  forwarded_from?: string;
}

const RECORDS_MAX = 200;

function resultText(status: number): string {
  if (status < 400) return "Done";
  return `${status < 500 ? "Refused" : "Not confirmed"} (${status})`;
}

export function Audit(): JSX.Element {
  const { query } = place.value;
  const name = query.get("name")?.trim() ?? "";
  const who = query.get("who") ?? "";
  const operation = query.get("operation") ?? "";
  const shown = useData<{ records: Record_[]; silent: string[] }>(
    `audit${queryOf({ name, who, operation, limit: String(RECORDS_MAX) })}`,
  );
  const filter = (event: SubmitEvent): void => {
    event.preventDefault();
    shown.reload();
    go(hrefOf(["audit"], valuesOf(event.currentTarget as HTMLFormElement)));
  };
  const silent = shown.value?.silent ?? [];
  return (
    <>
      <h1>Audit</h1>
      <p class="hint">
        The audit lists changes made through the console, keelsonctl and the admin API since each node started; older
        ones are in the nodes' logs. Changes by S3, DynamoDB and SQS clients are not included. Keelson does not log
        them: look in the access log of your load balancer.
      </p>
      <form key={query.toString()} class="row" role="search" onSubmit={filter}>
        <label>
          Name
          <input name="name" defaultValue={name} placeholder="Bucket, key, table, queue" />
        </label>
        <label>
          Who
          <input name="who" defaultValue={who} />
        </label>
        <label>
          Method or path
          <input name="operation" defaultValue={operation} placeholder="DELETE, /transfer" />
        </label>
        <button class="main">Find</button>
      </form>
      <Reading of={[shown]} />
      {silent.length === 0 ? null : <p class="problem">Without the records of {silent.join(", ")}: no answer.</p>}
      {shown.value?.records.length === 0 ? <p class="card empty">No record matches.</p> : null}
      <div class="card scroll" tabIndex={0} hidden={shown.value === undefined || shown.value.records.length === 0}>
        <table id="records">
          <thead>
            <tr>
              <th>When</th>
              <th>Who</th>
              <th>What</th>
              <th>Result</th>
              <th class="wide">From</th>
              <th class="wide">Node</th>
            </tr>
          </thead>
          <tbody>
            {shown.value?.records.map((record, at) => (
              <tr key={at}>
                <td>{timeText(record.at)}</td>
                <td>
                  {record.who} <small>{record.role}</small>
                </td>
                <td title={`${record.method} ${record.path}`}>
                  {operationText(record.method, record.path)}
                  <strong>
                    <Name>{record.target ?? ""}</Name>
                  </strong>
                </td>
                <td class={record.status >= 400 ? "bad" : ""}>{resultText(record.status)}</td>
                <td class="wide">{record.from || record.forwarded_from}</td>
                <td class="wide">{record.node}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {shown.value?.records.length === RECORDS_MAX ? (
        <p class="hint">These are the newest {RECORDS_MAX} records. Narrow the search to see older ones.</p>
      ) : null}
    </>
  );
}
