// A backup of the whole cluster, saved by the browser.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { useAction } from "./action";
import { hasToken, problemAfter, urlOf } from "./api";
import { Problem, sizeText, Verb } from "./parts";
import { download, saveAs } from "./transfer";

const PATH = "cluster/backup";
const FILE = "keelson.backup";
const HELD_BYTES_MAX = 20_000_000;

// The page fetches the backup itself, because a link would not tell it of a failure. A large one does not fit in the
// page, so the browser starts it again and streams it to disk. A link cannot carry the admin token.
async function saveBackup(onProgress: (bytes: number) => void): Promise<string> {
  const tooLarge = new AbortController();
  const watch = (_: number, bytes: number): void => {
    onProgress(bytes);
    if (bytes > HELD_BYTES_MAX && !hasToken()) tooLarge.abort();
  };
  try {
    const content = await download(PATH, watch, undefined, tooLarge.signal);
    saveAs(FILE, content);
    return `The browser has received the whole backup (${sizeText(content.size)}), and saves it as ${FILE}.`;
  } catch (thrown) {
    if (!tooLarge.signal.aborted) throw problemAfter("No backup was saved.", thrown);
    saveAs(FILE, urlOf(PATH));
    return `The backup is large, so the browser downloads ${FILE} by itself. Its list of downloads shows the result.`;
  }
}

export function Backup(): JSX.Element {
  const action = useAction();
  const [received, setReceived] = useState(0);
  const take = (): Promise<string> => {
    setReceived(0);
    return saveBackup(setReceived);
  };
  return (
    <fieldset id="backup" disabled={action.isBusy}>
      <p class="buttons">
        <Verb onClick={() => void action.run(take, "Download a backup")}>Download a backup</Verb>
        {action.isBusy ? (
          <span class="hint">Received {sizeText(received)}. Keep this page open.</span>
        ) : (
          <span class="hint">
            It is taken while the cluster serves. On the command line:{" "}
            <code class="command">keelsonctl backup --out FILE</code>
          </span>
        )}
      </p>
      <Problem error={action.error} />
    </fieldset>
  );
}
