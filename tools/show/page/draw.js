"use strict";
// Draws a window of the run on a canvas, and knows what is under the pointer. It places the lanes and
// draws their roles and operations; messages.js and events.js add the rest. What would fall on one pixel
// is drawn once. The code that draws a mark also puts it into the legend.

const MARGIN_LEFT = 92;
const AXIS = 28;
const CAUSE = 64;
const WORLD = 49;
const STRIPE = 18;         // A node's role in one group.
const LANE_GAP = 58;       // Between nodes: room for arrows.
const LANE_GAP_MIN = 30;
const OPERATION_ROW = 15;
const OWN_CLIENT_GAP = 40;  // Below a client of a test: room for the labels of its faults.
const FONT = "12px system-ui, sans-serif";
const SMALL = "11px system-ui, sans-serif";

// Of terms, one after the other: neighbours differ in hue and do not need red, which means broken.
const TERM_HUES = [212, 150, 36, 285, 180, 62, 320, 245];

class Diagram {
  constructor(canvas, model, shown) {
    this.canvas = canvas;
    this.model = model;
    this.shown = shown;         // What the filters say: page.js.
    this.view = {from: 0, to: model.end};  // Positions of the model's TimeScale.
    this.found = new Set();     // Search hits.
    this.selected = null;
    this.cursor = null;         // A time.
    this.staleLeader = null;    // The one of model.staleLeaders that the page speaks of.
    this.covered = 0;           // The pixels at the bottom of the window that the legend hides.
    this.marks = [];            // What was drawn, for the pointer.
    this.legend = new Map();    // The look of each kind of mark that was drawn, by its name.
    this.readColours();
  }

  readColours() {
    const style = getComputedStyle(document.documentElement);
    const probe = document.createElement("span");
    document.body.append(probe);
    this.colour = {};
    for (const name of ["paper", "panel", "ink", "faint", "rule", "bad", "cut", "warn", "good", "hit",
      "message", "reply", "beat", "vote", "snapshot", "call", "highlight"]) {
      probe.style.color = `var(--${name})`;
      this.colour[name] = getComputedStyle(probe).color;
    }
    probe.remove();
    this.isDark = style.colorScheme.includes("dark") && (style.colorScheme === "dark" ||
      (style.colorScheme !== "light" && matchMedia("(prefers-color-scheme: dark)").matches));
    this.hatches = new Map();
  }

  // --- where things are ---

  groups() {
    const only = this.shown.group;
    return only === "all" ? [...Array(this.model.groups).keys()] : [Number(only)];
  }

  // What the page is about must be on the first screen: the steps to the failure, the wrong answers, or a
  // stale leader with its successor and its probes. If it is not, the lanes move closer, and then its
  // lanes go first.
  layOut() {
    const {model, staleLeader} = this;
    const steps = model.steps.some((step) => step.kind !== "failure") ? model.steps : [];
    const marked = staleLeader?.probes ?? model.culprits.filter((operation) => !operation.label);
    const askers = new Set(marked.map((operation) => operation.client));
    const answerers = new Set([...marked.map((operation) => operation.node), staleLeader?.machine, staleLeader?.successor.machine]);
    const isAsked = (lane) => (lane.isNode ? answerers : askers).has(lane.machine.index);
    const hasStep = (lane) => steps.some((step) => step.machine === lane.machine.index);
    const first = (lanes, goesFirst) => lanes.toSorted((a, b) => goesFirst(b) - goesFirst(a));
    const lanes = [...this.#nodeLanes(), ...first(this.#clientLanes(), isAsked)];
    const reordered = first(lanes, (lane) => isAsked(lane) || hasStep(lane));
    const room = innerHeight - this.covered - this.canvas.getBoundingClientRect().top - scrollY;
    const usual = model.ownClients.size > 0 && this.shown.kinds.size === 0 ? LANE_GAP_MIN : LANE_GAP;
    for (const [order, gap] of [[lanes, usual], [lanes, LANE_GAP_MIN], [reordered, LANE_GAP_MIN]]) {
      this.#placeLanes(order, gap);
      if (steps.every((step) => placeOfStep(this, step).y + LABEL_ROOM < room) &&
        lanes.filter(isAsked).every((lane) => lane.y + lane.height < room)) return;
    }
  }

  #nodeLanes() {
    const band = Math.max(STRIPE, STRIPE * this.groups().length);
    return this.model.nodes.filter((node) => this.shown.machines.has(node.index)).map((node) => {
      const programs = this.shown.events.has("output") ? this.model.programs.get(node.index) ?? [] : [];
      return {machine: node, height: band + programs.length * PROGRAM_ROW, band, programs, isNode: true};
    });
  }

  // Clients may live in nodes.
  #clientLanes() {
    return this.model.machines.slice(1).filter(({index}) => this.shown.machines.has(index)).map((machine) => {
      const height = OPERATION_ROW * (this.model.operationRows.get(machine.index) ?? (machine.isNode ? 0 : 1));
      return {machine, height, band: height, isNode: false};
    }).filter((lane) => lane.height > 0);
  }

  #placeLanes(lanes, gap) {
    this.laneGap = gap;
    this.lanes = new Map();
    this.clientLanes = new Map();
    this.worldY = AXIS + (this.model.cause.length > 0 ? CAUSE : 0);
    let y = this.worldY + WORLD;
    for (const [i, lane] of lanes.entries()) {
      const {index, isNode} = lane.machine;
      // The signs of events stand above a node.
      if (lane.isNode && lanes[i - 1]?.isNode === false) y += 12;
      lane.y = y;
      if (lane.isNode || !isNode) this.lanes.set(index, lane);
      if (!lane.isNode) this.clientLanes.set(index, lane);
      const belowNode = lanes[i + 1]?.isNode ? gap : gap * 2 / 3 + 8;
      y += lane.height + (lane.isNode ? belowNode : this.model.ownClients.has(index) ? OWN_CLIENT_GAP : 12);
    }
    this.height = y + 8;
  }

  // The times in view.
  get window() {
    return {from: this.model.scale.timeAt(this.view.from), to: this.model.scale.timeAt(this.view.to)};
  }

  x(time) {
    const {from, to} = this.view;
    return MARGIN_LEFT + (this.model.scale.positionOf(time) - from) / (to - from) * (this.width - MARGIN_LEFT);
  }

  timeAt(x) {
    const {from, to} = this.view;
    return this.model.scale.timeAt(from + (x - MARGIN_LEFT) / (this.width - MARGIN_LEFT) * (to - from));
  }

  laneAt(y) {
    for (const lane of this.lanes.values()) {
      if (y >= lane.y - 6 && y <= lane.y + lane.height + 12) return lane;
    }
    return null;
  }

  isShown(message) {
    return this.shown.kinds.has(message.kind) && this.lanes.has(message.from) &&
      this.lanes.has(message.to) &&
      (this.shown.group === "all" || message.group < 0 || message.group === Number(this.shown.group));
  }

  // The nearest thing within a few pixels.
  itemAt(x, y) {
    let nearest = null;
    let least = 7;
    for (const mark of this.marks) {
      const distance = distanceTo(mark, x, y) - (mark.isStrong ? 2 : 0);
      if (distance < least) {
        least = distance;
        nearest = mark.item;
      }
    }
    return nearest;
  }

  // --- drawing ---

  draw() {
    this.layOut();
    const ratio = window.devicePixelRatio || 1;
    this.width = this.canvas.clientWidth || 800;
    this.canvas.width = Math.round(this.width * ratio);
    this.canvas.height = Math.round(this.height * ratio);
    this.canvas.style.height = `${this.height}px`;
    const c = this.context = this.canvas.getContext("2d");
    c.setTransform(ratio, 0, 0, ratio, 0, 0);
    c.fillStyle = this.colour.paper;
    c.fillRect(0, 0, this.width, this.height);
    c.font = FONT;
    c.textBaseline = "middle";
    this.marks = [];
    this.legend = new Map();
    this.drawnSteps = [];
    this.labels = new Labels(c);

    c.save();
    c.beginPath();
    c.rect(MARGIN_LEFT, 0, this.width - MARGIN_LEFT, this.height);
    c.clip();
    this.#axis();
    this.#folds();
    this.#outside();
    if (this.model.cause.length > 0) this.#cause();
    this.#violationGround();
    for (const lane of this.lanes.values()) if (lane.isNode) this.#roles(lane);
    for (const lane of this.clientLanes.values()) this.#operationGround(lane);
    drawMessages(this);
    for (const lane of this.clientLanes.values()) this.#operations(lane);
    for (const lane of this.lanes.values()) if (lane.isNode) drawPrograms(this, lane);
    for (const lane of this.lanes.values()) this.#absences(lane);
    for (const lane of this.lanes.values()) drawTroubles(this, lane);
    const flags = drawFlags(this, drawEvents(this));
    this.#selection();
    this.#highlights();
    this.#violation();
    drawSteps(this);
    labelFlags(this, flags);
    this.labels.write();
    c.restore();
    this.#names();
  }

  // Puts a kind of mark into the legend. It looks like a bar, unless it has a `sign` or `isHatched`.
  explain(name, look) {
    if (!this.legend.has(name)) this.legend.set(name, look);
  }

  #axis() {
    const c = this.context;
    const {from, to} = this.view;
    const {scale} = this.model;
    const step = niceStep((to - from) / Math.max(2, this.width / 150));
    c.strokeStyle = this.colour.rule;
    c.fillStyle = this.colour.faint;
    c.lineWidth = 1;
    c.font = SMALL;
    for (let position = from; position <= to; position += step) {
      const time = Math.ceil(scale.timeAt(position) / step) * step;
      if (scale.folds.some(({begin, end}) => begin < time && time < end)) continue;
      const x = Math.round(this.x(time)) + 0.5;
      line(c, x, AXIS - 6, x, this.height);
      this.labels.add(sayTime(time, step * 100), x + 4, AXIS - 8);
    }
    c.font = FONT;
  }

  #folds() {
    const c = this.context;
    c.font = SMALL;
    for (const {begin, end} of this.model.scale.folds) {
      const left = Math.max(this.x(begin), MARGIN_LEFT) + 4;
      const right = Math.min(this.x(end), this.width) - 4;
      if (right <= left) continue;
      this.explain("idle time, shortened", {colour: this.colour.rule, isHatched: true});
      c.fillStyle = this.hatch(this.colour.rule, 0.6);
      c.fillRect(left, AXIS, right - left, this.height);
      c.fillStyle = this.colour.faint;
      const span = saySpan(Number((end - begin).toPrecision(2)));
      this.#textWithin([`${span} idle`, span], left, right, AXIS - 20);
      this.labels.add(sayTime(end, 1e9), this.x(end), AXIS - 8, {rank: -1});
    }
    c.font = FONT;
  }

  // What is before the beginning and behind the end.
  #outside() {
    const c = this.context;
    const edges = [[MARGIN_LEFT, this.x(0)], [this.x(this.model.end), this.width]];
    c.fillStyle = this.colour.panel;
    for (const [left, right] of edges) {
      if (right > left) c.fillRect(left, AXIS, right - left, this.height);
    }
  }

  // How likely the failure was, if the run had gone on by chance from each moment.
  #cause() {
    const c = this.context;
    const points = this.model.cause;
    const y = (probability) => AXIS + CAUSE - 8 - probability * (CAUSE - 20);
    c.strokeStyle = this.colour.rule;
    for (const share of [0, 0.5, 1]) line(c, MARGIN_LEFT, y(share), this.width, y(share));
    c.strokeStyle = this.colour.bad;
    c.lineWidth = 2;
    c.beginPath();
    for (const point of points) c.lineTo(this.x(point.at), y(point.probability));
    c.stroke();
    this.explain("probability of the failure", {colour: this.colour.bad, sign: "○"});
    const steepest = steepestRise(points);
    for (const [i, point] of points.entries()) {
      c.fillStyle = i === steepest ? this.colour.bad : this.colour.paper;
      c.beginPath();
      c.arc(this.x(point.at), y(point.probability), i === steepest ? 4.5 : 3, 0, 7);
      c.fill();
      c.stroke();
      this.marks.push({x0: this.x(point.at), y0: y(point.probability), isStrong: true, item: {
        type: "event", at: point.at, machine: 0, kind: "cause",
        text: `from here on ${Math.round(point.probability * 100)} % of ${point.runs} runs failed`}});
    }
  }

  #roles(lane) {
    const groups = this.groups();
    if (groups.length === 0) {
      // A machine without roles is a plain bar, on which its absences and pauses show.
      this.explain("running", {colour: this.colour.rule});
      this.context.fillStyle = this.colour.rule;
      this.context.fillRect(this.x(0), lane.y, this.x(this.model.end) - this.x(0), STRIPE - 2);
    }
    for (const [row, group] of groups.entries()) {
      const states = this.model.states.get(lane.machine.index)?.[group] ?? [];
      const y = lane.y + row * STRIPE;
      let drawnTo = -1;
      this.#roleSpans(states, this.model.elections[group], (state, from, to) => {
        const right = this.x(to);
        if (right < drawnTo + 0.5 && state.role !== "leader") return;
        drawnTo = right;
        this.#roleSpan(state, this.x(from), right, y, groups.length > 1 ? `g${group} ` : "",
          to === this.model.end);
      });
    }
  }

  // Spans of one role and term; those within a pixel of each other are one. A leader is stale from the
  // election of its successor on.
  #roleSpans(states, elections, visit) {
    const close = (state, end) => {
      const successor = state.role === "leader" &&
        elections.filter(({at, term}) => term > state.term && state.at <= at && at < end)
          .reduce((earliest, {at}) => Math.min(earliest, at), end);
      visit(state, state.at, successor || end);
      if (successor && successor < end) visit({...state, isStale: true}, successor, end);
    };
    let open = null;
    for (const state of states) {
      if (open && state.role === open.role && state.term === open.term) continue;
      if (open) close(open, state.at);
      open = state;
    }
    if (open) close(open, this.model.end);
  }

  termColour(term, strength) {
    const hue = TERM_HUES[(term - 1 + TERM_HUES.length) % TERM_HUES.length];
    if (term === 0) return this.isDark ? "#3a3f47" : "#e3e6ea";
    const [saturation, lightness] = {
      strong: this.isDark ? [58, 46] : [62, 42],
      weak: this.isDark ? [26, 24] : [55, 90],
      light: [60, 70],
    }[strength];
    return `hsl(${hue} ${saturation}% ${lightness}%)`;
  }

  #roleSpan(state, left, right, y, prefix, isLast) {
    if (right < MARGIN_LEFT || left > this.width) return;
    const c = this.context;
    left = Math.max(left, MARGIN_LEFT - 2);
    right = Math.min(right, this.width + 2);
    if (state.role === "gone") return;
    const width = Math.max(right - left, 1);
    const isLeader = state.role === "leader";
    const stands = state.role === "candidate" || state.role === "pre-candidate";
    c.fillStyle = this.termColour(state.term, isLeader ? "strong" : "weak");
    if (state.role === "starting") c.fillStyle = this.colour.panel;
    c.fillRect(left, y, width, STRIPE - 2);
    if (stands) {
      c.fillStyle = this.hatch(this.termColour(state.term, "strong"), state.role === "candidate" ? 3 : 1.2);
      c.fillRect(left, y, width, STRIPE - 2);
    }
    const colour = state.role === "starting" ? this.colour.panel : this.termColour(state.term || 1, isLeader || stands ? "strong" : "weak");
    this.explain(isLeader ? "leader, in the colour of its term" : state.role, {colour, isHatched: stands});
    if (state.isStale) {
      this.explain("stale leader", {colour: this.colour.highlight, sign: "▭"});
      c.strokeStyle = this.colour.highlight;
      c.lineWidth = 2;
      c.strokeRect(left, y - 1, width, STRIPE);
    }
    if (width < 12 && !isLast) return;
    c.fillStyle = isLeader ? "#fff" : this.colour.ink;
    c.font = isLeader ? `600 ${FONT}` : SMALL;
    const label = state.role === "starting" ? "starts" : `${prefix}${state.isStale ? "stale " : ""}${state.role} t${state.term}`;
    const isNarrow = c.measureText(label).width > right - left - 8;
    this.#textWithin([label, ...(state.isStale ? ["stale"] : []), `t${state.term}`], left + 5, right - 3, y + STRIPE / 2 - 0.5);
    if (isNarrow && isLast && isLeader) {
      // There is room behind the end of the run.
      c.fillStyle = this.termColour(state.term, this.isDark ? "light" : "strong");
      this.#textWithin([label], right + 6, this.width, y + STRIPE / 2 - 0.5);
    }
    c.font = FONT;
  }

  // The longest of the texts that fits; with `cuts`, else the first, cut short.
  #textWithin(texts, left, right, y, cuts = false) {
    const c = this.context;
    const room = right - left;
    if (room < 8) return false;
    for (const text of texts) {
      if (c.measureText(text).width > room) continue;
      this.labels.add(text, left, y);
      return true;
    }
    if (!cuts || room < 24) return false;
    const text = shortened(c, texts[0], room);
    if (text.length < 4) return false;
    this.labels.add(text, left, y);
    return true;
  }

  hatch(colour, width) {
    const key = `${colour}/${width}`;
    if (!this.hatches.has(key)) {
      const tile = document.createElement("canvas");
      tile.width = tile.height = 8;
      const c = tile.getContext("2d");
      c.strokeStyle = colour;
      c.lineWidth = width;
      for (const shift of [-8, 0, 8]) line(c, shift, 8, shift + 8, 0);
      this.hatches.set(key, this.context.createPattern(tile, "repeat"));
    }
    return this.hatches.get(key);
  }

  #absences(lane) {
    const c = this.context;
    const shade = (span, colour, name, text) => {
      const left = Math.max(this.x(span.begin), MARGIN_LEFT);
      const right = Math.min(this.x(span.end), this.width);
      if (right < left) return;
      this.explain(name, {colour, isHatched: true});
      c.fillStyle = this.hatch(colour, 2);
      c.fillRect(left, lane.y, Math.max(right - left, 1), lane.band - 2);
      // At its end and on a plate of its own: the role may be written at its beginning.
      const start = right - c.measureText(text).width - 5;
      if (start < left + 2) return;
      c.fillStyle = this.colour.ink;
      this.labels.add(text, start, lane.y + STRIPE / 2 - 1, {rank: 1, plate: this.colour.paper});
    };
    // A client that has finished is not down.
    for (const span of (lane.isNode && this.model.absences.get(lane.machine.index)) || []) {
      shade(span, this.colour.faint, "down", span.text);
    }
    for (const span of this.model.pauses.get(lane.machine.index) ?? []) {
      shade(span, this.colour.warn, "paused", "paused");
    }
  }

  // --- clients ---

  #operationGround(lane) {
    this.context.fillStyle = this.colour.panel;
    const right = Math.min(this.x(this.model.end), this.width);
    this.context.fillRect(MARGIN_LEFT, lane.y - 2, Math.max(0, right - MARGIN_LEFT), lane.height + 2);
  }

  // Returns the colour of an operation, and its name in the legend.
  #lookOf(operation) {
    if (operation.isCulprit) return [this.colour.bad, "answer that breaks the promise"];
    if (operation.highlight) return [this.colour.highlight, "probe that a stale leader refuses"];
    if (operation.outcome === "unknown" || operation.outcome === "pending") return [this.colour.warn, "unknown outcome"];
    if (operation.outcome === "fail") return [this.colour.faint, "failed request"];
    if (/^[3-5]\d\d$/.test(operation.answer)) return [this.isDark ? "#566172" : "#a9b4c2", "answered with 3xx, 4xx or 5xx"];
    return [this.colour.good, this.model.groups > 0 ? "answered: done, 200" : "answered"];
  }

  #operations(lane) {
    const c = this.context;
    const drawn = new Map();  // By row and colour: how far the last one reached.
    c.font = SMALL;
    const index = this.model.operationIndexes.get(lane.machine.index);
    index.forEachIn(this.window.from, this.window.to, (operation) => {
      const left = this.x(operation.called);
      const right = Math.max(left + 2.5, this.x(this.model.endOf(operation)));
      const [colour, name] = this.#lookOf(operation);
      const isStrong = operation.isCulprit || this.found.has(operation);
      const key = `${operation.row} ${colour}`;
      if (!isStrong && right < (drawn.get(key) ?? -1) + 0.7) return;
      drawn.set(key, right);
      const y = lane.y + operation.row * OPERATION_ROW;
      const isOpen = operation.outcome === "unknown" || operation.outcome === "pending";
      this.explain(name, {colour, isHatched: isOpen});
      c.fillStyle = isOpen ? this.hatch(colour, 3) : colour;
      c.fillRect(left, y, right - left, OPERATION_ROW - 4);
      if (isStrong) {
        c.strokeStyle = operation.isCulprit ? this.colour.bad : this.colour.hit;
        c.lineWidth = 3;
        c.strokeRect(left - 2, y - 2, right - left + 4, OPERATION_ROW);
      }
      const room = right - left;
      if (room > 40) {
        c.fillStyle = isOpen ? this.colour.ink : this.isDark && colour !== this.colour.bad ? "#111" : "#fff";
        // "200, ETag ...": the rest is in the list.
        const answer = operation.outcome === "ok" ? operation.answer.split(", ETag")[0] : operation.outcome;
        const start = Math.max(left, MARGIN_LEFT) + 4;
        // A test's author knows a call by its name, and the list has its answer.
        const words = this.model.ownClients.has(operation.client) ? operation.what : `${answer}: ${operation.what}`;
        if (isOpen) {
          const ink = c.fillStyle;
          c.fillStyle = this.colour.paper;
          c.fillRect(start - 2, y + 1, Math.min(c.measureText(words).width + 4, right - start), OPERATION_ROW - 6);
          c.fillStyle = ink;
        }
        this.#textWithin([words], start, right - 2, y + OPERATION_ROW / 2 - 2, true);
      }
      this.marks.push({x0: left, y0: y + 5, x1: right, y1: y + 5, item: operation, isStrong: true});
    });
    c.font = FONT;
  }

  // --- the failure ---

  #violationGround() {
    const at = this.model.violation?.at;
    if (at === undefined) return;
    const c = this.context;
    c.fillStyle = this.colour.bad;
    c.globalAlpha = 0.12;
    for (const operation of this.model.culprits) {
      const right = this.x(this.model.endOf(operation));
      const width = Math.max(right - this.x(operation.called), 3);
      c.fillRect(right - width, AXIS, width, this.height);
    }
    c.globalAlpha = 1;
  }

  #violation() {
    const violation = this.model.violation;
    if (!violation) return;
    const c = this.context;
    const x = this.x(this.model.failureAt);
    c.strokeStyle = c.fillStyle = this.colour.bad;
    c.lineWidth = 2;
    line(c, x, AXIS, x, this.height);
    if (x >= MARGIN_LEFT && x <= this.width) this.explain("the promise is broken", {colour: this.colour.bad, sign: "✖"});
    c.font = `600 ${FONT}`;
    this.#flag(`✖ ${violation.oracle}`, x, AXIS + 2);
    for (const operation of this.model.culprits) if (!operation.label) this.#culprit(operation);
    c.font = FONT;
    this.marks.push({x0: x, y0: AXIS, x1: x, y1: AXIS + 16,
      item: {type: "violation", at: violation.at, ...violation}});
  }

  #culprit(operation) {
    const client = this.clientLanes.get(operation.client);
    const node = this.lanes.get(operation.node);
    if (!client) return;
    const x = this.x(operation.returned);
    const y = client.y + operation.row * OPERATION_ROW;
    if (node) this.#flag(`answers ${operation.answer.slice(0, 24)}`, x, node.y - 1);
    this.#flag(`✖ ${operation.answer.slice(0, 24)} from ${this.model.nameOf(operation.node)}`, x, y - 4);
  }

  // Each gets a dot on the node that answers it, and a line down to its client. The words stand below the
  // node, because the row of faults may be above it.
  #highlights() {
    const c = this.context;
    c.font = `600 ${FONT}`;
    c.lineWidth = 1;
    const named = new Set();
    for (const operation of this.model.highlights) {
      const client = this.clientLanes.get(operation.client);
      const node = this.lanes.get(operation.node);
      const x = this.x(operation.returned);
      if (!client || !node || x < MARGIN_LEFT || x > this.width) continue;
      c.strokeStyle = c.fillStyle = this.colour.highlight;
      line(c, x, node.y + node.height, x, client.y + operation.row * OPERATION_ROW);
      c.beginPath();
      c.arc(x, node.y + node.height, 4, 0, 7);
      c.fill();
      if (named.has(node)) continue;
      named.add(node);
      this.#flag(operation.highlight, x, node.y + node.height + 5, this.colour.highlight);
    }
    c.font = FONT;
  }

  #flag(words, x, y, plate = this.colour.bad) {
    const c = this.context;
    const text = shortened(c, words, this.width - MARGIN_LEFT - 6);
    const width = c.measureText(text).width + 6;
    const isInView = x >= MARGIN_LEFT && x <= this.width;
    const left = x + width <= this.width ? x : Math.max(x - width, isInView ? MARGIN_LEFT : -Infinity);
    c.fillStyle = this.isDark ? "#20080c" : "#fff";
    this.labels.add(text, left + 3, y + 9.5, {rank: URGENT, plate});
  }

  #selection() {
    const c = this.context;
    if (this.found.size > 0) this.explain("hit of the search", {colour: this.colour.hit});
    if (this.cursor !== null) {
      this.explain("cursor", {colour: this.colour.ink, sign: "│"});
      c.strokeStyle = this.colour.ink;
      c.lineWidth = 1;
      c.globalAlpha = 0.5;
      line(c, this.x(this.cursor), AXIS, this.x(this.cursor), this.height);
      c.globalAlpha = 1;
    }
    if (!this.selected) return;
    c.strokeStyle = this.colour.ink;
    if (this.selected.type === "operation") this.#way(this.selected);
    c.lineWidth = 3;
    for (const mark of this.marks) {
      if (mark.item !== this.selected) continue;
      if (mark.x1 === undefined) c.strokeRect(mark.x0 - 8, mark.y0 - 8, 16, 16);
      else if (mark.y0 === mark.y1) c.strokeRect(mark.x0 - 3, mark.y0 - 8, mark.x1 - mark.x0 + 6, 14);
      else line(c, mark.x0, mark.y0, mark.x1, mark.y1);
    }
  }

  // From a client to the node that it asks, and back.
  #way(operation) {
    const client = this.clientLanes.get(operation.client);
    const node = this.lanes.get(operation.node);
    if (!client || !node) return;
    const c = this.context;
    const y = client.y + operation.row * OPERATION_ROW;
    const called = this.x(operation.called);
    const returned = this.x(this.model.endOf(operation));
    c.lineWidth = 1.5;
    c.setLineDash([5, 3]);
    line(c, called, y, called, node.y + node.height);
    line(c, returned, node.y + node.height, returned, y);
    c.setLineDash([]);
  }

  #names() {
    const c = this.context;
    c.fillStyle = this.colour.paper;
    c.fillRect(0, 0, MARGIN_LEFT - 1, this.height);
    c.textAlign = "right";
    const right = MARGIN_LEFT - 10;
    for (const lane of [...this.lanes.values(), ...this.clientLanes.values()]) {
      c.font = lane.isNode ? "600 14px system-ui, sans-serif" : FONT;
      const isNamed = this.model.violation?.message.match(new RegExp(`\\b${lane.machine.name}\\b`));
      c.fillStyle = lane.isNode ? (isNamed ? this.colour.bad : this.colour.ink) : this.colour.faint;
      c.fillText(lane.isNode ? lane.machine.name : this.model.nameOfClients(lane.machine), right,
        lane.y + (lane.band ?? lane.height) / 2 - 1);
      if (lane.isNode) nameProgramRows(this, lane, right);
    }
    c.font = SMALL;
    c.fillStyle = this.colour.faint;
    c.fillText("faults", right, this.worldY + 14);
    if (this.model.cause.length > 0) {
      c.fillText("P(failure)", right, AXIS + 12);
      c.fillText("1", right, AXIS + 26);
      c.fillText("0", right, AXIS + CAUSE - 8);
    }
    if (this.isAggregated) {
      c.textAlign = "left";
      c.fillText(`${this.messagesInView.toLocaleString("en")} messages in view: how many are sent (blue) and lost (red); zoom in to see each`,
        MARGIN_LEFT + 6, this.height - 6);
    }
    c.textAlign = "left";
    c.font = FONT;
  }
}

// --- shapes ---

function line(c, x0, y0, x1, y1) {
  c.beginPath();
  c.moveTo(x0, y0);
  c.lineTo(x1, y1);
  c.stroke();
}

function cross(c, x, y, size) {
  line(c, x - size, y - size, x + size, y + size);
  line(c, x - size, y + size, x + size, y - size);
}

function arrowHead(c, x0, y0, x1, y1, size) {
  const angle = Math.atan2(y1 - y0, x1 - x0);
  c.beginPath();
  c.moveTo(x1, y1);
  c.lineTo(x1 - size * Math.cos(angle - 0.4), y1 - size * Math.sin(angle - 0.4));
  c.lineTo(x1 - size * Math.cos(angle + 0.4), y1 - size * Math.sin(angle + 0.4));
  c.fill();
}

function distanceTo({x0, y0, x1 = x0, y1 = y0}, x, y) {
  const length = (x1 - x0) ** 2 + (y1 - y0) ** 2;
  const along = length === 0 ? 0
    : Math.max(0, Math.min(1, ((x - x0) * (x1 - x0) + (y - y0) * (y1 - y0)) / length));
  return Math.hypot(x - x0 - along * (x1 - x0), y - y0 - along * (y1 - y0));
}

// 1, 2 or 5 times a power of ten, at least `least`.
function niceStep(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= least);
}

// The point at the end of the steepest rise of the curve, or -1.
function steepestRise(points) {
  let best = -1;
  let most = 0;
  for (let i = 1; i < points.length; ++i) {
    const rise = points[i].probability - points[i - 1].probability;
    if (rise > most) {
      most = rise;
      best = i;
    }
  }
  return best;
}
