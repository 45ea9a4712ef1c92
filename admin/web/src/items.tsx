// A page of items with the columns that the person has chosen, and the export of all pages.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { pagesOf } from "./api";
import { columnsOf, csvOf, valueText } from "./export";
import type { Deed } from "./forms";
import { recall, remember } from "./memory";
import { countText, Link, Name, visible } from "./parts";
import { type Attributes, plainItem } from "./plain";
import { saveAs } from "./transfer";

export interface ItemPage {
  items: { id: string; item: Attributes }[];
  next_token?: string;
}

const COLUMNS_AT_FIRST = 8;
const FORMATS = ["JSON", "CSV", "DynamoDB JSON"];

export function exporting(table: string, keys: string[], search: Record<string, string>): Deed {
  return {
    title: "Export the items",
    what:
      "The file gets all items that this search finds, on all pages. " +
      "In CSV, an apostrophe keeps text from becoming a number, a date or a formula.",
    fields: [{ name: "format", label: "Format", choices: FORMATS }],
    canStop: true,
    act: async ({ format }, say, stop) => {
      const items: Attributes[] = [];
      const path = `dynamo/tables/${encodeURIComponent(table)}/items`;
      for await (const page of pagesOf<ItemPage>(path, { ...search, limit: "100" }, stop)) {
        items.push(...page.items.map((each) => each.item));
        say(`Read ${countText(items.length, "item")}.`);
      }
      if (stop.aborted) return "Stopped. No file was saved.";
      if (format === "CSV") saveAs(`${table}.csv`, new Blob([csvOf(keys, items)]));
      else
        saveAs(`${table}.json`, new Blob([JSON.stringify(format === "JSON" ? items.map(plainItem) : items, null, 2)]));
      return `Exported ${countText(items.length, "item")}.`;
    },
  };
}

export function Items(props: { table: string; keys: string[]; page: ItemPage }): JSX.Element {
  const { table, keys, page } = props;
  const [chosen, setChosen] = useState(() => recall(`columns ${table}`) as string[] | undefined);
  const present = columnsOf(
    keys,
    page.items.map((each) => each.item),
  );
  const all = [...new Set([...present, ...(chosen ?? [])])];
  const columns = all.filter((name, at) => keys.includes(name) || (chosen?.includes(name) ?? at < COLUMNS_AT_FIRST));
  const toggle = (name: string): void => {
    const next = columns.includes(name) ? columns.filter((each) => each !== name) : [...columns, name];
    remember(`columns ${table}`, next);
    setChosen(next);
  };
  return (
    <>
      <details class="plain" id="columns">
        <summary>
          Columns: {columns.length} of {all.length}
        </summary>
        <div class="buttons">
          {all.slice(keys.length).map((name) => (
            <label key={name} class="check">
              <input type="checkbox" value={name} checked={columns.includes(name)} onChange={() => toggle(name)} />
              <Name>{name}</Name>
            </label>
          ))}
        </div>
      </details>
      <div class="card scroll">
        <table id="items">
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column}>{visible(column)}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {page.items.map(({ id, item }) => (
              <tr key={id}>
                {columns.map((column, at) => {
                  const text = <Name>{valueText(item[column]).slice(0, 200)}</Name>;
                  return (
                    <td key={column}>{at === 0 ? <Link to={["tables", table, "items", id]}>{text}</Link> : text}</td>
                  );
                })}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
