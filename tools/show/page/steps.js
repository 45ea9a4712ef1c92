"use strict";
// The steps to the failure (failure_steps.h): numbered cards above the diagram, and a line through the
// same numbers in it.

const BADGE = 9;  // The radius of a step's number.
const LABEL_ROOM = 34;  // A label may be this far below its step.
const STEP_LETTERS_MAX = 60;

function listSteps(page) {
  const {steps, faultsLeftOut} = page.model;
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
  const note = section.querySelector("p");
  note.hidden = faultsLeftOut === 0;
  note.textContent = `${faultsLeftOut} more ${faultsLeftOut === 1 ? "fault" : "faults"} struck before the failure. ` +
    "`keelson-sim shrink` keeps only those that it needs.";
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
  const text = step.title.length > STEP_LETTERS_MAX ? `${step.title.slice(0, STEP_LETTERS_MAX - 1)}…` : step.title;
  const width = c.measureText(text).width + 10;
  const boxes = [-22, 22, 44, -44, 66, 88].flatMap((shift) => [x - width / 2, x - width + BADGE, x - BADGE].map((wish) => {
    const left = Math.max(MARGIN_LEFT + 2, Math.min(wish, diagram.width - width - 2));
    return {left, right: left + width, y: y + shift, height: 20};
  }));
  const isFree = (box) => box.y > AXIS && box.y < diagram.height - 9 && diagram.labels.isFree(box);
  const box = boxes.find(isFree);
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
