// What the views are made of.
import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { type ApiError, isLoggedOut, role } from "./api";
import type { Shown } from "./data";
import { recall, remember } from "./memory";
import { go, hrefOf, place } from "./router";

// Marked as the present one in every view whose path begins with its own; the one to the overview only there; or where
// `isHere` says so.
export function Link(props: {
  to: string[];
  query?: Record<string, string>;
  isHere?: boolean;
  label?: string;
  children: ComponentChildren;
}): JSX.Element {
  const href = hrefOf(props.to, props.query);
  const { path } = place.value;
  const isWithin = props.to.length === 0 ? path.length === 0 : props.to.every((part, at) => part === path[at]);
  const isHere = props.isHere ?? isWithin;
  const follow = (event: MouseEvent): void => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return;
    event.preventDefault();
    go(href);
  };
  return (
    <a href={href} onClick={follow} aria-label={props.label} aria-current={isHere ? "page" : undefined}>
      {props.children}
    </a>
  );
}

// The form does not open by itself, because it would hide the overview in the middle of an outage.
function LogInAgain(): JSX.Element {
  const open = (): void => {
    isLoggedOut.value = true;
  };
  return (
    <>
      {" "}
      <button type="button" onClick={open}>
        Log in again
      </button>
    </>
  );
}

export function Problem(props: { error: ApiError | undefined }): JSX.Element | null {
  if (props.error === undefined) return null;
  return (
    <p class="problem" role="alert">
      {props.error.message}
      {props.error.code === "session_unknown" ? <LogInAgain /> : null}
    </p>
  );
}

// In the place of what a view has to show: that it is being read, or why it cannot be.
export function Reading(props: { of: Shown<unknown>[] }): JSX.Element | null {
  const failed = props.of.find((each) => each.error !== undefined);
  if (failed !== undefined) return <Problem error={failed.error} />;
  return props.of.some((each) => each.value === undefined) ? (
    <p class="loading" role="status">
      Loading…
    </p>
  ) : null;
}

// Shows what cannot be seen: a name with a mark that turns the direction of writing could pass for another one. So
// could one with spaces at its ends or in a row, which a browser does not draw.
export function visible(name: string): string {
  return name
    .replace(/(?! )[\p{Cc}\p{Z}\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2069\u2423\ufeff]/gu, (mark) => {
      const code = (mark.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
      return `[U+${code}]`;
    })
    .replace(/ {2,}|^ | $/g, (spaces) => "\u2423".repeat(spaces.length));
}

// A name that people chose. It may be long, or written from right to left.
export function Name(props: { children: string }): JSX.Element {
  const name = visible(props.children);
  return (
    <bdi class="name" title={name.length > 100 ? name : undefined}>
      {name}
    </bdi>
  );
}

// Not before the first answer has said so.
export const mayWrite = (): boolean => role.value === "full";

// A button for a change: whoever may only read sees that it is there, and why it does nothing. `label` is for whoever
// hears it alone, without what stands beside it.
export function Verb(props: {
  onClick: () => void;
  children: ComponentChildren;
  isGrave?: boolean;
  label?: string;
}): JSX.Element {
  const isAllowed = mayWrite();
  return (
    <button
      type="button"
      class={props.isGrave === true ? "grave" : undefined}
      disabled={!isAllowed}
      aria-label={props.label}
      title={isAllowed ? undefined : "Your role is read_only"}
      onClick={props.onClick}
    >
      {props.children}
    </button>
  );
}

// A number that is worth to be seen from afar, and what it is of.
export function Figure(props: { value: string; label: string }): JSX.Element {
  return (
    <p class="card figure">
      <strong>{props.value}</strong> <small>{props.label}</small>
    </p>
  );
}

// The start of the names that are wanted. It stands in the URL, and the server looks for it.
export function PrefixFilter(): JSX.Element {
  const { path, query } = place.value;
  const timer = useRef(0);
  const [typed, setTyped] = useState<string>(); // What is not in the URL yet.
  useEffect(() => () => clearTimeout(timer.current), []);
  const change = (event: Event): void => {
    const { value } = event.currentTarget as HTMLInputElement;
    setTyped(value);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      go(hrefOf(path, { ...Object.fromEntries(query), prefix: value, next_token: "" }), true);
      setTyped(undefined);
    }, 250);
  };
  return (
    <label class="filter">
      Names that begin with
      <input type="search" value={typed ?? query.get("prefix") ?? ""} onInput={change} />
    </label>
  );
}

// Tokens only lead forward, so the tab remembers from which page each one was reached.
export function NextPage(props: { token: string | undefined }): JSX.Element | null {
  const { path, query } = place.value;
  const here = query.get("next_token") ?? "";
  const at = (next_token: string): Record<string, string> => ({ ...Object.fromEntries(query), next_token });
  if (props.token === undefined && here === "") return null;
  if (props.token !== undefined) remember(hrefOf(path, at(props.token)), here);
  const link = (text: string, token: unknown): JSX.Element | null =>
    typeof token === "string" ? (
      <Link to={path} query={at(token)} isHere={false}>
        {text}
      </Link>
    ) : null;
  return (
    <p class="pages">
      {here === "" ? null : link("First page", "")}
      {link("Previous page", recall(hrefOf(path, at(here))))}
      {link("Next page", props.token)}
    </p>
  );
}

// A table whose rows end with a cell of buttons.
export function Grid(props: { id: string; titles: string[]; empty: string; children: JSX.Element[] }): JSX.Element {
  if (props.children.length === 0) return <p class="card empty">{props.empty}</p>;
  return (
    <div class="card scroll" tabIndex={0}>
      <table id={props.id}>
        <thead>
          <tr>
            {props.titles.map((title) => (
              <th key={title}>{title}</th>
            ))}
            <td />
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

export function Copyable(props: { what: string; copiesAtOnce?: boolean; children: string }): JSX.Element {
  const code = useRef<HTMLElement>(null);
  const [said, setSaid] = useState("");
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(props.children);
      setSaid("Copied.");
    } catch {
      // A page that came over plain HTTP has no clipboard.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
      setSaid("Selected: press Ctrl+C.");
    }
  };
  useEffect(() => {
    if (props.copiesAtOnce === true) void copy();
  }, []);
  return (
    <div class="copyable">
      <code ref={code} class="command">
        {props.children}
      </code>
      <small role="status">{said}</small>
      <button type="button" aria-label={`Copy ${props.what}`} onClick={() => void copy()}>
        Copy
      </button>
    </div>
  );
}

export const countText = (count: number, noun: string): string =>
  `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;

export function sizeText(octets: number): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let unit = 0;
  let size = octets;
  while (size >= 1000 && unit < units.length - 1) {
    size /= 1000;
    unit += 1;
  }
  return `${size < 10 && unit > 0 ? size.toFixed(1) : Math.round(size)} ${units[unit] ?? ""}`;
}

export const timeText = (iso: string): string => new Date(iso).toLocaleString();

// "3 min": how long ago that was.
export function ageText(iso: string): string {
  const seconds = Math.max(0, Math.round((Date.now() - Date.parse(iso)) / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}
