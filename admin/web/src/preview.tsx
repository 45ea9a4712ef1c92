// Shows an object without letting it act in the console's name. Text, and HTML with it, becomes a text node. An image
// gets a data URL, which has no origin. A PDF goes to the browser's isolated viewer under a type that we set, so the
// browser never takes it for HTML. Its frame has no sandbox attribute, because Chromium shows no PDF then.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

import { problemOf } from "./api";
import { type Start, unpacked } from "./gzip";
import { Problem, sizeText } from "./parts";
import { download } from "./transfer";

const TEXT_BYTES_MAX = 100_000;
const FILE_BYTES_MAX = 20_000_000;

const note = (text: string): JSX.Element => <p class="empty">{text}</p>;

// Many clients store no type, so the extension counts too.
function imageType(name: string, stored: string): string | undefined {
  if (stored.startsWith("image/")) return stored;
  const extension = /\.(png|jpe?g|gif|webp|avif|svg)$/i.exec(name)?.[1]?.toLowerCase();
  return extension === undefined ? undefined : `image/${extension === "svg" ? "svg+xml" : extension}`;
}

function Picture(props: { content: Blob }): JSX.Element | null {
  const [url, setUrl] = useState<string>();
  useEffect(() => {
    const reader = new FileReader();
    reader.onload = () => setUrl(reader.result as string);
    reader.readAsDataURL(props.content);
  }, []);
  if (url === "") return note("The browser cannot show this image.");
  return url === undefined ? null : <img src={url} alt="Preview of the object" onError={() => setUrl("")} />;
}

function Pdf(props: { content: Blob }): JSX.Element {
  const [url] = useState(() => URL.createObjectURL(new Blob([props.content], { type: "application/pdf" })));
  useEffect(() => () => URL.revokeObjectURL(url), []);
  return navigator.pdfViewerEnabled ? (
    <iframe src={url} title="Preview of the PDF" />
  ) : (
    note("This browser has no PDF viewer.")
  );
}

// Returns the start of an object's content, unpacked if it is stored with gzip.
async function startOf(path: string, size: number, bytesMax: number): Promise<Start> {
  const stored = await download(path, () => undefined, bytesMax);
  return (await unpacked(stored, bytesMax)) ?? { content: stored, isWhole: stored.size >= size };
}

async function previewOf(path: string, name: string, size: number): Promise<JSX.Element> {
  if (size === 0) return note("The object is empty.");
  const start = await startOf(path, size, TEXT_BYTES_MAX);
  const text = await start.content.text();
  const type = imageType(name, start.content.type);
  if (type !== undefined || text.startsWith("%PDF-")) {
    const needsMore = !start.isWhole && size <= FILE_BYTES_MAX;
    const { content, isWhole } = needsMore ? await startOf(path, size, FILE_BYTES_MAX) : start;
    if (!isWhole) return note(`There is no preview above ${sizeText(FILE_BYTES_MAX)}. Download the object.`);
    return type === undefined ? <Pdf content={content} /> : <Picture content={new Blob([content], { type })} />;
  }
  if (text.includes("\0")) return note("Only images, text and PDF have a preview. Download the object.");
  return (
    <>
      <pre tabIndex={0}>{text}</pre>
      {start.isWhole ? null : <p class="hint">These are the first {sizeText(start.content.size)}.</p>}
    </>
  );
}

export function Preview(props: { path: string; name: string; size: number }): JSX.Element {
  const [shown, setShown] = useState(<p class="loading">Loading…</p>);
  useEffect(() => {
    previewOf(props.path, props.name, props.size).then(setShown, (thrown: unknown) =>
      setShown(<Problem error={problemOf(thrown)} />),
    );
  }, []);
  return (
    <div class="card" id="preview">
      {shown}
    </div>
  );
}
