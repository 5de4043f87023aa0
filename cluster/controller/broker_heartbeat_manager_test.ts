import { assertEquals } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { LeaderContact } from "../../raft/raft_listener.ts";
import { directoryOf, idOf, TestController } from "../testing/test_controller.ts";
import { BrokerHeartbeatManager } from "./broker_heartbeat_manager.ts";
import type { ControllerContext, ControllerOperation } from "./operation.ts";

const SESSION_MS = 9_000;

/** Node 1 is the active controller; brokers 2 and 3 are remote. */
class Fixture {
  readonly clock = new ManualClock();
  readonly cluster: TestController;
  /** Brokers whose addresses refuse connections. */
  readonly notListening = new Set<number>();
  /** Brokers that never respond. */
  readonly hanging = new Set<number>();
  lastLeader: LeaderContact | null = null;
  /** If set, controller operations fail with this error. */
  failure: Error | null = null;
  /** The number of submitted operations. */
  operations = 0;
  /** How often a broker has become unresponsive. */
  alarms = 0;
  probes = 0;
  readonly logger = new LogRecorder();
  readonly controller = {
    isActive: true,
    inspect: <R>(query: (context: ControllerContext) => R) => query(this.cluster.context),
    submit: <R>(operation: ControllerOperation<R>) => this.submit(operation),
  };
  readonly manager = new BrokerHeartbeatManager({
    nodeId: 1,
    controller: this.controller,
    clock: this.clock,
    logger: this.logger,
    sessionMs: () => SESSION_MS,
    isConnectionRefused: (id) => {
      this.probes++;
      return Promise.resolve(this.notListening.has(id));
    },
    probeBroker: (id) => {
      this.probes++;
      return this.hanging.has(id) ? new Promise(() => {}) : Promise.resolve();
    },
    onUnresponsive: () => this.alarms++,
    onFenced: () => {},
    lastLeader: () => this.lastLeader,
  });

  constructor(brokers = [1, 2, 3]) {
    this.cluster = new TestController({ brokers });
  }

  /** Makes it look as if this broker had died while it was the active controller. */
  killFormerController(id: number): void {
    this.lastLeader = { leaderId: id, contactMs: this.clock.monotonic() };
    this.notListening.add(id);
  }

  private submit<R>(operation: ControllerOperation<R>): Promise<R> {
    this.operations++;
    if (this.failure !== null) return Promise.reject(this.failure);
    return Promise.resolve(this.cluster.submit(operation));
  }

  /** Makes this node the active controller. */
  async activate(): Promise<this> {
    this.manager.handleLeaderChange({ leaderId: 1, epoch: 1 });
    await this.advance(800);
    return this;
  }

  heartbeat(id: number): void {
    this.manager.onHeartbeat(id, this.epochOf(id));
  }

  epochOf(id: number): number {
    return this.cluster.image.brokers.get(id)!.epoch;
  }

  /** Advances the clock in small increments and runs pending callbacks. */
  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 100) {
      this.clock.advance(Math.min(100, ms - passed));
      await new Promise<void>(inNextIteration);
    }
  }

  get fenced(): number[] {
    return [...this.cluster.image.brokers.values()].filter((b) => b.fenced).map(({ id }) => id);
  }
}

Deno.test("BrokerHeartbeatManager: fences only brokers whose session timed out", async () => {
  const fixture = await new Fixture().activate();
  fixture.cluster.createTopic("t", [[2, 3]]);
  for (let i = 0; i < 6; i++) {
    fixture.heartbeat(3);
    await fixture.advance(2_000);
  }
  assertEquals(fixture.fenced, [2]);
  assertEquals(fixture.cluster.partition("t").leader, 3);
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3], "the controller's local broker needs no session");
});

Deno.test("BrokerHeartbeatManager: a fenced broker gets a new session with its next heartbeat", async () => {
  const fixture = await new Fixture().activate();
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
  fixture.heartbeat(2);
  fixture.cluster.heartbeat(2);
  assertEquals(fixture.fenced, [3]);
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
});

Deno.test("BrokerHeartbeatManager: fences a dead process as soon as its connection closes", async () => {
  const fixture = await new Fixture().activate();
  fixture.heartbeat(2);
  fixture.heartbeat(3);
  fixture.manager.connectionLost(3, fixture.epochOf(3));
  // The listener closes shortly after the connection.
  await fixture.advance(100);
  fixture.notListening.add(3);
  await fixture.advance(300);
  assertEquals(fixture.fenced, [3]);
});

Deno.test("BrokerHeartbeatManager: a broker that still listens or reconnects keeps its session", async () => {
  const fixture = await new Fixture().activate();
  fixture.heartbeat(2);
  fixture.heartbeat(3);
  for (const id of [2, 3]) fixture.manager.connectionLost(id, fixture.epochOf(id));
  await fixture.advance(100);
  fixture.heartbeat(3);
  fixture.notListening.add(3);
  await fixture.advance(1_000);
  assertEquals(fixture.fenced, []);
  fixture.manager.connectionLost(3, fixture.epochOf(3) - 1);
  await fixture.advance(1_000);
  assertEquals(fixture.fenced, [], "a previous incarnation's connection is ignored");
});

Deno.test("BrokerHeartbeatManager: a new controller immediately fences a broker that died with the old one", async () => {
  const fixture = new Fixture();
  fixture.killFormerController(2);
  await fixture.activate();
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a controller pause does not count against sessions", async () => {
  const fixture = await new Fixture().activate();
  fixture.heartbeat(2);
  fixture.heartbeat(3);
  fixture.clock.jump(60_000);
  await fixture.advance(1_000);
  assertEquals(fixture.fenced, []);
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.fenced, [2, 3]);
});

Deno.test("BrokerHeartbeatManager: a broker is alive while it is connected and its session is valid", async () => {
  const fixture = await new Fixture().activate();
  assertEquals(fixture.manager.isAlive(2), false, "no heartbeat received yet");
  fixture.heartbeat(2);
  assertEquals(fixture.manager.isAlive(2), true);
  fixture.manager.connectionLost(2, fixture.epochOf(2));
  assertEquals(fixture.manager.isAlive(2), false);
  fixture.heartbeat(2);
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.manager.isAlive(2), false);
});

Deno.test("BrokerHeartbeatManager: retries failed fencing unless leadership was lost", async () => {
  const fixture = await new Fixture().activate();
  fixture.failure = new Error("no space");
  await fixture.advance(SESSION_MS);
  assertEquals(fixture.fenced, []);
  fixture.failure = null;
  await fixture.advance(1_000);
  assertEquals(fixture.fenced, [2, 3]);

  const former = await new Fixture().activate();
  former.failure = new KafkaError("NOT_CONTROLLER");
  await former.advance(SESSION_MS);
  former.failure = null;
  await former.advance(SESSION_MS);
  assertEquals(former.fenced, []);
});

Deno.test("BrokerHeartbeatManager: reports an unresponsive broker, and fences it only when its session times out", async () => {
  const fixture = await new Fixture().activate();
  for (const id of [2, 3]) {
    fixture.heartbeat(id);
    fixture.hanging.add(id);
  }
  for (let i = 0; i < 5; i++) {
    fixture.manager.onFetch(3);
    await fixture.advance(500);
  }
  assertEquals(fixture.manager.unresponsiveBrokers(), [2]);
  assertEquals(fixture.alarms, 1);
  await fixture.advance(SESSION_MS - 3_000);
  assertEquals(fixture.fenced, []);
  fixture.heartbeat(3);
  await fixture.advance(1_000);
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a heartbeat from a broker that cannot receive does not hide the fault", async () => {
  const fixture = await new Fixture().activate();
  for (const id of [2, 3]) {
    fixture.heartbeat(id);
    fixture.manager.onFetch(id);
  }
  fixture.hanging.add(2);
  await fixture.advance(1_200);
  fixture.heartbeat(2);
  await fixture.advance(1_000);
  assertEquals(fixture.manager.unresponsiveBrokers(), [2]);
});

Deno.test("BrokerHeartbeatManager: a hung former leader's timeout counts from its last contact", async () => {
  const fixture = new Fixture();
  fixture.hanging.add(2);
  fixture.lastLeader = { leaderId: 2, contactMs: fixture.clock.monotonic() - 2_000 };
  await fixture.activate();
  assertEquals(fixture.manager.unresponsiveBrokers(), [2]);
});

Deno.test("BrokerHeartbeatManager: a standby controller, the local broker and a stale epoch have no session", async () => {
  const fixture = new Fixture();
  fixture.heartbeat(1);
  fixture.manager.onHeartbeat(2, fixture.epochOf(2) - 1);
  fixture.controller.isActive = false;
  fixture.heartbeat(3);
  assertEquals([1, 2, 3].filter((id) => fixture.manager.isAlive(id)), []);
  fixture.killFormerController(2);
  await fixture.activate();
  assertEquals(fixture.fenced, []);
});

Deno.test("BrokerHeartbeatManager: a process with other disks waits for an unfenced broker to reconnect", () => {
  const fixture = new Fixture();
  const { manager, cluster, clock } = fixture;
  const other = idOf(99);
  cluster.fence(3);
  // This registration predates directory IDs.
  cluster.apply([metadataRecord("RegisterBrokerRecord", 2, { brokerId: 4, fenced: false })]);
  manager.handleLeaderChange({ leaderId: 1, epoch: 1 });
  clock.jump(1_499);
  assertEquals([2, 3, 4].filter((id) => manager.isAlive(id, [other])), [2]);
  assertEquals(manager.isAlive(2, [other, directoryOf(2)]), false);
  clock.jump(1);
  assertEquals(manager.isAlive(2, [other]), false);
});

Deno.test("BrokerHeartbeatManager: heartbeats show that a broker is responsive only until it fetches", async () => {
  const fixture = await new Fixture().activate();
  fixture.hanging.add(2).add(3);
  fixture.manager.onFetch(2);
  for (let i = 0; i < 5; i++) {
    for (const id of [2, 3]) fixture.heartbeat(id);
    await fixture.advance(500);
  }
  assertEquals(fixture.manager.unresponsiveBrokers(), [2]);
});

Deno.test("BrokerHeartbeatManager: a refused probe is ignored after a reconnection or a stop", async () => {
  for (
    const [interrupt, ...fenced] of [
      [() => {}, 2],
      [(fixture: Fixture) => fixture.heartbeat(2)],
      [(fixture: Fixture) => fixture.manager.stop()],
    ] as const
  ) {
    const fixture = new Fixture();
    fixture.heartbeat(2);
    fixture.notListening.add(2);
    fixture.manager.connectionLost(2, fixture.epochOf(2));
    interrupt(fixture);
    await new Promise<void>(inNextIteration);
    assertEquals(fixture.fenced, fenced);
  }
});

Deno.test("BrokerHeartbeatManager: a broker that has outlived a refused probe is not fenced for another", async () => {
  const fixture = new Fixture();
  fixture.killFormerController(2);
  await fixture.activate();
  fixture.heartbeat(2);
  fixture.cluster.heartbeat(2);
  fixture.manager.connectionLost(2, fixture.epochOf(2));
  await fixture.advance(100);
  assertEquals(fixture.fenced, []);
});

Deno.test("BrokerHeartbeatManager: failed fencing is not retried after a heartbeat or a failover", async () => {
  for (
    const interrupt of [
      (fixture: Fixture) => fixture.heartbeat(2),
      (fixture: Fixture) => fixture.controller.isActive = false,
    ]
  ) {
    const fixture = new Fixture();
    fixture.failure = new Error("no space");
    fixture.killFormerController(2);
    await fixture.activate();
    fixture.failure = null;
    interrupt(fixture);
    await fixture.advance(1_000);
    assertEquals(fixture.fenced, []);
  }
});

Deno.test("BrokerHeartbeatManager: a former controller drops its sessions, and stops all work", async () => {
  const fixture = await new Fixture().activate();
  const { manager, controller } = fixture;
  fixture.heartbeat(2);
  manager.connectionLost(3, fixture.epochOf(3));
  await fixture.advance(1);
  controller.isActive = false;
  manager.handleLeaderChange({ leaderId: 2, epoch: 2 });
  assertEquals(manager.isAlive(2), false);
  const { probes } = fixture;
  await fixture.advance(2_000);
  assertEquals([fixture.operations, fixture.probes], [0, probes]);
});

Deno.test("BrokerHeartbeatManager: brokers that refuse connections are fenced early, unless most do", async () => {
  for (let brokerCount = 1; brokerCount <= 5; brokerCount++) {
    // The controller is dedicated.
    const brokers = Array.from({ length: brokerCount }, (_, i) => 11 + i);
    for (let lostCount = 1; lostCount <= brokerCount; lostCount++) {
      const fixture = await new Fixture(brokers).activate();
      const lost = brokers.slice(0, lostCount);
      const description = `${lostCount} of ${brokerCount} brokers`;
      for (const id of brokers) fixture.heartbeat(id);
      for (const id of lost) fixture.notListening.add(id);
      for (const id of lost) fixture.manager.connectionLost(id, fixture.epochOf(id));
      await fixture.advance(4_000);
      assertEquals(fixture.fenced, lostCount > brokerCount / 2 ? [] : lost, description);
      for (const id of brokers.slice(lostCount)) fixture.heartbeat(id);
      await fixture.advance(SESSION_MS - 3_000);
      assertEquals(fixture.fenced, lost, description);
    }
  }
});

Deno.test("BrokerHeartbeatManager: the first controller after a restart immediately fences a broker that is down", async () => {
  const fixture = new Fixture();
  fixture.notListening.add(2);
  await fixture.activate();
  assertEquals(fixture.fenced, [2]);
});

Deno.test("BrokerHeartbeatManager: a new controller trusts a refusal only after the broker had time to contact it", async () => {
  for (const isRunning of [true, false]) {
    const fixture = new Fixture();
    fixture.lastLeader = { leaderId: 3, contactMs: fixture.clock.monotonic() };
    fixture.notListening.add(2);
    await fixture.activate();
    assertEquals(fixture.fenced, []);
    // A broker can die between its first fetch and its first heartbeat.
    fixture.manager.onFetch(2);
    if (isRunning) fixture.heartbeat(2);
    await fixture.advance(400);
    assertEquals(fixture.fenced, isRunning ? [] : [2]);
  }
});

Deno.test("BrokerHeartbeatManager: only a check that is more than 500 ms late extends the sessions", () => {
  for (const [lateMs, isAlive] of [[500, false], [501, true]] as const) {
    const fixture = new Fixture();
    fixture.heartbeat(2);
    fixture.clock.jump(500 + lateMs);
    fixture.clock.advance(0);
    fixture.clock.jump(SESSION_MS - 1_000);
    assertEquals(fixture.manager.isAlive(2), isAlive);
  }
});
