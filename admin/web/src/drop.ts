// Files and folders that a person drops anywhere on the page.
import { useEffect, useState } from "preact/hooks";

// A file inside a folder is named by its path: "trip/day1/sea.jpg".
async function filesIn(entry: FileSystemEntry): Promise<File[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject));
    return [new File([file], entry.fullPath.slice(1), { type: file.type })];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  let files: File[] = [];
  for (;;) {
    const entries = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    if (entries.length === 0) return files;
    files = files.concat(...(await Promise.all(entries.map(filesIn))));
  }
}

async function filesOf(dropped: DataTransfer): Promise<File[]> {
  const entries = [...dropped.items].map((item) => item.webkitGetAsEntry()).filter((entry) => entry !== null);
  if (!entries.some((entry) => entry.isDirectory)) return [...dropped.files];
  return (await Promise.all(entries.map(filesIn))).flat();
}

// Returns whether files are being dragged over the page.
export function useDrop(isAllowed: boolean, onDrop: (files: Promise<File[]>) => void): boolean {
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    const handle = (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes("Files") !== true) return;
      event.preventDefault(); // The browser would open the file.
      event.dataTransfer.dropEffect = isAllowed ? "copy" : "none";
      setOver(isAllowed && event.type === "dragover");
      if (isAllowed && event.type === "drop") onDrop(filesOf(event.dataTransfer));
    };
    const end = new AbortController();
    for (const type of ["dragover", "dragleave", "drop"] as const)
      addEventListener(type, handle, { signal: end.signal });
    return () => end.abort();
  });
  return isOver;
}
