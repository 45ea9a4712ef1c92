"use strict";
// Makes room on the page: idle time is folded, and a label gives way to a more important one.

const FOLD_SHARE = 1 / 20;  // Of the folded run, a fold takes this much,
const FOLD_LEAST = 2e6;     // but at least as much as these nanoseconds.
const URGENT = 2;           // The rank of a label that names the failure or its cause.

// Maps times to positions on an axis, on which each long stretch without an event is short.
class TimeScale {
  /** @param {number[]} times */
  constructor(times) {
    const sorted = Float64Array.from(times).sort();
    const gaps = sorted.subarray(1).map((time, i) => time - sorted[i]);
    // Folding makes the run shorter, so that further gaps become long.
    let width = Infinity;
    for (let round = 0; round < 12; ++round) {
      width = Math.max(FOLD_LEAST, FOLD_SHARE * gaps.reduce((sum, gap) => sum + Math.min(gap, width), 0));
    }
    this.width = width;
    /** @type { {begin: number, end: number, position: number}[] } */
    this.folds = [];
    for (const [i, gap] of gaps.entries()) {
      if (gap > 2 * width) this.folds.push({begin: sorted[i], end: sorted[i + 1], position: this.positionOf(sorted[i])});
    }
  }

  /** @param {number} time */
  positionOf(time) {
    let found = time;
    for (const {begin, end, position} of this.folds) {
      if (time <= begin) break;
      found = position + (time < end ? (time - begin) / (end - begin) * this.width : this.width + time - end);
    }
    return found;
  }

  /** @param {number} wanted */
  timeAt(wanted) {
    let found = wanted;
    for (const {begin, end, position} of this.folds) {
      const past = wanted - position;
      if (past <= 0) break;
      found = past < this.width ? begin + past / this.width * (end - begin) : end + past - this.width;
    }
    return found;
  }
}

/**
 * Cuts a text so that it fits into `room` pixels in the present font.
 * @param {CanvasRenderingContext2D} context
 * @param {string} text
 * @param {number} room
 */
function shortened(context, text, room) {
  if (context.measureText(text).width <= room) return text;
  let kept = text.slice(0, Math.ceil(room / 3));
  while (kept.length > 0 && context.measureText(`${kept}…`).width > room) kept = kept.slice(0, -1);
  return `${kept}…`;
}

/** @typedef { {left: number, right: number, y: number, height: number} } Box */

/**
 * @param {Box} one
 * @param {Box} other
 */
function areApart(one, other) {
  return one.right <= other.left || one.left >= other.right || Math.abs(other.y - one.y) >= (other.height + one.height) / 2;
}

// Collects the texts of a picture, and writes those that have room.
class Labels {
  /** @param {CanvasRenderingContext2D} context */
  constructor(context) {
    this.context = context;
    /** @type { {box: Box, rank: number, paint: () => void}[] } */
    this.waiting = [];
    /** @type {Box[]} */
    this.taken = [];
  }

  /**
   * The text gets the present font and colour. `plate` is the colour behind it.
   * @param {string} text
   * @param {number} left
   * @param {number} y
   */
  add(text, left, y, {rank = 0, plate = ""} = {}) {
    const c = this.context;
    const {font, fillStyle} = c;
    const margin = plate ? 3 : 0;
    const box = {left: left - margin, right: left + c.measureText(text).width + margin, y, height: 11 + margin};
    this.waiting.push({box, rank, paint: () => {
      c.fillStyle = plate || "transparent";
      c.fillRect(box.left, y - box.height / 2, box.right - box.left, box.height);
      Object.assign(c, {font, fillStyle});
      c.fillText(text, left, y);
    }});
  }

  /** @param {Box} box */
  isFree(box) {
    return this.taken.every((other) => areApart(box, other));
  }

  /** @param {Box} box */
  sparesUrgent(box) {
    return this.waiting.every((other) => other.rank < URGENT || areApart(box, other.box));
  }

  /**
   * Returns the stretches of a line that steps and urgent labels have taken.
   * @param {number} y
   */
  takenAt(y) {
    const line = {left: -Infinity, right: Infinity, y, height: 11};
    return [...this.taken, ...this.waiting.filter(({rank}) => rank >= URGENT).map(({box}) => box)]
      .filter((box) => !areApart(box, line)).map(({left, right}) => [left, right]);
  }

  write() {
    for (const {box, paint} of this.waiting.sort((a, b) => b.rank - a.rank)) {
      if (!this.isFree(box)) continue;
      this.taken.push(box);
      paint();
    }
  }
}
