// The card and the page of a session that conflicts with ana's.
// usage: node conflicts.mjs SESSION
import { browser, consoleOf, follow, judge, newPage, nodes, press, sees } from "./browser.mjs";

const page = await newPage();
await page.goto(`${consoleOf(nodes[0])}/sessions/${process.argv[2]}`);
await page.getByLabel("Or paste a token").fill(process.env.AIEX_TOKEN);
await press(page, "Sign in");
await sees(page, "1 conflict and 0 overlaps");
await judge(page, "conflict-card");
await follow(page, "Conflicts in detail");
await sees(page, "ana: apricot");
await sees(page, "class=injected>");
await judge(page, "conflicts");
await browser.close();
