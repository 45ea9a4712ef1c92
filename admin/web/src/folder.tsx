// One page of the objects and subfolders in a folder, with a selection.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { call } from "./api";
import type { Deed } from "./forms";
import { deleting, type Listing, objectPath, type StoredObject } from "./objects";
import { countText, Link, mayWrite, Name, sizeText, timeText, Verb, visible } from "./parts";
import { sharing } from "./share";
import { Download } from "./upload";

interface Within {
  bucket: string;
  folder: string;
  ask: (deed: Deed) => void;
}

function FolderCells(props: Within & { prefix: string; deleted: string }): JSX.Element {
  const { bucket, folder, ask, prefix, deleted } = props;
  const title = `Delete the folder ${visible(prefix)}`;
  return (
    <>
      <th scope="row">
        <Link to={["buckets", bucket]} query={{ prefix, deleted }} isHere={false}>
          <Name>{prefix.slice(folder.length)}</Name>
        </Link>
      </th>
      <td class="number hint">Folder</td>
      <td class="wide" />
      <td class="actions">
        <Verb isGrave label={title} onClick={() => ask(deleting(title, { bucket, objects: [], folders: [prefix] }))}>
          Delete
        </Verb>
      </td>
    </>
  );
}

function ObjectCells(props: Within & { object: StoredObject }): JSX.Element {
  const { bucket, folder, ask, object } = props;
  const label = visible(object.key);
  const name = <Name>{object.key.slice(folder.length) || "(the folder itself)"}</Name>;
  const isDeleted = object.is_marker === true;
  const remove = (): void =>
    ask({
      title: `Delete ${label}`,
      what: `The object (${sizeText(object.size)}) is gone for good, unless the bucket keeps versions.`,
      isGrave: true,
      act: () => call("DELETE", objectPath(bucket, "objects", object), undefined, { "If-Match": `"${object.etag}"` }),
    });
  return (
    <>
      <th scope="row">{isDeleted ? name : <Download {...props}>{name}</Download>}</th>
      <td class="number">{isDeleted ? "Deleted" : sizeText(object.size)}</td>
      <td class="wide">{timeText(object.modified_at)}</td>
      <td class="actions">
        <Link to={["buckets", bucket, "object"]} query={{ key: object.key }} label={`View ${label}`}>
          View
        </Link>
        {isDeleted ? null : (
          <>
            <Verb label={`Share ${label}`} onClick={() => ask(sharing(bucket, object))}>
              Share
            </Verb>
            <Verb isGrave label={`Delete ${label}`} onClick={remove}>
              Delete
            </Verb>
          </>
        )}
      </td>
    </>
  );
}

// `deleted` is the URL's parameter that also shows deleted objects.
export function Folder(props: Within & { listing: Listing; deleted: string }): JSX.Element {
  const { bucket, ask, listing } = props;
  const [picked, setPicked] = useState<string[]>([]);
  // This list acts on objects, never on a single version.
  const rows = listing.objects
    .filter((each) => each.is_latest !== false)
    .map((each) => ({ ...each, version: undefined }));
  const present = rows.filter((each) => each.is_marker !== true);
  const objects = present.filter(({ key }) => picked.includes(key));
  const folders = listing.prefixes.filter((prefix) => picked.includes(prefix));
  const box = (label: string, names: string[]): JSX.Element => {
    const isPicked = names.length > 0 && names.every((name) => picked.includes(name));
    const toggle = (): void =>
      setPicked(isPicked ? picked.filter((each) => !names.includes(each)) : [...picked, ...names]);
    return (
      <td class="pick">
        <input
          type="checkbox"
          aria-label={`Select ${visible(label)}`}
          checked={isPicked}
          disabled={!mayWrite()}
          onChange={toggle}
        />
      </td>
    );
  };
  const counts = [countText(objects.length, "object"), countText(folders.length, "folder")];
  const title = `Delete ${counts.filter((text) => !text.startsWith("0")).join(" and ")}`;
  return (
    <>
      <div class="card scroll">
        <table id="objects">
          <thead>
            <tr>
              {box("all on this page", [...listing.prefixes, ...present.map(({ key }) => key)])}
              <th>Name</th>
              <th class="number">Size</th>
              <th class="wide">Changed</th>
              <td />
            </tr>
          </thead>
          <tbody>
            {listing.prefixes.map((prefix) => (
              <tr key={prefix}>
                {box(prefix, [prefix])}
                <FolderCells {...props} prefix={prefix} />
              </tr>
            ))}
            {rows.map((object) => (
              <tr key={object.key}>
                {object.is_marker === true ? <td /> : box(object.key, [object.key])}
                <ObjectCells {...props} object={object} />
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {objects.length + folders.length === 0 ? null : (
        <p class="card selection">
          <Verb isGrave onClick={() => ask(deleting(title, { bucket, objects, folders }))}>
            {title}
          </Verb>
        </p>
      )}
    </>
  );
}
