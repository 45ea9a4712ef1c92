"use strict";
// A test's calls, the faults and the comparison, in the words of the text format (own_calls.h, explanation.h, comparison.h).

function element(tag, properties) {
  return Object.assign(document.createElement(tag), properties);
}

function listFaults(page) {
  for (const name of ["calls", "faults", "comparison"]) listMoments(page, name);
}

function listMoments(page, name) {
  const {heading, shown, count} = page.model[name];
  const section = document.getElementById(name);
  section.hidden = count === 0;
  section.querySelector("summary").textContent = heading;
  for (const fault of shown) {
    const button = element("button", {type: "button", textContent: `${sayTime(fault.at, 1e9)}  ${fault.what}`});
    button.addEventListener("click", () => {
      page.toFault(fault);
      document.getElementById("stage").scrollIntoView({block: "nearest"});
    });
    const lines = element("ul", {});
    lines.append(...fault.effects.map((textContent) => element("li", {textContent})),
      ...fault.output.map((textContent) => element("li", {textContent, className: "output"})));
    const item = element("li", {});
    item.append(button, lines);
    section.querySelector("ol").append(item);
  }
}
