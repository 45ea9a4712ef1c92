// Forms, and questions before a change.
import { isValidElement, type JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { hasUnsavedText, useAction } from "./action";
import { isLoggedOut } from "./api";
import { mayWrite, Problem } from "./parts";

export interface Field {
  name: string;
  label: string;
  value?: string; // What stands in it at first.
  hint?: string;
  choices?: string[];
  titles?: string[]; // The words for the choices, if they differ from the values.
  blank?: string; // What an empty choice is called.
  isOptional?: boolean;
  isLong?: boolean;
  isCount?: boolean; // A whole number from 1.
}

function Control({ name, value = "", hint, choices, titles, blank, isOptional, isLong, isCount }: Field): JSX.Element {
  const select = useRef<HTMLSelectElement>(null);
  useEffect(() => {
    if (select.current !== null && value !== "") select.current.value = value;
  }, []);
  const common = { name, placeholder: hint, required: isOptional !== true, defaultValue: value };
  if (isLong === true) return <textarea {...common} rows={value === "" ? 4 : 12} spellcheck={false} />;
  if (isCount === true) return <input {...common} type="number" min={1} />;
  if (choices === undefined) return <input {...common} />;
  return (
    <select ref={select} name={name}>
      {choices.map((choice, at) => (
        <option key={choice} value={choice}>
          {titles?.[at] ?? (choice === "" ? blank : choice)}
        </option>
      ))}
    </select>
  );
}

function Fields(props: { fields: Field[] }): JSX.Element {
  return (
    <>
      {props.fields.map((field) => (
        <label key={field.name}>
          {field.label}
          <Control {...field} />
        </label>
      ))}
    </>
  );
}

export function valuesOf(form: HTMLFormElement): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of new FormData(form)) values[name] = typeof value === "string" ? value : "";
  return values;
}

interface Words {
  title: string; // Names the deed: "Remove n3".
  what: string; // What will be so afterwards.
  command?: string; // The same on the command line, or what it takes there.
}

export interface Deed extends Words {
  fields?: Field[];
  // What the words become with what is filled in.
  reword?: (values: Record<string, string>) => Partial<Words>;
  isGrave?: boolean;
  canStop?: boolean; // It works in steps, and ends after the current one when `stop` is aborted.
  // `tell` reports progress. A text that `act` returns is told as its result; an element stays in the dialog.
  act: (
    values: Record<string, string>,
    tell: (progress: string, part?: number) => void,
    stop: AbortSignal,
  ) => Promise<unknown>;
}

// A modal dialog. It steps aside for the login, and returns the focus unless `isOpenerGone`.
function Modal(props: {
  title: string;
  onCancel: () => void;
  isOpenerGone: { current: boolean };
  children: JSX.Element;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const opener = useRef(document.activeElement);
  const isOut = isLoggedOut.value;
  const show = (): void => {
    if (isLoggedOut.value) dialog.current?.close();
    else dialog.current?.showModal();
  };
  useEffect(show, [isOut]);
  useEffect(() => {
    const shown = dialog.current;
    return () => {
      shown?.close();
      const stays = opener.current?.isConnected === true && !props.isOpenerGone.current;
      const next = stays ? opener.current : document.getElementById("view");
      if (next instanceof HTMLElement) next.focus({ preventScroll: true });
    };
  }, []);
  const cancel = (event: Event): void => {
    event.preventDefault();
    const isEdited = hasUnsavedText(event.currentTarget as HTMLElement);
    if (!isEdited || confirm("Close this dialog? What you have typed was not saved.")) props.onCancel();
  };
  // A second Escape closes a dialog whatever the page says, so `onClose` opens it again.
  return (
    <dialog ref={dialog} aria-labelledby="deed" onCancel={cancel} onClose={show}>
      <h2 id="deed">{props.title}</h2>
      {props.children}
    </dialog>
  );
}

// Says what will happen, and does it when the person says so. `onEnd` learns whether anything may have changed.
export function Confirm(props: { deed: Deed; onEnd: (wasTried: boolean) => void }): JSX.Element {
  const { deed, onEnd } = props;
  const isDeleted = useRef(false);
  const stop = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => stop.current?.abort(), []);
  const action = useAction();
  const [progress, setProgress] = useState<{ text: string; part?: number }>();
  const [result, setResult] = useState<JSX.Element>();
  const [filled, setFilled] = useState(() =>
    Object.fromEntries((deed.fields ?? []).map((field) => [field.name, field.value ?? field.choices?.[0] ?? ""])),
  );
  const { title, what, command } = { ...deed, ...deed.reword?.(filled) };
  const mayStop = action.isBusy && deed.canStop === true;
  // A long deed that reports progress and cannot stop goes on behind the closed dialog.
  const mayClose = !action.isBusy || progress !== undefined;
  const act = (event: SubmitEvent): void => {
    event.preventDefault();
    const values = valuesOf(event.currentTarget as HTMLFormElement);
    const say = (text: string, part?: number): void => setProgress({ text, part });
    void action.run(async () => {
      stop.current = new AbortController();
      const outcome = await deed.act(values, say, stop.current.signal).finally(() => setProgress(undefined));
      isDeleted.current = deed.isGrave === true;
      if (isValidElement(outcome)) setResult(outcome);
      else onEnd(true);
      return outcome;
    }, title);
  };
  const cancel = (): void => {
    if (mayStop) stop.current?.abort();
    else if (mayClose) onEnd(stop.current !== undefined);
  };
  const question = (
    <form onSubmit={act} onInput={(event) => setFilled(valuesOf(event.currentTarget))}>
      <p>{what}</p>
      {command === undefined ? null : (
        <p>
          On the command line: <code class="command">{command}</code>
        </p>
      )}
      <fieldset disabled={action.isBusy}>
        <Fields fields={deed.fields ?? []} />
      </fieldset>
      <Problem error={action.error} />
      <p role="status">{progress?.text}</p>
      {progress?.part === undefined ? null : <progress aria-label="Progress" value={progress.part} />}
      <p class="buttons">
        <button type="button" autofocus={deed.isGrave} disabled={!mayClose && !mayStop} onClick={cancel}>
          {mayStop ? "Stop" : progress === undefined ? "Cancel" : "Close: it goes on"}
        </button>
        <button id="do" class={deed.isGrave === true ? "grave" : "main"} disabled={action.isBusy}>
          {shortened(title)}
        </button>
      </p>
    </form>
  );
  return (
    <Modal
      title={result === undefined ? `${shortened(title)}?` : `Done: ${title}`}
      onCancel={cancel}
      isOpenerGone={isDeleted}
    >
      {result === undefined ? question : <Result onClose={cancel}>{result}</Result>}
    </Modal>
  );
}

const shortened = (text: string): string => (text.length > 120 ? `${text.slice(0, 70)}…${text.slice(-40)}` : text);

function Result(props: { onClose: () => void; children: JSX.Element }): JSX.Element {
  const area = useRef<HTMLDivElement>(null);
  useEffect(() => area.current?.querySelector("button")?.focus(), []);
  return (
    <div ref={area} id="result">
      {props.children}
      <button type="button" class="main" onClick={props.onClose}>
        Close
      </button>
    </div>
  );
}

// One deed at a time: `ask` opens the question, `dialog` belongs somewhere in the view.
export function useDeed(onDone: () => void): { ask: (deed: Deed) => void; dialog: JSX.Element | null } {
  const [deed, setDeed] = useState<Deed>();
  const end = (wasTried: boolean): void => {
    setDeed(undefined);
    if (wasTried) onDone();
  };
  return { ask: setDeed, dialog: deed === undefined ? null : <Confirm key={deed.title} deed={deed} onEnd={end} /> };
}

// A form of a few fields in a dialog of its own would hide what it is about: it opens in its place.
export function Form(props: {
  label: string;
  fields: Field[];
  submit: (values: Record<string, string>) => Promise<unknown>;
  onOpen?: () => void;
}): JSX.Element {
  const action = useAction();
  const send = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const values = valuesOf(form);
    void action
      .run(() => props.submit(values), props.label)
      .then((isDone) => {
        if (isDone) form.reset();
      });
  };
  return (
    <details onToggle={(event) => (event.currentTarget.open ? props.onOpen?.() : undefined)}>
      <summary>{props.label}</summary>
      <form onSubmit={send}>
        <fieldset disabled={action.isBusy}>
          <Fields key={props.fields.map((field) => field.value).join("\n")} fields={props.fields} />
          <button class="main" disabled={!mayWrite()}>
            {props.label}
          </button>
        </fieldset>
        <Problem error={action.error} />
      </form>
    </details>
  );
}
