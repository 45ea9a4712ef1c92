// The list of tables, and the page of one table.
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";

import { call, queryOf } from "./api";
import { useData } from "./data";
import { useDeed } from "./forms";
import { type Index, Indexes, KEY_FIELDS, keyNames, type Schema, withKeys } from "./indexes";
import { exporting, type ItemPage, Items } from "./items";
import { NameList } from "./names";
import { countText, Link, Name, NextPage, Reading, sizeText, Verb } from "./parts";
import { go, hrefOf, place } from "./router";
import { Search, searchOf } from "./search";

export interface About extends Schema {
  item_count: number;
  size: number;
  index_details: Index[];
}

const FILLING_MS = 2000;

export function Tables(): JSX.Element {
  return (
    <NameList<string>
      kind="tables"
      path="dynamo/tables"
      nameOf={(name) => name}
      columns={[]}
      create={{
        label: "Create a table",
        fields: [{ name: "table_name", label: "Name", hint: "people" }, ...KEY_FIELDS],
        submit: (values) => call("POST", "dynamo/tables", withKeys(values)),
      }}
    />
  );
}

function emptyText(page: ItemPage, query: URLSearchParams): string {
  if (page.next_token !== undefined) return "No match so far. The next page searches further.";
  if (query.has("next_token")) return "There are no more items.";
  return query.size === 0 ? "There is nothing in it yet." : "No item matches.";
}

function Content(props: { name: string; path: string; about: About }): JSX.Element {
  const { name, path, about } = props;
  const { query } = place.value;
  const ready = about.index_details.filter((each) => each.is_ready);
  const index = ready.find((each) => each.name === query.get("index"));
  const search = searchOf(index ?? about, query);
  const shown = useData<ItemPage>(`${path}/items${queryOf({ ...search, next_token: query.get("next_token") ?? "" })}`);
  const page = shown.value;
  const deeds = useDeed(() => undefined);
  return (
    <>
      {ready.length === 0 ? null : (
        <p class="choice sources">
          {[undefined, ...ready].map((each) => (
            <Link key={each?.name} to={["tables", name]} query={{ index: each?.name ?? "" }} isHere={each === index}>
              {each?.name ?? "The table"}
            </Link>
          ))}
        </p>
      )}
      <Search key={query.toString()} schema={index ?? about} onAgain={shown.reload} />
      <Reading of={[shown]} />
      {page === undefined ? null : page.items.length === 0 ? (
        <p class="card empty">{emptyText(page, query)}</p>
      ) : (
        <Items table={name} keys={keyNames(about)} page={page} />
      )}
      <div class="buttons below">
        <button type="button" onClick={() => deeds.ask(exporting(name, keyNames(about), search))}>
          Export
        </button>
        <NextPage token={page?.next_token} />
      </div>
      {deeds.dialog}
    </>
  );
}

export function Table(props: { name: string }): JSX.Element {
  const { name } = props;
  const path = `dynamo/tables/${encodeURIComponent(name)}`;
  const about = useData<About>(path);
  const table = about.value;
  useEffect(() => {
    if (table?.index_details.every((index) => index.is_ready) !== false) return undefined;
    const timer = setTimeout(about.reload, FILLING_MS);
    return () => clearTimeout(timer);
  }, [table]);
  const deeds = useDeed(about.reload);
  const remove = (): void =>
    deeds.ask({
      title: `Delete the table ${name}`,
      what: "All its items and indexes are gone for good.",
      isGrave: true,
      act: () => call("DELETE", path).then(() => go(hrefOf(["tables"]))),
    });
  return (
    <>
      <div class="head">
        <h1>
          <Name>{name}</Name>
        </h1>
        {table === undefined || table.item_count === 0 ? null : (
          <span class="hint">
            About {countText(table.item_count, "item")}, {sizeText(table.size)}
          </span>
        )}
        <Link to={["tables", name, "new"]}>New item</Link>
        <Verb isGrave onClick={remove}>
          Delete the table
        </Verb>
      </div>
      <Reading of={[about]} />
      {table === undefined ? null : (
        <>
          <Content name={name} path={path} about={table} />
          <Indexes path={path} indexes={table.index_details} reload={about.reload} />
        </>
      )}
      {deeds.dialog}
    </>
  );
}
