// One group as its leader sees it, and what an operator can change of it. A change is made only of the configuration
// that is shown: if somebody was faster, it is refused, and the preview was true.
import type { JSX } from "preact";

import { call, entriesBehind, type Group as Answer, isSilent, type Member, unfinished } from "./api";
import { useData } from "./data";
import { type Deed, useDeed } from "./forms";
import { health } from "./health";
import { Reading, Verb } from "./parts";

function lagOf(group: Answer, member: Member): string {
  if (member.id === group.leader_id) return "leads";
  if (isSilent(health.value.value, member.id)) return "unknown: it does not answer";
  // A leader starts from 0 for each member, and keeps 0 while the member waits for a snapshot.
  if (member.match_index === 0) return "unknown: it has confirmed nothing yet";
  const behind = entriesBehind(group, member);
  return behind === 0 ? "caught up" : `${behind} behind`;
}

function voters(group: Answer, change: number): string {
  const count = group.members.filter((member) => member.role === "voter").length + change;
  return `Then ${count} nodes vote, and ${count - Math.floor(count / 2) - 1} of them may fail.`;
}

export function Group(props: { id: string }): JSX.Element {
  const { id } = props;
  const shown = useData<Answer>(`cluster/groups/${encodeURIComponent(id)}`, 5);
  const deeds = useDeed(shown.reload);
  const group = shown.value;
  if (group === undefined) {
    return (
      <>
        <h1>Group {id}</h1>
        <Reading of={[shown]} />
      </>
    );
  }
  const change = (verb: string, body: object): Promise<unknown> =>
    call("POST", `cluster/groups/${id}/${verb}`, { ...body, configuration_index: group.configuration_index });
  const only = `--group ${id} --expect ${group.configuration_index}`;
  const deedsOf = (member: Member): Deed[] => {
    const node = member.id;
    if (member.role === "leaving") return [];
    const remove: Deed = {
      title: `Remove ${node}`,
      what: `${node} does not belong to ${id} any more, and gets none of its data. ${member.role === "voter" ? voters(group, -1) : ""}`,
      command: `keelsonctl remove ${node} ${only}`,
      isGrave: true,
      act: () => change("remove", { node }),
    };
    if (member.role === "learner") {
      const promote: Deed = {
        title: `Promote ${node}`,
        what: `${node} votes in ${id}. ${voters(group, 1)}`,
        command: `keelsonctl promote ${node} ${only}`,
        act: () => change("promote", { node }),
      };
      return [promote, remove];
    }
    const demote: Deed = {
      title: `Demote ${node}`,
      what: `${node} keeps getting the data of ${id} and has no vote. ${voters(group, -1)}`,
      command: `keelsonctl demote ${node} ${only}`,
      act: () => change("demote", { node }),
    };
    const lead: Deed = {
      title: `Let ${node} lead`,
      what: `${group.leader_id ?? "The leader"} hands leadership of ${id} over to ${node}. Requests wait for a moment.`,
      command: `keelsonctl transfer-leader --group ${id} --to ${node}`,
      act: async () => {
        const path = `cluster/groups/${id}/transfer`;
        const { leader_id } = await call<{ leader_id: string }>("POST", path, { target: node });
        if (leader_id !== node) throw unfinished(`${leader_id} has won the election, and not ${node}. Try again.`);
      },
    };
    return node === group.leader_id ? [demote, remove] : [lead, demote, remove];
  };
  const learners = group.members.filter((member) => member.role === "learner").map((member) => member.id);
  const voting = group.members.filter((member) => member.role === "voter").map((member) => member.id);
  const addition: Deed = {
    title: "Add a learner",
    what: `It is given the data of ${id}, and has no vote before it is promoted.`,
    command: `keelsonctl add-learner NODE --address HOST:PORT ${only}`,
    fields: [
      { name: "node", label: "Node", hint: "n4" },
      { name: "address", label: "Address of its raft listener, if it is new", hint: "10.0.0.4:7000", isOptional: true },
    ],
    reword: ({ node = "", address = "" }) =>
      node === ""
        ? {}
        : {
            title: `Add ${node}`,
            command: `keelsonctl add-learner ${node} ${address === "" ? "" : `--address ${address} `}${only}`,
          },
    act: async ({ node = "", address = "" }) => {
      await change("learners", address === "" ? { node } : { node, address });
      return `${node} is a learner of ${id} now. The column “Log” shows when it has caught up.`;
    },
  };
  const replacement: Deed = {
    title: "Replace a voter",
    what: "The learner replaces the voter at once. The replaced node gets no more data.",
    fields: [
      { name: "voter", label: "Leaves", choices: voting },
      { name: "learner", label: "Votes from then on", choices: learners },
    ],
    reword: ({ voter = "", learner = "" }) => ({
      title: `Replace ${voter} by ${learner}`,
      command: `keelsonctl replace ${voter} ${learner} ${only}`,
    }),
    isGrave: true,
    act: (values) => change("replace", values),
  };
  const cut: Deed = {
    title: "Cut the logs of this node",
    what: "The node makes its state durable and drops older log entries, which frees disk space.",
    command: `keelsonctl snapshot --group ${id}`,
    act: () => call("POST", `cluster/groups/${id}/snapshot`, {}),
  };
  return (
    <>
      <h1>Group {id}</h1>
      <Reading of={[shown]} />
      <p>
        {group.leader_id ?? "No node"} leads in term {group.term}.{" "}
        {group.is_joint ? "A change of its members is under way." : ""}
      </p>
      <div class="card scroll" tabIndex={0}>
        <table id="members">
          <thead>
            <tr>
              <th>Node</th>
              <th>Role</th>
              <th>Log</th>
              <th class="wide">Address</th>
              <th>Change</th>
            </tr>
          </thead>
          <tbody>
            {group.members.map((member) => (
              <tr key={member.id}>
                <th scope="row">{member.id}</th>
                <td>{member.role}</td>
                <td>{lagOf(group, member)}</td>
                <td class="wide">{member.address}</td>
                <td class="buttons">
                  {deedsOf(member).map((deed) => (
                    <Verb key={deed.title} isGrave={deed.isGrave === true} onClick={() => deeds.ask(deed)}>
                      {deed.title}
                    </Verb>
                  ))}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="buttons">
        {(learners.length === 0 ? [addition, cut] : [addition, replacement, cut]).map((deed) => (
          <Verb key={deed.title} onClick={() => deeds.ask(deed)}>
            {deed.title}
          </Verb>
        ))}
      </p>
      {deeds.dialog}
    </>
  );
}
