// The keys and indexes of a table.
import type { JSX } from "preact";

import { call } from "./api";
import { type Field, Form, useDeed } from "./forms";
import { Grid, Name, Verb } from "./parts";

export interface Key {
  name: string;
  type: string;
}

export interface Schema {
  partition_key: Key;
  sort_key?: Key;
}

export interface Index extends Schema {
  name: string;
  is_global: boolean;
  is_ready: boolean;
}

export const keyNames = (schema: Schema): string[] =>
  [schema.partition_key.name, schema.sort_key?.name].filter((name) => name !== undefined);

const TYPES = { choices: ["S", "N", "B"], titles: ["Text", "Number", "Binary"] };

export const KEY_FIELDS: Field[] = [
  { name: "partition", label: "Partition key", hint: "id" },
  { name: "partition_type", label: "Type of the partition key", ...TYPES },
  { name: "sort", label: "Sort key (optional)", isOptional: true },
  { name: "sort_type", label: "Type of the sort key", ...TYPES },
];

// Turns a form with KEY_FIELDS into the body of a request.
export function withKeys(values: Record<string, string>): object {
  const { partition, partition_type, sort, sort_type, ...rest } = values;
  return {
    ...rest,
    partition_key: { name: partition, type: partition_type },
    sort_key: sort === "" ? undefined : { name: sort, type: sort_type },
  };
}

export function Indexes(props: { path: string; indexes: Index[]; reload: () => void }): JSX.Element {
  const { path, indexes, reload } = props;
  const deeds = useDeed(reload);
  const remove = ({ name }: Index): void =>
    deeds.ask({
      title: `Delete the index ${name}`,
      what: "Queries of this index will fail. The items stay in the table.",
      isGrave: true,
      act: () => call("DELETE", `${path}/indexes/${encodeURIComponent(name)}`),
    });
  const create = async (values: Record<string, string>): Promise<string> => {
    await call("POST", `${path}/indexes`, withKeys(values));
    reload();
    return "The table has begun to fill the index. The list of indexes shows when it is ready.";
  };
  return (
    <>
      <h2>Indexes</h2>
      <Grid id="indexes" titles={["Name", "Key", "State"]} empty="This table has no index.">
        {indexes.map((index) => (
          <tr key={index.name}>
            <th scope="row">
              <Name>{index.name}</Name>
            </th>
            <td>
              <Name>{keyNames(index).join(", ")}</Name>
            </td>
            <td>{index.is_ready ? "Ready" : "Being filled"}</td>
            <td class="actions">
              {index.is_global ? (
                <Verb isGrave label={`Delete the index ${index.name}`} onClick={() => remove(index)}>
                  Delete
                </Verb>
              ) : null}
            </td>
          </tr>
        ))}
      </Grid>
      <Form
        label="Create an index"
        fields={[{ name: "index_name", label: "Name", hint: "by-customer" }, ...KEY_FIELDS]}
        submit={create}
      />
      {deeds.dialog}
    </>
  );
}
