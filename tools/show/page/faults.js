"use strict";
// A test's calls, the faults and the comparison, in the words of the text format (own_calls.h, explanation.h, comparison.h).

const FAULTS_FEW = 5;      // So few faults are all listed, whatever is in view.
const DELAYS_LISTED = 20;  // A bad network may delay thousands of messages.

function element(tag, properties) {
  return Object.assign(document.createElement(tag), properties);
}

function counted(number, noun) {
  return `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;
}

function listCallsAndComparison(page) {
  for (const name of ["calls", "comparison"]) {
    const {heading, shown} = page.model[name];
    document.getElementById(name).hidden = shown.length === 0;
    listMoments(page, name, heading, shown);
  }
}

// The list follows the diagram, so that it explains each fault on the screen.
function listFaultsInView(page) {
  const {faults} = page.model;
  const {from, to} = page.diagram.window;
  const inView = faults.filter((fault) =>
    faults.length <= FAULTS_FEW || (fault.at <= to && Math.max(fault.end, fault.until) >= from));
  const dropped = new Set(inView.filter((fault) => fault.source === "timing").slice(0, -DELAYS_LISTED));
  const heading = (inView.length === faults.length ? counted(faults.length, "fault")
    : `${counted(inView.length, "fault")} in view, of ${faults.length.toLocaleString("en")} in the whole run`) +
    (dropped.size > 0 ? `; zoom in to list the first ${counted(dropped.size, "delay")}` : "");
  document.getElementById("faults").hidden = faults.length === 0;
  listMoments(page, "faults", heading, inView.filter((fault) => !dropped.has(fault)));
}

function listMoments(page, name, heading, moments) {
  const section = document.getElementById(name);
  section.querySelector("summary").textContent = heading;
  const focused = section.contains(document.activeElement) && document.activeElement.textContent;
  section.querySelector("ol").replaceChildren(...moments.map((moment) => itemOfMoment(page, moment)));
  // A button moves the view, which renews the list. The keyboard must keep its place.
  [...section.querySelectorAll("button")].find((button) => button.textContent === focused)?.focus({preventScroll: true});
}

function itemOfMoment(page, moment) {
  const button = element("button", {type: "button", textContent: `${sayTime(moment.at, 1e9)}  ${moment.what}`});
  button.addEventListener("click", () => {
    page.toFault(moment);
    document.getElementById("stage").scrollIntoView({block: "nearest"});
  });
  const lines = element("ul", {});
  lines.append(...moment.effects.map((textContent) => element("li", {textContent})),
    ...moment.output.map((textContent) => element("li", {textContent, className: "output"})));
  const item = element("li", {});
  item.append(button, lines);
  return item;
}
