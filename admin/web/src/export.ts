// Values as text, and items as CSV for spreadsheets.
import { type Attributes, plainValue } from "./plain";

// {"S":"tea"} is shown as tea; what has no short form as the JSON that it is.
export function valueText(value: Record<string, unknown> | undefined): string {
  if (value === undefined) return "";
  const [entry] = Object.entries(value);
  if (entry === undefined) return "";
  const [type, content] = entry;
  if (typeof content === "string") return content;
  return JSON.stringify(type.endsWith("S") ? content : plainValue(value));
}

// What a spreadsheet would take for a formula, a number or a date: "=1+1", "007", "2026-01-05".
const LOOKS_LIKE_MORE =
  /^([\s=+\-@]|[($€£.]?\d|(true|false)$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[ -]?\d)/i;

function cellOf(value: Record<string, unknown> | undefined): string {
  const text = valueText(value);
  const isText = value !== undefined && !("N" in value) && !("BOOL" in value);
  const kept = isText && LOOKS_LIKE_MORE.test(text) ? `'${text}` : text;
  return /[",;\r\n']/.test(kept) ? `"${kept.replaceAll('"', '""')}"` : kept;
}

// The keys come first, then all other attributes in the order of their names.
export function columnsOf(keys: string[], items: Attributes[]): string[] {
  const all = new Set(items.flatMap((item) => Object.keys(item)));
  return [...keys, ...[...all].filter((name) => !keys.includes(name)).sort()];
}

// RFC 4180, with a mark that tells spreadsheets that it is UTF-8.
export function csvOf(keys: string[], items: Attributes[]): string {
  const columns = columnsOf(keys, items);
  const head = columns.map((name) => cellOf({ S: name }));
  const rows = items.map((item) => columns.map((name) => cellOf(item[name])));
  return `\ufeff${[head, ...rows].map((cells) => `${cells.join(",")}\r\n`).join("")}`;
}
