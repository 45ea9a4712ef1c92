// Uploads and downloads. An object that is there already is replaced only if the person says so.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

import { tell, useAction } from "./action";
import { ApiError, call, hasToken, idOf, problemAfter, urlOf } from "./api";
import { useDrop } from "./drop";
import { useDeed } from "./forms";
import { bucketPath, folderOf, objectPath, type StoredObject } from "./objects";
import { countText, mayWrite, Problem, visible } from "./parts";
import { download, expectReadable, saveAs, upload } from "./transfer";

interface Progress {
  name: string;
  percent: number;
}

function ProgressBar(props: { of: Progress | undefined }): JSX.Element | null {
  if (props.of === undefined) return null;
  return (
    <label>
      {visible(props.of.name)}
      <progress max={100} value={props.of.percent} />
    </label>
  );
}

const isMissing = (error: unknown): boolean => error instanceof ApiError && error.status === 404;

// A HEAD also finds an object whose content is damaged. If it fails, only a GET can say why.
async function isThere(path: string): Promise<boolean> {
  try {
    await call("HEAD", path).catch((error: unknown) => {
      if (isMissing(error)) throw error;
      return expectReadable(path);
    });
    return true;
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}

// Uploads one file after the other. A failure names its file, and says how many it has left out.
async function uploadEach(files: File[], send: (file: File) => Promise<void>): Promise<void> {
  for (const [at, file] of files.entries()) {
    await send(file).catch((thrown: unknown) => {
      const skipped = files.length - at - 1;
      const rest = skipped === 0 ? "" : `, and the console has skipped ${countText(skipped, "more file")}`;
      throw problemAfter(`The upload of ${visible(file.name)} has failed${rest}.`, thrown);
    });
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
      act: (_, say) =>
        uploadEach(files, (file) =>
          upload(pathOf(file), file, false, (percent) => say(`${visible(file.name)}: ${percent} %`)),
        ),
    });
  };
  const send = async (chosen: Promise<File[]>): Promise<void> => {
    let files: File[] = [];
    const taken: File[] = [];
    const isDone = await action.run(async () => {
      files = await chosen;
      await uploadEach(files, async (file) => {
        setProgress({ name: file.name, percent: 0 });
        if (!(await sendNew(file))) taken.push(file);
      });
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
  // A link cannot carry the admin token, so the page fetches the object itself then. Otherwise the browser streams it,
  // but would not tell the page why it cannot.
  const content = (): Promise<Blob | string> =>
    hasToken() ? download(path, setPercent) : expectReadable(path).then(() => urlOf(path));
  const fetchIt = (event: MouseEvent): void => {
    event.preventDefault();
    void action.run(async () => saveAs(name, await content()));
  };
  return (
    <>
      <a href={urlOf(path)} download={name} onClick={fetchIt}>
        {props.children}
      </a>
      <ProgressBar of={action.isBusy && hasToken() ? { name: "Downloading", percent } : undefined} />
      <Problem error={action.error} />
    </>
  );
}
