// Objects as the API lists them, and the deletion of many: a selection, a folder, or a whole bucket.
import { call, pagesOf, problemAfter, queryOf, unfinished } from "./api";
import type { Deed } from "./forms";
import { countText, visible } from "./parts";

export interface StoredObject {
  key: string;
  id: string;
  size: number;
  modified_at: string;
  etag: string;
  // Only a list of versions has these.
  version?: string;
  is_latest?: boolean;
  is_marker?: boolean;
}

export interface Listing {
  objects: StoredObject[];
  prefixes: string[];
  next_token?: string;
}

export const DAY_MS = 86_400_000;

export const bucketPath = (bucket: string): string => `s3/buckets/${encodeURIComponent(bucket)}`;

// `part` is "objects", "versions", "locks" or "links".
export const objectPath = (bucket: string, part: string, object: StoredObject): string =>
  `${bucketPath(bucket)}/${part}/${object.id}${queryOf({ version: object.version ?? "" })}`;

export const folderOf = (key: string): string => key.slice(0, key.lastIndexOf("/") + 1);

export interface Selection {
  bucket: string;
  objects: StoredObject[];
  folders: string[]; // "" is the whole bucket.
  withVersions?: boolean;
}

interface Outcome {
  deleted: number;
  kept: { key: string; message: string }[];
}

const BATCH = 200;
const COUNTED_MAX = 100_000; // Beyond this the progress bar has no end.

async function* batchesOf(selection: Selection, before: number, stop: AbortSignal): AsyncGenerator<StoredObject[]> {
  const isOld = (object: StoredObject): boolean => Date.parse(object.modified_at) < before;
  const path = `${bucketPath(selection.bucket)}/${selection.withVersions === true ? "versions" : "objects"}`;
  yield selection.objects.filter(isOld);
  for (const prefix of selection.folders) {
    for await (const page of pagesOf<Listing>(path, { prefix, limit: "1000" }, stop)) {
      const old = page.objects.filter(isOld);
      for (let at = 0; at < old.length; at += BATCH) yield old.slice(at, at + BATCH);
    }
  }
}

async function count(batches: AsyncGenerator<StoredObject[]>): Promise<number | undefined> {
  let total = 0;
  for await (const batch of batches) {
    total += batch.length;
    if (total > COUNTED_MAX) return undefined;
  }
  return total;
}

function deleteBatch(bucket: string, batch: StoredObject[]): Promise<Outcome> {
  // The version "null" can be replaced like an object, so it needs its ETag too. A delete marker has none.
  const objects = batch.map(({ key, etag, version, is_marker }) => {
    if ((version ?? "null") !== "null") return { key, version };
    return is_marker === true ? { key, version, is_marker } : { key, version, etag };
  });
  return call("POST", `${bucketPath(bucket)}/deletions`, { objects });
}

// Only the version "null" can have been replaced, and only a list of deletions compares its ETag.
export async function deleteVersion(bucket: string, version: StoredObject): Promise<void> {
  if (version.version !== "null") return call("DELETE", objectPath(bucket, "objects", version));
  const [kept] = (await deleteBatch(bucket, [version])).kept;
  if (kept !== undefined) throw unfinished(`The version was not deleted. ${kept.message}`);
}

export function deleting(title: string, selection: Selection): Deed {
  const noun = selection.withVersions === true ? "version" : "object";
  const act: Deed["act"] = async ({ days = "" }, say, stop) => {
    const before = days === "" ? Infinity : Date.now() - Number(days) * DAY_MS;
    say("Counting…");
    const total = await count(batchesOf(selection, before, stop));
    const all: Outcome = { deleted: 0, kept: [] };
    const summary = (): string => `Deleted ${countText(all.deleted, noun)}.`;
    try {
      for await (const batch of batchesOf(selection, before, stop)) {
        if (stop.aborted) break;
        if (batch.length === 0) continue;
        if (total === undefined) say(summary());
        else say(`Deleted ${all.deleted.toLocaleString()} of ${countText(total, noun)}.`, all.deleted / (total || 1));
        const { deleted, kept } = await deleteBatch(selection.bucket, batch);
        all.deleted += deleted;
        all.kept.push(...kept);
      }
    } catch (thrown) {
      throw problemAfter(`${summary()} The next step failed.`, thrown);
    }
    const [first] = all.kept;
    if (first === undefined) return stop.aborted ? `Stopped. ${summary()}` : summary();
    const kept = `Kept ${countText(all.kept.length, noun)}, such as ${visible(first.key)}: ${first.message}`;
    throw unfinished(`${summary()} ${kept}`);
  };
  const days = { name: "days", label: "Only if older than this many days (optional)", isCount: true, isOptional: true };
  return {
    title,
    what:
      selection.withVersions === true
        ? "All objects and all their old versions are gone for good. Locked versions stay."
        : "The objects, also those in subfolders, are gone for good unless the bucket keeps versions.",
    fields: selection.folders.length === 0 ? [] : [days],
    isGrave: true,
    canStop: true,
    act,
  };
}
