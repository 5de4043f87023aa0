import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import type { HttpService } from "../../services/host.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";

Deno.test("ServiceRouter: shutdown ends streams and completes in-flight requests", async () => {
  const events: string[] = [];
  const received = Promise.withResolvers<void>();
  const ending = Promise.withResolvers<void>();
  const streams: HttpService = {
    path: "",
    open(serviceHost) {
      let stream: ReadableStreamDefaultController<Uint8Array>;
      return {
        async handle(_, { url, caller }) {
          if (url.pathname === "/stream") {
            return new Response(
              new ReadableStream({
                start(controller) {
                  controller.enqueue(new TextEncoder().encode("one "));
                  stream = controller;
                },
              }),
            );
          }
          received.resolve();
          await ending.promise;
          using client = serviceHost.clientOf(caller);
          return Response.json((await client.metadata(null)).topics);
        },
        close() {
          events.push("closed");
          stream.enqueue(new TextEncoder().encode("last"));
          stream.close();
          inNextIteration(ending.resolve);
        },
      };
    },
  };
  const node = await TestBroker.start({}, { httpAddress: "127.0.0.1:0", mounts: [streams] });
  const { httpUrl: url } = node.broker;
  const stream = (await fetch(`${url}/stream`)).text();
  const inFlight = fetch(`${url}/topics`).then((response) => response.json());
  await received.promise;
  await node[Symbol.asyncDispose]();
  assertEquals([await stream, await inFlight, events], ["one last", [], ["closed"]]);
});

Deno.test("ServiceRouter: a dedicated controller refers clients to the brokers", async () => {
  const service: HttpService = {
    path: "/registry",
    open: () => ({ handle: () => new Response("here"), close() {} }),
  };
  await using node = await TestBroker.start({
    "process.roles": "controller",
    "node.id": "1",
    "cluster.id": "SBPLDKBhRv-bnLLGkySCcg",
    "listeners": "CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
  }, { httpAddress: "127.0.0.1:0", mounts: [service] });
  const response = await fetch(`${node.broker.httpUrl}/registry/subjects`);
  assertEquals(response.status, 421);
  assertMatch(
    (await response.json()).message,
    /dedicated controller. Send the request to a broker: none are/,
  );
});
