// Searches the audit for the words that its page shows. The nodes know only methods and paths, so the page reads their
// records, from the newest back, until it has found enough.
import { useEffect, useState } from "preact/hooks";

import { type ApiError, call, problemOf, queryOf } from "./api";
import { type Shown, useData } from "./data";
import { operationText } from "./operations";
import { timeText, visible } from "./parts";

interface AuditRecord {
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
  id?: string;
}

interface Page {
  records: AuditRecord[];
  silent: string[];
}

// A record in the words of the page. `request` is its method and path.
type Row = Record<"when" | "who" | "role" | "what" | "target" | "result" | "from" | "node" | "request", string>;

interface Found {
  rows: Row[];
  silent: string[];
}

export const ROWS_MAX = 200;

const pathOf = (before: string): string => `audit${queryOf({ before, limit: "1000" })}`;

function rowOf(record: AuditRecord): Row {
  const { at, node, who, role, method, path, target = "", status, from, forwarded_from = "" } = record;
  return {
    when: timeText(at),
    who,
    role,
    what: operationText(method, path),
    target,
    result: status < 400 ? "Done" : `${status < 500 ? "Refused" : "Not confirmed"} (${status})`,
    from: from || forwarded_from,
    node,
    request: `${method} ${path}`,
  };
}

// Every word must be in some column, in any case. Quotation marks keep words and spaces together. `who` is a whole
// name, so that "ann" does not find the records of "joanna".
function matcherOf(text: string, who: string): (row: Row) => boolean {
  const words = [...text.matchAll(/"([^"]+)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const name = who.trim().toLowerCase();
  return ({ request, ...columns }) => {
    const all = [...Object.values(columns), visible(columns.who), visible(columns.target)].join("\n").toLowerCase();
    // Requests are not on the page, so only a method in capitals or a word with a slash looks there.
    const has = (word: string): boolean =>
      all.includes(word.toLowerCase()) ||
      request.startsWith(`${word} `) ||
      (word.includes("/") && request.toLowerCase().includes(word.toLowerCase()));
    return (name === "" || columns.who.toLowerCase() === name) && words.every(has);
  };
}

// Yields what was found so far, after each page.
async function* search(newest: Page, matches: (row: Row) => boolean, stop: AbortSignal): AsyncGenerator<Found> {
  const seen = new Set<string>();
  let found: Found = { rows: [], silent: [] };
  for (let page = newest; ; ) {
    const keyOf = (record: AuditRecord): string => record.id ?? JSON.stringify(record);
    const fresh = page.records.filter((record) => !seen.has(keyOf(record)));
    for (const record of fresh) seen.add(keyOf(record));
    found = {
      rows: [...found.rows, ...fresh.map(rowOf).filter(matches)].slice(0, ROWS_MAX),
      silent: [...new Set([...found.silent, ...page.silent])],
    };
    yield found;
    const oldest = fresh.at(-1);
    if (oldest === undefined || found.rows.length === ROWS_MAX) return;
    // Nodes compare times as text, so the suffix includes the records of that same millisecond.
    page = await call<Page>("GET", pathOf(`${oldest.at}0`), undefined, {}, stop);
  }
}

// `shown` has a value once the search is over. The rows grow until then.
export function useAudit(text: string, who: string): Found & { shown: Shown<Page> } {
  const newest = useData<Page>(pathOf(""));
  const [found, setFound] = useState<Found>({ rows: [], silent: [] });
  const [end, setEnd] = useState<{ error?: ApiError }>();
  useEffect(() => {
    const stop = new AbortController();
    const run = async (first: Page): Promise<void> => {
      let error: ApiError | undefined;
      try {
        for await (const soFar of search(first, matcherOf(text, who), stop.signal)) {
          if (!stop.signal.aborted) setFound(soFar);
        }
      } catch (thrown) {
        error = problemOf(thrown);
      }
      if (!stop.signal.aborted) setEnd({ error });
    };
    setEnd(undefined);
    if (newest.value !== undefined) void run(newest.value);
    return () => stop.abort();
  }, [newest.value, text, who]);
  const isOver = end !== undefined && end.error === undefined;
  const shown = { ...newest, value: isOver ? newest.value : undefined, error: newest.error ?? end?.error };
  return { ...found, shown };
}
