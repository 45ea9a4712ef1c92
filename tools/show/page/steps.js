"use strict";
// Says above the diagram what the page is about. A failure has steps (failure_steps.h): numbered cards,
// and a line through the same numbers in the diagram. A run that held may have a stale leader.

const BADGE = 9;  // The radius of a step's number.
const LABEL_ROOM = 34;  // A label may be this far below its step.
const STEP_WIDTH_MAX = 430;

function listSteps(page) {
  const {steps} = page.model;
  const section = document.getElementById("steps");
  // A failure by itself would only repeat the verdict.
  section.hidden = steps.every((step) => step.kind === "failure");
  for (const [i, step] of steps.entries()) {
    const button = element("button", {type: "button"});
    button.append(element("i", {textContent: i + 1}), element("time", {textContent: sayTime(step.at, 1e9)}),
      element("b", {textContent: step.title}), ...step.details.map((textContent) => element("small", {textContent})));
    button.title = [step.title, ...step.details].join("\n");
    button.addEventListener("click", () => page.show(step.operation ?? {type: "event", at: step.at, machine: 0, text: step.title}));
    const item = element("li", {className: step.kind});
    item.append(button);
    section.querySelector("ol").append(item);
  }
  document.getElementById("needs").append(...page.model.needs.map((textContent) => element("li", {textContent})));
}

// Only a shrunk run tells its cause from its noise.
function suggestShrinking({violation, isShrunk, faultsLeftOut}, command) {
  const note = document.getElementById("shrink");
  const needsShrinking = violation && !isShrunk;
  note.hidden = !needsShrinking && faultsLeftOut === 0;
  if (faultsLeftOut > 0) note.append(`${counted(faultsLeftOut, "more fault")} struck before the failure. `);
  if (!needsShrinking) return;
  note.append("This run is not shrunk. ");
  if (!command) return note.append("Shrinking keeps only what the failure needs.");
  note.append("To keep only what the failure needs, run ", element("code", {textContent: command}), " ",
    element("button", {type: "button", className: "copy", textContent: "copy"}));
}

function sayStaleLeader(model, stale) {
  const bold = (textContent) => element("b", {textContent});
  const list = (words) => new Intl.ListFormat("en").format(words);
  const namesOf = (key) => [...new Set(stale.probes.map((probe) => model.nameOf(probe[key])))];
  const {machine, successor, probes} = stale;
  const [name, successorName] = [model.nameOf(machine), model.nameOf(successor.machine)];
  const obstacles = [model.isPaused(machine, probes[0].called) && "paused",
    model.isCut(successor.machine, machine, probes[0].called) && `cut off from ${successorName}`].filter(Boolean);
  const siblings = namesOf("node").filter((node) => node !== name);
  // Without a word about it, such an answer would seem to refute the claim.
  const hasLate200 = model.operations.some(({node, what, answer, called, returned}) => answer === "200" &&
    called < successor.at && successor.at < returned && what.includes("/healthz/leader") &&
    probes.some((probe) => probe.node === node));
  document.querySelector("#claim p").replaceChildren(
    bold(`${name} is a stale leader.`), ` It still believes that it leads term ${stale.term}, but `,
    bold(`${successorName} has succeeded it`), ` and has led term ${successor.term} since ${sayTime(successor.at, 1e9)}. `,
    obstacles.length > 0 ? `${name} does not know that, because it is ${list(obstacles)}. ` : "",
    `${name} must not answer a new leader probe with 200, and it refuses `,
    `${probes.length === 1 ? "the marked probe" : `the ${probes.length} marked probes`} of ${list(namesOf("client"))} with 503.`,
    siblings.length > 0 ? ` Probes also reach it through ${list(siblings)}, on the same machine.` : "",
    hasLate200 ? " A probe that began before the election may still get 200." : "");
  Object.assign(document.getElementById("next-stale"), {
    hidden: model.staleLeaders.length === 1,
    textContent: `next (${model.staleLeaders.indexOf(stale) + 1} of ${model.staleLeaders.length})`,
  });
  document.getElementById("claim").hidden = false;
}

// A step is on the lane of its machine. An operation at an unknown machine is on that of its client.
function placeOfStep(diagram, step) {
  const x = diagram.x(step.at);
  const lane = diagram.lanes.get(step.machine);
  if (lane) return {x, y: lane.y + STRIPE / 2 - 1};
  const client = diagram.clientLanes.get(step.operation?.client);
  return {x, y: client ? client.y + step.operation.row * OPERATION_ROW + 5 : diagram.worldY + WORLD - 14};
}

function drawSteps(diagram) {
  const {steps} = diagram.model;
  if (steps.every((step) => step.kind === "failure")) return;
  const c = diagram.context;
  const places = steps.map((step) => placeOfStep(diagram, step));
  // Steps of the same moment stand side by side, and the last keeps its place.
  for (let i = places.length - 2; i >= 0; --i) {
    for (const later of places.slice(i + 1).reverse()) {
      const isCovered = Math.abs(later.y - places[i].y) < 2 * BADGE && places[i].x > later.x - 2 * BADGE - 2;
      if (isCovered) places[i].x = later.x - 2 * BADGE - 2;
    }
  }
  c.strokeStyle = c.fillStyle = diagram.colour.bad;
  c.lineWidth = 2.5;
  for (let i = 1; i < places.length; ++i) joinSteps(c, places[i - 1], places[i]);
  c.font = `600 ${FONT}`;
  for (const {x, y} of places) diagram.labels.taken.push({left: x - BADGE, right: x + BADGE, y, height: 2 * BADGE});
  for (const [i, step] of steps.entries()) {
    const {x, y} = places[i];
    if (x < MARGIN_LEFT - BADGE || x > diagram.width + BADGE) continue;
    const colour = step.kind === "fault" ? diagram.colour.cut : diagram.colour.bad;
    const label = labelStep(diagram, step, places[i], colour);
    diagram.explain("steps to the failure", {colour: diagram.colour.bad, sign: "❶➝❷"});
    c.fillStyle = colour;
    c.beginPath();
    c.arc(x, y, BADGE, 0, 7);
    c.fill();
    c.fillStyle = diagram.colour.paper;
    c.textAlign = "center";
    c.fillText(String(i + 1), x, y + 0.5);
    c.textAlign = "left";
    diagram.drawnSteps.push({step, x, y, label});
  }
  c.font = FONT;
}

function joinSteps(c, from, to) {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  if (length < 3 * BADGE) return;
  const [x, y] = [to.x - (to.x - from.x) * BADGE / length, to.y - (to.y - from.y) * BADGE / length];
  line(c, from.x, from.y, x, y);
  arrowHead(c, from.x, from.y, x, y, 10);
}

// Writes the title at the nearest place that no other step has taken, and returns that place.
function labelStep(diagram, step, {x, y}, colour) {
  const c = diagram.context;
  const text = shortened(c, step.title, Math.min(STEP_WIDTH_MAX, diagram.width - MARGIN_LEFT - 14));
  const width = c.measureText(text).width + 10;
  const boxes = [-22, 22, 44, -44, 66, 88].flatMap((shift) => [x - width / 2, x - width + BADGE, x - BADGE].map((wish) => {
    const left = Math.max(MARGIN_LEFT + 2, Math.min(wish, diagram.width - width - 2));
    return {left, right: left + width, y: y + shift, height: 20};
  }));
  const isFree = (box) => box.y > AXIS && box.y < diagram.height - 9 && diagram.labels.isFree(box);
  const box = boxes.find((each) => isFree(each) && diagram.labels.sparesUrgent(each)) ?? boxes.find(isFree);
  if (!box) return boxes[0];  // The card with its number has the title, too.
  diagram.labels.taken.push(box);
  c.strokeStyle = colour;
  c.lineWidth = 1.5;
  line(c, x, y, x, box.y);
  c.fillStyle = diagram.colour.paper;
  c.fillRect(box.left, box.y - 9, width, 18);
  c.strokeRect(box.left, box.y - 9, width, 18);
  c.fillStyle = colour;
  c.fillText(text, box.left + 5, box.y + 0.5);
  return box;
}
