import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { fc, runCase } from "../../../lib/testing/fast_check.ts";
import { testModelBug } from "../../../lib/testing/planted_bugs.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import {
  checkComplete,
  ConsumerInvariants,
  type ModelMember,
  stateOf,
} from "../../testing/consumer_invariants.ts";
import { CONSUMER_FAULTS, type ConsumerFault } from "../../testing/consumer_faults.ts";
import { ModelClassicConsumer } from "../../testing/model_classic_consumer.ts";
import { type Delivery, ModelConsumer } from "../../testing/model_consumer.ts";
import { GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";
import { ClassicGroup } from "../classic/classic_group.ts";
import { ConsumerGroup } from "../consumer/consumer_group.ts";

const TOPICS = ["t0", "t1"];
const CONSUMERS_PER_PROTOCOL = 3;

/** Events that the test must exercise to be meaningful. */
const REQUIRED_COVERAGE = [
  "a group is upgraded",
  "a group is downgraded",
  "classic: joined a consumer group",
  "classic: joined a classic group",
  "classic: REBALANCE_IN_PROGRESS",
  "classic: UNKNOWN_MEMBER_ID",
  "classic: ILLEGAL_GENERATION",
  "heartbeat: assigned more",
  "heartbeat: assigned less",
  "event: restart coordinator",
];

/** Enough rounds for dead members to expire and for rebalances that wait for them to finish. */
const SETTLING_ROUNDS = 150;
const ROUND_MS = 1000;

/** One model event. Each protocol has its own `consumerIndex` range. */
type Event =
  | { kind: "heartbeat"; consumerIndex: number; delivery: Delivery }
  | { kind: "classic step"; consumerIndex: number }
  | { kind: "leave" | "crash" | "start"; classic: boolean; consumerIndex: number }
  | { kind: "set topic"; name: string; partitions: number }
  | { kind: "advance time"; ms: number }
  | { kind: "restart coordinator"; compacted: boolean };

const consumerIndex = fc.nat(CONSUMERS_PER_PROTOCOL - 1);
const classic = fc.boolean();

const event: fc.Arbitrary<Event> = fc.oneof(
  {
    weight: 20,
    arbitrary: fc.record({
      kind: fc.constant("heartbeat" as const),
      consumerIndex,
      delivery: fc.constantFrom<Delivery>("applied", "applied", "applied", "late", "lost"),
    }),
  },
  {
    weight: 40,
    arbitrary: fc.record({ kind: fc.constant("classic step" as const), consumerIndex }),
  },
  {
    weight: 5,
    arbitrary: fc.record({ kind: fc.constant("leave" as const), classic, consumerIndex }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant("crash" as const), classic, consumerIndex }),
  },
  {
    weight: 5,
    arbitrary: fc.record({ kind: fc.constant("start" as const), classic, consumerIndex }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("set topic" as const),
      name: fc.constantFrom(...TOPICS),
      partitions: fc.integer({ min: 1, max: 6 }),
    }),
  },
  {
    weight: 15,
    arbitrary: fc.record({
      kind: fc.constant("advance time" as const),
      ms: fc.constantFrom(0, 100, 1000, 3000, 11_000),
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

const history = fc.array(event, { minLength: 30, maxLength: 200, size: "max" });

class Model {
  private readonly test: TestConsumerGroups;
  private readonly consumers: ModelConsumer[];
  private readonly classics: ModelClassicConsumer[];
  private readonly all: readonly ModelMember[];
  private readonly invariants = new ConsumerInvariants();
  private kind = "";

  constructor(fault: ConsumerFault | null, private readonly counts: Map<string, number>) {
    this.test = new TestConsumerGroups({}, 7, fault?.inject);
    this.test.setTopic("t0", 4);
    const count = (key: string) => this.count(key);
    const subscription = { names: TOPICS, pattern: "" };
    this.consumers = Array.from(
      { length: CONSUMERS_PER_PROTOCOL },
      () => new ModelConsumer(this.test, null, subscription, count),
    );
    this.classics = Array.from(
      { length: CONSUMERS_PER_PROTOCOL },
      (_, i) => new ModelClassicConsumer(this.test, i > 0, TOPICS, count),
    );
    for (const consumer of this.consumers) consumer.crash();
    this.all = [...this.consumers, ...this.classics];
  }

  run(events: readonly Event[]): void {
    for (const event of events) {
      this.count(`event: ${event.kind}`);
      this.apply(event);
      this.check();
    }
    this.settle();
  }

  private count(key: string): void {
    this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
  }

  private check(): void {
    for (const each of this.classics) each.pollResponses();
    this.invariants.check(this.test, this.all);
    const group = this.test.store.find(GROUP_ID);
    if (group === undefined || group.isEmpty) this.kind = "";
    else {
      if (this.kind === "classic" && group.kind === "consumer") this.count("a group is upgraded");
      if (this.kind === "consumer" && group.kind === "classic") this.count("a group is downgraded");
      this.kind = group.kind;
    }
  }

  private apply(event: Event): void {
    const { test, consumers, classics } = this;
    switch (event.kind) {
      case "heartbeat":
        return this.heartbeat(consumers[event.consumerIndex], event.delivery);
      case "classic step":
        return classics[event.consumerIndex].step();
      case "leave":
        if (event.classic) classics[event.consumerIndex].leave();
        else consumers[event.consumerIndex].leave(true);
        return;
      case "crash":
        return (event.classic ? classics : consumers)[event.consumerIndex].crash();
      case "start": {
        const each = (event.classic ? classics : consumers)[event.consumerIndex];
        if (!each.alive) each.start();
        return;
      }
      case "set topic":
        return test.setTopic(
          event.name,
          Math.max(event.partitions, test.partitionCount(event.name)),
        );
      case "advance time":
        return test.advance(event.ms);
      case "restart coordinator":
        return this.restart(event.compacted);
    }
  }

  /**
   * Whether a classic group is rebalancing. Its in-memory assignments then match neither the log
   * nor what the members consume. As in Kafka, upgrading or loading the group at that moment can
   * briefly give a partition two owners.
   */
  private get isClassicRebalancing(): boolean {
    const group = this.test.store.find(GROUP_ID);
    return group instanceof ClassicGroup && group.state !== "Stable" && group.state !== "Empty";
  }

  private heartbeat(consumer: ModelConsumer, delivery: Delivery): void {
    if (consumer.isMember || !this.isClassicRebalancing) consumer.heartbeat(delivery);
  }

  private restart(compacted: boolean): void {
    const { test } = this;
    if (this.isClassicRebalancing) return;
    const isConsumerGroup = test.store.find(GROUP_ID) instanceof ConsumerGroup;
    const before = isConsumerGroup ? stateOf(test) : null;
    if (compacted) test.compact();
    test.restart();
    for (const each of this.classics) each.disconnect();
    if (isConsumerGroup) assertEquals(stateOf(test), before);
  }

  /**
   * Checks that the group converges to a complete assignment if all live consumers keep running.
   */
  private settle(): void {
    const { test, consumers, classics } = this;
    for (let round = 0; round < SETTLING_ROUNDS; round++) {
      for (const each of classics) {
        each.step();
        this.check();
      }
      for (const each of consumers) {
        this.heartbeat(each, "applied");
        this.check();
      }
      test.advance(ROUND_MS);
      this.check();
    }
    const alive = this.all.filter((each) => each.alive);
    const group = test.store.find(GROUP_ID);
    if (group === undefined) return assertEquals(alive.length, 0);
    assertEquals(group.stateName, alive.length === 0 ? "Empty" : "Stable");
    assertEquals(group.memberCount, alive.length);
    if (alive.length > 0) {
      const hasLiveConsumer = consumers.some((each) => each.alive);
      assertEquals(group.kind, hasLiveConsumer ? "consumer" : "classic");
    }
    checkComplete(test, this.all);
  }
}

Deno.test("migration model: no partition ever has two owners, and all are eventually assigned", () => {
  const counts = new Map<string, number>();
  fc.assert(
    fc.property(history, (events) => new Model(null, counts).run(events)),
    { numRuns: scaled(300), seed: 848 },
  );
  console.log(Object.fromEntries([...counts].sort(([a], [b]) => a < b ? -1 : 1)));
  for (const key of REQUIRED_COVERAGE) {
    assert(counts.get(key)! > 20, `too few occurrences of ${key}`);
  }
});

/** The consumer group bugs that also affect mixed groups. */
const SHARED_FAULT_NAMES = ["every partition is treated as unowned", "sessions never expire"];

function consumerFault(name: string): ConsumerFault {
  const fault = CONSUMER_FAULTS.find((each) => each.name === name);
  assert(fault !== undefined, `unknown consumer group bug: ${name}`);
  return fault;
}

const FAULTS: readonly ConsumerFault[] = [
  ...SHARED_FAULT_NAMES.map(consumerFault),
  {
    name: "groups never migrate",
    inject({ groups }) {
      groups.migration = null;
    },
  },
  {
    name: "a downgraded group does not rebalance",
    inject({ classic }) {
      classic.rebalance = () => ({ records: [], response: undefined });
    },
  },
  {
    name: "classic members never get REBALANCE_IN_PROGRESS",
    inject({ classic: { consumerGroups } }) {
      const heartbeat = consumerGroups!.heartbeat.bind(consumerGroups);
      consumerGroups!.heartbeat = (...args) => ({
        ...heartbeat(...args),
        response: { errorCode: ErrorCode.NONE },
      });
    },
  },
];

for (const fault of FAULTS) {
  const property = fc.property(history, (events) => new Model(fault, new Map()).run(events));
  testModelBug(`migration model: detects an injected bug: ${fault.name}`, {
    seedsMax: 300,
    run: (n) => runCase(property, 848, n),
  });
}
