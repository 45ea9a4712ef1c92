// What a view shows: read when it opens, again when the cluster says that something has changed, and every few seconds
// while somebody looks. What was read last stays when a read fails, and says how old it is.
import { signal } from "@preact/signals";
import { useCallback, useEffect, useMemo, useRef, useState } from "preact/hooks";

import { ApiError, call, hasToken, isLoggedOut, problemOf, urlOf } from "./api";

// Grows with every event of the cluster.
const changes = signal(0);

let stream: EventSource | undefined;

// A hidden page closes its stream: a browser allows six connections to one host, for all its pages.
export function followCluster(): void {
  const isWanted = !document.hidden && !isLoggedOut.value && !hasToken();
  if (!isWanted) {
    stream?.close();
    stream = undefined;
    return;
  }
  if (stream !== undefined && stream.readyState !== EventSource.CLOSED) return;
  stream = new EventSource(urlOf("events"));
  stream.onerror = () => {
    // The node may have died, or ends the stream, as it does after a minute: whoever reads now finds out.
    changes.value += 1;
    // After an answer that is no stream a browser does not come back by itself.
    if (stream?.readyState === EventSource.CLOSED) setTimeout(followCluster, 5000);
  };
  for (const kind of ["leader", "membership", "probe"]) {
    stream.addEventListener(kind, () => {
      changes.value += 1;
    });
  }
}

export interface Shown<Answer> {
  value: Answer | undefined;
  error: ApiError | undefined;
  readAt: number; // By Date.now(); 0 before there was an answer.
  reload: () => void;
}

// What was read before stays on the page, and the problem says how old it is.
function withAge(error: ApiError, readAt: number): ApiError {
  const time = new Date(readAt).toLocaleTimeString();
  return new ApiError(error.status, error.code, `${error.message} This page shows data from ${time}.`, error.mayHaveHappened);
}

// Whoever only looks must not keep a node busy: where an answer takes work, a page pauses for this many times what it
// took, within reason.
const PAUSE_FACTOR = 20;
const PAUSE_MS_MAX = 20_000;
const RETRY_MS = 3000;

// What passes by itself: nobody answers, or nobody leads.
const isPassing = (error: ApiError | undefined): boolean => error?.status === 0 || error?.status === 503;

// `everySeconds` of 0: once, and when it is asked for. An empty path reads nothing. `isCostly`: the node has to count or
// to search for the answer.
export function useData<Answer>(path: string, everySeconds = 0, isCostly = false): Shown<Answer> {
  const [state, setState] = useState<Omit<Shown<Answer>, "reload"> & { path: string }>({
    path,
    value: undefined,
    error: undefined,
    readAt: 0,
  });
  const sent = useRef(0);
  const shown = useRef(0); // Of those that were sent; an older answer does not replace a newer one.
  const underWay = useRef(0);
  const mayReadAt = useRef(0);
  // A browser has six connections to a node. Reads that hang during an outage must leave one for the health check.
  const cancel = useMemo(() => new AbortController(), [path]);
  useEffect(() => () => cancel.abort(), [cancel]);
  const underWayMax = path === "overview" ? 2 : 1;
  const reload = useCallback(() => {
    if (path === "" || isLoggedOut.value) return;
    sent.current += 1;
    underWay.current += 1;
    const mine = sent.current;
    const begin = Date.now();
    const isNews = (): boolean => {
      underWay.current -= 1;
      if (mine < shown.current || cancel.signal.aborted) return false;
      shown.current = mine;
      return true;
    };
    call<Answer>("GET", path, undefined, {}, cancel.signal).then(
      (value) => {
        const end = Date.now();
        if (isCostly) mayReadAt.current = end + Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (end - begin));
        if (isNews()) setState({ path, value, error: undefined, readAt: end });
      },
      (thrown: unknown) => {
        if (!isNews()) return;
        const error = problemOf(thrown);
        setState((before) =>
          before.path === path ? { ...before, error } : { path, value: undefined, error, readAt: 0 },
        );
      },
    );
  }, [path, isCostly]);
  // What another path has answered is not shown as this one's.
  const own = state.path === path ? state : { value: undefined, error: undefined, readAt: 0 };
  const isOut = isLoggedOut.value;
  const isRead = own.value !== undefined && own.error === undefined;
  const seen = changes.value;
  useEffect(() => {
    // What a person works on stays as it was read, also over a login.
    if (everySeconds !== 0 || !isRead) reload();
  }, [reload, isOut]);
  useEffect(() => {
    if (everySeconds !== 0 && underWay.current < underWayMax) reload();
  }, [seen]);
  const isFailing = isPassing(own.error);
  useEffect(() => {
    const pauseMs = everySeconds === 0 ? (isFailing ? RETRY_MS : 0) : everySeconds * 1000;
    if (pauseMs === 0) return undefined;
    const timer = setInterval(() => {
      if (!document.hidden && Date.now() >= mayReadAt.current && underWay.current < underWayMax) reload();
    }, pauseMs);
    return () => {
      clearInterval(timer);
    };
  }, [reload, everySeconds, isFailing]);
  const error = own.error === undefined || own.readAt === 0 ? own.error : withAge(own.error, own.readAt);
  return { value: own.value, error, readAt: own.readAt, reload };
}
