// Who has changed what, on all nodes.
import type { JSX } from "preact";

import { ROWS_MAX, useAudit } from "./audit_search";
import { valuesOf } from "./forms";
import { Name, Reading, visible } from "./parts";
import { go, hrefOf, place } from "./router";

export function Audit(): JSX.Element {
  const { query } = place.value;
  // Links of release 0.12.0 and before have `name` and `operation`.
  const text = query.get("text") ?? [query.get("operation"), query.get("name")].join(" ").trim();
  const who = query.get("who") ?? "";
  const { shown, rows, silent } = useAudit(text, who);
  const filter = (event: SubmitEvent): void => {
    event.preventDefault();
    shown.reload();
    go(hrefOf(["audit"], valuesOf(event.currentTarget as HTMLFormElement)));
  };
  return (
    <>
      <h1>Audit</h1>
      <p class="hint">
        The audit lists changes made through the console, keelsonctl and the admin API. Each node keeps its latest
        records, and older ones are in its log. Changes by S3, DynamoDB and SQS clients are not included. Keelson does not log
        them: look in the access log of your load balancer.
      </p>
      <form key={query.toString()} class="row" role="search" onSubmit={filter}>
        <label>
          Words in any column
          <input name="text" defaultValue={text} placeholder="Delete bucket photos" />
        </label>
        <label>
          Who
          <input name="who" defaultValue={who} />
        </label>
        <button class="main">Find</button>
      </form>
      <Reading of={[shown]} />
      {silent.length === 0 ? null : <p class="problem">Without the records of {silent.join(", ")}: no answer.</p>}
      {shown.value !== undefined && rows.length === 0 ? <p class="card empty">No record matches.</p> : null}
      <div class="card scroll" tabIndex={0} hidden={rows.length === 0}>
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
            {rows.map((row, at) => (
              <tr key={at}>
                <td>{row.when}</td>
                <td>
                  <bdi>{visible(row.who)}</bdi> <small>{row.role}</small>
                </td>
                <td title={row.request}>
                  {row.what}
                  <strong>
                    <Name>{row.target}</Name>
                  </strong>
                </td>
                <td class={row.result === "Done" ? "" : "bad"}>{row.result}</td>
                <td class="wide">{row.from}</td>
                <td class="wide">{row.node}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length === ROWS_MAX ? (
        <p class="hint">These are the newest {ROWS_MAX} records. Narrow the search to see older ones.</p>
      ) : null}
    </>
  );
}
