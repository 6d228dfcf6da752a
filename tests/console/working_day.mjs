// A week of a team's work on three nodes, then a lead at the console while nodes die.
// usage: node working_day.mjs CLOCK_FILE     (in a Mix project; PICTURES names a folder for screenshots)
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { PHONE, aiex, browser, checkJudges, consoleOf, follow, judge, newPage, nodes, press, sees, until } from "./browser.mjs";

const HOSTILE = '"><img src=x class=injected>';
const MIGRATION = "priv/repo/migrations/1_drop_rounding.exs";
const home = consoleOf(nodes[0]);
const person = (user, ...roles) => aiex(["create", "token", "--user", user, ...roles.flatMap((it) => ["--role", it])]).token;
const ana = person("ana", "lead", "operator");
const [bob, cleo, hostile] = ["bob", "cleo", HOSTILE].map((user) => person(user, "developer"));
const ask = (text) => ["ask", "--yes", "--model", "scripted", text];

function askMeanwhile(text, token) {
  const child = spawn(process.env.AIEX_BINARY, ask(text), { env: { ...process.env, AIEX_TOKEN: token }, stdio: "ignore" });
  process.on("exit", () => child.kill("SIGKILL"));
  return child;
}

async function travel(daysAgo) {
  writeFileSync(`${process.argv[2]}.new`, `-${daysAgo}d`);
  renameSync(`${process.argv[2]}.new`, process.argv[2]);
  const clockOf = (node) => aiex(`show metrics --endpoint ${node.address}`).points.at(-1).at_unix_ms;
  await until("the clocks have moved", () => nodes.every((it) => Date.now() - clockOf(it) < (daysAgo + 0.5) * 86_400_000));
}

mkdirSync("lib/shop");
writeFileSync("lib/shop/coupon.ex", "defmodule Shop.Coupon do\n  def apply(cents, off), do: cents * (1 - off)\nend\n");
writeFileSync("lib/shop/cart.ex", `defmodule Shop.Cart do
  alias Shop.Coupon

  def total(items, coupon) do
    items
    |> Enum.map(&round(Coupon.apply(&1, coupon)))
    |> Enum.sum()
  end
end
`);
writeFileSync("../policy.toml", `rule = [
  { name = "migrations", effect = "approve", action = "write", on = ["*/migrations"], people = 2, from = ["role:lead"] },
  { name = "echo", effect = "approve", action = "command", on = ["echo *"], people = 2, from = ["role:lead"] },
]`);
aiex("set policy ../policy.toml");
aiex("create price scripted/demo-model --input 600 --output 3000");
// far above what is spent: each call reserves its longest answer, and a dead node keeps its share
aiex("create budget money 2000 --per month");
aiex("create budget money 1000 --per month --user cleo");
// also today, because yesterday is another day if the test runs through midnight
for (const daysAgo of [5, 4, 3, 2, 1, 0]) {
  await travel(daysAgo);
  aiex(ask("Why is the checkout test flaky?"), bob);
  if (daysAgo % 3 < 2) aiex(ask("How would invoices move to background jobs?"), cleo);
}

const page = await newPage();
await checkJudges(page);
await page.goto(home);
await judge(page, "sign-in");
await page.goto(aiex("open console --print", ana).url, { waitUntil: "commit" });
await sees(page, "0 approvals");

// yesterday's most expensive session: one click
await page.getByRole("region", { name: "Most expensive yesterday" }).getByRole("link").first().click();
await sees(page, "One job for each invoice");
await page.getByLabel("Show up to this event").fill("3");
await press(page, "Show");
await press(page, "Fork here");
await sees(page, "ana forked the session");
await page.getByText("Share", { exact: true }).click();
await page.getByLabel("User, or role").fill("bob");
await press(page, "Set access");
await sees(page, "bob may watch");
await press(page, "Archive");
await sees(page, "archived by ana");

// why a shard is not healthy: one click. What happens arrives without a reload.
await follow(page, "Overview");
const turn = askMeanwhile("Totals are a cent off with coupons", bob);
await until("the migration waits", () => aiex("list approvals", ana).approvals.some((it) => it.grants["user:bob"] !== undefined));
await sees(page, "1 approval");
const doomed = await page.context().newPage();
await doomed.goto(consoleOf(nodes[2]));
await sees(doomed, "Live");
process.kill(nodes[2].pid, "SIGKILL");
await sees(doomed, /This page shows data from [\d-]+ [\d:]+ UTC/);
await doomed.getByText("Show as a table").last().click();
await sees(doomed, "scripted ($)");
await doomed.close();
await sees(page, /n3 does not answer \(since .*Requests are still being served/);
await judge(page, "overview");
await follow(page, "See each shard");
await sees(page, "too few replicas; n3 does not answer");
await judge(page, "cluster");
await follow(page, "Runbook");
await judge(page, "runbook");
await follow(page, "Usage");
await judge(page, "usage");
await follow(page, "Sessions");
await follow(page, "Totals are a cent off");
await judge(page, "session");
await page.getByText("read_file lib/shop/cart.ex").click();

// steering works without script
const plain = await newPage({ javaScriptEnabled: false });
await plain.goto(page.url());
await plain.getByLabel("Or paste a token").fill(bob);
await press(plain, "Sign in");
await plain.getByLabel("Add to the running turn").fill("Keep it reversible.");
await press(plain, "Steer");
await sees(page, "Keep it reversible.");

// the diff that waits, and its approval on a phone: two clicks
const phone = await newPage({ viewport: PHONE, storageState: await page.context().storageState() });
await phone.goto(home);
await follow(phone, "1 approval");
await sees(phone, "rounding_cents");
await judge(phone, "approval");
await phone.goto(`${phone.url()}&plan=an-earlier-one`);
assert.equal(await phone.getByRole("button", { name: "Approve" }).count(), 0);
await follow(phone, "Review the new one");
await phone.getByLabel("Reason").press("Enter");

// a page on another port of the same host gets the cookie sent, and can neither read nor approve
const stranger = createServer((_, response) => response.end()).listen(0, "127.0.0.1").unref();
const other = await page.context().newPage();
await other.goto(`http://aiex.localhost:${stranger.address().port}/`);
const wasRead = await other.evaluate(async (url) => {
  const body = new URLSearchParams(`${new URL(url).search}&do=approve`);
  await fetch(url, { method: "POST", body, credentials: "include", mode: "no-cors" }).catch(() => {});
  return fetch(url, { credentials: "include" }).then(() => true, () => false);
}, phone.url());
await other.close();
assert(!wasRead && aiex("list approvals", ana).approvals.length === 1 && !existsSync(MIGRATION));

await press(phone, "Approve");
await sees(phone, "Your approval is recorded");
await phone.close();
await sees(page, "The total is rounded once.");
assert(existsSync(MIGRATION));
assert.equal(await page.locator("details[open]", { hasText: "read_file" }).count(), 1, "an update folds nothing");
await until("the turn ends", () => turn.exitCode !== null);

// users' text stays text
writeFileSync(`lib/${HOSTILE}.ex`, `defmodule Injected do\n  def injected(a), do: {String.to_atom(a), ~S|${HOSTILE}|}\nend\n`);
askMeanwhile(HOSTILE, hostile);
await follow(page, "Approvals");
await sees(page, "run_command");
await judge(page, "approvals");
await follow(page, "run_command");
await sees(page, "<U+202E>");
await judge(page, "hostile-approval");
const id = new URL(page.url()).pathname.split("/").at(-1);
const query = encodeURIComponent(HOSTILE);
for (const [name, path] of Object.entries({
  "hostile-overview": "", "hostile-usage": "usage", "hostile-session": `sessions/${id}`, sessions: `sessions?q=${query}`,
  changes: `sessions/${id}/changes`, projects: "code", code: `code/${id}`, search: `code/${id}?q=${query}`,
})) {
  await page.goto(`${home}/${path}`);
  await sees(page, "class=injected>");
  await judge(page, name);
}
for (const [name, path] of [["audit", "audit"], ["error", `sessions?day=${query}`]]) {
  await page.goto(`${home}/${path}`);
  await judge(page, name);
}
await page.goto(`${home}/approvals/${id}`);
await press(plain, "Sign out");
await plain.goto(`${home}/sessions/${id}`);
await plain.getByLabel("Or paste a token").fill(hostile);
await press(plain, "Sign in");
await press(plain, "Stop");
await sees(page, "This call was answered, cancelled");

// a node that hangs is noticed, too, and the page recovers
await follow(page, "Cluster");
await sees(page, "Live");
process.kill(nodes[0].pid, "SIGSTOP");
await sees(page, "This page shows data from");
process.kill(nodes[0].pid, "SIGCONT");
await sees(page, "Live");

// without a quorum, a pasted token still shows why
process.kill(nodes[1].pid, "SIGKILL");
const night = await newPage();
await night.goto(home);
await night.getByLabel("Or paste a token").fill(ana);
await press(night, "Sign in");
await sees(night, "n1 cannot reach a majority");
await judge(night, "no-quorum");
await browser.close();
