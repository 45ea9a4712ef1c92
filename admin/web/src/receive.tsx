// Message attributes, and receiving a message by hand.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { useAction } from "./action";
import { badInput, call } from "./api";
import { Name, Problem, timeText, Verb } from "./parts";
import { parseItem } from "./plain";

export type MessageAttributes = Record<string, { DataType: string; StringValue?: string; BinaryValue?: string }>;

// Reads {"kind": "photo", "size": 7, "hash": {"B": "AQI="}}.
export function parseAttributes(text: string): object {
  const entries = Object.entries(parseItem(text)).map(([name, { S, N, B }]): [string, object] => {
    if (B !== undefined) return [name, { DataType: "Binary", BinaryValue: B }];
    if ((S ?? N) === undefined) throw badInput(`The attribute ${name} must be text, a number or {"B": "base64"}.`);
    return [name, { DataType: S === undefined ? "Number" : "String", StringValue: S ?? N }];
  });
  return Object.fromEntries(entries);
}

export function AttributeList(props: { of: MessageAttributes | undefined }): JSX.Element | null {
  if (props.of === undefined) return null;
  return (
    <dl>
      {Object.entries(props.of).map(([name, { DataType, StringValue, BinaryValue }]) => (
        <div key={name}>
          <dt>
            {name} <small>{DataType}</small>
          </dt>
          <dd>
            <Name>{StringValue ?? BinaryValue ?? ""}</Name>
          </dd>
        </div>
      ))}
    </dl>
  );
}

interface Received {
  body: string;
  receipt?: string; // Missing if no message was waiting.
  visible_at: string;
  attributes?: MessageAttributes;
}

const RECEIPT_MS = 120_000;

export function Receive(props: { path: string; reload: () => void }): JSX.Element {
  const { path, reload } = props;
  const [held, setHeld] = useState<(Received & { endsAt: number })[]>([]);
  const action = useAction();
  const receive = (): void =>
    void action.run(async () => {
      const endsAt = Date.now() + RECEIPT_MS;
      const message = await call<Received>("POST", `${path}/receipts`, {});
      reload();
      if (message.receipt === undefined) return "No message is waiting.";
      setHeld([...held, { ...message, endsAt }]);
      return "Received a message.";
    });
  const end = (message: (typeof held)[number], method: string, what: string): void =>
    void action.run(async () => {
      // SQS may accept an old receipt without deleting anything.
      const isLate = Date.now() > message.endsAt;
      if (!isLate) await call(method, `${path}/receipts/${message.receipt ?? ""}`);
      setHeld(held.filter((each) => each !== message));
      reload();
      if (isLate) throw badInput("The two minutes are over, and the message is back in the queue. Receive it again.");
    }, what);
  return (
    <fieldset disabled={action.isBusy}>
      <p class="buttons">
        <Verb onClick={receive}>Receive a message</Verb>
        <span class="hint">Receiving counts as a delivery. The list below does not receive.</span>
      </p>
      <Problem error={action.error} />
      {held.map((message, at) => (
        <section key={message.receipt} class="card received">
          <h3>Received message {at + 1}</h3>
          <pre tabIndex={0}>{message.body}</pre>
          <AttributeList of={message.attributes} />
          <div class="buttons">
            <Verb isGrave onClick={() => end(message, "DELETE", "the message is deleted")}>
              Delete message {at + 1}
            </Verb>
            <Verb onClick={() => end(message, "PUT", "the message is back in the queue")}>
              Put message {at + 1} back
            </Verb>
            <span class="hint">Workers do not see it until {timeText(message.visible_at)}.</span>
          </div>
        </section>
      ))}
    </fieldset>
  );
}
