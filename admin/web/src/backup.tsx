// A backup of the whole cluster, saved by the browser.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { useAction } from "./action";
import { problemAfter } from "./api";
import { Problem, sizeText, Verb } from "./parts";
import { download, saveAs } from "./transfer";

const FILE = "keelson.backup";

export function Backup(): JSX.Element {
  const action = useAction();
  const [received, setReceived] = useState(0);
  // The page fetches the backup itself. With a link, it would not learn of a failure.
  const take = async (): Promise<string> => {
    setReceived(0);
    const content = await download("cluster/backup", (_, bytes) => setReceived(bytes)).catch((thrown: unknown) => {
      throw problemAfter("No backup was saved.", thrown);
    });
    saveAs(FILE, content);
    return `The browser has received the whole backup (${sizeText(content.size)}), and saves it as ${FILE}.`;
  };
  return (
    <fieldset id="backup" disabled={action.isBusy}>
      <p class="buttons">
        <Verb onClick={() => void action.run(take, "Download a backup")}>Download a backup</Verb>
        {action.isBusy ? (
          <span class="hint">Received {sizeText(received)}. Keep this page open.</span>
        ) : (
          <span class="hint">
            It is taken while the cluster serves. For a large one, run{" "}
            <code class="command">keelsonctl backup --out FILE</code>
          </span>
        )}
      </p>
      <Problem error={action.error} />
    </fieldset>
  );
}
