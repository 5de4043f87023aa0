import { ClusterClient, ConnectionError } from "./cluster.ts";
import { type Clock, inNextIteration } from "../lib/async/clock.ts";
import type { Connect } from "../lib/net/sockets.ts";
import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { FakeBroker } from "../peers/testing/fake_broker.ts";
import { JoinGroup } from "../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../protocol/messages/13_leave_group.ts";
import { ShareFetch } from "../protocol/messages/78_share_fetch.ts";
import type { Api, Fields } from "../protocol/schema/schema.ts";
import { connectionChecker } from "./checked_connection.ts";

const TIMEOUT_MS = 5_000;

function setUp() {
  const stack = new AsyncDisposableStack();
  const brokers = [0, 1].map(() =>
    stack.use(FakeBroker.listen()).on(Heartbeat, () => ({})).on(ShareFetch, () => ({}))
  );
  const timers = new ManualClock();
  let frozenMs = 0;
  const clock: Clock = {
    now: () => timers.now() + frozenMs,
    monotonic: () => timers.monotonic(),
    schedule: (delayMs, run) => timers.schedule(delayMs, run),
  };
  const sockets: Deno.TcpConn[] = [];
  const connect: Connect = async (options) => {
    sockets.push(await Deno.connect(options));
    return sockets.at(-1)!;
  };
  const wrap = connectionChecker(clock, TIMEOUT_MS);
  const bootstrapServers = brokers[0].address;
  const cluster = stack.use(new ClusterClient({ bootstrapServers, clock, connect, wrap }));
  return {
    brokers,
    send: <Q extends Fields, S extends Fields>(api: Api<Q, S>, id = 0) =>
      cluster.sendToNode({ id, host: "127.0.0.1", port: brokers[id].port }, api, {} as never),
    freeze: (ms: number) => frozenMs += ms,
    drop() {
      for (const socket of sockets) socket.write = (bytes) => Promise.resolve(bytes.length);
    },
    async elapse(ms: number) {
      await new Promise<void>(inNextIteration);
      timers.advance(ms);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

Deno.test("checked connection: is replaced after a minute in which no timer ran", async () => {
  await using test = setUp();
  await test.send(Heartbeat);
  test.freeze(59_000);
  await test.send(Heartbeat);
  assertEquals(test.brokers[0].connectionCount, 1);
  test.drop();
  test.freeze(60_000);
  await test.send(Heartbeat);
  assertEquals(test.brokers[0].connectionCount, 2);
});

Deno.test("checked connection: a failed probe or a silent call replaces all idle connections", async () => {
  for (const [idleMs, waitMs] of [[2_000, TIMEOUT_MS / 3], [0, TIMEOUT_MS + 100]]) {
    await using test = setUp();
    for (const id of [0, 1]) await test.send(Heartbeat, id);
    test.drop();
    test.freeze(idleMs);
    const failed = assertRejects(
      () => test.send(Heartbeat),
      ConnectionError,
      test.brokers[0].address,
    );
    await test.elapse(waitMs);
    await failed;
    for (const id of [0, 1]) await test.send(Heartbeat, id);
  }
});

Deno.test("checked connection: a rebalance may take longer than a call", async () => {
  await using test = setUp();
  const response = Promise.withResolvers<Record<string, never>>();
  test.brokers[0].on(JoinGroup, () => response.promise);
  await test.send(Heartbeat);
  test.brokers[0].on(Heartbeat, () => response.promise);
  const requests = Promise.all([test.send(JoinGroup), test.send(Heartbeat)]);
  await test.elapse(4 * TIMEOUT_MS);
  response.resolve({});
  await requests;
});

Deno.test("checked connection: an idle share session keeps its connection", async () => {
  await using test = setUp();
  await test.send(ShareFetch);
  test.freeze(600_000);
  await test.send(ShareFetch);
  assertEquals(test.brokers[0].connectionCount, 1);
});

Deno.test("checked connection: silence counts only from the end of a quota's throttle time", async () => {
  const throttleTimeMs = 3 * TIMEOUT_MS;
  for (const next of ["pipelined", "immediate", "probed"]) {
    await using test = setUp();
    const unmuted = Promise.withResolvers<Record<string, never>>();
    test.brokers[0].on(Heartbeat, () => ({ throttleTimeMs })).on(LeaveGroup, () => unmuted.promise);
    const throttled = test.send(Heartbeat);
    if (next !== "pipelined") await throttled.then(test.drop);
    if (next === "probed") test.freeze(2_000);
    let hasFailed = false;
    const failed = assertRejects(() => test.send(LeaveGroup), ConnectionError, "no data")
      .then(() => hasFailed = true);
    await throttled;
    await test.elapse(throttleTimeMs);
    await test.elapse(0);
    const failedWhileMuted = hasFailed;
    await test.elapse(TIMEOUT_MS + 100);
    unmuted.resolve({});
    assertEquals(failedWhileMuted, false, next);
    await failed;
  }
});
