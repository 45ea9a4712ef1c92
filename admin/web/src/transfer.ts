// Objects on their way, with progress, which fetch() does not tell.
import { type ApiError, errorOf, headers, newToken, urlOf } from "./api";

type OnProgress = (percent: number) => void;

function tellOf(onProgress: OnProgress): (event: ProgressEvent) => void {
  return (event) => {
    if (event.lengthComputable && event.total > 0) onProgress(Math.round((100 * event.loaded) / event.total));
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
      reject(errorOf(0, '{"error":"unreachable","message":"The upload broke off.","outcome":"unknown"}'));
    };
    request.send(file);
  });
}

export function download(path: string, onProgress: OnProgress, bytesMax?: number): Promise<Blob> {
  return new Promise((resolve, reject: (error: ApiError) => void) => {
    const request = open("GET", path);
    if (bytesMax !== undefined) request.setRequestHeader("Range", `bytes=0-${bytesMax - 1}`);
    request.responseType = "blob";
    request.onprogress = tellOf(onProgress);
    request.onload = () => {
      const content = request.response as Blob;
      if (isGood(request)) resolve(content);
      else void content.text().then((text) => reject(errorOf(request.status, text)));
    };
    request.onerror = () => {
      reject(errorOf(0, '{"error":"unreachable","message":"The download broke off."}'));
    };
    request.send();
  });
}

// Gives the person a file of what the page has in memory.
export function saveAs(name: string, content: Blob): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
