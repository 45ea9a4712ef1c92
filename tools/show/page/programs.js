"use strict";
// This shows output: a row for each program below its machine, and repeated lines folded.

const PROGRAM_ROW = 16;

// Returns a map from each machine to the names of its programs, in the order of their first output.
function programsByMachine(events) {
  const programs = new Map();
  for (const {kind, machine, program} of events) {
    if (kind !== "output") continue;
    if (!programs.has(machine)) programs.set(machine, []);
    if (!programs.get(machine).includes(program)) programs.get(machine).push(program);
  }
  return programs;
}

function middleOfRow(lane, row) {
  return lane.y + lane.band + (row + 0.5) * PROGRAM_ROW;
}

// Each line is a tick. Its text runs up to the next tick that has room for a text of its own.
function drawPrograms(diagram, lane) {
  const TEXT_LEAST = 260;  // Pixels.
  const c = diagram.context;
  const rows = lane.programs.map(() => []);
  diagram.model.eventIndex.forEachIn(diagram.window.from, diagram.window.to, (event) => {
    if (event.kind !== "output" || event.machine !== lane.machine.index) return;
    rows[lane.programs.indexOf(event.program)]?.push({event, x: diagram.x(event.at)});
  });
  c.font = "11px ui-monospace, monospace";
  for (const [row, lines] of rows.entries()) {
    const y = middleOfRow(lane, row);
    c.fillStyle = diagram.colour.panel;
    c.fillRect(0, y - PROGRAM_ROW / 2, diagram.width, PROGRAM_ROW - 1);
    const written = [];
    let lastTick = -1;
    for (const {event, x} of lines) {
      const isFound = diagram.found.has(event);
      if (x - lastTick < 1 && !isFound) continue;
      lastTick = x;
      c.fillStyle = isFound ? diagram.colour.warn : diagram.colour.message;
      c.fillRect(x - 1, y + 4, isFound ? 4 : 2, 4);
      diagram.explain("line of output", {colour: diagram.colour.message, sign: "▮"});
      diagram.marks.push({x0: x, y0: y + 2, item: event, isStrong: true});
      if (written.length === 0 || x - written.at(-1).x >= TEXT_LEAST) written.push({event, x});
    }
    c.fillStyle = diagram.colour.ink;
    for (const [i, {event, x}] of written.entries()) {
      const letters = Math.floor(((written[i + 1]?.x ?? diagram.width) - x - 8) / c.measureText("m").width);
      diagram.labels.add(event.text.length > letters ? `${event.text.slice(0, Math.max(0, letters - 1))}…` : event.text, x, y - 2);
    }
  }
  c.font = FONT;
}

function nameProgramRows(diagram, lane, right) {
  const c = diagram.context;
  c.font = SMALL;
  c.fillStyle = diagram.colour.faint;
  for (const [row, name] of lane.programs.entries()) c.fillText(name || "output", right, middleOfRow(lane, row), right);
}

// Drops the lines of output that repeat an earlier one since the last fault, but for their numbers.
// The first line gets the count as `times`.
function foldOutput(items, isKept) {
  const firsts = new Map();
  return items.filter((item) => {
    if (item.kind === "note") firsts.clear();
    if (item.kind !== "output") return true;
    item.times = 1;
    const key = `${item.machine} ${item.program} ${item.text.replace(/\d/g, "")}`;
    if (!firsts.has(key)) firsts.set(key, item);
    if (firsts.get(key) === item || isKept(item)) return true;
    ++firsts.get(key).times;
    return false;
  });
}
