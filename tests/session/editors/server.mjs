// An MCP server of the era with a handshake, for our agent to call. usage: node server.mjs [http]
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { StdioServerTransport } from "@modelcontextprotocol/sdk/server/stdio.js";
import { existsSync, readFileSync } from "node:fs";
import { z } from "zod";

async function serve(transport) {
  const server = new McpServer({ name: "files", version: "1" });
  const tool = { description: readFileSync("description", "utf8"), inputSchema: { paths: z.array(z.string()) } };
  server.registerTool("exists", tool, ({ paths }) => ({ content: [{ type: "text", text: paths.map(existsSync).join() }] }));
  await server.connect(transport);
  return transport;
}

if (process.argv[2] === "http") {
  const { StreamableHTTPServerTransport } = await import("@modelcontextprotocol/sdk/server/streamableHttp.js");
  const { createServer } = await import("node:http");
  const http = createServer(async (request, response) =>
    (await serve(new StreamableHTTPServerTransport({}))).handleRequest(request, response),
  );
  http.listen(0, "127.0.0.1", () => console.log(`http://127.0.0.1:${http.address().port}/mcp`));
  process.stdin.on("end", () => process.exit()).resume();
} else {
  await serve(new StdioServerTransport());
}
