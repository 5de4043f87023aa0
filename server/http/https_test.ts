import { assertEquals, assertMatch, assertRejects } from "../../lib/testing/assert.ts";
import { readTestText, testdataPath } from "../../lib/testing/testdata.ts";
import { principalText } from "../../security/principal.ts";
import type { HttpService } from "../../services/host.ts";
import { type Configs, TestBroker } from "../../tests/support/test_broker.ts";

const file = (name: string) => testdataPath(`tls/${name}`);

const ECHO_SERVICE: HttpService = {
  path: "",
  open: () => ({
    handle(request, { url, caller: { principal }, upgradeWebSocket }) {
      if (request.headers.get("upgrade") !== "websocket") {
        return new Response(`${principalText(principal)} ${url.protocol}`);
      }
      const { socket, response } = upgradeWebSocket();
      socket.onmessage = ({ data }) => socket.send(`${data} back`);
      return response;
    },
    close() {},
  }),
};

const start = (configs: Configs = {}) =>
  TestBroker.start({
    "takhin.http.address": "https://127.0.0.1:0",
    "listener.name.http.ssl.keystore.type": "PEM",
    "listener.name.http.ssl.keystore.location": file("server.pem"),
    "listener.name.http.ssl.truststore.type": "PEM",
    "listener.name.http.ssl.truststore.location": file("ca.crt"),
    ...configs,
  }, { mounts: [ECHO_SERVICE] });

/** Creates a client that trusts the test CA, and presents `certificate` if one is given. */
async function clientWith(certificate?: string): Promise<Deno.HttpClient> {
  const pem = certificate === undefined ? undefined : await readTestText(`tls/${certificate}`);
  const caCerts = [await readTestText("tls/ca.crt")];
  return Deno.createHttpClient({ caCerts, ...pem === undefined ? {} : { cert: pem, key: pem } });
}

async function get(node: TestBroker, certificate?: string): Promise<string> {
  using client = await clientWith(certificate);
  const url = node.broker.httpUrl!.replace("127.0.0.1", "localhost");
  return await (await fetch(url, { client })).text();
}

Deno.test("https: requests and WebSockets are served only over TLS", async () => {
  await using node = await start();
  assertMatch(node.broker.httpUrl!, /^https:/);
  assertEquals(await get(node), "User:ANONYMOUS https:");
  await assertRejects(() => fetch(node.broker.httpUrl!.replace("https", "http")));
  using client = await clientWith();
  const url = node.broker.httpUrl!.replace("https://127.0.0.1", "wss://localhost");
  const socket = new WebSocket(url, { client } as unknown as string[]);
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  socket.onopen = () => socket.send("there and");
  socket.onmessage = ({ data }) => resolve(data);
  socket.onerror = reject;
  assertEquals(await promise, "there and back");
  const closed = new Promise((resolve) => socket.onclose = resolve);
  socket.close();
  await closed;
});

Deno.test("https: a client certificate determines the principal", async () => {
  await using node = await start({
    "takhin.http.auth": "required",
    "listener.name.http.ssl.client.auth": "requested",
  });
  assertMatch(await get(node, "alice.pem"), /^User:CN=alice.* https:$/);
  assertMatch(await get(node), /Authentication required/);
  await assertRejects(() => get(node, "stranger.pem"));
});
