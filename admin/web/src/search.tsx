// The search form of a table. Its fields are in the URL, and searchOf() turns them into DynamoDB's expressions.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

import { valuesOf } from "./forms";
import type { Key, Schema } from "./indexes";
import { visible } from "./parts";
import { guessValue, type Value } from "./plain";
import { go, hrefOf, place } from "./router";

// In these templates # is the attribute, and each ? is a value.
const KEY_TESTS = {
  is: "# = ?",
  "is below": "# < ?",
  "is at most": "# <= ?",
  "is above": "# > ?",
  "is at least": "# >= ?",
  "is between": "# BETWEEN ? AND ?",
  "begins with": "begins_with(#, ?)",
};
const TESTS: Record<string, string> = {
  ...KEY_TESTS,
  "is not": "# <> ?",
  contains: "contains(#, ?)",
  exists: "attribute_exists(#)",
  "is missing": "attribute_not_exists(#)",
};

const templateOf = (test: string | null): string => TESTS[test ?? "is"] ?? KEY_TESTS.is;
const filtersIn = (query: URLSearchParams): string[] => [...query.keys()].filter((name) => /^f\d+$/.test(name));

// One step of a path: .name, ."name with.dots" or [2].
const STEP = /\.(?:"([^"]+)"|([^.[\]"]+))|(\[\d+\])/gy;

// A step is the name of an attribute, or a position in a list as DynamoDB writes it.
type Path = ({ name: string } | { position: string })[];

// Returns what the text can mean. "addr.city" is a path into a map, but an attribute may have that very name too.
function pathsOf(text: string, schema: Schema): Path[] {
  const found = [...`.${text}`.matchAll(STEP)];
  const isPath = found.map(([all]) => all).join("") === `.${text}` && (found.length > 1 || text.startsWith('"'));
  const path = found.map(([, quoted, plain, position = ""]) => {
    const name = quoted ?? plain;
    return name === undefined ? { position } : { name };
  });
  // A key is no map or list, and a query refuses a filter that names one.
  const first = found[0]?.[1] ?? found[0]?.[2];
  const isInKey = found.length > 1 && [schema.partition_key.name, schema.sort_key?.name].includes(first);
  return isPath && !isInKey ? [path, [{ name: text }]] : [[{ name: text }]];
}

// Returns the parameters of GET /items.
export function searchOf(schema: Schema, query: URLSearchParams): Record<string, string> {
  const names: Record<string, string> = {};
  const values: Record<string, Value> = {};
  const expressionOf = (path: Path): string =>
    path.reduce((text, step) => {
      if ("position" in step) return text + step.position;
      const placeholder = `#n${Object.keys(names).length}`;
      names[placeholder] = step.name;
      return text === "" ? placeholder : `${text}.${placeholder}`;
    }, "");
  const condition = (id: string, paths: Path[], valueOf: (text: string) => Value): string => {
    const test = query.get(`${id}_test`);
    const fields = [`${id}_value`, `${id}_end`];
    const template = templateOf(test).replaceAll("?", () => {
      const field = fields.shift() ?? "";
      values[`:${field}`] = valueOf(query.get(field) ?? "");
      return `:${field}`;
    });
    // A negative test holds for every path that an item lacks, so it must hold for all of them.
    const joint = test === "is not" || test === "is missing" ? " AND " : " OR ";
    const all = paths.map((path) => template.replace("#", expressionOf(path))).join(joint);
    return paths.length > 1 ? `(${all})` : all;
  };
  const ofKey = (id: string, key: Key | undefined): string[] =>
    key === undefined || !query.has(`${id}_value`)
      ? []
      : [condition(id, [[{ name: key.name }]], (text) => ({ [key.type]: key.type === "S" ? text : text.trim() }))];
  const keys = ofKey("key", schema.partition_key);
  const filters = filtersIn(query).map((id) => {
    const isText = query.get(`${id}_test`) === "begins with";
    return condition(id, pathsOf(query.get(id) ?? "", schema), (text) =>
      isText && !text.startsWith('"') ? { S: text } : guessValue(text),
    );
  });
  // Without a partition key there is no query, and the sort key filters the scan.
  (keys.length > 0 ? keys : filters).push(...ofKey("sort", schema.sort_key));
  const json = (map: object): string => (Object.keys(map).length === 0 ? "" : JSON.stringify(map));
  return {
    index: query.get("index") ?? "",
    key: keys.join(" AND "),
    filter: filters.join(" AND "),
    names: json(names),
    values: json(values),
    order: keys.length > 0 ? (query.get("order") ?? "") : "",
  };
}

// The search would leave out a condition that lacks a required field, and find too much.
function Input(props: { name: string; label: string; isRequired?: boolean }): JSX.Element {
  return (
    <label>
      {props.label}
      <input name={props.name} required={props.isRequired} defaultValue={place.value.query.get(props.name) ?? ""} />
    </label>
  );
}

function Test(props: { id: string; label: string; tests: object }): JSX.Element {
  const { id, label, tests } = props;
  const [test, setTest] = useState(place.value.query.get(`${id}_test`) ?? "is");
  const count = templateOf(test).split("?").length - 1;
  return (
    <>
      <label>
        {label}
        <select name={`${id}_test`} value={test} onInput={(event) => setTest(event.currentTarget.value)}>
          {Object.keys(tests).map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
      </label>
      {count > 0 ? <Input name={`${id}_value`} label="Value" isRequired={count > 1} /> : null}
      {count > 1 ? <Input name={`${id}_end`} label="and" isRequired /> : null}
    </>
  );
}

export function Search(props: { schema: Schema; onAgain: () => void }): JSX.Element {
  const { partition_key: partition, sort_key: sort } = props.schema;
  const { path, query } = place.value;
  const index = query.get("index") ?? "";
  const [filters, setFilters] = useState(filtersIn(query));
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    // A person who picks an index types its key next.
    if (index !== "" && query.size === 1) form.current?.querySelector("input")?.focus();
  }, []);
  const find = (event: SubmitEvent): void => {
    event.preventDefault();
    props.onAgain();
    go(hrefOf(path, { index, ...valuesOf(event.currentTarget as HTMLFormElement) }));
  };
  const addFilter = (): void => setFilters([...filters, `f${Number(filters.at(-1)?.slice(1) ?? 0) + 1}`]);
  return (
    <form ref={form} class="card search" role="search" onSubmit={find}>
      <div class="row">
        <Input name="key_value" label={`${visible(partition.name)} is`} />
        {sort === undefined ? null : <Test id="sort" label={visible(sort.name)} tests={KEY_TESTS} />}
      </div>
      {filters.map((id, at) => (
        <fieldset key={id} class="row" aria-label={`Filter ${at + 1}`}>
          <Input name={id} label="Attribute" isRequired />
          <Test id={id} label="Condition" tests={TESTS} />
          <button type="button" onClick={() => setFilters(filters.filter((each) => each !== id))}>
            Remove filter {at + 1}
          </button>
        </fieldset>
      ))}
      {filters.length === 0 ? null : (
        <p class="hint">
          In a filter, 7 is a number and "7" is text. <code>addr.city</code> looks into a map, and <code>tags[0]</code>{" "}
          into a list.
        </p>
      )}
      <div class="buttons">
        <button class="main">Find</button>
        <button type="button" onClick={addFilter}>
          Add a filter
        </button>
        {sort === undefined ? null : (
          <label class="check">
            <input type="checkbox" name="order" value="descending" defaultChecked={query.has("order")} />
            Reverse the order within a key
          </label>
        )}
      </div>
    </form>
  );
}
