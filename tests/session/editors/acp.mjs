// Is an editor, with the official SDK, and holds every message of `aiex serve acp` against the schema.
// usage: node acp.mjs 1|2
import Ajv from "ajv/dist/2020.js";
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { Readable, Writable } from "node:stream";

const protocolVersion = Number(process.argv[2]);
const v1 = protocolVersion === 1;
const acp = await import("@agentclientprotocol/sdk" + (v1 ? "" : "/experimental/v2"));
const schema = new URL(`node_modules/@agentclientprotocol/sdk/schema/v${protocolVersion}/schema.json`, import.meta.url);
const { $defs } = JSON.parse(readFileSync(schema));
const ajv = new Ajv({ strict: false, validateFormats: false }).addSchema({ $defs }, "acp");
const place = { cwd: process.cwd(), mcpServers: [] };
const price = () => readFileSync("lib/shop/price.ex", "utf8");
const turns = new EventEmitter();
let [updates, validated, decide] = [[], 0];

// The SDK forgives much, so the messages are looked at before it gets them.
function strictly({ readable, writable }) {
  const methods = new Map();
  const tap = (look) => new TransformStream({ transform: (message, next) => (look(message), next.enqueue(message)) });
  const sent = tap(({ id, method }) => method && methods.set(id, method));
  sent.readable.pipeTo(writable).catch(() => {});
  const received = tap(({ id, method, params, result, error }) => {
    const fits = (name) => $defs[name]["x-method"] === (method ?? methods.get(id)) && name.endsWith("Response") === !method;
    const name = error ? "Error" : Object.keys($defs).find(fits);
    assert(ajv.validate(`acp#/$defs/${name}`, params ?? result ?? error), JSON.stringify([name, params ?? result]));
    if (params?.update) updates.push(params.update);
    validated += 1;
  });
  return { readable: readable.pipeThrough(received), writable: sent.writable };
}

async function editor(work) {
  const child = spawn(process.env.AIEX_BINARY, ["serve", "acp"], { cwd: "/", stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(child, "exit");
  const result = await acp
    .client({ name: "judge" })
    .onRequest("session/request_permission", async ({ params }) => ({ outcome: await decide(params) }))
    .onNotification("session/update", ({ params: { update } }) => update.stopReason && turns.emit("idle", update))
    .connectWith(strictly(acp.ndJsonStream(Writable.toWeb(child.stdin), Readable.toWeb(child.stdout))), async (agent) => {
      const hello = await agent.request("initialize", { protocolVersion, info: { name: "judge", version: "1" } });
      assert.equal(hello.protocolVersion, protocolVersion);
      return work(agent);
    });
  child.stdin.end();
  assert.deepEqual(await ended, [0, null]);
  return result;
}

async function prompt(agent, sessionId, text, ...more) {
  const idle = once(turns, "idle");
  const answer = await agent.request("session/prompt", { sessionId, prompt: [{ type: "text", text }, ...more] });
  return (v1 ? answer : (await idle)[0]).stopReason;
}

const said = (kind) => updates.flatMap((it) => (it.sessionUpdate === kind ? it.content.text : [])).join("");
const choose = (agent, sessionId, configId, value) =>
  agent.request("session/set_config_option", { sessionId, configId, value, ...(v1 ? {} : { type: "id" }) });

// The first editor is closed while it is asked.
const sessionId = await editor(async (agent) => {
  await assert.rejects(agent.request("_fly", {}), { code: -32601 });
  const { sessionId } = await agent.request("session/new", place);
  await assert.rejects(choose(agent, sessionId, "model", "none"), { code: -32602 });
  await choose(agent, sessionId, "model", "scripted");
  const asked = new Promise((resolve) => (decide = (request) => new Promise(() => resolve(request))));
  const link = { type: "resource_link", name: "price.ex", uri: `file://${place.cwd}/lib/shop/%70rice.ex` };
  const image = { type: "image", mimeType: "image/png", data: "iVBORw0KGgo=" };
  prompt(agent, sessionId, "be generous in", link, image).catch(() => {});
  assert.match(JSON.stringify(await asked), /amount <= 0/);
  const steps = updates.find((it) => it.sessionUpdate === (v1 ? "plan" : "plan_update"));
  assert.equal((steps.plan ?? steps).entries[0].status, "in_progress");
  return sessionId;
});
assert.match(price(), /amount == 0/);

updates = [];
await editor(async (agent) => {
  const listed = async () => (await agent.request("session/list", { cwd: place.cwd })).sessions.map((it) => it.sessionId);
  assert.deepEqual(await listed(), [sessionId]);
  const everywhere = (await agent.request("session/list", {})).sessions;
  assert.equal(everywhere.find((it) => it.sessionId === sessionId)?.cwd, place.cwd);
  await agent.request(v1 ? "session/load" : "session/resume", { ...place, sessionId, replayFrom: { type: "start" } });
  assert.equal(said("user_message_chunk"), "be generous in @lib/shop/price.ex [image]");

  updates = [];
  decide = ({ options }) => ({ outcome: "selected", optionId: options.find((it) => it.kind === "allow_once").optionId });
  assert.equal(await prompt(agent, sessionId, "/resume session"), "end_turn");
  assert.equal(said("agent_message_chunk"), "Free means at most nothing.");
  assert.equal(updates.find((it) => it.status === "completed").content[0].type, "diff");
  assert.match(price(), /amount <= 0/);

  await choose(agent, sessionId, "model", "scripted");
  if (v1) await agent.request("session/set_mode", { sessionId, modeId: "ask" });
  decide = () => agent.notify("session/cancel", { sessionId }).then(() => ({ outcome: "cancelled" }));
  assert.equal(await prompt(agent, sessionId, "test it"), "cancelled");

  await agent.request("session/close", { sessionId });
  await assert.rejects(prompt(agent, sessionId, "more"), { code: -32002 });
  await agent.request("session/resume", { ...place, sessionId });
  await agent.request("session/delete", { sessionId });
  assert.deepEqual(await listed(), []);
});
console.log(`${validated} messages of version ${protocolVersion}; all held`);
