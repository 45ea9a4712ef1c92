// The admin API, as the console speaks it: who is logged in, how a request is sent, and what an error means.
import { signal } from "@preact/signals";

export type Role = "full" | "read_only";

// What the last answer said this person may do; null before there was one.
export const role = signal<Role | null>(null);
export const isLoggedOut = signal(false);
// Grows when the page belongs to somebody else, who must not see what is left in it.
export const person = signal(0);

// Why the cluster fails requests now, as the overview says it; empty while it serves them.
export const outage = signal("");

// The admin token, for those who have one in the place of an access key. It is gone with the page.
let token = "";

export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly mayHaveHappened: boolean,
  ) {
    super(message);
  }
}

export const badInput = (message: string): ApiError => new ApiError(400, "invalid_body", message, false);

// The node has answered every request, but the action has not reached its goal.
export const unfinished = (message: string): ApiError => new ApiError(409, "unfinished", message, false);

// Returns the UTF-8 of the text with one character for each byte, which is what headers and btoa() take.
const bytesOf = (text: string): string =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

export function useToken(value: string): void {
  token = bytesOf(value);
}

export const hasToken = (): boolean => token !== "";

export function cookie(name: string): string {
  const found = document.cookie.split("; ").find((each) => each.startsWith(`${name}=`));
  return found?.slice(name.length + 1) ?? "";
}

export function headers(): Record<string, string> {
  const all: Record<string, string> = {};
  if (token !== "") all["Authorization"] = `Bearer ${token}`;
  const csrf = cookie("admin_csrf");
  if (csrf !== "") all["X-Admin-CSRF"] = csrf;
  return all;
}

// What a person can do about an error, where the node does not say it.
const ADVICE: Record<string, string> = {
  leader_unavailable: "Try again in a few seconds. If it goes on, the overview says why.",
  unreachable: "Start this node again, or use the console of another one.",
  broke_off: "Try again. If it goes on, the overview says why.",
  no_answer: "If there is a proxy in front of this node, check that it reaches the node.",
  not_found: "It may have been deleted meanwhile.",
  bucket_not_empty: "Use “Empty the bucket” first.",
  forbidden: "Ask an operator who has the role full.",
  payload_too_large: "Make it smaller, or send it through the S3, DynamoDB or SQS address.",
};

// "g0 has no leader; nothing was changed" has no full stop yet. Names, such as g0, keep their first letter.
function sentenceOf(text: string): string {
  const [first = ""] = text.split(/[\s:]/, 1);
  const begun =
    /^[a-z]+$/.test(first) && !text.startsWith(`${first}:`) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return /[.!?]$/.test(begun) ? begun : `${begun}.`;
}

// `text` is the body of an answer that was no success. Without a session the page asks who it is.
export function errorOf(status: number, text: string, isWrite = false): ApiError {
  let said: { error?: string; message?: string; outcome?: string } = {};
  try {
    said = JSON.parse(text) as typeof said;
  } catch {
    // A proxy has answered, or nobody: the status says all there is.
  }
  const code = said.error ?? "no_answer";
  if (code === "unauthenticated") isLoggedOut.value = true;
  // A proxy that fails cannot say what the node has done.
  const mayHaveHappened = said.outcome === "unknown" || (isWrite && status >= 500 && said.error === undefined);
  const message = sentenceOf(
    said.message ?? said.error?.replaceAll("_", " ") ?? `The answer has the status ${status} and no explanation`,
  );
  const cause = status === 503 ? outage.value : "";
  const usual = cause === "" ? (ADVICE[code] ?? "") : "The overview says what to do.";
  const advice = mayHaveHappened ? "It may have taken effect anyway: check before you try again." : usual;
  return new ApiError(status, code, [message, cause, advice].filter((part) => part !== "").join(" "), mayHaveHappened);
}

// Of whatever was thrown. What is no answer of the API is a fault in this page.
export function problemOf(thrown: unknown): ApiError {
  if (thrown instanceof ApiError) return thrown;
  return new ApiError(0, "page", `This page has failed: ${String(thrown)}. Reload it.`, true);
}

// The same problem, after a sentence that says how far the action has come.
export function problemAfter(sentence: string, thrown: unknown): ApiError {
  const { status, code, message, mayHaveHappened } = problemOf(thrown);
  return new ApiError(status, code, `${sentence} ${message}`, mayHaveHappened);
}

// Without an answer: how the connection has ended.
function silence(isRead: boolean, thrown: unknown): ApiError {
  const isLate = thrown instanceof DOMException && thrown.name === "TimeoutError";
  const message = isLate ? "This node has not answered in time." : "This node does not answer.";
  return errorOf(0, JSON.stringify({ error: "unreachable", message, outcome: isRead ? undefined : "unknown" }));
}

// A browser may send a request again when a connection breaks: the node carries out one of each token.
export function newToken(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (each) => each.toString(16)).join("-");
}

// What an answer says in its headers.
export interface Tagged {
  etag?: string;
}

const READ_MS_MAX = 12_000;
const WRITE_MS_MAX = 30_000;

export const urlOf = (path: string): string => `/admin/api/v1/${path}`;

// `condition`: "If-Match" with the ETag of what the person has seen, or "If-None-Match" with "*".
export async function call<Answer>(
  method: string,
  path: string,
  body?: object | string,
  condition: Record<string, string> = {},
  cancel?: AbortSignal,
): Promise<Answer> {
  const isRead = method === "GET" || method === "HEAD";
  const all = { ...headers(), ...condition };
  if (body !== undefined) all["Content-Type"] = "application/json";
  if (!isRead) all["Idempotency-Key"] = newToken();
  const late = AbortSignal.timeout(isRead ? READ_MS_MAX : WRITE_MS_MAX);
  let response: Response;
  let text: string;
  try {
    response = await fetch(urlOf(path), {
      method,
      headers: all,
      body: typeof body === "object" ? JSON.stringify(body) : (body ?? null),
      signal: cancel === undefined ? late : AbortSignal.any([late, cancel]),
    });
    text = await response.text();
  } catch (thrown) {
    throw silence(isRead, thrown);
  }
  const said = response.headers.get("X-Admin-Role");
  if (said === "full" || said === "read_only") role.value = said;
  if (response.ok) {
    const etag = response.headers.get("ETag");
    const answer = (text === "" ? {} : JSON.parse(text)) as Answer;
    return etag === null ? answer : { ...answer, etag };
  }
  throw errorOf(response.status, text, !isRead);
}

// Reads the pages of a list until it ends or the person stops.
export async function* pagesOf<Page extends { next_token?: string }>(
  path: string,
  parameters: Record<string, string>,
  stop: AbortSignal,
): AsyncGenerator<Page> {
  let next_token: string | undefined = "";
  while (next_token !== undefined && !stop.aborted) {
    const page: Page = await call<Page>("GET", path + queryOf({ ...parameters, next_token }));
    yield page;
    next_token = page.next_token;
  }
}

// Names in paths: base64url of UTF-8.
export function idOf(name: string): string {
  return btoa(bytesOf(name)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

export function queryOf(parameters: Record<string, string>): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== "");
  return given.length === 0 ? "" : `?${new URLSearchParams(given).toString()}`;
}

// --- what the API answers ---

export interface Reason {
  code: string;
  text: string;
  node?: string;
  group?: string;
  since: string;
}

export interface NodeInfo {
  id: string;
  version: string | null;
  disk_free: number | null;
  disk_size: number | null;
  draining: boolean | null;
  seen_by: Record<string, number | null>;
  // "admin", "s3", "dynamodb", "sqs", and "shared", which has all of them.
  listeners?: Record<string, string>;
}

export interface Overview {
  well: boolean;
  reasons: Reason[];
  nodes: NodeInfo[];
}

// Only a node itself can tell whether it drains.
export const isSilent = (overview: Overview | undefined, id: string): boolean =>
  overview?.nodes.find((node) => node.id === id)?.draining === null;

export const failsRequests = ({ code }: Reason): boolean => code === "no_leader" || code === "no_writes";

export interface Member {
  id: string;
  role: "voter" | "learner" | "leaving";
  match_index: number;
  address: string;
}

export interface Group {
  group_id: string;
  leader_id: string | null;
  term: number;
  commit_index: number;
  applied_index: number;
  last_log_index: number;
  configuration_index: number;
  is_joint: boolean;
  members: Member[];
}

// As entries_behind() of core/raft/lag.h: the jump of the indexes after a recovery counts as no entries.
export function entriesBehind(group: Group, member: Member): number {
  const gap = Math.max(0, group.last_log_index - member.match_index);
  return gap < 2 ** 40 ? gap : (group.last_log_index % 2 ** 32) + 1;
}

export interface Cluster {
  node_id: string;
  cluster_id: string;
  version: string;
  groups: Group[];
}

export interface Shards {
  version: number;
  shards: { from: string; to: string; group: string; leader_id: string | null }[];
  move: { from: string; source: string; target: string; phase: string } | null;
}
