// Automatic placement: the machines by zone, the moves under way, and the moves that are over.
import type { JSX } from "preact";

import { call } from "./api";
import { useData } from "./data";
import { type Deed, useDeed } from "./forms";
import { countText, Grid, Link, Name, Reading, sizeText, timeText, Verb } from "./parts";

interface Machine {
  id: string;
  zone: string;
  state: "up" | "silent" | "lost";
  leaving: boolean;
  groups: number;
  leads: number;
  bytes: number | null; // It is null until all its groups are measured.
  // Both are null while the machine is silent, and the second also while `bytes` is.
  free_bytes: number | null;
  percent_full: number | null;
}

interface Task {
  number: number;
  rule: string;
  source: string | null;
  state: "open" | "done" | "cancelled";
  group: string;
  from: string | null;
  to: string | null;
  text: string;
  begun_at: string;
  ended_at: string | null;
}

interface Growth {
  on: boolean;
  repair_paused: boolean;
  balance_paused: boolean;
  replicas: number;
  machines: Machine[];
  groups: { id: string; voters: string[]; bytes: number | null; pinned: boolean }[];
  tasks: Task[];
  waits: string[];
}

type Ask = (deed: Deed) => void;

const SECONDS = 3;

// `begun` is told in the place of "Done", if the change only starts the work.
const change = (title: string, what: string, command: string, path: string, body: object, begun?: string): Deed => ({
  title,
  what,
  command: `keelsonctl growth ${command}`,
  act: () => call("PUT", `growth${path}`, body).then(() => begun),
});

function DeedButton(props: { deed: Deed; ask: Ask }): JSX.Element {
  return <Verb onClick={() => props.ask(props.deed)}>{props.deed.title}</Verb>;
}

function switchOf(growth: Growth): Deed {
  const paused = (isPaused: boolean): object => ({ repair_paused: isPaused, balance_paused: isPaused });
  if (!growth.on) {
    const what = `The cluster moves replicas and leadership by itself, and keeps ${growth.replicas} replicas of each group.`;
    return change("Turn placement on", what, "on", "", { on: true });
  }
  return growth.repair_paused || growth.balance_paused
    ? change("Resume moves", "Repair and balancing go on.", "resume", "", paused(false))
    : change("Pause moves", "Nothing moves, and lost replicas are not rebuilt.", "pause", "", paused(true));
}

function stateText({ on, repair_paused, balance_paused, replicas }: Growth): string {
  if (!on) return "Placement is off: no replica moves by itself.";
  if (repair_paused) return balance_paused ? "All moves are paused." : "Repair is paused.";
  return balance_paused ? "Balancing is paused." : `The cluster keeps ${replicas} replicas of each group.`;
}

function MachineCard({ machine, ask }: { machine: Machine; ask: Ask }): JSX.Element {
  const { id, zone, state, leaving } = machine;
  const path = `/machines/${id}`;
  const zoning: Deed = {
    title: `Set zone of ${id}`,
    what: "The cluster spreads the replicas of each group over different zones.",
    fields: [{ name: "zone", label: "Zone", value: zone, hint: "east-a", isOptional: true }],
    act: (values) => call("PUT", `growth${path}`, { zone: values["zone"]?.trim() }),
  };
  const parting = leaving
    ? change(`Keep ${id}`, "The machine stays in the cluster.", `keep ${id}`, path, { leaving: false })
    : change(
        `Remove ${id}`,
        "Its replicas move to the others. Then you can stop it.",
        `leave ${id}`,
        path,
        { leaving: true },
        `${id} has begun to leave. Keep it running until this page no longer shows it.`,
      );
  return (
    <article class={state === "up" ? "card node" : "card node silent"}>
      <h3>
        {id} {leaving ? <span class="badge">leaving</span> : null}
        {state === "up" ? null : <span class="bad">{state}</span>}
      </h3>
      <p>
        Holds g0 and {countText(machine.groups, "other group")}, leads {machine.leads}
      </p>
      <p>
        {machine.percent_full === null ? null : (
          <progress max={100} value={machine.percent_full} aria-label={`Used space of ${id}`} />
        )}
        {machine.bytes === null ? "Size of its data unknown" : `${sizeText(machine.bytes)} of data`},{" "}
        {machine.free_bytes === null ? "free space unknown" : `${sizeText(machine.free_bytes)} free`}
      </p>
      <div class="buttons">
        <DeedButton deed={zoning} ask={ask} />
        <DeedButton deed={parting} ask={ask} />
      </div>
    </article>
  );
}

function moveText({ rule, group, source, from, to }: Task): string {
  if (rule === "create") return group;
  return source === null ? `${group}: ${from ?? "new"} → ${to ?? "removed"}` : `${source} → ${group}`;
}

function Moves(props: { id: string; tasks: Task[]; empty: string; ask: Ask }): JSX.Element {
  const undoing = ({ number, state, group, source }: Task): Deed => ({
    title: `${state === "open" ? "Cancel" : "Undo"} move ${number}`,
    what: `This also pins ${source === null ? group : `${source} and ${group}`}, so that the move is not repeated.`,
    command: `keelsonctl growth undo ${number}`,
    act: async () => {
      await call("POST", "growth/undo", { task: number });
      return "The cluster has taken the order. The lists of moves show its progress.";
    },
  });
  return (
    <Grid id={props.id} titles={["Move", "Why", "When"]} empty={props.empty}>
      {props.tasks.map((task) => (
        <tr key={task.number}>
          <th scope="row">
            {moveText(task)} <span class="badge">{task.rule}</span>
          </th>
          <td>{task.text}</td>
          <td>
            {task.state === "open" ? "since" : task.state} {timeText(task.ended_at ?? task.begun_at)}
          </td>
          <td class="actions">
            {task.state === "cancelled" || task.rule === "create" ? null : (
              <DeedButton deed={undoing(task)} ask={props.ask} />
            )}
          </td>
        </tr>
      ))}
    </Grid>
  );
}

function Replicas({ growth, ask }: { growth: Growth; ask: Ask }): JSX.Element {
  const pinning = (id: string, verb: string): Deed =>
    change(`${verb} ${id}`, "A pinned group stays where it is.", `${verb.toLowerCase()} ${id}`, `/groups/${id}`, {
      pinned: verb === "Pin",
    });
  return (
    <Grid id="replicas" titles={["Group", "Voters", "Size"]} empty="No group has reported yet.">
      {growth.groups.map(({ id, voters, bytes, pinned }) => (
        <tr key={id}>
          <th scope="row">
            <Link to={["groups", id]}>{id}</Link> {pinned ? <span class="badge">pinned</span> : null}
          </th>
          <td>{voters.join(", ")}</td>
          <td>{bytes === null ? "not measured" : sizeText(bytes)}</td>
          <td class="actions">
            <DeedButton deed={pinning(id, pinned ? "Unpin" : "Pin")} ask={ask} />
          </td>
        </tr>
      ))}
    </Grid>
  );
}

export function Placement(): JSX.Element {
  const shown = useData<Growth>("growth", SECONDS);
  const growth = shown.value;
  const { ask, dialog } = useDeed(shown.reload);
  const zones = [...new Set(growth?.machines.map(({ zone }) => zone))].sort();
  const tasks = [...(growth?.tasks ?? [])].reverse();
  return (
    <>
      <div class="head">
        <h1>Placement</h1>
        {growth === undefined ? null : <DeedButton deed={switchOf(growth)} ask={ask} />}
      </div>
      <Reading of={[shown]} />
      {growth === undefined ? null : (
        <>
          <p>{stateText(growth)}</p>
          {zones.map((zone) => (
            <section key={zone} class="zone">
              <h2>
                <Name>{zone === "" ? "Machines without a zone" : `Zone ${zone}`}</Name>
              </h2>
              <div class="cards">
                {growth.machines.map(
                  (each) => each.zone === zone && <MachineCard key={each.id} machine={each} ask={ask} />,
                )}
              </div>
            </section>
          ))}
          <h2>Moves under way</h2>
          <Moves
            id="moves"
            tasks={tasks.filter(({ state }) => state === "open")}
            empty="Nothing is moving."
            ask={ask}
          />
          {growth.waits.map((text) => (
            <p key={text}>Waiting: {text}</p>
          ))}
          <h2>Groups</h2>
          <Replicas growth={growth} ask={ask} />
          <h2>Earlier moves</h2>
          <Moves
            id="history"
            tasks={tasks.filter(({ state }) => state !== "open")}
            empty="Nothing has moved yet."
            ask={ask}
          />
        </>
      )}
      {dialog}
    </>
  );
}
