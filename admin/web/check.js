// Checks sources of the console: the types of all of them with tsc, and the files that are named with eslint.
//
//   node check.js FILE...      paths as the caller sees them
import { spawnSync } from "node:child_process";
import { join, resolve } from "node:path";

import { ESLint } from "eslint";

const here = import.meta.dirname;
// The package `typescript` is version 6, because eslint's plugin cannot use a later one.
const types = spawnSync(process.execPath, [join(here, "node_modules/typescript-7/bin/tsc")], {
  cwd: here,
  stdio: "inherit",
});
const eslint = new ESLint({ cwd: here });
const results = await eslint.lintFiles(process.argv.slice(2).map((path) => resolve(path)));
const formatter = await eslint.loadFormatter("stylish");
const told = await formatter.format(results);
if (told !== "") console.log(told);
process.exit(types.status === 0 && results.every((each) => each.errorCount + each.warningCount === 0) ? 0 : 1);
