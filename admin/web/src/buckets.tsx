// The list of buckets, and the page of one bucket.
import type { JSX } from "preact";

import { call, queryOf } from "./api";
import type { Settings } from "./bucket_settings";
import { useData } from "./data";
import { Folder } from "./folder";
import { useDeed } from "./forms";
import { NameList } from "./names";
import { bucketPath, deleting, folderOf, type Listing } from "./objects";
import { Link, Name, NextPage, PrefixFilter, Reading, timeText, Verb, visible } from "./parts";
import { go, hrefOf, place } from "./router";
import { Upload } from "./upload";

export function Buckets(): JSX.Element {
  return (
    <NameList<{ name: string; created_at: string }>
      kind="buckets"
      path="s3/buckets"
      nameOf={(bucket) => bucket.name}
      columns={[{ title: "Created", isWide: true, cell: (bucket) => timeText(bucket.created_at) }]}
      create={{
        label: "Create a bucket",
        fields: [
          { name: "bucket_name", label: "Name", hint: "photos" },
          { name: "acl", label: "Who may read it", choices: ["private", "public-read"] },
        ],
        submit: (values) => call("POST", "s3/buckets", values),
      }}
    />
  );
}

export function Bucket(props: { name: string }): JSX.Element {
  const { name } = props;
  const { query } = place.value;
  const prefix = query.get("prefix") ?? "";
  const deleted = query.get("deleted") ?? "";
  const path = bucketPath(name);
  const about = useData<{ acl: string }>(path);
  const settings = useData<Settings>(`${path}/settings`);
  const page = queryOf({ prefix, delimiter: "/", next_token: query.get("next_token") ?? "" });
  const shown = useData<Listing>(`${path}/${deleted === "" ? "objects" : "versions"}${page}`);
  const listing = shown.value;
  const { ask, dialog } = useDeed(shown.reload);
  const folder = folderOf(prefix);
  const withVersions = settings.value !== undefined && settings.value.versioning !== "off";
  const empty = (): void => ask(deleting(`Empty ${name}`, { bucket: name, objects: [], folders: [""], withVersions }));
  const remove = (): void =>
    ask({
      title: `Delete the bucket ${name}`,
      what: "It must be empty.",
      isGrave: true,
      act: () => call("DELETE", path).then(() => go(hrefOf(["buckets"]))),
    });
  return (
    <>
      <div class="head">
        <h1>
          <Name>{name}</Name>
        </h1>
        {about.value?.acl === "public-read" ? <span class="badge">Everybody may read it</span> : null}
        {about.value?.acl === "public-listing" ? <span class="badge">Everybody may list its keys</span> : null}
        <Link to={["buckets", name, "settings"]}>Settings</Link>
        <fieldset disabled={settings.value === undefined}>
          <Verb isGrave onClick={empty}>
            Empty the bucket
          </Verb>
        </fieldset>
        <Verb isGrave onClick={remove}>
          Delete the bucket
        </Verb>
      </div>
      <Upload bucket={name} prefix={folder} onDone={shown.reload} />
      <div class="row">
        <PrefixFilter />
        {folder === "" ? null : (
          <Link to={["buckets", name]} query={{ prefix: folderOf(folder.slice(0, -1)), deleted }} isHere={false}>
            Up
          </Link>
        )}
        {withVersions ? (
          <Link to={["buckets", name]} query={{ prefix, deleted: deleted === "" ? "yes" : "" }} isHere={false}>
            {deleted === "" ? "Show deleted objects" : "Hide deleted objects"}
          </Link>
        ) : null}
      </div>
      {listing === undefined ? null : listing.objects.length + listing.prefixes.length === 0 ? (
        <p class="card empty">{prefix === "" ? "There is nothing in it yet." : `No name begins with “${visible(prefix)}”.`}</p>
      ) : (
        <Folder key={page} bucket={name} folder={folder} listing={listing} deleted={deleted} ask={ask} />
      )}
      <Reading of={[shown, about, settings]} />
      <NextPage token={listing?.next_token} />
      {dialog}
    </>
  );
}
