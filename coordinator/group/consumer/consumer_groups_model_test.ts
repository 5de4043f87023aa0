import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { fc, runCase } from "../../../lib/testing/fast_check.ts";
import { testModelBug } from "../../../lib/testing/planted_bugs.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { checkComplete, ConsumerInvariants, stateOf } from "../../testing/consumer_invariants.ts";
import { CONSUMER_FAULTS, type ConsumerFault } from "../../testing/consumer_faults.ts";
import {
  type Delivery,
  ModelConsumer,
  type ModelSubscription,
} from "../../testing/model_consumer.ts";
import { GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";

const CONSUMERS = 5;
const TOPICS = ["t0", "t1", "t2", "u0"];
const PATTERNS = ["", "", "t.*", "t[01]|u0", "u.*"];

const EVENT_KINDS: readonly Event["kind"][] = [
  "heartbeat",
  "subscribe",
  "leave",
  "crash",
  "start",
  "set topic",
  "delete topic",
  "advance time",
  "restart coordinator",
];

const HEARTBEAT_OUTCOMES = [
  "assigned more",
  "assigned less",
  "assigned the same",
  "response lost",
  "FENCED_MEMBER_EPOCH",
  "UNKNOWN_MEMBER_ID",
  "UNRELEASED_INSTANCE_ID",
];

/** Events that the test must exercise to be meaningful. */
const REQUIRED_COVERAGE = [
  ...EVENT_KINDS.map((kind) => `event: ${kind}`),
  ...HEARTBEAT_OUTCOMES.map((outcome) => `heartbeat: ${outcome}`),
];

/** Enough rounds for dead members to expire and patterns to refresh, plus a few heartbeats. */
const SETTLING_ROUNDS_MAX = 62;
const ROUND_MS = 1000;

/** One model event. */
type Event =
  | { kind: "heartbeat"; consumerIndex: number; delivery: Delivery }
  | { kind: "subscribe"; consumerIndex: number; subscription: ModelSubscription }
  | { kind: "leave"; consumerIndex: number; permanently: boolean }
  | { kind: "crash"; consumerIndex: number }
  | { kind: "start"; consumerIndex: number }
  | { kind: "set topic"; name: string; partitions: number }
  | { kind: "delete topic"; name: string }
  | { kind: "advance time"; ms: number }
  | { kind: "restart coordinator"; compacted: boolean };

const consumerIndex = fc.nat(CONSUMERS - 1);
const topic = fc.constantFrom(...TOPICS);
const subscription: fc.Arbitrary<ModelSubscription> = fc.record({
  names: fc.subarray([...TOPICS, "missing"]),
  pattern: fc.constantFrom(...PATTERNS),
});

const event: fc.Arbitrary<Event> = fc.oneof(
  {
    weight: 40,
    arbitrary: fc.record({
      kind: fc.constant("heartbeat" as const),
      consumerIndex,
      delivery: fc.constantFrom<Delivery>("applied", "applied", "applied", "late", "lost"),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("subscribe" as const), consumerIndex, subscription }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("leave" as const),
      consumerIndex,
      permanently: fc.boolean(),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("crash" as const), consumerIndex }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("start" as const), consumerIndex }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("set topic" as const),
      name: topic,
      partitions: fc.integer({ min: 1, max: 6 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("delete topic" as const), name: topic }) },
  {
    weight: 10,
    arbitrary: fc.record({
      kind: fc.constant("advance time" as const),
      ms: fc.constantFrom(0, 100, 1000, 5000, 11_000, 20_000),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("restart coordinator" as const),
      compacted: fc.boolean(),
    }),
  },
);

const history = fc.array(event, { minLength: 20, maxLength: 150, size: "max" });

class Model {
  readonly test: TestConsumerGroups;
  readonly consumers: ModelConsumer[];
  private readonly invariants = new ConsumerInvariants();

  constructor(fault: ConsumerFault | null, private readonly counts: Map<string, number>) {
    this.test = new TestConsumerGroups({}, 7, fault?.inject);
    this.consumers = Array.from({ length: CONSUMERS }, (_, i) => {
      const instanceId = i % 2 === 0 ? null : `instance-${i}`;
      const subscription = { names: ["t0"], pattern: "" };
      return new ModelConsumer(this.test, instanceId, subscription, (key) => this.count(key));
    });
    this.test.setTopic("t0", 4);
  }

  run(events: readonly Event[]): void {
    for (const event of events) {
      this.count(`event: ${event.kind}`);
      this.apply(event);
      this.invariants.check(this.test, this.consumers);
    }
    this.settle();
  }

  private count(key: string): void {
    this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
  }

  private apply(event: Event): void {
    const { test } = this;
    switch (event.kind) {
      case "heartbeat":
        return this.consumers[event.consumerIndex].heartbeat(event.delivery);
      case "subscribe":
        return this.consumers[event.consumerIndex].subscribe(event.subscription);
      case "leave":
        return this.consumers[event.consumerIndex].leave(event.permanently);
      case "crash":
        return this.consumers[event.consumerIndex].crash();
      case "start": {
        const consumer = this.consumers[event.consumerIndex];
        if (!consumer.alive) consumer.start();
        return;
      }
      case "set topic":
        return test.setTopic(
          event.name,
          Math.max(event.partitions, test.partitionCount(event.name)),
        );
      case "delete topic":
        if (test.topicNames().includes(event.name)) test.deleteTopic(event.name);
        return;
      case "advance time":
        return test.advance(event.ms);
      case "restart coordinator":
        return this.restart(event.compacted);
    }
  }

  private restart(compacted: boolean): void {
    const before = stateOf(this.test);
    if (compacted) this.test.compact();
    this.test.restart();
    assertEquals(stateOf(this.test), before);
  }

  /**
   * Checks that the group converges to a complete assignment if all live consumers keep sending
   * heartbeats.
   */
  private settle(): void {
    const { test, consumers } = this;
    for (let round = 0; round < SETTLING_ROUNDS_MAX; round++) {
      for (const consumer of consumers) consumer.heartbeat("applied");
      test.advance(ROUND_MS);
      this.invariants.check(test, consumers);
    }
    this.restart(false);
    const alive = consumers.filter((consumer) => consumer.alive);
    checkComplete(test, consumers);
    if (test.store.find(GROUP_ID) === undefined) return assertEquals(alive.length, 0);
    assertEquals(test.group().state, alive.length === 0 ? "Empty" : "Stable");
    assertEquals(test.group().memberCount, alive.length);
    assertEquals(test.runtime.context.timers.size, alive.length, "timers");
  }
}

Deno.test("consumer group model: no partition ever has two owners, and all are eventually assigned", () => {
  const counts = new Map<string, number>();
  fc.assert(
    fc.property(history, (events) => new Model(null, counts).run(events)),
    { numRuns: scaled(600), seed: 848 },
  );
  console.log(Object.fromEntries([...counts].sort(([a], [b]) => a < b ? -1 : 1)));
  for (const key of REQUIRED_COVERAGE) {
    assert(counts.get(key)! > 20, `too few occurrences of ${key}`);
  }
});

for (const fault of CONSUMER_FAULTS) {
  const property = fc.property(history, (events) => new Model(fault, new Map()).run(events));
  testModelBug(`consumer group model: detects an injected bug: ${fault.name}`, {
    seedsMax: 300,
    run: (n) => runCase(property, 848, n),
  });
}
