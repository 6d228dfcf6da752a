// Chromium, the two judges of a page, and `aiex`. Started by tests/security/console.rs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
// Pages show files as they are, with their trailing whitespace.
const validator = new (require("html-validate").HtmlValidate)({ extends: ["html-validate:recommended"], rules: { "no-trailing-whitespace": "off" } });
export const browser = await require("playwright-core").chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-proxy-server", "--host-resolver-rules=MAP *localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
});
export const nodes = JSON.parse(process.env.NODES ?? "[]");
export const PHONE = { width: 360, height: 780 };
const DESK = { width: 1360, height: 860 };
const findings = new Set();
let judged = 0;

export const consoleOf = (node) => `http://aiex.localhost:${node.address.split(":")[1]}/console`;

export function aiex(words, token = process.env.AIEX_TOKEN) {
  const options = { env: { ...process.env, AIEX_TOKEN: token }, encoding: "utf8", stdio: "pipe", timeout: 120_000 };
  const output = execFileSync(process.env.AIEX_BINARY, [...(words.split?.(" ") ?? words), "--json"], options);
  return JSON.parse(output.trim().split("\n").at(-1));
}

export async function until(what, holds) {
  for (const end = Date.now() + 90_000; !(await holds()); await new Promise((done) => setTimeout(done, 200))) {
    assert(Date.now() < end, `never happened: ${what}`);
  }
}

export async function newPage(options = {}) {
  const page = await (await browser.newContext({ viewport: DESK, ...options })).newPage();
  page.setDefaultTimeout(90_000);
  page.on("pageerror", (error) => findings.add(`script: ${error.stack}`));
  page.on("console", (line) => /Content.Security.Policy/.test(line.text()) && findings.add(line.text()));
  return page;
}

export const sees = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
export const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
export const follow = (page, name) => page.getByRole("link", { name }).first().click();

/** Holds the page against html-validate, and against axe when wide and light, and when narrow and dark. */
export async function judge(page, name) {
  await page.waitForLoadState();
  const html = await page.evaluate(async () => (await fetch(location.href)).text());
  for (const it of (await validator.validateString(html)).results.flatMap((result) => result.messages)) {
    const place = it.selector ?? JSON.stringify(html.slice(Math.max(0, it.offset - 80), it.offset + 20));
    findings.add(`${name}: ${it.ruleId}: ${it.message} at ${place}`);
  }
  if (await page.locator(".injected, [href^=javascript], #main img").count()) findings.add(`${name}: text became markup`);
  await page.evaluate(require("axe-core").source);
  const before = page.viewportSize();
  for (const [viewport, colorScheme, suffix] of [[PHONE, "dark", "-phone"], [DESK, "light", ""]]) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate(() =>
      window.axe.run({ resultTypes: ["violations"], rules: { "target-size": { enabled: true } } }));
    for (const it of violations) findings.add(`${name}${suffix}: ${it.id}: ${it.nodes[0].html} ${it.nodes[0].failureSummary}`);
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) findings.add(`${name}${suffix} scrolls sideways`);
    if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/${name}${suffix}.png`, fullPage: true, caret: "initial" });
  }
  await page.setViewportSize(before);
  judged += 1;
}

/** Finding nothing means something only if both judges can object. */
export async function checkJudges(page) {
  const html = '<img src="data:,">';
  await page.setContent(html);
  await page.evaluate(require("axe-core").source);
  assert((await page.evaluate(() => window.axe.run())).violations.some((it) => it.id === "image-alt"));
  assert(!(await validator.validateString(html)).valid);
}

process.on("exit", () => {
  if (judged) console.log([`${judged} pages judged, ${findings.size} findings`, ...findings].join("\n"));
  if (findings.size) process.exitCode = 1;
});
