// Runs the official suite against a node's /mcp. A check may fail only if conformance_exceptions.json says why.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { createServer, request } from "node:http";

const here = (path) => new URL(path, import.meta.url).pathname;
const exceptions = Object.values(JSON.parse(readFileSync(here("conformance_exceptions.json")))).flat();

// The suite has no way to send a token.
const proxy = createServer((asked, answer) => {
  const headers = [...asked.rawHeaders, "authorization", `Bearer ${process.env.AIEX_TOKEN}`];
  const pass = (reply) => reply.pipe(answer.writeHead(reply.statusCode, reply.headers));
  asked.pipe(request(process.env.AIEX_ENDPOINT + asked.url, { method: asked.method, headers, agent: false }, pass));
});
await once(proxy.listen(0, "127.0.0.1"), "listening");

// It imports globSync of Node 22 for another of its commands.
const inline = (code) => JSON.stringify("data:text/javascript," + encodeURIComponent(code));
const fs = inline('export * from "node:fs"; export { default } from "node:fs"; export const globSync = null;');
const hook = inline(`export const resolve = (name, context, next) => next(name === "fs" ? ${fs} : name, context);`);
const forNode20 = JSON.parse(inline(`import { register } from "node:module"; register(${hook});`));

const failed = new Set();
for (const era of ["2025-11-25", "2026-07-28"]) {
  const suite = here("node_modules/@modelcontextprotocol/conformance/dist/index.js");
  const url = `http://127.0.0.1:${proxy.address().port}/mcp`;
  const words = ["--import", forNode20, suite, "server", "--url", url, "--suite", "all", "--spec-version", era, "-o", era];
  await once(spawn(process.execPath, words, { stdio: "ignore" }), "exit");
  const counts = {};
  for (const folder of readdirSync(era)) {
    const scenario = folder.replace(/^server-|-\d{4}-\d\d-.*/g, "");
    for (const { id, status, errorMessage } of JSON.parse(readFileSync(`${era}/${folder}/checks.json`))) {
      counts[status] = (counts[status] ?? 0) + 1;
      const name = exceptions.includes(scenario) ? scenario : `${scenario}:${id}`;
      if (status === "FAILURE") failed.add(name);
      if (status === "FAILURE" && !exceptions.includes(name)) console.error(era, name, errorMessage);
    }
  }
  console.log(era, JSON.stringify(counts));
  assert(counts.SUCCESS > 0);
}
proxy.close().closeAllConnections();
assert.deepEqual([...failed].sort(), exceptions.sort());
console.log("all held");
