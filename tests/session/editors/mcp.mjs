// Calls every tool of `aiex serve mcp` and of a node's /mcp with the official client, with and without a handshake.
import { Client, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const { env } = process;
const url = new URL("/mcp", env.AIEX_ENDPOINT);
const stdio = (...more) => new StdioClientTransport({ command: env.AIEX_BINARY, args: ["serve", "mcp", ...more], env });
const http = () =>
  new StreamableHTTPClientTransport(url, { requestInit: { headers: { authorization: `Bearer ${env.AIEX_TOKEN}` } } });

async function connect(transport, mode) {
  const client = new Client({ name: "judge", version: "1" }, { versionNegotiation: { mode } });
  await client.connect(transport);
  assert.equal(client.getNegotiatedProtocolVersion(), mode === "legacy" ? "2025-11-25" : "2026-07-28");
  return client;
}

async function check(client, name, given, expected, isError = false) {
  const result = await client.callTool({ name, arguments: given }, { timeout: 300_000 });
  assert.match(result.content[0].text, expected, name + ": " + result.content[0].text);
  assert.equal(result.isError, isError, name);
}

for (const mode of ["legacy", "auto"]) {
  for (const transport of [stdio("--read-only"), http()]) {
    const client = await connect(transport, mode);
    assert.equal((await client.listTools()).tools.length, 6);
    await check(client, "search_code", { query: "sum of all lines" }, /^lib\/shop\/order.ex:\d+ .*total/);
    await check(client, "explain_code", { target: "Shop.Price" }, /Amounts of money/);
    await check(client, "find_references", { target: "Shop.Price.plus/2" }, /order.ex:8 Shop.Order calls/);
    await check(client, "affected_tests", { target: "lib/shop.ex" }, /shop_test.exs:\d+ greets the world/);
    await check(client, "list_findings", { path: "lib" }, /risky.ex:2/);
    await check(client, "budget", {}, /money\/month\/all/);
    await check(client, "explain_code", { target: "Nowhere" }, /Nowhere/, true);
    await check(client, "explain_code", { target: 7 }, /must be a string/, true);
    await assert.rejects(client.callTool({ name: "write_file", arguments: { path: "a", content: "" } }), /no tool/);
    await client.close();
  }
}
assert.equal((await fetch(url, { method: "POST" })).status, 401);

const client = await connect(stdio(), "auto");
const edits = [{ old: "amount == 0", new: "amount<=0" }];
await check(client, "edit_file", { path: "lib/shop/price.ex", edits }, /compile.*passed/);
assert.match(readFileSync("lib/shop/price.ex", "utf8"), /amount <= 0/);
await check(client, "write_file", { path: "../outside", content: "" }, /refused/, true);
await check(client, "create_tests", { target: "Shop.Price" }, /price_test.exs/);
await client.close();
console.log("all held");
