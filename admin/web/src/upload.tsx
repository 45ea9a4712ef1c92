// Uploads and downloads. An object that is there already is replaced only if the person says so.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { tell, useAction } from "./action";
import { ApiError, call, hasToken, idOf, urlOf } from "./api";
import { useDrop } from "./drop";
import { useDeed } from "./forms";
import { bucketPath, folderOf, objectPath, type StoredObject } from "./objects";
import { mayWrite, Problem, visible } from "./parts";
import { download, saveAs, upload } from "./transfer";

interface Progress {
  name: string;
  percent: number;
}

function ProgressBar(props: { of: Progress | undefined }): JSX.Element | null {
  if (props.of === undefined) return null;
  return (
    <label>
      {props.of.name}
      <progress max={100} value={props.of.percent} />
    </label>
  );
}

async function isThere(path: string): Promise<boolean> {
  try {
    await call("HEAD", path);
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return false;
    throw error;
  }
}

export function Upload(props: { bucket: string; prefix: string; onDone: () => void }): JSX.Element {
  const { bucket, prefix, onDone } = props;
  const [progress, setProgress] = useState<Progress>();
  const action = useAction();
  const deeds = useDeed(onDone);
  const pathOf = (file: File): string => `${bucketPath(bucket)}/objects/${idOf(prefix + file.name)}`;
  // Returns false if there is an object of that name.
  const sendNew = async (file: File): Promise<boolean> => {
    if (await isThere(pathOf(file))) return false;
    try {
      await upload(pathOf(file), file, true, (percent) => setProgress({ name: file.name, percent }));
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status === 412) return false;
      throw error;
    }
  };
  const askToReplace = (files: File[]): void => {
    const names = files.map((file) => visible(file.name)).join(", ");
    deeds.ask({
      title: files.length === 1 ? `Replace ${names}` : `Replace ${files.length} objects`,
      what: `There already: ${names}. What is in them now is gone for good, unless the bucket keeps versions.`,
      isGrave: true,
      act: async (_, say) => {
        for (const file of files) {
          await upload(pathOf(file), file, false, (percent) => say(`${file.name}: ${percent} %`));
        }
      },
    });
  };
  const send = async (chosen: Promise<File[]>): Promise<void> => {
    let files: File[] = [];
    const taken: File[] = [];
    const isDone = await action.run(async () => {
      files = await chosen;
      for (const file of files) {
        setProgress({ name: file.name, percent: 0 });
        if (!(await sendNew(file))) taken.push(file);
      }
    });
    const sent = files.length - taken.length;
    if (isDone && sent > 0) tell(sent === 1 ? "Done: the upload." : `Done: ${sent} uploads.`);
    setProgress(undefined);
    onDone(); // If one has failed, those before it are there.
    if (taken.length > 0) askToReplace(taken);
  };
  const choose = (input: HTMLInputElement): void => {
    void send(Promise.resolve([...(input.files ?? [])]));
    input.value = "";
  };
  const isAllowed = mayWrite() && !action.isBusy;
  const isOver = useDrop(isAllowed, (files) => void send(files));
  return (
    <div class={isOver ? "drop over" : "drop"}>
      <label class="buttons">
        Drop files or folders on this page to upload them, or
        <input
          type="file"
          id="upload"
          multiple
          disabled={!isAllowed}
          onChange={(event) => choose(event.currentTarget)}
        />
      </label>
      <ProgressBar of={progress} />
      <Problem error={action.error} />
      {deeds.dialog}
    </div>
  );
}

export function Download(props: { bucket: string; object: StoredObject; children: ComponentChildren }): JSX.Element {
  const { bucket, object } = props;
  const path = objectPath(bucket, "objects", object);
  const name = object.key.slice(folderOf(object.key).length);
  const [percent, setPercent] = useState(0);
  const action = useAction();
  // A link cannot carry the admin token, so the page fetches the object itself then.
  const fetchIt = (event: MouseEvent): void => {
    if (!hasToken()) return;
    event.preventDefault();
    void action.run(async () => saveAs(name, await download(path, setPercent)));
  };
  return (
    <>
      <a href={urlOf(path)} download={name} onClick={fetchIt}>
        {props.children}
      </a>
      <ProgressBar of={action.isBusy ? { name: "Downloading", percent } : undefined} />
      <Problem error={action.error} />
    </>
  );
}
