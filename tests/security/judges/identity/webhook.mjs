// Receives webhooks and checks them with the Standard Webhooks library. The first delivery is refused.
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";

const [installed, secret] = process.argv.slice(2);
const { Webhook } = createRequire(`${installed}/`)("standardwebhooks");
const seen = new Set();
const server = createServer(async (request, response) => {
  const event = new Webhook(secret).verify(await text(request), request.headers);
  const id = request.headers["webhook-id"];
  if (seen.has(id)) console.log(JSON.stringify(event));
  response.writeHead(seen.has(id) ? 204 : 503).end();
  seen.add(id);
});
server.listen(0, "127.0.0.1", () => console.log(`127.0.0.1:${server.address().port}`));
