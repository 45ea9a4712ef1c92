// Another node in the place of a dead one, in all groups that it belonged to: the new one is given their data first, and
// then gets the vote. Whoever asks again after this was broken off goes on where it stood.
import {
  ApiError,
  badInput,
  call,
  type Cluster,
  entriesBehind,
  failsRequests,
  type Group,
  isSilent,
  type Member,
  type Overview,
  problemAfter,
  problemOf,
  unfinished,
} from "./api";
import type { Deed } from "./forms";
import { recall, remember } from "./memory";

const LAG_MAX = 16; // Entries; what is missing then is on its way.
const SILENCE_MS_MAX = 60_000;
const OUTAGE_MS_MAX = 30_000; // A voter may restart, or be slow to answer once.
const GROUP_MS_MAX = 10 * 60_000;
const PAUSE_MS = 500;

interface Replacement {
  dead: string;
  node: string;
  address: string;
  tell: (progress: string) => void;
}

const pause = (): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, PAUSE_MS);
  });

const pathOf = (id: string): string => `cluster/groups/${id}`;
const attemptAt = (dead: string): string => `replace ${dead}`;
const memberOf = (group: Group, node: string): Member | undefined => group.members.find(({ id }) => id === node);

const groupsWith = (cluster: Cluster, node: string): Group[] =>
  cluster.groups.filter((group) => memberOf(group, node) !== undefined);

// The members of a group cannot change while it has no majority.
function obstacleIn(overview: Overview, groups: string[]): string | undefined {
  const cause = overview.reasons
    .filter(failsRequests)
    .find(({ group }) => group === undefined || groups.includes(group));
  return cause === undefined ? undefined : `A replacement needs a majority. ${cause.text}`;
}

// Returns why the node cannot be replaced now, if there is a reason.
export const refusalOf = (overview: Overview, cluster: Cluster, dead: string): string | undefined =>
  obstacleIn(overview, groupsWith(cluster, dead).map((group) => group.group_id));

// Returns the overview once the groups have a majority, and throws if they have none after `patienceMs`.
async function expectMajority(groups: string[], tell: Replacement["tell"], patienceMs = 0): Promise<Overview> {
  const end = Date.now() + patienceMs;
  for (;;) {
    const overview = await call<Overview>("GET", "overview");
    const obstacle = obstacleIn(overview, groups);
    if (obstacle === undefined) return overview;
    if (Date.now() >= end) throw unfinished(obstacle);
    tell(`${groups.join(", ")}: waits for a majority`);
    await pause();
  }
}

// Takes one step in a group that still has the dead node. Returns false if it has to wait for the new one instead.
async function step(group: Group, { dead, node, address, tell }: Replacement): Promise<boolean> {
  const { group_id: id, configuration_index } = group;
  const coming = memberOf(group, node);
  if (group.is_joint) return false;
  if (coming === undefined) {
    await call("POST", `${pathOf(id)}/learners`, { node, address, configuration_index });
  } else if (coming.match_index === 0) {
    tell(`${id}: waits for ${node} to answer, or for its snapshot`);
    return false;
  } else if (group.last_log_index - coming.match_index > LAG_MAX) {
    tell(`${id}: ${node} lacks ${entriesBehind(group, coming)} entries`);
    return false;
  } else if (memberOf(group, dead)?.role === "voter" && coming.role === "learner") {
    await call("POST", `${pathOf(id)}/replace`, { voter: dead, learner: node, configuration_index });
  } else {
    await call("POST", `${pathOf(id)}/remove`, { node: dead, configuration_index });
  }
  return true;
}

// A learner that never answers would stay in the overview as another dead node. Returns what has become of it.
async function withdraw(id: string, node: string): Promise<string> {
  try {
    const group = await call<Group>("GET", pathOf(id));
    if (memberOf(group, node)?.role !== "learner") return "";
    await call("POST", `${pathOf(id)}/remove`, { node, configuration_index: group.configuration_index });
    return ` It was removed from ${id} again.`;
  } catch (thrown) {
    return ` It may still be a learner of ${id}: ${problemOf(thrown).message}`;
  }
}

// Returns the group once its leader reports it without the dead node.
async function replaceIn(id: string, replacement: Replacement): Promise<Group> {
  const { dead, node, address, tell } = replacement;
  const begunAt = Date.now();
  let heardAt = begunAt;
  tell(`${id}: ${node} joins`);
  for (;;) {
    let hasActed = false;
    try {
      const group = await call<Group>("GET", pathOf(id));
      if (memberOf(group, dead) === undefined) return group;
      hasActed = await step(group, replacement);
    } catch (problem) {
      // Another operator has changed the group, or it elects a leader: the next look says how it stands.
      const isPassing =
        problem instanceof ApiError && (problem.status === 503 || problem.code === "configuration_changed");
      if (!isPassing) throw problem;
    }
    if (hasActed || !isSilent(await expectMajority([id], tell, OUTAGE_MS_MAX), node)) heardAt = Date.now();
    if (Date.now() > heardAt + SILENCE_MS_MAX) {
      const fate = await withdraw(id, node);
      throw unfinished(`${node} has not answered at ${address} for a minute.${fate} Start ${node}, and try again.`);
    }
    if (Date.now() > begunAt + GROUP_MS_MAX) {
      throw unfinished(
        `${node} has not caught up with ${id} in ten minutes, and still receives its data. ` +
          `Replace ${dead} by ${node} again to go on.`,
      );
    }
    await pause();
  }
}

async function replace(groups: Group[], replacement: Replacement): Promise<string | undefined> {
  const { dead, node, address, tell } = replacement;
  if (node === dead || groups.every((group) => memberOf(group, node)?.role === "voter")) {
    throw badInput(`${node} is a member already. Name the node that is to take the place of ${dead}.`);
  }
  remember(attemptAt(dead), { node, address });
  const left = groups.map((group) => group.group_id);
  const withoutVote: string[] = [];
  try {
    await expectMajority(left, tell);
    for (const { group_id: id } of groups) {
      if (memberOf(await replaceIn(id, replacement), node)?.role !== "voter") withoutVote.push(id);
      left.shift();
    }
  } catch (thrown) {
    throw problemAfter(`The replacement of ${dead} is not done in ${left.join(", ")}.`, thrown);
  }
  remember(attemptAt(dead), {});
  if (withoutVote.length === 0) return undefined;
  return `${dead} is removed, but ${node} has no vote in ${withoutVote.join(", ")}. Promote it on each group's page.`;
}

// The next name that no node has: "n4".
function nextName(cluster: Cluster): string {
  const numbers = cluster.groups.flatMap((group) => group.members.map((member) => parseInt(member.id.slice(1), 10)));
  return `n${Math.max(0, ...numbers) + 1}`;
}

export function replacing(cluster: Cluster, dead: string): Deed {
  const groups = groupsWith(cluster, dead);
  // A second attempt goes on with the node of the first.
  const { node = nextName(cluster), address } = (recall(attemptAt(dead)) ?? {}) as Partial<Replacement>;
  const peers = (groups[0]?.members ?? []).filter((member) => member.id !== dead && member.id !== node);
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
      { name: "address", label: "Address of its raft listener", value: address, hint: "10.0.0.4:7000" },
    ],
    act: (values, tell) =>
      replace(groups, { dead, node: values["node"] ?? "", address: values["address"] ?? "", tell }),
  };
}
