// Sending a message by hand.
import type { JSX } from "preact";

import { call, newToken } from "./api";
import { type Field, Form } from "./forms";
import { parseAttributes } from "./receive";

const FIELDS: Field[] = [
  { name: "body", label: "Body", isLong: true },
  {
    name: "attributes",
    label: "Attributes as JSON (optional)",
    hint: '{"kind": "photo", "size": 7}',
    isOptional: true,
  },
];

// `settings` are the queue's attributes, once they were read.
export function Send(props: { path: string; settings?: Record<string, string>; reload: () => void }): JSX.Element {
  const { path, settings, reload } = props;
  const isFifo = path.endsWith(".fifo");
  const isByContent = settings?.["ContentBasedDeduplication"] === "true";
  const fifoFields: Field[] = [
    { name: "group", label: "Message group", hint: "customer-17" },
    {
      name: "deduplication_id",
      label: `Deduplication id (empty: ${isByContent ? "the queue compares bodies" : "a new one for each message"})`,
      isOptional: true,
    },
  ];
  const send = async (values: Record<string, string>): Promise<string | undefined> => {
    const { body, group, attributes: text = "", deduplication_id: typed = "" } = values;
    const attributes = text.trim() === "" ? undefined : parseAttributes(text);
    const made = isFifo && !isByContent ? newToken() : undefined;
    await call("POST", `${path}/messages`, { body, group, attributes, deduplication_id: typed === "" ? made : typed });
    reload();
    if (typed === "" && !isByContent) return undefined;
    // SQS answers a duplicate as it has answered the first message.
    const same = typed === "" ? "body" : "deduplication id";
    return `The message is sent. The queue drops it if it has had the same ${same} in the last five minutes.`;
  };
  return <Form label="Send a message" fields={isFifo ? [...FIELDS, ...fifoFields] : FIELDS} submit={send} />;
}
