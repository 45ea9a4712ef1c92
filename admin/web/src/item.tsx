// One item of a table, as text. It is saved only over what the person has seen: if somebody else was faster, both texts
// are shown, and the next press replaces the other one knowingly.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { forgetText, useAction } from "./action";
import { ApiError, badInput, call, idOf, type Tagged } from "./api";
import { useData } from "./data";
import { useDeed, valuesOf } from "./forms";
import { Link, mayWrite, Problem, Reading, Verb } from "./parts";
import { type Attributes, parseItem, plainItem } from "./plain";
import { go, hrefOf } from "./router";
import type { About } from "./tables";

type Answer = { item: Attributes } & Tagged;

// What is there instead of what the person has seen.
interface Other {
  path: string;
  etag: string | undefined; // Nothing: it was deleted.
  text: string;
}

const textOf = (item: Attributes = {}): string => JSON.stringify(plainItem(item), null, 2);

async function look(path: string): Promise<Other> {
  try {
    const { item, etag } = await call<Answer>("GET", path);
    return { path, etag, text: textOf(item) };
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return { path, etag: undefined, text: "It was deleted." };
    throw error;
  }
}

// Without an `id` it is a new one.
export function Item(props: { table: string; id?: string }): JSX.Element {
  const { table, id } = props;
  const path = `dynamo/tables/${encodeURIComponent(table)}`;
  const about = useData<About>(path);
  const shown = useData<Answer>(id === undefined ? "" : `${path}/items/${id}`);
  const [other, setOther] = useState<Other>();
  const action = useAction();
  const leave = (): void => {
    forgetText();
    go(hrefOf(["tables", table]));
  };
  const deeds = useDeed(() => undefined);
  const keys = [about.value?.partition_key, about.value?.sort_key].filter((key) => key !== undefined);
  const example = Object.fromEntries(keys.map((key) => [key.name, { [key.type]: key.type === "N" ? "0" : "" }]));
  const conditionAt = (itemPath: string): Record<string, string> => {
    const isOther = other?.path === itemPath;
    const etag = isOther ? other.etag : shown.value?.etag;
    if (etag !== undefined) return { "If-Match": etag };
    // A leader of an earlier release gives items no ETag.
    return isOther || id === undefined ? { "If-None-Match": "*" } : {};
  };
  const save = async (text: string): Promise<void> => {
    const item = parseItem(text);
    // Its place is made of the item itself: another key makes another item.
    const missing = keys.find(({ name }) => !(name in item));
    if (missing !== undefined) throw badInput(`The item needs its key attribute ${missing.name}.`);
    const seen = shown.value?.item ?? item;
    const changed = keys.find(({ name }) => JSON.stringify(item[name]) !== JSON.stringify(seen[name]));
    if (changed !== undefined) {
      const was = JSON.stringify(plainItem(seen)[changed.name]);
      throw badInput(
        `${changed.name} is a key attribute, so it cannot change. Set it back to ${was}. ` +
          "For another key, copy the text into a new item, and delete this one.",
      );
    }
    const key = Object.fromEntries(keys.map(({ name }) => [name, item[name]]));
    const itemPath = `${path}/items/${id ?? idOf(JSON.stringify(key))}`;
    try {
      await call("PUT", itemPath, { item }, conditionAt(itemPath));
    } catch (error) {
      if (error instanceof ApiError && error.status === 412) setOther(await look(itemPath));
      throw error;
    }
    leave();
  };
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const { item = "" } = valuesOf(event.currentTarget as HTMLFormElement);
    void action.run(() => save(item), "the item is saved");
  };
  const remove = (): void =>
    deeds.ask({
      title: "Delete this item",
      what: `It is gone from ${table} for good.`,
      isGrave: true,
      act: () =>
        call("DELETE", `${path}/items/${id ?? ""}`, undefined, conditionAt(`${path}/items/${id ?? ""}`)).then(leave),
    });
  const isReady = about.value !== undefined && (id === undefined || shown.value !== undefined);
  return (
    <>
      <Link to={["tables", table]} isHere={false}>
        Back to {table}
      </Link>
      <h1>{id === undefined ? "New item" : "Item"}</h1>
      <Reading of={id === undefined ? [about] : [about, shown]} />
      {isReady ? (
        <form onSubmit={submit}>
          <fieldset disabled={action.isBusy}>
            <label>
              The item as JSON
              <textarea
                name="item"
                rows={16}
                spellcheck={false}
                readOnly={!mayWrite()}
                defaultValue={textOf(id === undefined ? example : shown.value?.item)}
              />
            </label>
            <p class="hint">
              Sets and binary data keep DynamoDB's types: <code>{'{"SS": ["a", "b"]}'}</code>,{" "}
              <code>{'{"B": "AQI="}'}</code>.
            </p>
            <Problem error={action.error} />
            {other === undefined ? null : (
              <section id="other">
                <h2>What is there now</h2>
                <pre>{other.text}</pre>
                <p class="hint">Copy what you need. “Save” replaces it with your text.</p>
              </section>
            )}
            <p class="buttons">
              <button class="main" disabled={!mayWrite()}>
                Save
              </button>
              {id === undefined ? null : (
                <Verb isGrave label="Delete this item" onClick={remove}>
                  Delete
                </Verb>
              )}
            </p>
          </fieldset>
        </form>
      ) : null}
      {deeds.dialog}
    </>
  );
}
