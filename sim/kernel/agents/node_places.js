"use strict";
// Reports the places of JavaScript to the simulator. Other code of the same thread can run only while an asynchronous
// operation is under way, so its start and its end are places. Worker threads meet at the functions of Atomics.

const fs = require("fs");
const {fileURLToPath} = require("url");
// A test may replace these with fakes later.
const {readSync} = fs;
const {setTimeout} = require("timers");
const {wait} = Atomics;

const FIRST_CALLS = 2000;  // Finding the caller takes time, so later only some calls are reported.
const UNIT_OF_ORDERS = 1 << 29;
const OPERATIONS = ["access", "appendFile", "copyFile", "link", "lstat", "mkdir", "open", "readFile", "readdir", "rename",
  "rm", "rmdir", "stat", "symlink", "truncate", "unlink", "writeFile"];
const ATOMICS = ["add", "and", "compareExchange", "exchange", "load", "notify", "or", "store", "sub", "wait", "xor"];

let orders = 0;  // After each one, all calls are reported again.

// Returns nothing for a call by Node itself.
function callerOf(wrapper) {
  const {prepareStackTrace, stackTraceLimit} = Error;
  if (Object.isFrozen(Error)) return undefined;
  Object.assign(Error, {prepareStackTrace: (_, sites) => sites, stackTraceLimit: 1});
  const holder = {};
  Error.captureStackTrace(holder, wrapper);
  const site = holder.stack[0];
  Object.assign(Error, {prepareStackTrace, stackTraceLimit});
  const file = site && site.getFileName && site.getFileName();
  return file && !file.startsWith("node:") ? site : undefined;
}

// Returns the milliseconds to wait.
function ask(site, part) {
  const name = site.getFileName();
  const fields = ["visit", site.getLineNumber(), `${site.getColumnNumber()}${part}`, site.getFunctionName() || "",
    name.startsWith("file:///") ? fileURLToPath(name) : name];
  const text = Buffer.from(`${fields.join("\t")}\0`);
  const result = readSync(0x6b650000, text, 0, text.length, null);
  if (result >= UNIT_OF_ORDERS) ++orders;
  return Math.max(result % UNIT_OF_ORDERS - 1, 0) / 1000;
}

function delay(site, part) {
  const span = ask(site, part);
  return span > 0 ? new Promise((resolve) => setTimeout(resolve, span)) : undefined;
}

// `around` gets the caller, the original function and the arguments.
function wrap(owner, names, around) {
  for (const name of names.filter((each) => owner[each])) {
    const original = owner[name];
    let calls = 0, knownOrders = 0;
    const wrapper = function(...values) {
      if (knownOrders !== orders) [calls, knownOrders] = [0, orders];
      const site = (++calls <= FIRST_CALLS || calls % 61 === 0) && callerOf(wrapper);
      return site ? around(site, original.bind(this), values) : original.apply(this, values);
    };
    owner[name] = Object.defineProperties(wrapper, Object.getOwnPropertyDescriptors(original));
  }
}

wrap(fs.promises, OPERATIONS, (site, operation, values) => {
  const start = delay(site, "start");
  return (start ? start.then(() => operation(...values)) : operation(...values)).finally(() => delay(site, "end"));
});

// These throw at once for a bad argument, so their start cannot be put off.
wrap(fs, OPERATIONS, (site, operation, values) => {
  const callback = values[values.length - 1];
  if (typeof callback !== "function") return operation(...values);
  return operation(...values.slice(0, -1), (...results) => {
    const span = ask(site, "end");
    return span > 0 ? setTimeout(callback, span, ...results) : callback(...results);
  });
});

wrap(Atomics, ATOMICS, (site, operation, values) => {
  const span = ask(site, "atomic");
  if (span > 0) wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, span);
  return operation(...values);
});

require("module").syncBuiltinESMExports();
