// Which buckets, tables and queues are busy, minute by minute over the last hour, and which objects and items most.
import type { JSX } from "preact";

import { useData } from "./data";
import { Link, mayWrite, Name, Reading, sizeText } from "./parts";
import { place } from "./router";

const MEASURES = ["reads", "writes", "bytes"] as const;
type Measure = (typeof MEASURES)[number];

interface Owner {
  kind: "bucket" | "table" | "queue";
  name: string | null;
}

type Range = Owner & Record<Measure, number[]>;

interface HotKey extends Owner {
  key: string;
  count: number;
}

const STEPS = 8;
const MINUTES_MIN = 15; // That are shown, though a new cluster has fewer.

// Each step is twice the one below it: what is ten times as busy as the rest leaves the rest to be seen.
function stepOf(value: number, most: number): number {
  return Math.max(1, STEPS - Math.floor(Math.log2(most / value)));
}

function OwnerLink(props: { of: Owner }): JSX.Element {
  const { kind, name } = props.of;
  return (
    <span class="owner">
      <small>{kind}</small> {name === null ? "(deleted)" : <Link to={[`${kind}s`, name]}>{name}</Link>}
    </span>
  );
}

const clockText = (iso: string | undefined): string =>
  iso === undefined ? "" : new Date(iso).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" });

const totalOf = (values: number[]): number => values.reduce((sum, value) => sum + value, 0);

function Line(props: {
  values: number[];
  minutes: string[];
  most: number;
  textOf: (value: number) => string;
}): JSX.Element {
  const { values, minutes, most, textOf } = props;
  const peak = Math.max(...values);
  const label = `The busiest minute is ${clockText(minutes[values.indexOf(peak)])}, with ${textOf(peak)}`;
  return (
    <svg viewBox={`0 0 ${values.length} 1`} preserveAspectRatio="none" role="img" aria-label={label}>
      {values.map((value, at) =>
        value === 0 ? null : (
          <rect key={minutes[at]} x={at} width={0.9} height={1} class={`heat-${stepOf(value, most)}`}>
            <title>{`${clockText(minutes[at])}: ${textOf(value)}`}</title>
          </rect>
        ),
      )}
    </svg>
  );
}

function HotKeys(): JSX.Element {
  const shown = useData<{ keys: HotKey[] }>("keyviz/hotkeys", 30);
  const keys = shown.value?.keys.slice(0, 20) ?? [];
  return (
    <section>
      <h2>Hot objects and items</h2>
      <Reading of={[shown]} />
      {shown.value === undefined ? null : keys.length === 0 ? (
        <p class="card empty">None stands out.</p>
      ) : (
        <div class="card scroll" tabIndex={0}>
          <table id="hotkeys">
            <thead>
              <tr>
                <th>In</th>
                <th>Key</th>
                <th class="number">Asked for, about</th>
              </tr>
            </thead>
            <tbody>
              {keys.map((each) => (
                <tr key={`${each.kind} ${each.name ?? ""} ${each.key}`}>
                  <td>
                    <OwnerLink of={each} />
                  </td>
                  <td>
                    <Name>{each.key}</Name>
                  </td>
                  <td class="number">{each.count.toLocaleString()}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </section>
  );
}

export function HeatMap(): JSX.Element {
  const asked = place.value.query.get("of");
  const measure: Measure = MEASURES.find((each) => each === asked) ?? "reads";
  const shown = useData<{ minutes: string[]; ranges: Range[]; silent: string[] }>("keyviz/matrix", 15);
  const { minutes = [], ranges = [], silent = [] } = shown.value ?? {};
  const busy = ranges
    .filter((range) => totalOf(range[measure]) > 0)
    .sort((a, b) => totalOf(b[measure]) - totalOf(a[measure]));
  const most = Math.max(1, ...busy.flatMap((range) => range[measure]));
  const begin = Math.min(...busy.map((range) => range[measure].findIndex((value) => value > 0)));
  const first = Math.max(0, Math.min(begin, minutes.length - MINUTES_MIN));
  const columns = minutes.slice(first);
  const textOf = (value: number): string => (measure === "bytes" ? sizeText(value) : value.toLocaleString());
  return (
    <>
      <div class="head">
        <h1>Heat map</h1>
        <p class="choice">
          {MEASURES.map((each) => (
            <Link key={each} to={["heat"]} query={{ of: each }} isHere={each === measure}>
              {each}
            </Link>
          ))}
        </p>
      </div>
      <p class="hint" hidden={shown.value === undefined}>
        The last {columns.length} minutes, a column each. The busiest rows are on top; a stronger colour means more load.
      </p>
      <Reading of={[shown]} />
      {silent.length === 0 ? null : <p class="problem">Without what {silent.join(", ")} was asked for: no answer.</p>}
      {shown.value === undefined ? null : busy.length === 0 ? (
        <p class="card empty">There have been no requests.</p>
      ) : (
        <div class="card heatmap" id="heat">
          {busy.map((range) => (
            <div key={`${range.kind} ${range.name ?? ""}`} class="line">
              <OwnerLink of={range} />
              <Line values={range[measure].slice(first)} minutes={columns} most={most} textOf={textOf} />
              <span class="number">{textOf(totalOf(range[measure]))}</span>
            </div>
          ))}
          <div class="line axis" aria-hidden="true">
            <span />
            <span class="times">
              <span>{clockText(columns[0])}</span>
              <span>{clockText(columns.at(-1))}</span>
            </span>
            <span />
          </div>
        </div>
      )}
      {mayWrite() ? <HotKeys /> : null}
    </>
  );
}
