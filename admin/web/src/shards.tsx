// Which keys are in which group. Keys are percent-encoded, as keelsonctl writes them.
import type { JSX } from "preact";

import { call, type Cluster, type Shards as Answer } from "./api";
import { useData } from "./data";
import { type Deed, useDeed } from "./forms";
import { Reading, Verb } from "./parts";

export function Shards(): JSX.Element {
  const shown = useData<Answer>("cluster/shards", 5);
  const cluster = useData<Cluster>("cluster");
  const deeds = useDeed(shown.reload);
  const map = shown.value;
  // Of the map that is shown: if somebody was faster, it is refused, and the preview was true.
  const deedsOf = ({ version, shards }: Answer): Deed[] => [
    {
      title: "Split a shard",
      what: "The shard ends before this key, and another one begins there, in the same group. It can then be moved by itself.",
      fields: [{ name: "at", label: "Key where the second one begins", hint: "%A7b" }],
      reword: ({ at = "" }) =>
        at === "" ? {} : { title: `Split at ${at}`, command: `keelsonctl split ${at} --expect ${version}` },
      act: (values) => call("POST", "cluster/shards/split", { ...values, version }),
    },
    {
      title: "Move a shard",
      what: "Its keys are copied while they are served, and then served by the other group. Requests for them wait for a moment.",
      fields: [
        { name: "from", label: "Its first key", choices: shards.map((shard) => shard.from), blank: "the first key" },
        { name: "group", label: "To group", choices: cluster.value?.groups.map((group) => group.group_id) ?? [] },
      ],
      reword: ({ from = "", group = "" }) => ({
        title: `Move ${from === "" ? "the first shard" : from} to ${group}`,
        command: `keelsonctl move ${from === "" ? "''" : from} ${group} --expect ${version}`,
      }),
      act: (values) =>
        call("POST", "cluster/shards/move", { ...values, version }).then(
          () => "The shard has begun to move. This page shows when it has arrived.",
        ),
    },
  ];
  return (
    <>
      <h1>Shards</h1>
      <Reading of={[shown]} />
      {map === undefined ? null : (
        <>
          <p>
            Version {map.version}.{" "}
            {map.move === null
              ? ""
              : `What begins at ${map.move.from} moves from ${map.move.source} to ${map.move.target}: ${map.move.phase}.`}
          </p>
          <div class="card scroll" tabIndex={0}>
            <table id="shards">
              <thead>
                <tr>
                  <th>From</th>
                  <th>To before</th>
                  <th>Group</th>
                  <th>Leader</th>
                </tr>
              </thead>
              <tbody>
                {map.shards.map((shard) => (
                  <tr key={shard.from}>
                    <td>
                      <code>{shard.from || "the first key"}</code>
                    </td>
                    <td>
                      <code>{shard.to || "the end"}</code>
                    </td>
                    <td>{shard.group}</td>
                    <td class={shard.leader_id === null ? "bad" : ""}>{shard.leader_id ?? "none"}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
          <p class="buttons">
            {deedsOf(map).map((deed) => (
              <Verb key={deed.title} onClick={() => deeds.ask(deed)}>
                {deed.title}
              </Verb>
            ))}
          </p>
          {deeds.dialog}
        </>
      )}
    </>
  );
}
