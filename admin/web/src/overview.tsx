// Is it well, who leads, who lags, what is full, who does not reach whom?
import type { JSX } from "preact";

import { tell } from "./action";
import type { Cluster, Group, NodeInfo, Overview as Answer } from "./api";
import { call, isSilent } from "./api";
import { Backup } from "./backup";
import { useData } from "./data";
import { type Deed, useDeed } from "./forms";
import { clockText, health, OtherConsoles, Reasons, troubleOf } from "./health";
import { Link, mayWrite, Reading, sizeText, Verb } from "./parts";
import { refusalOf, replacing } from "./replace";

const SECONDS = 5;

function Verdict(): JSX.Element {
  const { value: overview, error, readAt, isPast } = health.value;
  if (overview === undefined) {
    return (
      <section class="verdict" id="verdict">
        <h1>{error === undefined ? "Looking…" : "This node gives no answer"}</h1>
        {error === undefined ? null : <p role="alert">{error.message}</p>}
      </section>
    );
  }
  // What nobody can confirm has no colour.
  const colour = isPast ? "" : overview.well ? "well" : "sick";
  const time = clockText(readAt);
  const trouble = troubleOf(health.value);
  const present = overview.well ? "All is well" : trouble === "" ? "Something is wrong" : trouble;
  return (
    <section class={`verdict ${colour}`} id="verdict">
      <div aria-live="polite">
        <h1>{isPast ? `${overview.well ? "All was well" : "Something was wrong"} at ${time}` : present}</h1>
        {isPast ? <p>This node gives no answer now. Start it again, or use the console of another one.</p> : null}
        <Reasons of={overview.reasons} />
      </div>
      {isPast || trouble !== "" ? <OtherConsoles /> : null}
      <small>{isPast ? "What this page shows is from that time." : `As of ${time}.`}</small>
    </section>
  );
}

function reachOf(node: NodeInfo): { text: string; isGood: boolean } {
  const seen = Object.entries(node.seen_by);
  const blind = seen.filter(([, ms]) => ms === null).map(([other]) => other);
  if (seen.length === 0) return { text: "It is alone", isGood: true };
  if (blind.length === seen.length) return { text: "Unreachable", isGood: false };
  if (blind.length > 0) return { text: `Not reached by ${blind.join(", ")}`, isGood: false };
  return { text: "Reached by all", isGood: true };
}

function Disk(props: { node: NodeInfo; isBad: boolean }): JSX.Element {
  const { disk_free: free, disk_size: size } = props.node;
  if (free === null) return <p class="disk">Its disk is not known</p>;
  const text = size === null ? `${sizeText(free)} free` : `${sizeText(free)} of ${sizeText(size)} free`;
  return (
    <p class={`disk ${props.isBad ? "bad" : ""}`}>
      {size === null ? null : <progress max={size} value={size - free} aria-label="Used of its disk" />}
      {text}
    </p>
  );
}

function draining(self: string): Deed {
  return {
    title: `Drain ${self}`,
    what:
      "The node hands over leadership, finishes its requests, and stops. This page then stops working: open the " +
      "console of another node. It is refused while a group needs this node for a majority.",
    command: "keelsonctl drain",
    isGrave: true,
    act: () => call("POST", "cluster/drain", {}).then(() => `${self} has begun to drain, and stops when that is over.`),
  };
}

function Nodes(props: { overview: Answer; cluster: Cluster | undefined; reload: () => void }): JSX.Element {
  const { overview, cluster, reload } = props;
  const deeds = useDeed(reload);
  const full = new Set(overview.reasons.filter((each) => each.code.startsWith("disk")).map((each) => each.node));
  const silent = new Set(overview.nodes.map(({ id }) => id).filter((id) => isSilent(overview, id)));
  const refusing = new Set(
    overview.reasons
      .filter((each) => each.code === "keys" && each.text.includes("refuses all clients"))
      .map((each) => each.node),
  );
  const ledBy = (id: string): string[] =>
    cluster?.groups.filter((group) => group.leader_id === id).map((group) => group.group_id) ?? [];
  const replace = (of: Cluster, dead: string): void => {
    const refusal = refusalOf(overview, of, dead);
    if (refusal === undefined) deeds.ask(replacing(of, dead));
    else tell(refusal, true);
  };
  return (
    <section>
      <h2>Nodes</h2>
      <div class="cards" id="nodes">
        {overview.nodes.map((node) => {
          const reach = reachOf(node);
          const led = silent.has(node.id) ? [] : ledBy(node.id);
          return (
            <article key={node.id} class={`card node ${silent.has(node.id) || refusing.has(node.id) ? "silent" : ""}`}>
              <h3>
                {node.id}
                {led.length === 0 ? null : (
                  <span class="badge">leads {led.length > 4 ? `${led.length} groups` : led.join(" ")}</span>
                )}
                {node.draining ? <span class="badge">draining</span> : null}
              </h3>
              {refusing.has(node.id) ? <p class="bad">Refuses all clients: it has no access keys</p> : null}
              <p class={reach.isGood ? "" : "bad"}>{reach.text}</p>
              <Disk node={node} isBad={full.has(node.id)} />
              <p class="foot">
                <small>
                  {node.version === null ? "" : `Version ${node.version}`}
                  {silent.has(node.id) ? "If it cannot be started again:" : ""}
                </small>
                {node.id === cluster?.node_id && !node.draining ? (
                  <Verb onClick={() => deeds.ask(draining(node.id))}>Drain {node.id}</Verb>
                ) : null}
                {silent.has(node.id) && cluster !== undefined ? (
                  <Verb onClick={() => replace(cluster, node.id)}>Replace {node.id}</Verb>
                ) : null}
              </p>
            </article>
          );
        })}
      </div>
      {deeds.dialog}
    </section>
  );
}

function Groups(props: { groups: Group[] }): JSX.Element {
  return (
    <section>
      <h2>Groups</h2>
      <div class="card scroll">
        <table id="groups">
          <thead>
            <tr>
              <th>Group</th>
              <th>Leader</th>
              <th>Members</th>
              <th class="number wide">Term</th>
              <th class="number wide">Committed</th>
            </tr>
          </thead>
          <tbody>
            {props.groups.map((group) => (
              <tr key={group.group_id}>
                <th scope="row">
                  <Link to={["groups", group.group_id]}>{group.group_id}</Link>
                </th>
                <td class={group.leader_id === null ? "bad" : ""}>{group.leader_id ?? "none"}</td>
                <td>
                  {group.members
                    .map((each) => (each.role === "voter" ? each.id : `${each.id} (${each.role})`))
                    .join(", ")}
                </td>
                <td class="number wide">{group.term.toLocaleString()}</td>
                <td class="number wide">{group.commit_index.toLocaleString()}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

export function Overview(): JSX.Element {
  const overview = health.value;
  const cluster = useData<Cluster>("cluster", SECONDS);
  return (
    <>
      <Verdict />
      {overview.isPast ? null : <Reading of={[cluster]} />}
      {overview.value === undefined ? null : (
        <Nodes overview={overview.value} cluster={cluster.value} reload={overview.reload} />
      )}
      {cluster.value === undefined ? null : <Groups groups={cluster.value.groups} />}
      {mayWrite() ? <Backup /> : null}
    </>
  );
}
