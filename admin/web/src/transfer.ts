// Objects on their way, with progress, which fetch() does not tell.
import { ApiError, errorOf, headers, newToken, urlOf } from "./api";

type OnProgress = (percent: number, bytes: number) => void;

function tellOf(onProgress: OnProgress): (event: ProgressEvent) => void {
  return (event) => {
    onProgress(event.total > 0 ? Math.round((100 * event.loaded) / event.total) : 0, event.loaded);
  };
}

const isGood = (request: XMLHttpRequest): boolean => request.status >= 200 && request.status < 300;

function open(method: string, path: string): XMLHttpRequest {
  const request = new XMLHttpRequest();
  request.open(method, urlOf(path));
  for (const [name, value] of Object.entries(headers())) request.setRequestHeader(name, value);
  return request;
}

// `isNew`: an object that is there already is not replaced (412).
export function upload(path: string, file: File, isNew: boolean, onProgress: OnProgress): Promise<void> {
  return new Promise((resolve, reject: (error: ApiError) => void) => {
    const request = open("PUT", path);
    request.setRequestHeader("Content-Type", file.type === "" ? "application/octet-stream" : file.type);
    request.setRequestHeader("Idempotency-Key", newToken());
    if (isNew) request.setRequestHeader("If-None-Match", "*");
    request.upload.onprogress = tellOf(onProgress);
    request.onload = () => {
      if (isGood(request)) resolve();
      else reject(errorOf(request.status, request.responseText, true));
    };
    request.onerror = () => {
      reject(errorOf(0, '{"error":"broke_off","message":"The upload broke off.","outcome":"unknown"}'));
    };
    request.send(file);
  });
}

export function download(path: string, onProgress: OnProgress, bytesMax?: number, stop?: AbortSignal): Promise<Blob> {
  return new Promise((resolve, reject: (error: ApiError) => void) => {
    const request = open("GET", path);
    const breakOff = (): void => {
      reject(errorOf(0, '{"error":"broke_off","message":"The download broke off."}'));
    };
    // A request that is aborted in its last report of progress fires no further event.
    stop?.addEventListener("abort", () => {
      request.abort();
      breakOff();
    });
    if (bytesMax !== undefined) request.setRequestHeader("Range", `bytes=0-${bytesMax - 1}`);
    request.responseType = "blob";
    request.onprogress = tellOf(onProgress);
    request.onload = () => {
      const content = request.response as Blob;
      if (isGood(request)) resolve(content);
      else void content.text().then((text) => reject(errorOf(request.status, text)));
    };
    request.onerror = request.onabort = breakOff;
    request.send();
  });
}

// Fails as a download of the object would. It asks for one byte, because the answer to a HEAD has no message.
export async function expectReadable(path: string): Promise<void> {
  try {
    await download(path, () => undefined, 1);
  } catch (error) {
    const isEmpty = error instanceof ApiError && error.status === 416;
    if (!isEmpty) throw error;
  }
}

// Gives the person a file of what the page has in memory, or of what the browser finds at a URL.
export function saveAs(name: string, content: Blob | string): void {
  const link = document.createElement("a");
  link.href = typeof content === "string" ? content : URL.createObjectURL(content);
  link.download = name;
  link.click();
  if (typeof content !== "string") URL.revokeObjectURL(link.href);
}
