import { assertEquals } from "../../lib/testing/assert.ts";
import { inLaterTurn } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { HeardLeader } from "../../raft/raft_listener.ts";
import { TestCluster } from "../testing/test_cluster.ts";
import { BrokerWatch } from "./broker_watch.ts";
import type { Decide } from "./operation.ts";

const SESSION_MS = 9_000;

/** Node 1 is the active controller; brokers 2 and 3 are remote. */
class Fixture {
  readonly clock = new ManualClock();
  readonly cluster = new TestCluster({ brokers: [1, 2, 3] });
  /** Brokers whose addresses refuse connections. */
  readonly refused = new Set<number>();
  /** Brokers that never respond. */
  readonly hanging = new Set<number>();
  lastLeader: HeardLeader | null = null;
  /** If set, controller operations fail with this error. */
  failure: Error | null = null;
  readonly watch = new BrokerWatch({
    nodeId: 1,
    controller: {
      isActive: true,
      ask: (query) => query(this.cluster.context),
      decide: (operation) => this.decide(operation),
    },
    clock: this.clock,
    logger: silentLog,
    sessionMs: () => SESSION_MS,
    isRefused: (id) => Promise.resolve(this.refused.has(id)),
    askBroker: (id) => this.hanging.has(id) ? new Promise(() => {}) : Promise.resolve(),
    lastLeader: () => this.lastLeader,
  });

  private decide<R>(operation: Decide<R>): Promise<R> {
    if (this.failure !== null) return Promise.reject(this.failure);
    return Promise.resolve(this.cluster.decide(operation));
  }

  /** Makes this node the active controller. */
  async begin(): Promise<this> {
    this.watch.handleLeaderChange({ leaderId: 1, epoch: 1 });
    await this.pass(800);
    return this;
  }

  hear(id: number): void {
    this.watch.heard(id, this.epochOf(id));
  }

  epochOf(id: number): number {
    return this.cluster.image.brokers.get(id)!.epoch;
  }

  /** Advances the clock in small increments and runs pending callbacks. */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      this.clock.advance(Math.min(100, ms - passed));
      await new Promise<void>(inLaterTurn);
    }
  }

  get fenced(): number[] {
    return [...this.cluster.image.brokers.values()].filter((b) => b.fenced).map(({ id }) => id);
  }
}

Deno.test("BrokerHeartbeatManager: fences only brokers whose session timed out", async () => {
  const fixture = await new Fixture().begin();
  fixture.cluster.createTopic("t", [[2, 3]]);
  for (let i = 0; i < 6; i++) {
    fixture.hear(3);
    await fixture.pass(2_000);
  }
  assertEquals(fixture.fenced, [2]);
  assertEquals(fixture.cluster.partition("t").leader, 3);
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3], "the controller's local broker needs no session");
});

Deno.test("BrokerHeartbeatManager: a fenced broker gets a new session with its next heartbeat", async () => {
  const fixture = await new Fixture().begin();
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
  fixture.hear(2);
  fixture.cluster.heartbeat(2);
  assertEquals(fixture.fenced, [3]);
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
});

Deno.test("BrokerHeartbeatManager: fences a dead process as soon as its connection closes", async () => {
  const fixture = await new Fixture().begin();
  fixture.hear(2);
  fixture.hear(3);
  fixture.watch.connectionLost(3, fixture.epochOf(3));
  // The listener closes shortly after the connection.
  await fixture.pass(100);
  fixture.refused.add(3);
  await fixture.pass(300);
  assertEquals(fixture.fenced, [3]);
});

Deno.test("BrokerHeartbeatManager: a broker that still listens or reconnects keeps its session", async () => {
  const fixture = await new Fixture().begin();
  fixture.hear(2);
  fixture.hear(3);
  for (const id of [2, 3]) fixture.watch.connectionLost(id, fixture.epochOf(id));
  await fixture.pass(100);
  fixture.hear(3);
  fixture.refused.add(3);
  await fixture.pass(1_000);
  assertEquals(fixture.fenced, []);
  fixture.watch.connectionLost(3, fixture.epochOf(3) - 1);
  await fixture.pass(1_000);
  assertEquals(fixture.fenced, [], "a previous incarnation's connection is ignored");
});

Deno.test("BrokerHeartbeatManager: a new controller immediately fences a broker that died with the old one", async () => {
  const fixture = new Fixture();
  fixture.refused.add(2);
  await fixture.begin();
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a controller pause does not count against sessions", async () => {
  const fixture = await new Fixture().begin();
  fixture.hear(2);
  fixture.hear(3);
  fixture.clock.jump(60_000);
  await fixture.pass(1_000);
  assertEquals(fixture.fenced, []);
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
});

Deno.test("BrokerHeartbeatManager: a broker is alive while it is connected and its session is valid", async () => {
  const fixture = await new Fixture().begin();
  assertEquals(fixture.watch.isAlive(2), false, "no heartbeat received yet");
  fixture.hear(2);
  assertEquals(fixture.watch.isAlive(2), true);
  fixture.watch.connectionLost(2, fixture.epochOf(2));
  assertEquals(fixture.watch.isAlive(2), false);
  fixture.hear(2);
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.watch.isAlive(2), false);
});

Deno.test("BrokerHeartbeatManager: retries failed fencing unless leadership was lost", async () => {
  const fixture = await new Fixture().begin();
  fixture.failure = new Error("no space");
  await fixture.pass(SESSION_MS);
  assertEquals(fixture.fenced, []);
  fixture.failure = null;
  await fixture.pass(1_000);
  assertEquals(fixture.fenced, [2, 3]);

  const former = await new Fixture().begin();
  former.failure = new KafkaError("NOT_CONTROLLER");
  await former.pass(SESSION_MS);
  former.failure = null;
  await former.pass(SESSION_MS);
  assertEquals(former.fenced, []);
});

Deno.test("BrokerHeartbeatManager: fences an unresponsive broker before its session times out", async () => {
  const fixture = await new Fixture().begin();
  for (const id of [2, 3]) {
    fixture.hear(id);
    fixture.hanging.add(id);
  }
  for (let i = 0; i < 5; i++) {
    fixture.watch.fetched(3);
    await fixture.pass(500);
  }
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a heartbeat from a broker that cannot receive does not delay fencing", async () => {
  const fixture = await new Fixture().begin();
  for (const id of [2, 3]) {
    fixture.hear(id);
    fixture.watch.fetched(id);
  }
  fixture.hanging.add(2);
  await fixture.pass(1_200);
  fixture.hear(2);
  await fixture.pass(1_000);
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a hung former leader's timeout counts from its last contact", async () => {
  const fixture = new Fixture();
  fixture.hanging.add(2);
  fixture.lastLeader = { leaderId: 2, heardMs: fixture.clock.monotonic() - 2_000 };
  await fixture.begin();
  assertEquals(fixture.fenced, [], "3 may have lost data that 2 has");
  fixture.hear(3);
  await fixture.pass(300);
  assertEquals(fixture.fenced, [2]);
});
