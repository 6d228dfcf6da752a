// A task from request to merge at 390 px, against three nodes and Gitea. One node is killed on the way.
// usage: node task_loop.mjs GITEA_URL GITEA_TOKEN
import assert from "node:assert/strict";
import { aiex, browser, consoleOf, follow, judge, newPage, nodes, PHONE, press, sees, until } from "./browser.mjs";

const [gitea, token] = process.argv.slice(2);
const call = (path, body) => fetch(`${gitea}/api/v1/${path}`, {
  headers: { authorization: `token ${token}`, "content-type": "application/json" },
  ...(body && { method: "POST", body: JSON.stringify(body) }),
});
async function forge(path, body) {
  const response = await call(`repos/acme/shop/${path}`, body);
  assert(response.ok, `${path}: ${response.status}`);
  return response.json();
}
PHONE.width = 390;
const page = await newPage({ viewport: PHONE });
const card = page.locator("#task");
async function followUp(text) {
  await page.getByLabel("Follow-up").fill(text);
  await press(page, "Send");
  await sees(card, "Cancel task");
}

await page.goto(`${consoleOf(nodes[0])}/enter#${aiex("open console --print").url.split("#")[1]}`);
await follow(page, "New task");
await page.getByLabel("Repository").fill(`${gitea}/other/shop`);
await page.locator("[name=text]").fill("Add a line <i class=injected>");
await page.getByLabel("Publish").selectOption("none");
await page.getByText("More options").click();
await page.getByLabel("A command that must pass").fill("ls NOTES.md");
await page.getByLabel("Model").fill("scripted");
await judge(page, "task-new");
await press(page, "Start task");
await sees(page, "no forge token");
await page.getByLabel("Repository").fill(`${gitea}/acme/shop.git`);
await press(page, "Start task");
await card.locator(".writing", { hasText: "I added", hasNotText: "That is all" }).waitFor();
await judge(page, "task-working");
await sees(card, "Result: failed");
await judge(page, "task-failed");
await follow(page, "Diff of 3 files");
for (const it of ["(binary)", "(mode 644 to 755)", "<b class=injected>"]) await sees(page, it);
await judge(page, "task-diff");
await follow(page, "Back to the task");
await press(page, "Publish as a pull request");
await sees(card, "Draft pull request #1");

const first = await forge("pulls/1");
const html = await (await call("markdown", { Text: first.body, Mode: "comment", Context: "/acme/shop" })).text();
assert(first.draft && html.includes("&lt;img") && !/<(img|i|a)[ >]/.test(html), html);
await forge("pulls/1/reviews", { event: "COMMENT", comments: [{ path: "log.txt", new_position: 1, body: "Use a semicolon <u class=injected>" }] });
const theirs = (await forge("contents/NOTES.md", { branch: first.head.ref, content: btoa("Notes\n"), message: "Add notes" })).commit.sha;
await forge(`statuses/${theirs}`, { context: "lint", state: "failure", description: "one warning" });
await followUp("Address the review");
await sees(card, "Working…");
const id = page.url().split("/").at(-1);
const { shard } = aiex("list sessions --everywhere").sessions.find((it) => it.session_id === id);
const owner = Number(aiex("list shards").shards.find((it) => it.shard === shard).leader_node.slice(1)) - 1;
process.kill(nodes[owner].pid, "SIGKILL");
await until("another node shows the task", async () => (await page.goto(`${consoleOf(nodes[owner === 0 ? 1 : 0])}/sessions/${id}`)).ok());
await sees(card, "Result: passed");
assert.equal(await card.getByRole("link", { name: "Pull request #1", exact: true }).getAttribute("href"), first.html_url);
const send = await page.getByRole("button", { name: "Send" }).boundingBox();
assert(send.y + send.height < PHONE.height, "the next action is on the first screen");
await judge(page, "task-passed");
const last = await forge(`git/commits/${(await forge("pulls/1")).head.sha}`);
assert.deepEqual([last.parents[0].sha, last.commit.message.split("\n")[0]], [theirs, "Address the review"]);

await until("Gitea merges", async () => (await call("repos/acme/shop/pulls/1/merge", { Do: "squash", delete_branch_after_merge: true })).ok);
await followUp("One more line");
await sees(card, "Pull request #2");
await judge(page, "task-after-merge");
assert.deepEqual((await forge("pulls/2/files")).map((it) => [it.filename, it.additions]), [["log.txt", 1]]);
assert.equal((await forge("pulls/2")).title, "One more line");
await follow(page, "Sessions");
await sees(page.locator("table"), "passed");
await judge(page, "task-list");
await browser.close();
