// Users of the data listeners, with their access keys and policies. Operators of the console are in a file instead.
import type { JSX } from "preact";

import { ApiError, badInput, call } from "./api";
import { useData } from "./data";
import { type Deed, useDeed } from "./forms";
import { NameList } from "./names";
import { Copyable, Grid, Name, Reading, timeText, Verb } from "./parts";
import { expectJson } from "./plain";
import { go, hrefOf } from "./router";

interface Policy {
  name: string;
  document: string;
  etag: string;
}

interface About {
  name: string;
  created_at: string;
  enabled: boolean;
  keys: { access_key: string; created_at: string }[];
  policies: Policy[];
}

interface Part {
  path: string;
  user: About;
  ask: (deed: Deed) => void;
}

const EXAMPLE = `{
  "Version": "2012-10-17",
  "Statement": [{
    "Effect": "Allow",
    "Action": ["s3:GetObject", "s3:ListBucket"],
    "Resource": ["arn:aws:s3:::BUCKET", "arn:aws:s3:::BUCKET/*"]
  }]
}`;

export function Users(): JSX.Element {
  return (
    <NameList<About>
      kind="users"
      path="users"
      nameOf={(user) => user.name}
      columns={[
        { title: "State", cell: (user) => (user.enabled ? "Enabled" : "Disabled") },
        { title: "Created", isWide: true, cell: (user) => timeText(user.created_at) },
      ]}
      create={{
        label: "Create a user",
        fields: [{ name: "user_name", label: "Name", hint: "backup" }],
        submit: (values) => call("POST", "users", values),
      }}
    />
  );
}

function Keys({ path, user, ask }: Part): JSX.Element {
  const create = (): void =>
    ask({
      title: "Create an access key",
      what: "A user can have two keys, so that you can replace one without a gap.",
      command: `keelsonctl user add-key ${user.name}`,
      act: async () => {
        const key = await call<{ access_key: string; secret_key: string }>("POST", `${path}/keys`, {});
        return (
          <>
            <p>Copy the secret now. The console cannot show it again.</p>
            <Copyable what="the key">{`AWS_ACCESS_KEY_ID=${key.access_key}\nAWS_SECRET_ACCESS_KEY=${key.secret_key}`}</Copyable>
          </>
        );
      },
    });
  const remove = (key: string): void =>
    ask({
      title: `Delete the key ${key}`,
      what: "Programs and links that use it are refused at once.",
      isGrave: true,
      act: () => call("DELETE", `${path}/keys/${key}`),
    });
  return (
    <>
      <div class="head">
        <h2>Access keys</h2>
        <Verb onClick={create}>New key</Verb>
      </div>
      <Grid id="keys" titles={["Key", "Created"]} empty="This user has no key.">
        {user.keys.map(({ access_key: key, created_at }) => (
          <tr key={key}>
            <th scope="row">
              <code>{key}</code>
            </th>
            <td>{timeText(created_at)}</td>
            <td class="actions">
              <Verb isGrave label={`Delete the key ${key}`} onClick={() => remove(key)}>
                Delete
              </Verb>
            </td>
          </tr>
        ))}
      </Grid>
    </>
  );
}

// Without `seen` the policy is new.
function editing(path: string, seen?: Policy): Deed {
  const known = new Map<string, string | undefined>(seen === undefined ? [] : [[seen.name, seen.etag]]);
  return {
    title: seen === undefined ? "Add the policy" : `Save the policy ${seen.name}`,
    what: "The document is in the policy language of AWS. It takes effect at once.",
    fields: [
      ...(seen === undefined ? [{ name: "name", label: "Name", hint: "read-photos" }] : []),
      { name: "document", label: "Document", value: seen?.document ?? EXAMPLE, isLong: true },
    ],
    act: async ({ name = seen?.name ?? "", document = "" }) => {
      expectJson(document.trim());
      const etag = known.get(name);
      const condition: Record<string, string> = etag === undefined ? { "If-None-Match": "*" } : { "If-Match": etag };
      try {
        await call("PUT", `${path}/policies/${encodeURIComponent(name)}`, document.trim(), condition);
      } catch (error) {
        if (!(error instanceof ApiError) || error.status !== 412) throw error;
        const now = (await call<About>("GET", path)).policies.find((each) => each.name === name);
        known.set(name, now?.etag);
        throw badInput(`Nothing was saved. Press again to replace what ${name} is now: ${now?.document ?? "deleted"}`);
      }
    },
  };
}

function Policies({ path, user, ask }: Part): JSX.Element {
  const remove = ({ name, etag }: Policy): void =>
    ask({
      title: `Delete the policy ${name}`,
      what: "Its statements stop applying at once.",
      isGrave: true,
      act: () => call("DELETE", `${path}/policies/${encodeURIComponent(name)}`, undefined, { "If-Match": etag }),
    });
  return (
    <>
      <div class="head">
        <h2>Policies</h2>
        <Verb onClick={() => ask(editing(path))}>New policy</Verb>
      </div>
      <Grid id="policies" titles={["Policy"]} empty="This user has no policy.">
        {user.policies.map((policy) => (
          <tr key={policy.name}>
            <td>
              <strong>
                <Name>{policy.name}</Name>
              </strong>
              <pre tabIndex={0}>{policy.document}</pre>
            </td>
            <td class="actions">
              <Verb label={`Edit the policy ${policy.name}`} onClick={() => ask(editing(path, policy))}>
                Edit
              </Verb>
              <Verb isGrave label={`Delete the policy ${policy.name}`} onClick={() => remove(policy)}>
                Delete
              </Verb>
            </td>
          </tr>
        ))}
      </Grid>
    </>
  );
}

export function User(props: { name: string }): JSX.Element {
  const { name } = props;
  const path = `users/${encodeURIComponent(name)}`;
  const shown = useData<About>(path);
  const user = shown.value;
  const { ask, dialog } = useDeed(shown.reload);
  const verb = user?.enabled === false ? "Enable" : "Disable";
  const toggle = (): void =>
    ask({
      title: `${verb} ${name}`,
      what: "A disabled user keeps its keys and policies, but all its requests are refused.",
      act: () => call("PUT", path, { enabled: verb === "Enable" }),
    });
  const remove = (): void =>
    ask({
      title: `Delete the user ${name}`,
      what: "Its keys, policies and sessions are gone for good.",
      isGrave: true,
      act: () => call("DELETE", path).then(() => go(hrefOf(["users"]))),
    });
  return (
    <>
      <div class="head">
        <h1>
          <Name>{name}</Name>
        </h1>
        {user?.enabled === false ? <span class="bad">This user is disabled.</span> : null}
        <Verb onClick={toggle}>{verb} the user</Verb>
        <Verb isGrave onClick={remove}>
          Delete the user
        </Verb>
      </div>
      <Reading of={[shown]} />
      {user === undefined ? null : (
        <>
          <Keys path={path} user={user} ask={ask} />
          <Policies path={path} user={user} ask={ask} />
        </>
      )}
      {dialog}
    </>
  );
}
