// For `aiex-bench --only console`: loads pages without a cache, and prints the median first paint and the bytes of each.
// usage: node paint.mjs CONSOLE_URL PATH...     (with AIEX_TOKEN)
import { browser, newPage, press } from "./browser.mjs";

const ROUNDS = 7;
const [home, ...paths] = process.argv.slice(2);
const page = await newPage();
await page.goto(home);
await page.getByLabel("Or paste a token").fill(process.env.AIEX_TOKEN);
await press(page, "Sign in");
const devtools = await page.context().newCDPSession(page);
const results = [];
for (const path of paths) {
  const rounds = [];
  while (rounds.length < ROUNDS) {
    await devtools.send("Network.clearBrowserCache");
    if (!(await page.goto(`${home}/${path}`)).ok()) throw new Error(`${path} was refused`);
    await page.waitForFunction(() => performance.getEntriesByName("first-contentful-paint").length);
    rounds.push(await page.evaluate(() => ({
      paint: performance.getEntriesByName("first-contentful-paint")[0].startTime,
      response: performance.getEntriesByType("navigation")[0].responseEnd,
      kb: performance.getEntries().reduce((sum, it) => sum + (it.transferSize ?? 0), 0) / 1000,
    })));
  }
  results.push(rounds.toSorted((one, other) => one.paint - other.paint)[ROUNDS >> 1]);
}
console.log(JSON.stringify(results));
await browser.close();
