// What the pages of buckets, tables and queues have in common: the list of all names, which the server filters and
// pages, and a form for a new one.
import type { ComponentChildren, JSX } from "preact";

import { queryOf } from "./api";
import { useData } from "./data";
import { type Field, Form } from "./forms";
import { Link, Name, NextPage, PrefixFilter, Reading, visible } from "./parts";
import { place } from "./router";

interface Column<Entry> {
  title: string;
  isNumber?: boolean;
  isWide?: boolean; // A phone has no room for it.
  cell: (entry: Entry) => ComponentChildren;
}

const classOf = (column: { isNumber?: boolean; isWide?: boolean }): string =>
  `${column.isNumber === true ? "number" : ""} ${column.isWide === true ? "wide" : ""}`;

export function NameList<Entry>(props: {
  kind: string; // "buckets": in the URL, in the answer and for people.
  path: string; // "s3/buckets": of the API.
  nameOf: (entry: Entry) => string;
  columns: Column<Entry>[];
  create: { label: string; fields: Field[]; submit: (values: Record<string, string>) => Promise<unknown> };
}): JSX.Element {
  const { kind, path, nameOf, columns, create } = props;
  const { query } = place.value;
  const prefix = query.get("prefix") ?? "";
  const shown = useData<Record<string, unknown>>(
    path + queryOf({ prefix, next_token: query.get("next_token") ?? "" }),
  );
  const entries = shown.value?.[kind] as Entry[] | undefined;
  const token = shown.value?.["next_token"] as string | undefined;
  const title = kind.charAt(0).toUpperCase() + kind.slice(1);
  return (
    <>
      <h1>{title}</h1>
      <PrefixFilter />
      <Reading of={[shown]} />
      {entries === undefined ? null : entries.length === 0 ? (
        <p class="card empty">{prefix === "" ? `There are no ${kind} yet.` : `No name begins with “${visible(prefix)}”.`}</p>
      ) : (
        <div class="card scroll">
          <table id={kind}>
            <thead>
              <tr>
                <th>Name</th>
                {columns.map((column) => (
                  <th key={column.title} class={classOf(column)}>
                    {column.title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {entries.map((entry) => (
                <tr key={nameOf(entry)}>
                  <th scope="row">
                    <Link to={[kind, nameOf(entry)]}>
                      <Name>{nameOf(entry)}</Name>
                    </Link>
                  </th>
                  {columns.map((column) => (
                    <td key={column.title} class={classOf(column)}>
                      {column.cell(entry)}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      <NextPage token={token} />
      <Form
        label={create.label}
        fields={create.fields}
        submit={async (values) => {
          await create.submit(values);
          shown.reload();
        }}
      />
    </>
  );
}
