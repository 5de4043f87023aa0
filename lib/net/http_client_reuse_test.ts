import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { assertEquals, assertRejects } from "../testing/assert.ts";
import { altNames, authority, certificate } from "../testing/certificates.ts";
import { HttpClient, HttpClientError } from "./http_client.ts";

const issuer = authority({ name: "Root" });
const { key, pem } = certificate({ name: "server", issuer, extensions: [altNames("127.0.0.1")] });

async function serve(respond: (request: IncomingMessage, response: ServerResponse) => void) {
  const ports: number[] = [];
  const server = createServer({ key, cert: pem }, (request, response) => {
    ports.push(request.socket.remotePort!);
    request.resume().on("end", () => respond(request, response));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = new URL(`https://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const client = new HttpClient({ truststore: issuer.pem });
  const body = Uint8Array.of(1);
  return {
    /** The client's port in each request. */
    ports,
    post: (timeoutMs = 60_000, signal = new AbortController().signal) =>
      client.request(url, { method: "POST", body, timeoutMs, bodyBytesMax: 10, signal }),
    async [Symbol.asyncDispose]() {
      client.close();
      server.closeAllConnections();
      await once(server.close(), "close");
    },
  };
}

Deno.test("HTTPS client: it reuses a connection, and repeats a request if the server closes it", async () => {
  let count = 0;
  await using server = await serve((request, response) => {
    if (++count >= 3 && count !== 4) request.socket.destroy();
    else response.end("ok");
  });
  for (let i = 0; i < 3; i++) assertEquals((await server.post()).status, 200);
  await assertRejects(() => server.post(), HttpClientError);
  assertEquals(server.ports.map((port) => server.ports.indexOf(port)), [0, 0, 0, 3, 3, 5]);
});

Deno.test("HTTPS client: a timeout or a signal ends a request, which is not repeated", async () => {
  const stop = new AbortController();
  let count = 0;
  await using server = await serve((_request, response) => {
    if (++count === 1) response.end();
    else stop.abort();
  });
  await server.post();
  await assertRejects(() => server.post(60_000, stop.signal), HttpClientError, "canceled");
  await assertRejects(() => server.post(60_000, stop.signal), HttpClientError, "canceled");
  assertEquals(count, 2);
  await assertRejects(() => server.post(50), HttpClientError, "timed out");
});
