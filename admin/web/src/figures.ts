// How many messages wait in each queue of a list. A node has to count them, so the queues are asked about one after the
// other, with pauses, and only while somebody looks.
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";

import { call } from "./api";

export interface Figures {
  visible: number;
  in_flight: number;
  oldest_sent_at?: string;
}

const PAUSE_FACTOR = 3;
const AGAIN_MS = 10_000;

const wanted = new Map<string, number>(); // How many cells of the page show the queue.
const askedAt = new Map<string, number>();
const figures = signal<ReadonlyMap<string, Figures | null>>(new Map());
let isAsking = false;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function ask(name: string): Promise<void> {
  const next = new Map(figures.value);
  try {
    next.set(name, await call<Figures>("GET", `sqs/queues/${encodeURIComponent(name)}`));
  } catch {
    next.set(name, null); // What is old is not shown; the page says by itself when nobody answers.
  }
  figures.value = next;
}

async function askForAll(): Promise<void> {
  if (isAsking) return;
  isAsking = true;
  while (wanted.size > 0) {
    const begin = Date.now();
    const age = (name: string): number => begin - (askedAt.get(name) ?? 0);
    const due = [...wanted.keys()].sort((a, b) => age(b) - age(a)).find((name) => age(name) > AGAIN_MS);
    if (due !== undefined && !document.hidden) {
      askedAt.set(due, begin);
      await ask(due);
    }
    await pause(due === undefined || document.hidden ? 1000 : PAUSE_FACTOR * (Date.now() - begin));
  }
  isAsking = false;
}

// A list that is opened again must not show the old figures.
function forget(name: string): void {
  wanted.delete(name);
  askedAt.delete(name);
  figures.value = new Map([...figures.value].filter(([each]) => each !== name));
}

// Returns undefined before the first answer, and null if the queue cannot be read.
export function useFigures(name: string): Figures | null | undefined {
  useEffect(() => {
    wanted.set(name, (wanted.get(name) ?? 0) + 1);
    void askForAll();
    return () => {
      const left = (wanted.get(name) ?? 1) - 1;
      if (left > 0) wanted.set(name, left);
      else forget(name);
    };
  }, [name]);
  return figures.value.get(name);
}
