// How the cluster is, on every page: read again and again, and told at once when data cannot be read or written.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

import { failsRequests, outage, type Overview, type Reason } from "./api";
import { type Shown, useData } from "./data";
import { Link, timeText } from "./parts";
import { place } from "./router";

const SECONDS = 1;
// An answer takes up to two seconds while nodes are silent. What is older than this is not shown as the present.
const FRESH_MS = 4000;

export interface Health extends Shown<Overview> {
  isPast: boolean; // Nobody confirms it any more.
}

export const health = signal<Health>({
  value: undefined,
  error: undefined,
  readAt: 0,
  isPast: false,
  reload: () => undefined,
});

export const clockText = (time: number): string => new Date(time).toLocaleTimeString();

export function Reasons(props: { of: Reason[] }): JSX.Element | null {
  if (props.of.length === 0) return null;
  return (
    <ul>
      {props.of.map((reason) => (
        <li key={reason.text}>
          {reason.text} <small>since {timeText(reason.since)}</small>
        </li>
      ))}
    </ul>
  );
}

// The same page, as other nodes show it: this one may be cut off, or about to end.
export function OtherConsoles(): JSX.Element | null {
  const nodes = health.value.value?.nodes ?? [];
  // Where all services share an address, people may reach that one alone.
  const isShared = nodes.some(({ listeners }) => listeners?.["shared"] === location.origin);
  const others = nodes.flatMap(({ id, listeners = {} }) => {
    const url = listeners[isShared ? "shared" : "admin"];
    return url === undefined || url === location.origin
      ? []
      : [{ id, href: url + location.pathname + location.search }];
  });
  if (others.length === 0) return null;
  return (
    <p>
      Consoles of the other nodes, if they are up:{" "}
      {others.map(({ id, href }, at) => (
        <span key={id}>
          {at === 0 ? "" : ", "}
          <a href={href}>{id}</a>
        </span>
      ))}
    </p>
  );
}

// "Writes fail" and the like: what a person has to know on every page. Empty when there is nothing.
export function troubleOf({ value, error, readAt, isPast }: Health): string {
  if (isPast) return `No answer since ${clockText(readAt)}`;
  if (error !== undefined && value === undefined) return "This node gives no answer";
  const codes = value?.reasons.map((reason) => reason.code) ?? [];
  if (codes.includes("no_leader")) return "Reads and writes fail";
  return codes.includes("no_writes") ? "Writes fail" : "";
}

function Banner(): JSX.Element | null {
  const trouble = troubleOf(health.value);
  if (trouble === "") return null;
  const { value, error, isPast } = health.value;
  return (
    <section class="verdict sick banner" role="alert">
      <strong>{trouble}</strong>
      {isPast || error !== undefined ? (
        <p>{error?.message ?? "This node does not answer."}</p>
      ) : (
        <Reasons of={value?.reasons.filter(failsRequests) ?? []} />
      )}
      <OtherConsoles />
      <Link to={[]}>The overview says more</Link>
    </section>
  );
}

// Reads for all views. The overview has the whole answer; the others have a banner when there is trouble.
export function Watch(): JSX.Element | null {
  const shown = useData<Overview>("overview", SECONDS);
  const [expired, setExpired] = useState(0); // The time of the last answer that has become too old.
  useEffect(() => {
    const timer = setTimeout(() => setExpired(shown.readAt), FRESH_MS);
    return () => clearTimeout(timer);
  }, [shown.readAt]);
  const isPast = shown.readAt !== 0 && (shown.error !== undefined || expired === shown.readAt);
  useEffect(() => {
    health.value = { ...shown, isPast };
    // The first sentence names the cause. The banner has the advice that follows it.
    const cause = isPast ? undefined : shown.value?.reasons.find(failsRequests);
    outage.value = cause?.text.split(/(?<=\.) /)[0] ?? "";
  }, [shown.value, shown.error?.message, shown.readAt, isPast]);
  return place.value.path.length === 0 ? null : <Banner />;
}
