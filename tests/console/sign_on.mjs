// Signing in with the company's provider, whose tokens live ten seconds here.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { aiex, browser, consoleOf, judge, newPage, nodes, press, sees, until } from "./browser.mjs";

const page = await newPage();
const usage = `${consoleOf(nodes[0])}/usage`;
const token = async () => (await page.context().cookies()).find((it) => it.name === "__Host-aiex")?.value;
await page.goto(usage);
await press(page, "Sign in with your company account");
await press(page, "I have signed in");
await sees(page, "has not confirmed");
await judge(page, "sign-on");
const person = fileURLToPath(new URL("../security/judges/identity/browser.mjs", import.meta.url));
execFileSync("node", [person, await page.getByRole("link").getAttribute("href"), "ana"]);
await press(page, "I have signed in");
await sees(page, "Your usage");

const first = await token();
await until("an open page renews its token", async () => (await token()) !== first);
await page.goto("about:blank");
const login = () => aiex("list tokens").tokens.find((it) => it.label === "login");
await until("it expires", () => login().expires_unix_ms < Date.now());
await page.goto(usage, { waitUntil: "commit" });
await sees(page, "Your usage");
await press(page, "Sign out");
await sees(page, "Or paste a token");
assert(login().revoked);
await browser.close();
