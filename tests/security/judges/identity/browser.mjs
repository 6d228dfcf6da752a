// A person at a browser, who signs in at provider.mjs and agrees to everything. Prints the last page.
// The URL is that of an authorization or a verification_uri_complete. Exits with 1 when it ends in an error.
// usage: node browser.mjs URL ACCOUNT
const STEPS_MAX = 20;
const TIMEOUT_MS = 60_000;

const [start, account] = process.argv.slice(2);
const cookies = new Map();

async function load({ url, form }) {
  const response = await fetch(url, {
    method: form ? "POST" : "GET",
    body: form,
    headers: { accept: "text/html", cookie: [...cookies.values()].join("; ") },
    redirect: "manual",
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  for (const cookie of response.headers.getSetCookie()) {
    const [pair, name, value] = cookie.match(/^([^=]+)=([^;]*)/);
    if (value) cookies.set(name, pair);
    else cookies.delete(name);
  }
  return response;
}

// The request that sends a page's form, if it has one.
function fillIn(page, url) {
  const action = page.match(/<form[^>]* action="([^"]*)"/)?.[1];
  if (!action) return undefined;
  const hidden = page.matchAll(/<input type="hidden" name="([^"]*)" value="([^"]*)"/g);
  const form = new URLSearchParams([...hidden].map(([, name, value]) => [name, value]));
  if (form.get("prompt") === "login") {
    form.set("login", account);
    form.set("password", "any");
  }
  return { url: new URL(action, url), form };
}

async function browse(request) {
  for (let step = 0; step < STEPS_MAX; step++) {
    const { url } = request;
    const response = await load(request);
    const page = await response.text();
    const complaint = url.searchParams.get("error") ?? page.match(/<p class="red">([^<]*)/)?.[1];
    if (complaint || response.status >= 400) throw new Error(`${url} (${response.status}): ${complaint ?? page}`);
    const location = response.headers.get("location");
    request = location ? { url: new URL(location, url) } : fillIn(page, url);
    if (!request) return page;
  }
  throw new Error(`not signed in after ${STEPS_MAX} pages`);
}

console.log(await browse({ url: new URL(start) }));
