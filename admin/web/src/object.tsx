// The page of one object: its preview, its lock, and its versions.
import type { JSX } from "preact";

import { call, queryOf } from "./api";
import { LOCK_MODE, LOCK_WARNING, type Settings } from "./bucket_settings";
import { useData } from "./data";
import { useDeed } from "./forms";
import { bucketPath, DAY_MS, deleteVersion, folderOf, type Listing, objectPath, type StoredObject } from "./objects";
import { Grid, Link, Name, NextPage, Reading, sizeText, timeText, Verb } from "./parts";
import { Preview } from "./preview";
import { place } from "./router";
import { sharing } from "./share";
import { Download } from "./upload";

function Lock(props: { path: string }): JSX.Element {
  const { path } = props;
  const shown = useData<{ mode: string; until: string; hold: boolean }>(path);
  const deeds = useDeed(shown.reload);
  if (shown.value === undefined) return <Reading of={[shown]} />;
  const { mode, until, hold } = shown.value;
  const holdTitle = hold ? "Lift the legal hold" : "Place a legal hold";
  const changeHold = (): void =>
    deeds.ask({
      title: holdTitle,
      what: "This version cannot be deleted while it has a legal hold.",
      act: () => call("PUT", path, { hold: !hold }),
    });
  const retain = (): void =>
    deeds.ask({
      title: "Retain this version",
      what: LOCK_WARNING,
      fields: [
        { ...LOCK_MODE, value: mode },
        { name: "days", label: "Days from now", isCount: true },
      ],
      act: (values) =>
        call("PUT", path, { mode: values["mode"], until: new Date(Date.now() + Number(values["days"]) * DAY_MS) }),
    });
  return (
    <section>
      <h2>Lock</h2>
      <Reading of={[shown]} />
      <p>
        {mode === ""
          ? "This version has no retention."
          : `This version is retained until ${timeText(until)} (${mode}).`}
        {hold ? " It has a legal hold." : ""}
      </p>
      <p class="buttons">
        <Verb onClick={retain}>Set a retention</Verb>
        <Verb onClick={changeHold}>{holdTitle}</Verb>
      </p>
      {deeds.dialog}
    </section>
  );
}

function Versions(props: { bucket: string; all: StoredObject[]; open: StoredObject; reload: () => void }): JSX.Element {
  const { bucket, all, open, reload } = props;
  const { path, query } = place.value;
  const deeds = useDeed(reload);
  const nameOf = (object: StoredObject): string =>
    `the ${object.is_marker === true ? "delete marker" : "version"} of ${timeText(object.modified_at)}`;
  const restore = (object: StoredObject): void =>
    deeds.ask({
      title: `Restore ${nameOf(object)}`,
      what: "A copy of it becomes the current version.",
      act: () => call("POST", objectPath(bucket, "versions", object), {}),
    });
  const remove = (object: StoredObject): void =>
    deeds.ask({
      title: `Delete ${nameOf(object)}`,
      what: `It is gone for good.${object.is_latest === true ? " The version before it becomes the current one." : ""}`,
      isGrave: true,
      act: () => deleteVersion(bucket, object),
    });
  return (
    <section>
      <h2>Versions</h2>
      <Grid id="versions" titles={["Written", "Size"]} empty="">
        {all.map((each) => (
          <tr key={each.version} class={each === open ? "chosen" : ""}>
            <th scope="row">
              <Link
                to={path}
                query={{ ...Object.fromEntries(query), version: each.version ?? "" }}
                isHere={each === open}
              >
                {timeText(each.modified_at)}
              </Link>{" "}
              {each.is_latest === true ? <span class="badge">current</span> : null}
            </th>
            <td>{each.is_marker === true ? "Delete marker" : sizeText(each.size)}</td>
            <td class="actions">
              {each.is_latest === true || each.is_marker === true ? null : (
                <Verb label={`Restore ${nameOf(each)}`} onClick={() => restore(each)}>
                  Restore
                </Verb>
              )}
              <Verb isGrave label={`Delete ${nameOf(each)}`} onClick={() => remove(each)}>
                Delete
              </Verb>
            </td>
          </tr>
        ))}
      </Grid>
      {deeds.dialog}
    </section>
  );
}

export function ObjectPage(props: { bucket: string }): JSX.Element {
  const { bucket } = props;
  const { query } = place.value;
  const key = query.get("key") ?? "";
  const settings = useData<Settings>(`${bucketPath(bucket)}/settings`);
  const shown = useData<Listing>(
    `${bucketPath(bucket)}/versions${queryOf({ prefix: key, next_token: query.get("next_token") ?? "" })}`,
  );
  const deeds = useDeed(() => undefined);
  const all = shown.value?.objects.filter((each) => each.key === key) ?? [];
  const open = all.find((each) => each.version === query.get("version")) ?? all[0];
  const content = open?.is_marker === false ? open : undefined;
  return (
    <>
      <Link to={["buckets", bucket]} query={{ prefix: folderOf(key) }} isHere={false}>
        Back to {bucket}
      </Link>
      <div class="head">
        <h1>
          <Name>{key}</Name>
        </h1>
        {content === undefined ? null : (
          <>
            <span class="hint">
              {sizeText(content.size)}, {timeText(content.modified_at)}
            </span>
            <Download bucket={bucket} object={content}>
              Download
            </Download>
            <Verb onClick={() => deeds.ask(sharing(bucket, content))}>Share</Verb>
          </>
        )}
      </div>
      <Reading of={[shown, settings]} />
      {content !== undefined ? (
        <div key={objectPath(bucket, "objects", content)}>
          <Preview path={objectPath(bucket, "objects", content)} name={key} size={content.size} />
          {settings.value?.lock === undefined ? null : <Lock path={objectPath(bucket, "locks", content)} />}
        </div>
      ) : shown.value === undefined ? null : (
        <p class="card empty">{open === undefined ? "There is no such object." : "The object was deleted."}</p>
      )}
      {open === undefined || (settings.value?.versioning ?? "off") === "off" ? null : (
        <Versions bucket={bucket} all={all} open={open} reload={shown.reload} />
      )}
      <NextPage token={shown.value?.objects.at(-1)?.key === key ? shown.value.next_token : undefined} />
      {deeds.dialog}
    </>
  );
}
