// Another node in the place of a dead one, in all groups that it belonged to: the new one is given their data first, and
// then gets the vote. Whoever asks again after this was broken off goes on where it stood.
import { ApiError, call, type Cluster, entriesBehind, type Group } from "./api";
import type { Deed } from "./forms";

const LAG_MAX = 16; // Entries; what is missing then is on its way.
const PATIENCE_MS = 10 * 60 * 1000;
const PAUSE_MS = 500;

const pause = (): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, PAUSE_MS);
  });

// One step in one group; true when there is none left.
async function step(id: string, dead: string, node: string, address: string, tell: (text: string) => void): Promise<boolean> {
  const path = `cluster/groups/${id}`;
  const group = await call<Group>("GET", path);
  const { configuration_index } = group;
  const leaving = group.members.find((member) => member.id === dead);
  const coming = group.members.find((member) => member.id === node);
  if (leaving === undefined && coming?.role !== "learner") return true;
  if (group.is_joint) return false;
  if (coming === undefined) {
    await call("POST", `${path}/learners`, { node, address, configuration_index });
    return false;
  }
  const lag = group.last_log_index - coming.match_index;
  if (coming.match_index === 0 || lag > LAG_MAX) {
    const lacks = `lacks ${entriesBehind(group, coming)} entries`;
    tell(coming.match_index === 0 ? `${id}: waits for ${node} to answer` : `${id}: ${node} ${lacks}`);
    return false;
  }
  if (leaving?.role === "voter" && coming.role === "learner") {
    await call("POST", `${path}/replace`, { voter: dead, learner: node, configuration_index });
  } else if (leaving !== undefined) {
    await call("POST", `${path}/remove`, { node: dead, configuration_index });
  } else {
    return true;
  }
  return false;
}

async function replace(
  groups: string[],
  dead: string,
  node: string,
  address: string,
  tell: (text: string) => void,
): Promise<void> {
  const end = Date.now() + PATIENCE_MS;
  for (const id of groups) {
    tell(`${id}: ${node} joins`);
    while (Date.now() < end) {
      try {
        if (await step(id, dead, node, address, tell)) break;
      } catch (problem) {
        // Somebody else has changed the group, or it elects a leader: the next look says how it stands.
        const isPassing = problem instanceof ApiError && (problem.status === 503 || problem.code === "configuration_changed");
        if (!isPassing) throw problem;
      }
      await pause();
    }
  }
}

// The next name that no node has: "n4".
function nextName(cluster: Cluster): string {
  const numbers = cluster.groups.flatMap((group) => group.members.map((member) => parseInt(member.id.slice(1), 10)));
  return `n${Math.max(0, ...numbers) + 1}`;
}

export function replacing(cluster: Cluster, dead: string): Deed {
  const groups = cluster.groups.filter((group) => group.members.some((member) => member.id === dead));
  const peers = (groups[0]?.members ?? []).filter((member) => member.id !== dead);
  const node = nextName(cluster);
  const others = peers.map((member) => `${member.id}=${member.address}`).join(",");
  return {
    title: `Replace ${dead}`,
    what:
      `If ${dead} can come back, start it, with an empty data directory if need be: nothing else is to be done. ` +
      `Otherwise start another node first, without --bootstrap. It is given all data, then votes in the place of ${dead}, ` +
      `which belongs to the cluster no more.`,
    command: `keelson serve --node-id ${node} --cluster-id ${cluster.cluster_id} --data-dir DIR --peers ${others},${node}=ADDRESS`,
    fields: [
      { name: "node", label: "The other node", value: node },
      { name: "address", label: "Address of its raft listener", hint: "10.0.0.4:7000" },
    ],
    act: (values, tell) =>
      replace(
        groups.map((group) => group.group_id),
        dead,
        values["node"] ?? "",
        values["address"] ?? "",
        tell,
      ),
  };
}
