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

/** The active controller is node 1; brokers 2 and 3 are elsewhere. */
class Watched {
  readonly clock = new ManualClock();
  readonly cluster = new TestCluster({ brokers: [1, 2, 3] });
  /** At whose addresses nobody listens. */
  readonly refused = new Set<number>();
  /** Who answers nothing. */
  readonly hanging = new Set<number>();
  lastLeader: HeardLeader | null = null;
  /** What decisions fail with, until it is null. */
  failure: Error | null = null;
  readonly watch = new BrokerWatch({
    nodeId: 1,
    controller: {
      isActive: true,
      ask: (question) => question(this.cluster.context),
      decide: (decide) => this.decide(decide),
    },
    clock: this.clock,
    logger: silentLog,
    sessionMs: () => SESSION_MS,
    isRefused: (id) => Promise.resolve(this.refused.has(id)),
    askBroker: (id) => this.hanging.has(id) ? new Promise(() => {}) : Promise.resolve(),
    lastLeader: () => this.lastLeader,
  });

  private decide<R>(decide: Decide<R>): Promise<R> {
    if (this.failure !== null) return Promise.reject(this.failure);
    return Promise.resolve(this.cluster.decide(decide));
  }

  /** The node has become the active controller. */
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

  /** Lets time go on in small steps, and all that follows from it. */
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

Deno.test("broker watch: who is silent for the time of a session is fenced, who is heard is not", async () => {
  const watched = await new Watched().begin();
  watched.cluster.createTopic("t", [[2, 3]]);
  for (let i = 0; i < 6; i++) {
    watched.hear(3);
    await watched.pass(2_000);
  }
  assertEquals(watched.fenced, [2]);
  assertEquals(watched.cluster.partition("t").leader, 3);
  await watched.pass(SESSION_MS);
  assertEquals(watched.fenced, [2, 3], "the controller's own broker needs no session");
});

Deno.test("broker watch: whoever was fenced is watched again once it is heard", async () => {
  const watched = await new Watched().begin();
  await watched.pass(SESSION_MS);
  assertEquals(watched.fenced, [2, 3]);
  watched.hear(2);
  watched.cluster.heartbeat(2);
  assertEquals(watched.fenced, [3]);
  await watched.pass(SESSION_MS);
  assertEquals(watched.fenced, [2, 3]);
});

Deno.test("broker watch: a process that is gone is fenced as soon as its connection breaks", async () => {
  const watched = await new Watched().begin();
  watched.hear(2);
  watched.hear(3);
  watched.watch.connectionLost(3, watched.epochOf(3));
  // Its listener is closed a little later than the connection.
  await watched.pass(100);
  watched.refused.add(3);
  await watched.pass(300);
  assertEquals(watched.fenced, [3]);
});

Deno.test("broker watch: one that is there still, or connects anew, has the time of its session", async () => {
  const watched = await new Watched().begin();
  watched.hear(2);
  watched.hear(3);
  for (const id of [2, 3]) watched.watch.connectionLost(id, watched.epochOf(id));
  await watched.pass(100);
  watched.hear(3);
  watched.refused.add(3);
  await watched.pass(1_000);
  assertEquals(watched.fenced, []);
  watched.watch.connectionLost(3, watched.epochOf(3) - 1);
  await watched.pass(1_000);
  assertEquals(watched.fenced, [], "an earlier incarnation's connection says nothing");
});

Deno.test("broker watch: a new controller finds out at once whose process has gone with the old one", async () => {
  const watched = new Watched();
  watched.refused.add(2);
  await watched.begin();
  assertEquals(watched.fenced, [2]);
});

Deno.test("broker watch: time in which the controller was paused itself counts for nobody", async () => {
  const watched = await new Watched().begin();
  watched.hear(2);
  watched.hear(3);
  watched.clock.jump(60_000);
  await watched.pass(1_000);
  assertEquals(watched.fenced, []);
  await watched.pass(SESSION_MS);
  assertEquals(watched.fenced, [2, 3]);
});

Deno.test("broker watch: while a broker's connection is open, no other takes its place", async () => {
  const watched = await new Watched().begin();
  assertEquals(watched.watch.isAlive(2), false, "it was not heard yet");
  watched.hear(2);
  assertEquals(watched.watch.isAlive(2), true);
  watched.watch.connectionLost(2, watched.epochOf(2));
  assertEquals(watched.watch.isAlive(2), false);
  watched.hear(2);
  await watched.pass(SESSION_MS);
  assertEquals(watched.watch.isAlive(2), false);
});

Deno.test("broker watch: fencing that fails is tried again, but not by who leads no more", async () => {
  const watched = await new Watched().begin();
  watched.failure = new Error("no space");
  await watched.pass(SESSION_MS);
  assertEquals(watched.fenced, []);
  watched.failure = null;
  await watched.pass(1_000);
  assertEquals(watched.fenced, [2, 3]);

  const former = await new Watched().begin();
  former.failure = new KafkaError("NOT_CONTROLLER");
  await former.pass(SESSION_MS);
  former.failure = null;
  await former.pass(SESSION_MS);
  assertEquals(former.fenced, []);
});

Deno.test("broker watch: one that is silent and does not answer is fenced soon", async () => {
  const watched = await new Watched().begin();
  for (const id of [2, 3]) {
    watched.hear(id);
    watched.hanging.add(id);
  }
  for (let i = 0; i < 5; i++) {
    watched.watch.fetched(3);
    await watched.pass(500);
  }
  assertEquals(watched.fenced, [2]);
});

Deno.test("broker watch: the last heartbeat of one that hears nothing any more gains it no time", async () => {
  const watched = await new Watched().begin();
  for (const id of [2, 3]) {
    watched.hear(id);
    watched.watch.fetched(id);
  }
  watched.hanging.add(2);
  await watched.pass(1_200);
  watched.hear(2);
  await watched.pass(1_000);
  assertEquals(watched.fenced, [2]);
});

Deno.test("broker watch: a leader that hangs has been silent for long once there is another", async () => {
  const watched = new Watched();
  watched.hanging.add(2);
  watched.lastLeader = { leaderId: 2, heardMs: watched.clock.monotonic() - 2_000 };
  await watched.begin();
  assertEquals(watched.fenced, [], "3 may have lost what 2 has");
  watched.hear(3);
  await watched.pass(300);
  assertEquals(watched.fenced, [2]);
});
