// Makes the console: one script and one style sheet whose names carry a hash of their content, the page that names
// them, and from all of them a C++ source, which the server is built with.
//
//   node build.js OUTPUT.cc
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

import { build } from "esbuild";

const COMPRESSED_BYTES_MAX = 100 * 1024;
const here = import.meta.dirname;

// "app-0123ABCD.js": browsers may keep a file of such a name for ever.
function hashedName(name, content) {
  const hash = createHash("sha256").update(content).digest("hex").slice(0, 8).toUpperCase();
  const dot = name.lastIndexOf(".");
  return `assets/${name.slice(0, dot)}-${hash}${name.slice(dot)}`;
}

async function makeFiles() {
  const result = await build({
    absWorkingDir: here,
    entryPoints: { app: "src/main.tsx", style: "src/style.css" },
    bundle: true,
    minify: true,
    write: false,
    outdir: "out",
    format: "esm",
    target: "es2022",
    jsx: "automatic",
    jsxImportSource: "preact",
    legalComments: "none",
    charset: "utf8",
  });
  const files = new Map();
  const named = {};
  const add = (name, content) => {
    named[name] = hashedName(name, content);
    files.set(named[name], Buffer.from(content));
  };
  for (const file of result.outputFiles) add(file.path.slice(file.path.lastIndexOf("/") + 1), file.contents);
  add("icon.svg", readFileSync(join(here, "src/icon.svg")));
  const page = readFileSync(join(here, "src/index.html"), "utf8");
  files.set("index.html", Buffer.from(page.replace(/\{\{(.*?)\}\}/g, (_, name) => `/admin/${named[name]}`)));
  return files;
}

// Statements that put a file together; no compiler must take longer literals than these. Octal escapes have at most
// three digits, so that what follows one is never taken for a part of it.
function statements(path, content) {
  const lines = [`  files["${path}"]`];
  for (let at = 0; at < content.length; at += 4096) {
    const piece = content.subarray(at, at + 4096);
    let text = "";
    for (const octet of piece) {
      const isPlain = octet >= 0x20 && octet < 0x7f && octet !== 0x22 && octet !== 0x5c && octet !== 0x3f;
      text += isPlain ? String.fromCharCode(octet) : `\\${octet.toString(8).padStart(3, "0")}`;
    }
    lines.push(`      .append("${text}", ${piece.length})`);
  }
  return `${lines.join("\n")};\n`;
}

const output = process.argv[2];
if (output === undefined) {
  console.error("usage: node build.js OUTPUT.cc");
  process.exit(2);
}
const files = await makeFiles();
const size = [...files.values()].reduce((sum, content) => sum + gzipSync(content, { level: 9 }).length, 0);
if (size > COMPRESSED_BYTES_MAX) {
  console.error(`the console has ${size} compressed bytes; at most ${COMPRESSED_BYTES_MAX}`);
  process.exit(1);
}
for (const [path, content] of [...files]) {
  if (/\.(js|css)$/.test(path)) files.set(`${path}.gz`, gzipSync(content, { level: 9 }));
}
writeFileSync(
  output,
  `// Made by admin/web/build.js.
#include "admin/static_bundle.h"

namespace keelson::admin {

std::map<std::string, Bytes> console_files() {
  std::map<std::string, Bytes> files;
${[...files].map(([path, content]) => statements(path, content)).join("")}  return files;
}

}  // namespace keelson::admin
`,
);
console.log(`console: ${files.size} files, ${size} bytes compressed`);
