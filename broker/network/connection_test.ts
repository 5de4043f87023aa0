import { settle } from "../../storage/testing/settle.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import {
  connect,
  flushMicrotasks,
  ids,
  largeResponseTo,
  OTHER,
  PRODUCE,
  request,
  responseTo,
} from "../testing/test_connection.ts";
import { CloseConnectionError } from "./connection.ts";

Deno.test("connection: a request starts after the previous response has been sent", async () => {
  const { wire, dispatched, connection, ended } = connect();
  wire.deliver(request(OTHER, 1), request(OTHER, 2), request(OTHER, 3));
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1]);
  wire.stalled = true;
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1], "the response has not been sent yet");
  wire.resume();
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2]);
  assertEquals(wire.responses, [[1]]);
  connection.close();
  await ended;
});

Deno.test("connection: Produce requests are pipelined and get their responses in order", async () => {
  const { wire, dispatched, connection, ended } = connect();
  wire.deliver(...[1, 2, 3, 4].map((id) => request(PRODUCE, id)));
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2, 3, 4]);
  dispatched[2].respond();
  dispatched[1].respond();
  await flushMicrotasks();
  assertEquals(wire.responses, [], "the first response is not ready yet");
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals(wire.responses, [[1, 2, 3]], "ready responses share one write");
  dispatched[3].respond();
  await flushMicrotasks();
  assertEquals(wire.responses, [[1, 2, 3], [4]]);
  connection.close();
  await ended;
});

Deno.test("connection: other requests are not pipelined with Produce requests", async () => {
  const { wire, dispatched, connection, ended } = connect();
  wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2), request(OTHER, 3), request(PRODUCE, 4));
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2]);
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2]);
  dispatched[1].respond();
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2, 3]);
  dispatched[2].respond();
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2, 3, 4]);
  assertEquals(wire.responses.flat(), [1, 2, 3]);
  connection.close();
  await ended;
});

Deno.test("connection: share state requests of one API are pipelined, even if quotas are configured", async () => {
  const read = 84;
  const write = 85;
  const { wire, dispatched, connection, ended } = connect(undefined, { mayPipeline: false });
  wire.deliver(request(write, 1), request(write, 2), request(read, 3), request(read, 4));
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 2]);
  dispatched[1].respond();
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals([ids(dispatched), wire.responses.flat()], [[1, 2, 3, 4], [1, 2]]);
  connection.close();
  await ended;
});

Deno.test("connection: requests without a response do not block later ones", async () => {
  const { wire, dispatched, connection, ended } = connect((id) => id === 2 ? null : undefined);
  wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2), request(PRODUCE, 3));
  await flushMicrotasks();
  dispatched[1].respond();
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals(wire.responses.flat(), [1, 3]);
  const withoutResponse = request(PRODUCE, 2);
  wire.deliver(withoutResponse, withoutResponse, request(OTHER, 9));
  await flushMicrotasks();
  assertEquals(ids(dispatched), [1, 3, 9]);
  connection.close();
  await ended;
});

Deno.test("connection: requests without a response may complete out of order", async () => {
  const { wire, dispatched, connection, ended } = connect();
  wire.deliver(...[1, 2, 3].map((id) => request(PRODUCE, id)), request(OTHER, 4));
  await flushMicrotasks();
  dispatched[2].respond();
  dispatched[1].respond(null);
  dispatched[0].respond(null);
  await flushMicrotasks();
  assertEquals([wire.responses.flat(), ids(dispatched)], [[3], [1, 2, 3, 4]]);
  connection.close();
  await ended;
});

Deno.test("connection: a client is not slow while the broker holds its request", async () => {
  const held = Promise.withResolvers<void>();
  const { wire, client, inputPool, connection, ended } = connect((_id, client) => {
    client.frameInUse = held.promise;
    return null;
  });
  const size = 700_000;
  const bytes = new Uint8Array(size + 2); // The next request has begun.
  bytes.set(request(PRODUCE, 1));
  new DataView(bytes.buffer).setInt32(0, size - 4);
  wire.deliver(bytes);
  await flushMicrotasks();
  assert(client.frameInUse !== null);
  for (let i = 0; i < 32; i++) void inputPool.borrow(size);
  assert(!connection.isBlockingOthers);
  connection.close();
  client.frameInUse = null;
  held.resolve();
  await ended;
});

Deno.test("connection: the Produce requests that wait for acknowledgment are limited", async () => {
  const cases = [
    { why: "large requests", size: 16 * 1024 + 1, unacknowledged: 0, limit: 64 },
    { why: "small requests", size: 8, unacknowledged: 16_383, limit: 4096 },
    { why: "small requests on a busy node", size: 8, unacknowledged: 16_384, limit: 64 },
  ];
  for (const { why, size, unacknowledged, limit } of cases) {
    const { wire, dispatched, connection, ended } = connect(undefined, { unacknowledged });
    wire.deliver(...Array.from({ length: limit + 2 }, (_, id) => request(PRODUCE, id, size)));
    await settle(() => dispatched.length >= limit);
    await flushMicrotasks();
    assertEquals(dispatched.length, limit, why);
    dispatched[0].respond();
    await flushMicrotasks();
    assertEquals(dispatched.length, limit + 1, why);
    connection.close();
    await ended;
  }
});

Deno.test("connection: stops reading from a client that does not read its responses", async () => {
  const bytes = 100_000;
  const { wire, connection, outputPool, ended } = connect((id) => largeResponseTo(id, bytes));
  wire.stalled = true;
  for (let id = 0; id < 500; id++) wire.deliver(request(OTHER, id));
  await flushMicrotasks();
  assert(wire.bytesRead <= 2 * 12, `read ${wire.bytesRead} bytes of requests`);
  assert(outputPool.size <= 256 * 1024, `buffered ${outputPool.size} bytes of responses`);
  connection.close();
  await ended;
  assertEquals(outputPool.size, 0);
});

Deno.test("connection: a large response is sent in bounded chunks", async () => {
  const bytes = 3_000_000;
  const { wire, connection, outputPool, ended } = connect((id) => largeResponseTo(id, bytes));
  wire.deliver(request(OTHER, 1));
  await flushMicrotasks();
  assert(wire.writes.every(({ length }) => length <= 1024 * 1024));
  const sent = wire.writes.reduce((sum, { length }) => sum + length, 0);
  assert(sent > bytes && sent < bytes + 200);
  assertEquals(outputPool.size, 0, "an idle connection holds no buffer");
  connection.close();
  await ended;
});

Deno.test("connection: an invalid request closes it after the earlier responses are sent", async () => {
  const { wire, dispatched, logger, ended } = connect((id) => {
    if (id === 3) throw new CloseConnectionError("request 3 is invalid");
    return undefined;
  });
  wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2), request(PRODUCE, 3), request(PRODUCE, 4));
  await flushMicrotasks();
  assert(!wire.closed);
  dispatched[0].respond();
  dispatched[1].respond();
  await ended;
  assertEquals(wire.responses.flat(), [1, 2]);
  assert(wire.closed);
  assertEquals(logger.lines, [{
    level: "info",
    message: "connection closed",
    fields: { reason: "request 3 is invalid", client: "10.0.0.7:1234", listener: "PLAINTEXT" },
  }]);
});

Deno.test("connection: an invalid request size closes it and logs the reason", async () => {
  const { wire, logger, inputPool, ended } = connect();
  wire.deliver(Uint8Array.of(0xff, 0xff, 0xff, 0xff));
  await ended;
  assert(wire.closed);
  assertEquals(logger.closeReasons.length, 1);
  assert(String(logger.closeReasons[0]).includes("-1 bytes"));
  assertEquals(inputPool.size, 0);
});

Deno.test("connection: a handler failure closes it and logs the reason", async () => {
  const { wire, dispatched, logger, ended } = connect();
  wire.deliver(request(OTHER, 1));
  await flushMicrotasks();
  dispatched[0].fail(new CloseConnectionError("acks=0 failed"));
  await ended;
  assert(wire.closed);
  assertEquals(logger.closeReasons, ["acks=0 failed"]);
});

Deno.test("connection: a response that cannot be encoded closes it and logs an error", async () => {
  const nameless = { responses: [{ topic: null }] } as unknown as Draft<Message>;
  const { wire, logger, outputPool, ended } = connect((id) => ({
    ...largeResponseTo(id, 0)!,
    body: nameless,
  }));
  wire.deliver(request(OTHER, 1));
  await ended;
  assert(wire.closed);
  assertEquals(logger.lines.length, 1);
  const [{ level, fields }] = logger.lines;
  assertEquals(level, "error");
  assert(String(fields?.error).includes("topic"), String(fields?.error));
  assertEquals(outputPool.size, 0);
});

Deno.test("connection: a disconnect is logged only in the middle of a request", async () => {
  const quiet = connect(responseTo);
  quiet.wire.deliver(request(OTHER, 1));
  quiet.wire.end();
  await quiet.ended;
  assertEquals(quiet.wire.responses, [[1]], "the response is still sent");
  assertEquals(quiet.logger.lines, []);

  const truncated = connect(responseTo);
  truncated.wire.deliver(request(OTHER, 1), request(OTHER, 2).subarray(0, 7));
  truncated.wire.end();
  await truncated.ended;
  assertEquals(truncated.logger.closeReasons, [
    "the client disconnected in the middle of a request",
  ]);
});

Deno.test("connection: a producer is sending only while its next request is incomplete", async () => {
  for (const apiKey of [PRODUCE, OTHER]) {
    const { wire, connection, ended } = connect(responseTo);
    const second = request(apiKey, 2);
    wire.deliver(request(apiKey, 1), second.subarray(0, 7));
    await flushMicrotasks();
    assertEquals(connection.isProducerSending, apiKey === PRODUCE);
    wire.deliver(second.subarray(7));
    await flushMicrotasks();
    assertEquals(connection.isProducerSending, false);
    connection.close();
    await ended;
  }
});

Deno.test("connection: a half-closed client gets its responses for up to 30 seconds", async () => {
  const inTime = connect();
  inTime.wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2));
  inTime.wire.end();
  await flushMicrotasks();
  inTime.clock.advance(29_000);
  for (const each of inTime.dispatched) each.respond();
  await inTime.ended;
  assertEquals(inTime.wire.responses, [[1, 2]]);

  const waiting = connect();
  waiting.client.waitFor({ complete: () => waiting.dispatched[0].respond() }, 1000, waiting.clock);
  waiting.wire.deliver(request(OTHER, 1));
  await flushMicrotasks();
  waiting.wire.end();
  await waiting.ended;
  assertEquals(waiting.wire.responses, [[1]], "a delayed operation completes immediately");

  const timedOut = connect();
  timedOut.wire.deliver(request(PRODUCE, 1));
  timedOut.wire.end();
  await flushMicrotasks();
  assert(!timedOut.wire.closed);
  timedOut.clock.advance(30_000);
  await timedOut.ended;
  assert(timedOut.wire.closed);
});

Deno.test("connection: draining completes in-flight requests and accepts no new ones", async () => {
  const idle = connect();
  await flushMicrotasks();
  idle.connection.drain();
  await idle.ended;
  assert(idle.wire.closed);

  const busy = connect();
  busy.wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2), request(OTHER, 3));
  await flushMicrotasks();
  busy.connection.drain();
  await flushMicrotasks();
  assert(!busy.wire.closed);
  for (const each of busy.dispatched) each.respond();
  await busy.ended;
  assertEquals(ids(busy.dispatched), [1, 2], "the third request was not started");
  assertEquals(busy.wire.responses, [[1, 2]]);
  assertEquals(busy.logger.lines, []);
});

Deno.test("connection: closing completes the delayed operation and sends nothing", async () => {
  const { wire, client, clock, dispatched, connection, logger, inputPool, ended } = connect();
  let completions = 0;
  client.waitFor({ complete: () => completions++ }, 1000, clock);
  wire.deliver(request(OTHER, 1));
  await flushMicrotasks();
  connection.closeWithReason("idle");
  connection.closeWithReason("again");
  dispatched[0].respond();
  await ended;
  assertEquals(completions, 1);
  assertEquals(wire.writes, []);
  assertEquals(logger.closeReasons, ["idle"]);
  assertEquals(inputPool.size, 0);
});

Deno.test("connection: idle time starts when traffic was last observed", async () => {
  const { wire, dispatched, connection, ended } = connect();
  const start = 1000;
  assertEquals(connection.idleSince(start), start);
  assertEquals(connection.idleSince(start + 10), start);
  wire.deliver(request(OTHER, 1));
  await flushMicrotasks();
  assertEquals(connection.idleSince(start + 20), start + 20);
  assertEquals(connection.idleSince(start + 30), start + 20);
  dispatched[0].respond();
  await flushMicrotasks();
  assertEquals(connection.idleSince(start + 40), start + 40);
  assertEquals(connection.idleSince(start + 50), start + 40);
  connection.close();
  await ended;
});

Deno.test("connection: request time lasts until the entire response is sent", async () => {
  const took: number[] = [];
  const counts = { took: (ms: number) => void took.push(ms) };
  const { wire, clock, dispatched, connection, ended } = connect();
  wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2));
  await flushMicrotasks();
  clock.advance(5);
  dispatched[0].respond({ ...responseTo(1)!, counts });
  await flushMicrotasks();
  clock.advance(2);
  wire.stalled = true;
  dispatched[1].respond({ ...largeResponseTo(2, 100_000)!, counts });
  await flushMicrotasks();
  assertEquals(took, [5]);
  clock.advance(10);
  wire.resume();
  await flushMicrotasks();
  assertEquals(took, [5, 17], "both were received at the same time");
  connection.close();
  await ended;
});

Deno.test("connection: the time of a request without a response lasts until it is handled", async () => {
  const took: number[] = [];
  const noResponseTimes = { took: (ms: number) => void took.push(ms) };
  const { wire, clock, dispatched, connection, ended } = connect(
    (id) => id === 1 ? null : undefined,
    { noResponseTimes },
  );
  wire.deliver(request(PRODUCE, 1), request(PRODUCE, 2));
  await flushMicrotasks();
  clock.advance(4);
  dispatched[0].respond(null);
  await flushMicrotasks();
  assertEquals(took, [0, 4]);
  connection.close();
  await ended;
});
