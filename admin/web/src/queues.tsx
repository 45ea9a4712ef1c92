// Queues: what waits in them, what is in it without taking it out, and what an operator does about it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";

import { call, queryOf } from "./api";
import { QueueAddress } from "./connect";
import { useData } from "./data";
import { type Figures, useFigures } from "./figures";
import { Form, useDeed } from "./forms";
import { health, troubleOf } from "./health";
import { NameList } from "./names";
import { ageText, countText, Figure, Link, Name, NextPage, Reading, sizeText, timeText, Verb } from "./parts";
import { AttributeList, type MessageAttributes, Receive } from "./receive";
import { go, hrefOf, place } from "./router";
import { Send } from "./send";

interface Redrive {
  status: "running" | "cancelling" | "cancelled" | "completed" | "failed";
  moved: number;
  to_move: number;
  started_at: string;
  failure?: string;
}

interface About {
  arn: string;
  visible: number;
  in_flight: number;
  delayed: number;
  oldest_sent_at?: string;
  attributes: Record<string, string>;
  dead_letter_queue?: string;
  dead_letter_sources: string[];
  redrive?: Redrive;
}

interface Message {
  id: string;
  body: string;
  size: number;
  state: "visible" | "in_flight" | "delayed";
  visible_at: string;
  sent_at: string;
  receives: number;
  group?: string;
  source?: string;
  attributes?: MessageAttributes;
}

const pathOf = (name: string): string => `sqs/queues/${encodeURIComponent(name)}`;
const messagesText = (count: number): string => countText(count, "message");

// One figure of a queue in a list.
function Cell(props: { queue: string; text: (figures: Figures) => string }): JSX.Element | null {
  const figures = useFigures(props.queue);
  if (figures === undefined) return null;
  return <>{figures === null ? "unknown" : props.text(figures)}</>;
}

const waitingText = ({ visible }: Figures): string => visible.toLocaleString();
const inFlightText = ({ in_flight }: Figures): string => in_flight.toLocaleString();
const oldestText = ({ oldest_sent_at: at }: Figures): string => (at === undefined ? "" : ageText(at));

function DeadIn(props: { queue: string }): JSX.Element {
  const { queue } = props;
  return (
    <>
      <Cell queue={queue} text={waitingText} /> in <Link to={["queues", queue]}>{queue}</Link>
    </>
  );
}

export function Queues(): JSX.Element {
  return (
    <NameList<{ name: string; created_at: string; dead_letter_queue?: string }>
      kind="queues"
      path="sqs/queues"
      nameOf={(queue) => queue.name}
      columns={[
        { title: "Waiting", isNumber: true, cell: ({ name }) => <Cell queue={name} text={waitingText} /> },
        { title: "In flight", isNumber: true, cell: ({ name }) => <Cell queue={name} text={inFlightText} /> },
        { title: "Oldest", isNumber: true, cell: ({ name }) => <Cell queue={name} text={oldestText} /> },
        {
          title: "Dead letters",
          cell: ({ dead_letter_queue: target }) => (target === undefined ? null : <DeadIn queue={target} />),
        },
        { title: "Created", isWide: true, cell: (queue) => timeText(queue.created_at) },
      ]}
      create={{
        label: "Create a queue",
        fields: [{ name: "queue_name", label: "Name; one that ends in .fifo keeps the order", hint: "jobs" }],
        submit: (values) => call("POST", "sqs/queues", values),
      }}
    />
  );
}

function stateText(message: Message): string {
  const until = new Date(message.visible_at).toLocaleTimeString();
  if (message.state === "visible") return "waits";
  return message.state === "in_flight" ? `with a worker until ${until}` : `delayed until ${until}`;
}

function Messages(props: { messages: Message[] }): JSX.Element {
  if (props.messages.length === 0) return <p class="card empty">There is nothing in it.</p>;
  return (
    <div class="card scroll">
      <table id="messages">
        <thead>
          <tr>
            <th>Message</th>
            <th>State</th>
            <th class="number">Received</th>
            <th class="wide">Sent</th>
          </tr>
        </thead>
        <tbody>
          {props.messages.map((message) => (
            <tr key={message.id}>
              <td class="body">
                <details class="plain">
                  <summary>
                    <code>{message.body.slice(0, 120)}</code>
                  </summary>
                  <pre tabIndex={0}>{message.body}</pre>
                  <AttributeList of={message.attributes} />
                  <small>
                    {message.id}, {sizeText(message.size)}
                    {message.size > new TextEncoder().encode(message.body).length
                      ? ", of which this is the beginning"
                      : ""}
                    {message.group === undefined ? "" : `, message group ${message.group}`}
                    {message.source === undefined ? "" : `, a dead letter of ${message.source}`}
                  </small>
                </details>
              </td>
              <td>{stateText(message)}</td>
              <td class="number">{message.receives}</td>
              <td class="wide">{timeText(message.sent_at)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const SETTINGS = [
  { name: "VisibilityTimeout", label: "Visibility timeout, in seconds" },
  { name: "DelaySeconds", label: "Delivery delay, in seconds" },
  { name: "MessageRetentionPeriod", label: "Retention period, in seconds" },
];

const RECEIVES = "10"; // Before a message is a dead letter, unless somebody says otherwise.

function receivesOf(about: About): string {
  const policy = JSON.parse(about.attributes["RedrivePolicy"] ?? "{}") as { maxReceiveCount?: number | string };
  return String(policy.maxReceiveCount ?? RECEIVES);
}

// Sends what is another now. Without a queue for them there are no dead letters.
async function changeSettings(name: string, about: About, values: Record<string, string>): Promise<void> {
  const { target = "", receives = "", ...given } = values;
  const attributes: Record<string, string> = {};
  for (const [key, value] of Object.entries(given)) {
    if (value !== "" && value !== about.attributes[key]) attributes[key] = value;
  }
  const isSame = target === (about.dead_letter_queue ?? "") && (target === "" || receives === receivesOf(about));
  if (!isSame && target === "") attributes["RedrivePolicy"] = "";
  if (!isSame && target !== "") {
    const { arn } = await call<About>("GET", pathOf(target));
    attributes["RedrivePolicy"] = JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: Number(receives) });
  }
  if (Object.keys(attributes).length > 0) await call("PUT", `${pathOf(name)}/attributes`, { attributes });
}

// What was read when the form was opened stays in it: the page reads again while a person types, and what somebody else
// has changed meanwhile is not changed back.
function Settings(props: { name: string; queue: About; reload: () => void }): JSX.Element {
  const { name, queue, reload } = props;
  const [seen, setSeen] = useState(queue);
  return (
    <Form
      label="Change its settings"
      fields={[
        ...SETTINGS.map((setting) => ({ ...setting, value: seen.attributes[setting.name] ?? "", isOptional: true })),
        {
          name: "target",
          label: "Dead letters go to the queue",
          value: seen.dead_letter_queue ?? "",
          isOptional: true,
        },
        { name: "receives", label: "after so many receives", value: receivesOf(seen) },
      ]}
      onOpen={() => setSeen(queue)}
      submit={async (values) => {
        await changeSettings(name, seen, values);
        setSeen(await call<About>("GET", pathOf(name)));
        reload();
      }}
    />
  );
}

function DeadLetters(props: {
  name: string;
  about: About;
  isCurrent: boolean;
  reload: () => void;
}): JSX.Element | null {
  const { name, about, isCurrent, reload } = props;
  const deeds = useDeed(reload);
  const { dead_letter_sources: sources, redrive } = about;
  if (sources.length === 0 && redrive === undefined) return null;
  const isRunning = redrive?.status === "running";
  const move = (): void =>
    deeds.ask({
      title: `Move ${isCurrent ? messagesText(about.visible) : "all messages"} back`,
      what: `Each goes to the queue that it came from (${sources.join(", ")}), or all to another one, as if they had just been sent.`,
      fields: [{ name: "destination", label: "To another queue", isOptional: true }],
      act: async ({ destination = "" }) => {
        await call("POST", `${pathOf(name)}/redrive`, destination === "" ? {} : { destination });
        return "The messages have begun to move. “Dead letters” shows how many have arrived.";
      },
    });
  const cancel = (): void =>
    deeds.ask({
      title: "Stop moving them",
      what: "What was moved stays where it is, and so does the rest.",
      act: async () => {
        await call("DELETE", `${pathOf(name)}/redrive`);
        return "The move is stopping. “Dead letters” shows when it has stopped.";
      },
    });
  return (
    <section class="card" id="redrive">
      <h2>Dead letters</h2>
      {sources.length === 0 ? null : (
        <p>
          Of{" "}
          {sources.map((source, at) => (
            <span key={source}>
              {at === 0 ? "" : ", "}
              <Link to={["queues", source]}>{source}</Link>
            </span>
          ))}
          .
        </p>
      )}
      {redrive === undefined ? null : (
        <p>
          {redrive.moved.toLocaleString()} of {redrive.to_move.toLocaleString()} were moved back: {redrive.status}
          {redrive.failure === undefined ? "" : ` (${redrive.failure})`}, begun {timeText(redrive.started_at)}.
        </p>
      )}
      {isRunning ? <Verb onClick={cancel}>Stop moving them</Verb> : <Verb onClick={move}>Move them back</Verb>}
      {deeds.dialog}
    </section>
  );
}

// What a purge or a deletion takes. `queue` is undefined if its figures cannot be read now.
function lossText(queue: About | undefined): string {
  if (queue === undefined) {
    return "All its messages will be lost. Their number is unknown: the queue cannot be read now.";
  }
  const { visible, in_flight, delayed } = queue;
  return (
    `${messagesText(visible + in_flight + delayed)} will be lost: ${visible} that wait, ${in_flight} that workers ` +
    `have, ${delayed} that are delayed. So will those that have arrived since this count.`
  );
}

export function Queue(props: { name: string }): JSX.Element {
  const { name } = props;
  const { query } = place.value;
  const path = pathOf(name);
  const about = useData<About>(path, 5, true);
  const shown = useData<{ messages: Message[]; next_token?: string }>(
    `${path}/messages${queryOf({ next_token: query.get("next_token") ?? "" })}`,
    5,
    true,
  );
  const reload = (): void => {
    about.reload();
    shown.reload();
  };
  const deeds = useDeed(reload);
  const queue = about.value;
  // A read takes seconds to fail, so the health of the cluster often tells first that the figures are old.
  const isCurrent = about.error === undefined && troubleOf(health.value) === "";
  const loss = lossText(isCurrent ? queue : undefined);
  const purge = (): void =>
    deeds.ask({
      title: `Purge ${name}`,
      what: `${loss} A queue can be purged once a minute.`,
      isGrave: true,
      act: () => call("DELETE", `${path}/messages`),
    });
  const remove = (): void =>
    deeds.ask({
      title: `Delete the queue ${name}`,
      what: `${loss} Sends to it will fail.`,
      isGrave: true,
      act: async () => {
        await call("DELETE", path);
        go(hrefOf(["queues"]));
      },
    });
  return (
    <>
      <div class="head">
        <h1>
          <Name>{name}</Name>
        </h1>
        <Verb isGrave onClick={purge}>
          Purge
        </Verb>
        <Verb isGrave onClick={remove}>
          Delete the queue
        </Verb>
      </div>
      <Reading of={[about, shown]} />
      {queue === undefined ? null : (
        <>
          <div class="figures" id="counters">
            <Figure value={queue.visible.toLocaleString()} label="wait" />
            <Figure value={queue.in_flight.toLocaleString()} label="with workers" />
            <Figure value={queue.delayed.toLocaleString()} label="delayed" />
            <Figure
              value={queue.oldest_sent_at === undefined ? "–" : ageText(queue.oldest_sent_at)}
              label="since the oldest was sent"
            />
          </div>
          <DeadLetters name={name} about={queue} isCurrent={isCurrent} reload={reload} />
        </>
      )}
      {queue === undefined ? null : <QueueAddress arn={queue.arn} />}
      <h2>Messages</h2>
      <Receive path={path} reload={reload} />
      {shown.value === undefined ? null : <Messages messages={shown.value.messages} />}
      <NextPage token={shown.value?.next_token} />
      <Send path={path} settings={queue?.attributes} reload={reload} />
      {queue === undefined ? null : <Settings name={name} queue={queue} reload={about.reload} />}
      {deeds.dialog}
    </>
  );
}
