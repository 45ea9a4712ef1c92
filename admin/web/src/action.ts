// What a person has asked for happens once, and its end is told. Every form, button and upload that changes something
// runs here.
import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";

import { type ApiError, problemOf } from "./api";

// What came of the last action, where its own place in the page does not say it.
export const notice = signal<{ text: string; isBad: boolean }>({ text: "", isBad: false });

export const tell = (text: string, isBad = false): void => {
  notice.value = { text, isBad };
};

let running = 0;

// A person has changed this text, and it was not sent yet.
export const hasUnsavedText = (within: ParentNode = document): boolean =>
  [...within.querySelectorAll("textarea")].some((each) => each.value !== each.defaultValue);

// It was saved, or is not wanted any more.
export function forgetText(): void {
  for (const each of document.querySelectorAll("textarea")) each.defaultValue = each.value;
}

addEventListener("beforeunload", (event) => {
  if (running > 0 || hasUnsavedText()) event.preventDefault();
});

// The button on which the latest series of quick clicks has begun, and what it said then.
let chosen: { button: Element | null; words: string } | undefined;

// The first click of a double click may open a dialog, close one or move a list. The second one would then press a
// button that the person has not chosen. Quick clicks on one button, such as "Add a filter", all count.
function dropStrayClick(event: MouseEvent): void {
  const button = event.target instanceof Element ? event.target.closest("button") : null;
  const words = button?.ariaLabel ?? button?.textContent ?? "";
  if (event.detail < 2) chosen = { button, words };
  if (button === null || (button === chosen?.button && words === chosen.words)) return;
  event.preventDefault();
  event.stopPropagation();
}

addEventListener("click", dropStrayClick, { capture: true });

export interface Action {
  isBusy: boolean;
  error: ApiError | undefined;
  // Does nothing while an earlier run is not over. `what` names the deed, and is told when it is done. Returns whether
  // it has succeeded; otherwise `error` says why not. If `act` returns a text, that is told instead.
  run: (act: () => Promise<unknown>, what?: string) => Promise<boolean>;
}

export function useAction(): Action {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError>();
  // A second press can come before the button is drawn as disabled.
  const isRunning = useRef(false);
  const isShown = useRef(true);
  useEffect(() => {
    isShown.current = true;
    return () => {
      isShown.current = false;
    };
  }, []);
  const run = async (act: () => Promise<unknown>, what = ""): Promise<boolean> => {
    if (isRunning.current) return false;
    isRunning.current = true;
    running += 1;
    const focused = document.activeElement;
    setBusy(true);
    setError(undefined);
    tell("");
    try {
      const result = await act();
      if (typeof result === "string") tell(result);
      else if (what !== "") tell(`Done: ${what}.`);
      return true;
    } catch (thrown) {
      const problem = problemOf(thrown);
      setError(problem);
      // The person has gone to another view meanwhile.
      if (!isShown.current) tell(`${what === "" ? "" : `${what}: `}${problem.message}`, true);
      return false;
    } finally {
      isRunning.current = false;
      running -= 1;
      setBusy(false);
      // What is disabled loses the focus.
      setTimeout(() => {
        if (document.activeElement === document.body && focused instanceof HTMLElement) focused.focus();
        if (document.activeElement === document.body) document.getElementById("view")?.focus({ preventScroll: true });
      });
    }
  };
  return { isBusy, error, run };
}
