"use strict";
// Draws messages as arrows between lanes. When more are in view than a person could tell apart, lanes
// show how many were sent and lost instead.

const MESSAGES_MAX = 2500; // Drawn one by one.
const NOTABLE_MAX = 300;   // Votes and the like that are drawn one by one among more messages.
const MESSAGES_FEW = 20;   // Among so few, each has its text.
const COLUMN = 3;          // Pixels, where messages are counted.

// Which colour of the style sheet a kind of message has, and how strongly it is drawn.
const MESSAGE_STYLE = {
  "heartbeat": ["beat", 1], "AppendEntries": ["message", 1.4], "AppendEntriesReply": ["reply", 1],
  "pre-vote": ["vote", 1.2], "pre-vote reply": ["vote", 1], "RequestVote": ["vote", 2.2],
  "RequestVoteReply": ["vote", 1.6], "InstallSnapshot": ["snapshot", 1.8],
  "InstallSnapshotReply": ["snapshot", 1], "TimeoutNow": ["warn", 2.2], "call": ["call", 1],
  "call reply": ["call", 1], "session": ["faint", 1], "HTTP": ["call", 1], "bytes": ["faint", 1],
};

// What the legend calls the messages of each colour.
const MESSAGE_NAMES = {
  beat: "heartbeat", message: "AppendEntries", reply: "reply to AppendEntries", vote: "vote",
  snapshot: "snapshot", warn: "TimeoutNow", call: "call or HTTP", faint: "message",
};

function drawMessages(diagram) {
  const inView = [];
  diagram.model.messageIndex.forEachIn(diagram.window.from, diagram.window.to, (message) => {
    if (diagram.isShown(message)) inView.push(message);
  });
  diagram.messagesInView = inView.length;
  diagram.isAggregated = inView.length > MESSAGES_MAX;
  if (diagram.isAggregated) {
    drawDensity(diagram, inView);
    const notable = inView.filter((m) => MESSAGE_STYLE[m.kind][1] > 1.5);
    if (notable.length <= NOTABLE_MAX) for (const message of notable) drawArrow(diagram, message, false);
    for (const message of thinnedMessages(diagram, inView.filter((m) => diagram.found.has(m)))) {
      drawArrow(diagram, message, false);
    }
    return;
  }
  const hasWords = inView.filter((m) => MESSAGE_STYLE[m.kind][1] > 1).length < 90;
  for (const message of inView) drawArrow(diagram, message, hasWords);
}

// One of those that begin on the same pixel.
function thinnedMessages(diagram, messages) {
  let last = -1;
  return messages.filter((message) => {
    const x = Math.round(diagram.x(message.sent));
    const isNew = x !== last;
    last = x;
    return isNew;
  });
}

// Below each node: how much it sent, and what of it was not received, by columns of pixels.
function drawDensity(diagram, messages) {
  const c = diagram.context;
  const columns = Math.ceil(diagram.width / COLUMN) + 1;
  const counts = new Map([...diagram.lanes.keys()].map((machine) =>
    [machine, {sent: new Uint32Array(columns), lost: new Uint32Array(columns)}]));
  let most = 1;
  diagram.explain("messages sent", {colour: diagram.colour.message});
  for (const message of messages) {
    const column = Math.floor(diagram.x(message.sent) / COLUMN);
    if (column < 0 || column >= columns) continue;
    const {sent, lost} = counts.get(message.from);
    most = Math.max(most, ++sent[column]);
    if (message.received === NEVER) ++lost[column];
  }
  const scale = (diagram.laneGap - 22) / Math.log2(1 + most);
  for (const [machine, {sent, lost}] of counts) {
    const lane = diagram.lanes.get(machine);
    const y = lane.y + lane.height + 8;
    for (let column = 0; column < columns; ++column) {
      if (sent[column] === 0) continue;
      c.fillStyle = diagram.colour.message;
      c.globalAlpha = 0.55;
      c.fillRect(column * COLUMN, y, COLUMN, Math.log2(1 + sent[column]) * scale);
      c.globalAlpha = 1;
      if (lost[column] === 0) continue;
      diagram.explain("messages lost", {colour: diagram.colour.bad});
      c.fillStyle = diagram.colour.bad;
      c.fillRect(column * COLUMN, y, COLUMN, Math.log2(1 + lost[column]) * scale);
    }
  }
}

function drawArrow(diagram, message, hasWords) {
  const c = diagram.context;
  const from = diagram.lanes.get(message.from);
  const to = diagram.lanes.get(message.to);
  const isDown = to.y > from.y;
  const isLate = message.lateBy > 0;
  const [name, weight] = isLate ? ["cut", 2] : MESSAGE_STYLE[message.kind];
  const isFound = diagram.found.has(message);
  const x0 = diagram.x(message.sent);
  const y0 = isDown ? from.y + from.height : from.y - 2;
  let y1 = isDown ? to.y - 2 : to.y + to.height;
  let x1 = diagram.x(message.received);
  const isReceived = message.received !== NEVER;
  if (!isReceived) {
    // On its way, and never there.
    x1 = x0 + 16;
    y1 = y0 + (y1 - y0) * Math.min(0.55, 30 / Math.abs(y1 - y0));
  }
  c.strokeStyle = c.fillStyle = isReceived ? diagram.colour[name] : diagram.colour.bad;
  if (!isReceived) diagram.explain("message that never arrives", {colour: diagram.colour.bad, sign: "✕"});
  else diagram.explain(isLate ? "late message" : MESSAGE_NAMES[name], {colour: diagram.colour[name], sign: "➝"});
  if (isReceived && message.isHeld) {
    diagram.explain("message that a cut holds back", {colour: diagram.colour.faint, sign: "⇢"});
  }
  c.globalAlpha = isReceived ? (message.isHeld ? 0.5 : 1) : 0.85;
  if (isFound) {
    c.save();
    c.strokeStyle = diagram.colour.hit;
    c.lineWidth = 7;
    line(c, x0, y0, x1, y1);
    c.restore();
  }
  c.lineWidth = weight;
  if (message.isHeld) c.setLineDash([2, 5]);
  line(c, x0, y0, x1, y1);
  c.setLineDash([]);
  if (isReceived) arrowHead(c, x0, y0, x1, y1, 4 + weight);
  else cross(c, x1, y1, 3.5);
  c.globalAlpha = 1;
  const isPlain = message.group < 0 && diagram.messagesInView <= MESSAGES_FEW;
  const term = message.group >= 0 ? ` t${message.term}` : "";
  if (isLate) labelLateArrow(diagram, message, x0, y0, x1, y1);
  else if (isPlain) labelArrow(diagram, shortened(c, message.text, 200), x0, y0, x1, y1);
  else if (hasWords && weight > 1.1) labelArrow(diagram, message.kind + term, x0, y0, x1, y1);
  diagram.marks.push({x0, y0, x1, y1, item: message});
}

// The words stand on the part of the arrow that is in view, near its head, where no step begins.
function labelLateArrow(diagram, message, x0, y0, x1, y1) {
  const c = diagram.context;
  c.font = `600 ${SMALL}`;
  const label = shortened(c, `${sayLate(message)}: ${message.group < 0 ? message.text : message.kind}`, 200);
  const width = c.measureText(label).width;
  const x = Math.max(x0, MARGIN_LEFT) * 0.3 + Math.min(x1, diagram.width) * 0.7;
  const y = y0 + (y1 - y0) * (x - x0) / (x1 - x0);
  const left = Math.max(MARGIN_LEFT + 4, Math.min(x - width / 2, diagram.width - width - 4));
  const isStep = diagram.model.steps.some((step) => step.at === message.sent && step.machine === message.from);
  diagram.labels.add(label, left, y, {rank: isStep ? URGENT : 0, plate: diagram.colour.paper});
  c.font = FONT;
}

function labelArrow(diagram, label, x0, y0, x1, y1) {
  const c = diagram.context;
  c.font = SMALL;
  const width = c.measureText(label).width;
  const limit = diagram.model.violation ? diagram.x(diagram.model.failureAt) : diagram.width;
  const at = x0 + (x1 - x0) * 0.35;
  const x = at + 5 + width > limit && at < limit ? Math.min(x0, x1) - 5 - width : at + 5;
  const y = y0 + (y1 - y0) * 0.35;
  // An arrow may cross the lane of a client, whose bars have words of their own.
  const isOnClient = [...diagram.clientLanes.values()].some((lane) => lane.y - 6 < y && y < lane.y + lane.height + 4);
  if (!isOnClient) diagram.labels.add(label, x, y, {rank: -2});
  c.font = FONT;
}
