// Message attributes, and receiving a message by hand.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { useAction } from "./action";
import { badInput, call, unfinished } from "./api";
import type { Figures } from "./figures";
import { countText, Name, Problem, timeText, Verb } from "./parts";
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

// A card keeps its number and its place after the message has gone, so that no other button moves under the pointer.
interface Card extends Received {
  number: number;
  endsAt: number;
  fate?: string;
}

const RECEIPT_MS = 120_000;

// Explains a receive that has got nothing.
async function whyNone(path: string): Promise<string> {
  const { visible: waiting } = await call<Figures>("GET", path);
  if (waiting === 0) return "No message is waiting.";
  const cause = path.endsWith(".fifo")
    ? "A message group is blocked while an earlier message of it is with a worker. Delete that one, or put it back."
    : "Try again.";
  throw unfinished(`The queue has ${countText(waiting, "waiting message")}, but has handed out none. ${cause}`);
}

export function Receive(props: { path: string; reload: () => void }): JSX.Element {
  const { path, reload } = props;
  const [cards, setCards] = useState<Card[]>([]);
  const action = useAction();
  const receive = (): void =>
    void action.run(async () => {
      const endsAt = Date.now() + RECEIPT_MS;
      const message = await call<Received>("POST", `${path}/receipts`, {});
      reload();
      if (message.receipt === undefined) return whyNone(path);
      const held = cards.filter(({ fate }) => fate === undefined);
      setCards([...held, { ...message, number: (held.at(-1)?.number ?? 0) + 1, endsAt }]);
      return "Received a message.";
    });
  const end = (card: Card, method: string, wanted: string): void =>
    void action.run(async () => {
      // SQS may accept an old receipt without deleting anything.
      const isLate = Date.now() > card.endsAt;
      if (!isLate) await call(method, `${path}/receipts/${card.receipt ?? ""}`);
      const fate = isLate ? "back in the queue" : wanted;
      setCards(cards.map((each) => (each === card ? { ...card, fate } : each)));
      reload();
      if (isLate) throw badInput("The two minutes are over, and the message is back in the queue. Receive it again.");
    }, `message ${card.number} is ${wanted}`);
  return (
    <fieldset disabled={action.isBusy}>
      <p class="buttons">
        <Verb onClick={receive}>Receive a message</Verb>
        <span class="hint">Receiving counts as a delivery. The list below does not receive.</span>
      </p>
      <Problem error={action.error} />
      {cards.map((card) => (
        <section key={card.receipt} class="card received">
          <h3>Received message {card.number}</h3>
          <pre tabIndex={0}>{card.body}</pre>
          <AttributeList of={card.attributes} />
          <fieldset class="buttons" disabled={card.fate !== undefined}>
            <Verb isGrave onClick={() => end(card, "DELETE", "deleted")}>
              Delete message {card.number}
            </Verb>
            <Verb onClick={() => end(card, "PUT", "back in the queue")}>Put message {card.number} back</Verb>
            {card.fate === undefined ? (
              <span class="hint">Workers do not see it until {timeText(card.visible_at)}.</span>
            ) : (
              <strong>This message is {card.fate}.</strong>
            )}
          </fieldset>
        </section>
      ))}
    </fieldset>
  );
}
