// A certified OpenID provider on a free port. Prints its issuer, and serves until it is killed.
// The accounts, {"ana": {"email": …, "email_verified": true, "groups": […]}}, are read at each use; any password fits.
// GET /job?CLAIM=VALUE returns an ID token as a CI system would issue it. Userinfo fails while ACCOUNTS_JSON.outage exists.
// usage: node provider.mjs INSTALL_DIR ACCOUNTS_JSON
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { resolve } from "node:path";

const [installed, accounts] = process.argv.slice(2);
// The library's notices would go to stdout, which is the issuer's alone.
console.info = console.error;
const { default: Provider } = await import(createRequire(resolve(installed, "package.json")).resolve("oidc-provider"));

function findAccount(_context, accountId) {
  const claims = JSON.parse(readFileSync(accounts, "utf8"))[accountId];
  return claims && { accountId, claims: () => ({ ...claims, sub: accountId }) };
}

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048, privateKeyEncoding: { format: "jwk" } });
const provider = new Provider(`http://127.0.0.1:${server.address().port}`, {
  clients: [{
    client_id: "aiex",
    client_secret: "secret-of-the-test",
    token_endpoint_auth_method: "client_secret_basic",
    // A native client's loopback address may have any port (RFC 8252).
    application_type: "native",
    redirect_uris: ["http://127.0.0.1/callback"],
    grant_types: ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"],
  }],
  findAccount,
  claims: { email: ["email", "email_verified"], profile: ["name", "preferred_username"], groups: ["groups"] },
  // Only the userinfo endpoint has these claims.
  conformIdTokenClaims: true,
  features: { deviceFlow: { enabled: true }, revocation: { enabled: true } },
  pkce: { required: () => true },
  rotateRefreshToken: true,
  jwks: { keys: [{ ...privateKey, alg: "RS256" }] },
  cookies: { keys: [randomUUID()] },
});
// Clients are told little about why they were refused.
for (const event of ["authorization.error", "grant.error", "server_error"]) {
  provider.on(event, (_context, error) => console.error(event, error.error_detail ?? error.error_description ?? error));
}
provider.on("grant.revoked", () => console.error("grant.revoked"));

function jobToken(claims) {
  const parts = [{ alg: "RS256" }, { iss: provider.issuer, jti: randomUUID(), ...claims, exp: Number(claims.exp ?? Math.floor(Date.now() / 1000) + 300) }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${text}.${sign("sha256", Buffer.from(text), { key: privateKey, format: "jwk" }).toString("base64url")}`;
}

const serve = provider.callback();
server.on("request", (request, response) => {
  const { pathname, searchParams } = new URL(request.url, provider.issuer);
  if (pathname === "/job") response.end(jobToken(Object.fromEntries(searchParams)));
  else if (pathname === "/me" && existsSync(`${accounts}.outage`)) response.writeHead(503).end();
  else serve(request, response);
});
console.log(provider.issuer);
