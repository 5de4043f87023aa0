import { assert, assertEquals, assertMatch, assertRejects } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { waitUntil } from "../lib/testing/wait.ts";
import { FakeBroker } from "../peers/testing/fake_broker.ts";
import { ZERO_UUID } from "../protocol/codec/uuid.ts";
import { KafkaError } from "../protocol/errors.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { Heartbeat } from "../protocol/messages/12_heartbeat.ts";
import { connectionChecker, IDLE_MS_MAX } from "./checked_connection.ts";
import { ClusterClient } from "./cluster.ts";
import { sendFetch } from "./consumer/fetch.ts";
import { awaitWithQuota, OUTAGE_MS } from "./throttling.ts";

const THROTTLE_MS = 2 * IDLE_MS_MAX;

function setUp(waitsForQuota = true) {
  const stack = new AsyncDisposableStack();
  const broker = stack.use(FakeBroker.listen());
  const clock = new ManualClock();
  const options = { bootstrapServers: broker.address, clock, wrap: connectionChecker(clock) };
  const cluster = stack.use(new ClusterClient({ ...options, waitsForQuota }));
  const node = { id: 0, host: "127.0.0.1", port: broker.port };
  return {
    broker,
    clock,
    cluster,
    node,
    heartbeat: () => cluster.sendToNode(node, Heartbeat, {} as never),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

Deno.test("throttling: a request waits for a throttle time that exceeds the request and idle timeouts", async () => {
  await using t = setUp();
  t.broker.on(Heartbeat, () => ({ throttleTimeMs: THROTTLE_MS }));
  await t.heartbeat();
  const unmuted = Promise.withResolvers<object>();
  t.broker.on(Heartbeat, () => unmuted.promise);
  const first = t.heartbeat();
  await waitUntil(() => t.broker.received.length === 2);
  t.clock.advance(THROTTLE_MS);
  const second = t.heartbeat();
  unmuted.resolve({});
  await Promise.all([first, second]);
  assertMatch(t.cluster.throttling.describeSince(0)!, /120000 ms.*Heartbeat.*request_percentage/);
  assertEquals(t.cluster.throttling.describeSince(t.clock.monotonic()), null);
});

Deno.test("throttling: only a client that waits for its quota starts a timeout over", async () => {
  for (const waitsForQuota of [true, false]) {
    await using t = setUp(waitsForQuota);
    t.cluster.throttling.note({ apiName: "Produce", throttleMs: THROTTLE_MS });
    const timeoutMs = 1_000;
    const startMs = t.clock.monotonic();
    let elapsedMs = 0;
    void awaitWithQuota(t.cluster, timeoutMs, new Promise(() => {}))
      .then(() => elapsedMs = t.clock.monotonic() - startMs);
    await waitUntil(() => {
      if (elapsedMs === 0) t.clock.advance(timeoutMs);
      return elapsedMs > 0;
    });
    assertEquals(elapsedMs, waitsForQuota ? THROTTLE_MS + timeoutMs : timeoutMs);
  }
});

Deno.test("throttling: an operation that keeps failing times out although the client stays throttled", async () => {
  await using t = setUp();
  const { throttling } = t.cluster;
  const startMs = t.clock.monotonic();
  let hasFailed = false;
  void t.cluster.withRetries(() => {
    throttling.note({ apiName: "Produce", throttleMs: THROTTLE_MS });
    throw new KafkaError("LEADER_NOT_AVAILABLE");
  }, 1_000).catch(() => hasFailed = true);
  await waitUntil(() => {
    if (!hasFailed) t.clock.advance(1_000);
    return hasFailed;
  });
  assertEquals(t.clock.monotonic() - startMs, OUTAGE_MS);
  assert(throttling.timeoutStartMs > t.clock.monotonic(), "the outage ends with its operation");
});

Deno.test("throttling: an outage is reported once, and only if a retry follows", async () => {
  const countReports = async (timeoutMs: number) => {
    const clock = new ManualClock();
    let reports = 0;
    const onOutage = () => reports++;
    using cluster = new ClusterClient({ bootstrapServers: "unused.invalid:1", clock, onOutage });
    const fail = () => {
      throw new KafkaError("LEADER_NOT_AVAILABLE");
    };
    let hasEnded = false;
    void Promise.allSettled([1, 2].map(() => cluster.withRetries(fail, timeoutMs)))
      .then(() => hasEnded = true);
    await waitUntil(() => {
      if (!hasEnded) clock.advance(1_000);
      return hasEnded;
    });
    return reports;
  };
  assertEquals(await countReports(OUTAGE_MS), 0);
  assertEquals(await countReports(2 * OUTAGE_MS), 1);
});

Deno.test("throttling: a fetch that never fits the quota shrinks, and then fails with the quota's name", async () => {
  await using t = setUp();
  t.broker.on(Fetch, () => ({ throttleTimeMs: t.broker.received.length === 1 ? 1 : THROTTLE_MS }));
  const positions = [{ topic: "t", partition: 0, offset: 0 }];
  const topics = new Map([["t", { topicId: ZERO_UUID }]]);
  const fetch = () => sendFetch(t.cluster, positions, topics, { leader: t.node, bytesMax: 800 });
  const failed = assertRejects(fetch, KafkaError, "consumer_byte_rate");
  await waitUntil(() => {
    t.clock.advance(1);
    return t.broker.received.length === 2;
  });
  assertEquals((await failed).errorName, "THROTTLING_QUOTA_EXCEEDED");
  assertEquals(t.broker.requestsOf(Fetch).map(({ maxBytes }) => maxBytes), [800, 100]);
});
