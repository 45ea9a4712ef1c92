"use strict";
// Draws what happens to machines: signs above their lanes, cut links below them, and flags in the row
// of faults.

const FLAGS_MAX = 60;      // Whose lines go through all lanes.
const FLAG_ROWS = [14, 29];  // Where the lines of words are, in the row of faults.

// What is worth a sign on its lane: the sign, its colour, and its name in the legend.
const EVENT_SIGN = {
  "start": ["▶", "good", "starts"], "end": ["✖", "bad", "ends"], "pause": ["‖", "warn", "pauses"],
  "resume": ["▷", "warn", "resumes"], "clock": ["◷", "warn", "clock is changed"],
  "disk fault": ["◆", "cut", "disk fault"], "failed sync": ["✖", "cut", "failed sync"],
  "connection broken": ["⚡", "faint", "connection breaks"], "log": ["•", "faint", "log line"],
};

// Below a node: whom it cannot reach.
function drawTroubles(diagram, lane) {
  const c = diagram.context;
  const y = lane.y + lane.height;
  for (const trouble of diagram.model.troubles.get(lane.machine.index) ?? []) {
    const left = Math.max(diagram.x(trouble.begin), MARGIN_LEFT);
    const right = Math.min(diagram.x(trouble.end), diagram.width);
    if (right < MARGIN_LEFT || left > diagram.width) continue;
    const colour = trouble.cut ? diagram.colour.cut : diagram.colour.warn;
    diagram.explain(trouble.cut ? "✂ cut" : "✂ slow link", {colour, isHatched: true});
    c.fillStyle = diagram.hatch(colour, 3);
    c.fillRect(left, y, Math.max(right - left, 2), 6);
    diagram.marks.push({x0: left, y0: y + 3, x1: right, y1: y + 3, item: trouble});
    c.font = `600 ${SMALL}`;
    c.fillStyle = colour;
    const words = `✂ ${sayTrouble(trouble)}`;
    if (c.measureText(words).width + 8 > right - left) continue;
    diagram.labels.add(words, left + 5, y + 14, {rank: 1, plate: diagram.colour.paper});
  }
  c.font = FONT;
}

// Draws the events of machines, and returns those of the world.
function drawEvents(diagram) {
  const c = diagram.context;
  const ofTheWorld = [];
  const last = new Map();
  diagram.model.eventIndex.forEachIn(diagram.window.from, diagram.window.to, (event) => {
    if (!diagram.shown.events.has(event.kind) || event.kind === "output") return;
    const x = diagram.x(event.at);
    if (event.machine === 0) {
      ofTheWorld.push(event);
      return;
    }
    const lane = diagram.lanes.get(event.machine);
    if (!lane?.isNode && diagram.model.nodes.length > 0) return;
    if (!lane) return;
    const key = `${event.machine} ${event.kind}`;
    const isFound = diagram.found.has(event);
    if (!isFound && x < (last.get(key) ?? -10) + 1.5) return;
    last.set(key, x);
    drawEventSign(diagram, event, lane, x, isFound);
  });
  return ofTheWorld;
}

function drawEventSign(diagram, event, lane, x, isFound) {
  const c = diagram.context;
  if (event.kind === "sync") {
    diagram.explain("sync of the disk", {colour: diagram.colour.good, sign: "╵"});
    c.strokeStyle = diagram.colour.good;
    c.lineWidth = 1;
    line(c, x, lane.y - 5, x, lane.y);
  } else {
    const [sign, colour, name] = EVENT_SIGN[event.kind] ?? EVENT_SIGN.log;
    diagram.explain(name, {colour: diagram.colour[colour], sign});
    c.fillStyle = diagram.colour[colour];
    diagram.labels.add(sign, x - c.measureText(sign).width / 2, lane.y - 8, {rank: colour === "faint" ? -1 : 1});
  }
  if (isFound) drawHalo(diagram, x, lane.y - 8);
  diagram.marks.push({x0: x, y0: lane.y - 7, item: event, isStrong: event.kind !== "log"});
}

// Faults, elections and notes: flags above all lanes. A fault that began earlier and still lasts stands
// at the left edge. Returns the flags that were drawn, the most important first.
function drawFlags(diagram, events) {
  const c = diagram.context;
  const {from, to} = diagram.window;
  const elections = diagram.groups().flatMap((group) => diagram.model.elections[group])
    .filter(({at, machine}) => at >= from && at <= to && diagram.lanes.has(machine));
  // The storm's faults are among the events where they begin.
  const faults = diagram.model.faults.filter(({at, end, source}) =>
    at < from ? end > from && source !== "timing" : at <= to && source !== "storm");
  const flags = [...faults, ...events, ...elections].sort((a, b) => rankOfFlag(a) - rankOfFlag(b));
  const hasLines = flags.filter((item) => item.source !== "timing").length <= FLAGS_MAX;
  const columns = new Set();
  const drawn = [];
  for (const item of flags) {
    const x = Math.max(diagram.x(item.at), MARGIN_LEFT);
    const isFault = item.type === "fault" || item.isOfNemesis;
    const isNew = !columns.has(Math.round(x));
    if (!isNew && !diagram.found.has(item) && (!isFault || !hasLines || item.source === "timing")) continue;
    columns.add(Math.round(x));
    const [colour, name] = lookOfFlag(diagram, item);
    diagram.explain(name, {colour, sign: "┆"});
    c.strokeStyle = c.fillStyle = colour;
    if (hasLines && isNew && item.at >= from && item.source !== "timing") {
      c.globalAlpha = 0.6;
      c.lineWidth = 1;
      c.setLineDash([2, 3]);
      line(c, x, diagram.worldY, x, diagram.height);
      c.setLineDash([]);
      c.globalAlpha = 1;
    }
    c.fillRect(x - 1, diagram.worldY, 3, 6);
    if (diagram.found.has(item)) drawHalo(diagram, x, diagram.worldY + 4);
    drawn.push({x, colour, words: `${item.at < from ? "still: " : ""}${describe(diagram.model, item)}`});
    diagram.marks.push({x0: x, y0: diagram.worldY + 4, item, isStrong: true});
  }
  return drawn;
}

function rankOfFlag(item) {
  if (item.source === "timing") return 3;
  if (item.type === "fault" || item.isOfNemesis) return 0;
  return item.type === "election" ? 1 : 2;
}

function lookOfFlag(diagram, item) {
  if (item.type === "election") return [diagram.termColour(item.term, diagram.isDark ? "light" : "strong"), "election"];
  const isFault = item.type === "fault" || item.kind === "network fault" || item.isOfNemesis;
  return isFault ? [diagram.colour.cut, "fault"] : [diagram.colour.faint, "note"];
}

function labelFlags(diagram, flags) {
  const rows = FLAG_ROWS.map((y) => diagram.labels.takenAt(diagram.worldY + y));
  diagram.context.font = SMALL;
  for (const {x, colour, words} of flags) {
    diagram.context.fillStyle = colour;
    labelFlag(diagram, words, x, rows);
  }
  diagram.context.font = FONT;
}

// Words go to the right of their flag or to the left. They are cut short only if neither side has room.
function labelFlag(diagram, words, x, rows) {
  const failure = diagram.model.violation ? diagram.x(diagram.model.failureAt) : Infinity;
  const limit = x < failure ? Math.min(failure, diagram.width) : diagram.width;
  const places = rows.flatMap((taken, row) => {
    if (taken.some(([left, right]) => left < x && x < right)) return [];
    const next = Math.min(limit, ...taken.map(([left]) => left).filter((left) => left >= x));
    const previous = Math.max(MARGIN_LEFT, ...taken.map(([, right]) => right).filter((right) => right <= x));
    return [{row, room: next - x - 12, isRight: true}, {row, room: x - previous - 12, isRight: false}];
  });
  const wish = Math.min(diagram.context.measureText(words).width, 420);
  const place = places.find(({room}) => room >= wish) ?? places.sort((a, b) => b.room - a.room)[0];
  if (!place || place.room < Math.min(wish, 110)) return;
  const text = shortened(diagram.context, words, Math.min(wish, place.room));
  const width = diagram.context.measureText(text).width;
  rows[place.row].push(place.isRight ? [x, x + width + 8] : [x - width - 8, x]);
  diagram.labels.add(text, place.isRight ? x + 4 : x - 5 - width, diagram.worldY + FLAG_ROWS[place.row]);
}

function drawHalo(diagram, x, y) {
  diagram.context.strokeStyle = diagram.colour.hit;
  diagram.context.lineWidth = 3;
  diagram.context.strokeRect(x - 7, y - 7, 14, 14);
}
