// The settings of a bucket: public access, versioning, object lock and lifecycle rules.
import type { JSX } from "preact";

import { call, idOf } from "./api";
import { useData } from "./data";
import { type Deed, type Field, Form, useDeed } from "./forms";
import { bucketPath } from "./objects";
import { countText, Grid, Link, Name, Reading, sizeText, timeText, Verb, visible } from "./parts";

interface Rule {
  name: string;
  enabled: boolean;
  prefix: string;
  tags: Record<string, string>;
  size_over?: number;
  size_under?: number;
  days: number;
  date?: string;
  noncurrent_days: number;
  versions_kept: number;
  upload_days: number;
  removes_markers: boolean;
}

export interface Settings {
  versioning: "off" | "enabled" | "suspended";
  lock?: { mode: string; days: number; years: number };
  rules: Rule[];
}

export const LOCK_MODE: Field = { name: "mode", label: "Mode", choices: ["GOVERNANCE", "COMPLIANCE"] };
export const LOCK_WARNING =
  "An S3 client with the bypass permission can lift a GOVERNANCE retention. A COMPLIANCE retention cannot be lifted.";

function scopeText(rule: Rule): string {
  const parts = Object.entries(rule.tags).map(([name, value]) => `tag ${name}=${value}`);
  if (rule.prefix !== "") parts.unshift(`${rule.prefix}…`);
  if (rule.size_over !== undefined) parts.push(`over ${sizeText(rule.size_over)}`);
  if (rule.size_under !== undefined) parts.push(`under ${sizeText(rule.size_under)}`);
  return parts.join(", ") || "All objects";
}

function effectText(rule: Rule): string {
  const parts = [
    rule.days > 0 && `objects after ${countText(rule.days, "day")}`,
    rule.date !== undefined && `objects from ${timeText(rule.date)} on`,
    rule.noncurrent_days > 0 && `old versions after ${countText(rule.noncurrent_days, "day")}`,
    rule.versions_kept > 0 && `except the newest ${rule.versions_kept}`,
    rule.upload_days > 0 && `unfinished uploads after ${countText(rule.upload_days, "day")}`,
    rule.removes_markers && "delete markers without versions",
  ];
  return (parts.filter((part) => part !== false).join(", ") || "nothing") + (rule.enabled ? "" : " (disabled)");
}

function Rules(props: { path: string; rules: Rule[]; reload: () => void }): JSX.Element {
  const { path, rules, reload } = props;
  const deeds = useDeed(reload);
  const remove = ({ name }: Rule): void =>
    deeds.ask({
      title: `Delete the rule ${visible(name)}`,
      what: "The rule stops deleting. The other rules stay as they are.",
      isGrave: true,
      act: () => call("DELETE", `${path}/rules/${idOf(name)}`),
    });
  const add = async (values: Record<string, string>): Promise<void> => {
    const given = Object.entries(values).filter(([, value]) => value !== "");
    const typed = given.map(([name, value]) => [name, name.endsWith("days") ? Number(value) : value] as const);
    await call("POST", `${path}/rules`, Object.fromEntries(typed));
    reload();
  };
  const days = { isCount: true, isOptional: true };
  return (
    <>
      <h2>Lifecycle rules</h2>
      <p class="hint">A new rule acts within a minute, also on existing objects, and then after each midnight (UTC).</p>
      <Grid id="rules" titles={["Name", "Applies to", "Deletes"]} empty="This bucket has no rule.">
        {rules.map((rule) => (
          <tr key={rule.name}>
            <th scope="row">
              <Name>{rule.name}</Name>
            </th>
            <td>
              <Name>{scopeText(rule)}</Name>
            </td>
            <td>{effectText(rule)}</td>
            <td class="actions">
              <Verb isGrave label={`Delete the rule ${visible(rule.name)}`} onClick={() => remove(rule)}>
                Delete
              </Verb>
            </td>
          </tr>
        ))}
      </Grid>
      <Form
        label="Add a rule"
        fields={[
          { name: "name", label: "Name", hint: "old-logs" },
          { name: "prefix", label: "Prefix (empty: all objects)", isOptional: true },
          { name: "days", label: "Days until an object is deleted", ...days },
          { name: "noncurrent_days", label: "Days until an old version is deleted", ...days },
          { name: "upload_days", label: "Days until an unfinished upload is deleted", ...days },
        ]}
        submit={add}
      />
      {deeds.dialog}
    </>
  );
}

// A card of the page. It has no deed while another setting forbids the change.
interface Switch {
  heading: string;
  state: string;
  deed?: Deed;
}

function accessOf(path: string, acl: string): Switch {
  const isPublic = acl !== "private";
  const opened = acl === "public-listing" ? "Everybody may list its keys." : "Everybody may read it.";
  return {
    heading: "Access",
    state: isPublic ? opened : "It is private.",
    deed: {
      title: isPublic ? "Make it private" : "Let everybody read it",
      what: isPublic
        ? "Readers need a key, unless a policy or the ACL of an object lets them in."
        : "Anybody who reaches the S3 listener can read every object in it, without a key.",
      isGrave: !isPublic,
      act: () => call("PUT", `${path}/acl`, { acl: isPublic ? "private" : "public-read" }),
    },
  };
}

function versioningOf(path: string, { versioning, lock }: Settings): Switch {
  const heading = "Versions";
  if (lock !== undefined) return { heading, state: "Versioning is enabled, and object lock keeps it so." };
  const isOn = versioning === "enabled";
  return {
    heading,
    state: `Versioning is ${versioning}.`,
    deed: {
      title: isOn ? "Suspend versioning" : "Enable versioning",
      what: isOn
        ? "New uploads replace each other. Existing versions stay."
        : "Replaced and deleted objects stay as old versions, and take up space until you delete them.",
      act: () => call("PUT", `${path}/versioning`, { enabled: !isOn }),
    },
  };
}

function lockOf(path: string, { versioning, lock }: Settings): Switch {
  const heading = "Object lock";
  if (versioning !== "enabled") return { heading, state: "Object lock needs versioning." };
  const { mode = "", days = 0, years = 0 } = lock ?? {};
  const span = years > 0 ? countText(years, "year") : countText(days, "day");
  const state = mode === "" ? "Object lock is on." : `New versions are retained for ${span} (${mode}).`;
  const value = mode === "" ? "" : String(days + 365 * years);
  return {
    heading,
    state: lock === undefined ? "Object lock is off." : state,
    deed: {
      title: lock === undefined ? "Enable object lock" : "Change the default retention",
      what: `Object lock cannot be turned off again. ${LOCK_WARNING}`,
      fields: [
        { name: "days", label: "Days to retain each new version (optional)", value, isCount: true, isOptional: true },
        { ...LOCK_MODE, value: mode },
      ],
      act: (values) =>
        call("PUT", `${path}/lock`, values["days"] === "" ? {} : { ...values, days: Number(values["days"]) }),
    },
  };
}

export function BucketSettings(props: { bucket: string }): JSX.Element {
  const { bucket } = props;
  const path = bucketPath(bucket);
  const about = useData<{ acl: string }>(path);
  const shown = useData<Settings>(`${path}/settings`);
  const deeds = useDeed(() => {
    about.reload();
    shown.reload();
  });
  const settings = shown.value;
  const switches =
    settings === undefined || about.value === undefined
      ? []
      : [accessOf(path, about.value.acl), versioningOf(path, settings), lockOf(path, settings)];
  return (
    <>
      <Link to={["buckets", bucket]} isHere={false}>
        Back to {bucket}
      </Link>
      <h1>Settings of {bucket}</h1>
      <Reading of={[about, shown]} />
      <div class="cards">
        {switches.map(({ heading, state, deed }) => (
          <section key={heading} class="card">
            <h2>{heading}</h2>
            <p>{state}</p>
            {deed === undefined ? null : <Verb onClick={() => deeds.ask(deed)}>{deed.title}</Verb>}
          </section>
        ))}
      </div>
      {settings === undefined ? null : <Rules path={path} rules={settings.rules} reload={shown.reload} />}
      {deeds.dialog}
    </>
  );
}
