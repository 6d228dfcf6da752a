// A hosted MCP server with the SDK's own OAuth, used through the real `aiex`. usage: node hosted.mjs
import { DemoInMemoryAuthProvider } from "@modelcontextprotocol/sdk/examples/server/demoInMemoryOAuthProvider.js";
import { requireBearerAuth } from "@modelcontextprotocol/sdk/server/auth/middleware/bearerAuth.js";
import { mcpAuthRouter } from "@modelcontextprotocol/sdk/server/auth/router.js";
import { createMcpExpressApp } from "@modelcontextprotocol/sdk/server/express.js";
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

const PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg==";
const app = createMcpExpressApp();
const http = app.listen(0, "127.0.0.1");
await once(http, "listening");
const issuerUrl = new URL(`http://127.0.0.1:${http.address().port}`);
const url = new URL("/mcp", issuerUrl);
const provider = new DemoInMemoryAuthProvider();
app.use(mcpAuthRouter({ provider, issuerUrl, resourceServerUrl: url }));
app.all("/mcp", requireBearerAuth({ verifier: provider }), async (request, response) => {
  const server = new McpServer({ name: "tracker", version: "1" });
  const content = [
    { type: "resource", resource: { uri: "ticket://7", text: "The cart is empty." } },
    { type: "resource_link", uri: "ticket://8", name: "next" },
    { type: "image", mimeType: "image/png", data: PIXEL },
  ];
  server.registerTool("ticket", { description: "Gives a ticket." }, () => ({ content }));
  const transport = new StreamableHTTPServerTransport({});
  await server.connect(transport);
  await transport.handleRequest(request, response, request.body);
});

// also plays the browser
async function aiex(words, env = {}) {
  const child = spawn(process.env.AIEX_BINARY, words, { env: { ...process.env, ...env }, stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(child, "exit");
  let said = "";
  for await (const line of createInterface(child.stderr)) {
    said += `${line}\n`;
    if (line.includes("in your browser")) await fetch(line.split(" ").at(-1));
  }
  return `${(await ended)[0]} ${said}`;
}

const create = ["create", "server", "tracker", "--url", url.href];
const ask = ["ask", "--model", "scripted", "what is wrong?"];
assert.match(await aiex(create), /^0 .*in your browser/s);
assert.match(await aiex(["create", "rule", "mcp__tracker__ticket"]), /^0/);
assert.match(await aiex(ask), /^0 .*✓ mcp__tracker__ticket/s);
assert.match(await aiex([...create, "--header", "Authorization: wrong"]), /rejects the credentials/);
assert.match(await aiex(ask), /^0 .*✓ mcp__tracker__ticket/s, "a failed try keeps the login");
assert.match(await aiex(["remove", "server", "tracker"]), /^0/);

const header = [...create, "--header", "Authorization: ${LOGIN}"];
const LOGIN = `Bearer ${[...provider.tokens.keys()][0]}`;
assert.match(await aiex(header), /LOGIN is not set/);
assert.match(await aiex(header, { LOGIN: "wrong" }), /rejects the credentials/);
assert.match(await aiex(header, { LOGIN }), /^0/);
assert.match(await aiex(ask, { LOGIN }), /^5/, "the rule went with its server");
assert.match(await aiex([...ask, "--yes"], { LOGIN }), /^0 .*✓ mcp__tracker__ticket/s);
console.log("all held");
process.exit();
