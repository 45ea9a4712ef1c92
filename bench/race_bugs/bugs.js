"use strict";
// Races in Node. "bugs.js NAME" runs one, and "bugs.js NAME fixed" its corrected form.
const assert = require("assert");
const fs = require("fs/promises");
const {Worker, isMainThread, workerData} = require("worker_threads");

const isFixed = process.argv.length > 3;
const WARM_UPS = Number(process.env.WARM_UP || 0);  // So many harmless calls of the same code come first.

function count(cells) {
  Atomics.add(cells, 1, 1);
  Atomics.notify(cells, 1);
  Atomics.wait(cells, 1, 1);
  if (isFixed) Atomics.add(cells, 0, 1);
  else Atomics.store(cells, 0, Atomics.load(cells, 0) + 1);
}

const BUGS = {
  async missing_await() {
    const folder = await fs.mkdtemp("out");
    const make = (name) => fs.mkdir(`${folder}/${name}`);
    await Promise.allSettled(Array.from({length: WARM_UPS}, () => make("old")));
    const made = make("logs");
    if (isFixed) await made;
    for (let i = 0; i < 3; ++i) await fs.readFile(__filename);
    await fs.writeFile(`${folder}/logs/today`, "");
    await fs.rm(folder, {recursive: true});
  },
  load_then_store() {
    const spare = new Int32Array(new SharedArrayBuffer(8)).fill(1);
    for (let i = 0; i < WARM_UPS; ++i) count(spare);
    const cells = new Int32Array(new SharedArrayBuffer(8));
    new Worker(__filename, {workerData: cells, argv: process.argv.slice(2)})
      .on("online", () => count(cells))
      .on("exit", () => assert.equal(cells[0], 2));
  },
};

if (isMainThread) BUGS[process.argv[2]]();
else count(workerData);
