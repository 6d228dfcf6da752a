// A certified OpenID provider on a free port. Prints its issuer, and serves until it is killed.
// The accounts, {"ana": {"email": …, "email_verified": true, "groups": […]}}, are read at each use; any password fits.
// usage: node provider.mjs INSTALL_DIR ACCOUNTS_JSON
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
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
  // Otherwise only the userinfo endpoint has the claims.
  conformIdTokenClaims: false,
  features: { deviceFlow: { enabled: true } },
  pkce: { required: () => true },
  rotateRefreshToken: true,
  jwks: { keys: [{ ...privateKey, alg: "RS256" }] },
  cookies: { keys: [randomUUID()] },
});
// Clients are told little about why they were refused.
for (const event of ["authorization.error", "grant.error", "server_error"]) {
  provider.on(event, (_context, error) => console.error(event, error.error_detail ?? error.error_description ?? error));
}
server.on("request", provider.callback());
console.log(provider.issuer);
