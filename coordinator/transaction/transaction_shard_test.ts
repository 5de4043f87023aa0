import { MIRROR_PRODUCER_ID_MIN } from "../../cluster/image/mirror_topics.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { InvariantError } from "../../lib/invariant.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { EMPTY_IMAGE } from "../../cluster/image/metadata_image.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { TestRuntime } from "../testing/test_runtime.ts";
import {
  newTransaction,
  partitionsByTopic,
  PRODUCER_EPOCH_MAX,
  statusName,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";
import type { TransactionRecord } from "./transaction_record.ts";
import { TransactionSettings } from "./transaction_settings.ts";
import { type InitRequest, type MaybeProducer, TransactionShard } from "./transaction_shard.ts";
import { assertTransition, NEEDS_PRODUCER_ID } from "./transitions.ts";

const HOUR_MS = 60 * 60 * 1000;
const ORDERS = partitionsByTopic([{ topic: "orders", partition: 2 }]);
const ALL = { states: new Set<string>(), producerIds: new Set<number>(), durationMs: -1 };

/** A shard with helpers that send a producer's requests. New producer ids start at 1000. */
class Fixture {
  readonly runtime = new TestRuntime<TransactionRecord>();
  readonly prepared: [id: string, prepared: TransactionMetadata][] = [];
  readonly timedOut: [id: string, current: TransactionMetadata][] = [];
  shard: TransactionShard;
  nextProducerId = 1000;

  constructor(private readonly transactionVersion = 2) {
    this.shard = this.createShard();
    this.shard.onLoaded();
  }

  private createShard(): TransactionShard {
    const image = {
      ...EMPTY_IMAGE,
      features: new Map([["transaction.version", this.transactionVersion]]),
    };
    const config = new BrokerConfig(checkBrokerConfigs([]));
    const shard = new TransactionShard(this.runtime.context, {
      settings: new TransactionSettings(
        config,
        () => ({ ...image, nextProducerId: this.nextProducerId }),
      ),
      onPrepared: (_, id, prepared) => this.prepared.push([id, prepared]),
      onTimedOut: (id, current) => this.timedOut.push([id, current]),
    });
    this.runtime.replay = (record) => shard.replay(record);
    return shard;
  }

  /** Simulates a crash and reloads the state from the records. */
  restart(): void {
    this.runtime.crash();
    this.shard.onUnloaded();
    this.prepared.length = 0;
    this.shard = this.createShard();
    for (const record of this.runtime.records) this.shard.replay(record);
    this.shard.onLoaded();
  }

  private withId<R>(
    run: (newProducerId: number | null) => R | typeof NEEDS_PRODUCER_ID,
  ): R {
    const first = run(null);
    if (first !== NEEDS_PRODUCER_ID) return first;
    return run(this.nextProducerId++) as R;
  }

  init(id = "app", timeoutMs = 60_000, expected: InitRequest["expected"] = null) {
    return this.withId((newId) =>
      this.runtime.run(this.shard.initProducer(id, { timeoutMs, expected }, newId))
    ) as { producerId: number; producerEpoch: number };
  }

  begin(id = "app", clientVersion = 2) {
    const producer = this.init(id);
    this.runtime.run(this.shard.addPartitions(id, producer, ORDERS, clientVersion));
    return producer;
  }

  end(
    producer: { producerId: number; producerEpoch: number },
    committed = true,
    id = "app",
    clientVersion = 2,
  ) {
    const request = { ...producer, committed, clientVersion };
    return this.withId((newId): MaybeProducer =>
      this.runtime.run(this.shard.endTransaction(id, request, newId))
    ) as { producerId: number; producerEpoch: number };
  }

  complete(): void {
    for (const [id, prepared] of this.prepared.splice(0)) {
      this.runtime.run(this.shard.complete(id, prepared));
    }
  }

  /** Replays a record of the id "app", as a load does. */
  replay(fields: Partial<TransactionMetadata>): TransactionMetadata {
    const metadata = {
      ...newTransaction(1, 60_000, this.runtime.context.now()),
      producerEpoch: 0,
      ...fields,
    };
    this.shard.replay({ transactionalId: "app", metadata, valueVersion: 1 });
    return metadata;
  }

  state(id = "app"): string {
    return this.shard.describe(id).transactionState!;
  }

  list(filter: Partial<Parameters<TransactionShard["list"]>[0]> = {}): string[] {
    return runToCompletion(this.shard.list({ ...ALL, matches: () => true, ...filter }))
      .map(({ transactionalId }) => transactionalId).sort();
  }
}

const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;

Deno.test("transactions: a transaction goes from Empty to CompleteCommit", () => {
  const test = new Fixture();
  const producer = test.init();
  assertEquals([producer.producerId, producer.producerEpoch], [1000, 0]);
  assertEquals(test.state(), "Empty");
  test.runtime.run(test.shard.addPartitions("app", producer, ORDERS, 2));
  assertEquals(test.state(), "Ongoing");
  const next = test.end(producer);
  assertEquals([next.producerId, next.producerEpoch], [1000, 1]);
  assertEquals(test.state(), "PrepareCommit");
  assertEquals(test.prepared.map(([id, { partitions }]) => [id, partitions]), [["app", ORDERS]]);
  test.complete();
  assertEquals(test.state(), "CompleteCommit");
});

Deno.test("transactions: onPrepared is called only after the prepare record is committed", () => {
  const test = new Fixture();
  const producer = test.begin();
  test.runtime.holdCommits = true;
  test.end(producer);
  assertEquals(test.prepared.length, 0);
  test.runtime.commit();
  assertEquals(test.prepared.length, 1);
});

Deno.test("transactions: onPrepared waits again if the commit times out", () => {
  const test = new Fixture();
  const producer = test.begin();
  test.runtime.holdCommits = true;
  test.end(producer);
  test.runtime.commitLate();
  assertEquals(test.prepared.length, 0);
  test.runtime.commit();
  assertEquals(test.prepared.length, 1);
});

Deno.test("transactions: a new leader calls onPrepared once a loaded prepare record is committed", () => {
  const test = new Fixture();
  test.end(test.begin());
  test.runtime.holdCommits = true;
  test.restart();
  assertEquals(test.state(), "PrepareCommit");
  assertEquals(test.prepared.length, 0);
  test.runtime.commit();
  assertEquals(test.prepared.length, 1);
});

Deno.test("transactions: a new producer aborts the ongoing transaction and fences the old producer", () => {
  const test = new Fixture();
  const zombie = test.begin();
  const result = test.runtime.run(
    test.shard.initProducer("app", { timeoutMs: 1000, expected: null }, null),
  );
  assertEquals(result, "aborted");
  assertEquals(test.state(), "PrepareAbort");
  assertEquals(errorOf(() => test.init()), "CONCURRENT_TRANSACTIONS");
  test.complete();
  const owner = test.init();
  assertEquals([owner.producerId, owner.producerEpoch], [1000, 2]);
  const add = () => test.shard.addPartitions("app", zombie, ORDERS, 2);
  assertEquals(errorOf(add), "PRODUCER_FENCED");
  assertEquals(errorOf(() => test.end(zombie)), "PRODUCER_FENCED");
});

Deno.test("transactions: a restart resumes prepared transactions and leaves the others unchanged", () => {
  const test = new Fixture();
  const prepared = test.begin("prepared");
  test.end(prepared, false, "prepared");
  test.begin("open");
  test.end(test.begin("done"), true, "done");
  test.prepared.splice(0, 1);
  test.complete();
  test.restart();
  assertEquals(test.prepared.map(([id]) => id), ["prepared"]);
  assertEquals(["prepared", "open", "done"].map((id) => test.state(id)), [
    "PrepareAbort",
    "Ongoing",
    "CompleteCommit",
  ]);
  test.complete();
  assertEquals(test.state("prepared"), "CompleteAbort");
});

Deno.test("transactions: a transaction stays Ongoing if its prepare record is lost", () => {
  const test = new Fixture();
  const producer = test.begin();
  test.runtime.holdCommits = true;
  test.end(producer);
  test.restart();
  assertEquals(test.state(), "Ongoing");
  assertEquals(test.prepared, []);
});

Deno.test("transactions: the markers of an earlier transaction do not complete a later one", () => {
  const test = new Fixture();
  const next = test.end(test.begin());
  const [, old] = test.prepared[0];
  test.complete();
  test.runtime.run(test.shard.addPartitions("app", next, ORDERS, 2));
  test.end(next, false);
  test.runtime.run(test.shard.complete("app", old));
  assertEquals(test.state(), "PrepareAbort");
});

Deno.test("transactions: a timed-out transaction is aborted unless it has ended meanwhile", () => {
  const test = new Fixture();
  const producer = test.begin();
  test.begin("ended");
  test.runtime.clock.advance(60_000);
  assertEquals(test.timedOut, []);
  test.runtime.clock.advance(10_000);
  assertEquals(test.timedOut.map(([id]) => id), ["app", "ended"]);
  const [[, open], [, ended]] = test.timedOut;
  test.end({ producerId: 1001, producerEpoch: 0 }, true, "ended");
  test.runtime.run(test.shard.abortTimedOut("app", open, null));
  assertEquals(test.runtime.run(test.shard.abortTimedOut("ended", ended, null)), null);
  assertEquals([test.state(), test.state("ended")], ["PrepareAbort", "PrepareCommit"]);
  assertEquals(errorOf(() => test.end(producer)), "CONCURRENT_TRANSACTIONS");
  test.complete();
  assertEquals(errorOf(() => test.end(producer)), "PRODUCER_FENCED");
});

Deno.test("transactions: idle ids expire, but ids with an ongoing transaction do not", () => {
  const test = new Fixture();
  test.init("idle");
  const open = test.runtime.run(
    test.shard.initProducer("open", { timeoutMs: 0x7fffffff, expected: null }, 5),
  ) as { producerId: number; producerEpoch: number };
  test.runtime.run(test.shard.addPartitions("open", open, ORDERS, 2));
  test.runtime.clock.advance(7 * 24 * HOUR_MS);
  assertEquals(test.list(), ["open"]);
  assertEquals(errorOf(() => test.shard.describe("idle")), "TRANSACTIONAL_ID_NOT_FOUND");
  test.restart();
  assertEquals(test.list(), ["open"]);
});

Deno.test("transactions: one check expires any number of idle ids", () => {
  const test = new Fixture();
  for (let i = 0; i < 10_500; i++) test.init(`${i}`);
  test.runtime.clockStepMs = 7 * 24 * HOUR_MS;
  test.restart();
  test.runtime.clock.advance(HOUR_MS);
  assertEquals(test.list(), []);
});

Deno.test("transactions: verification succeeds only for the owner of an ongoing transaction", () => {
  const test = new Fixture();
  const producer = test.begin();
  assertEquals(test.shard.verifyPartitions("app", producer), ORDERS);
  const other = { ...producer, producerEpoch: 9 };
  assertEquals(errorOf(() => test.shard.verifyPartitions("app", other)), "PRODUCER_FENCED");
  const unknownId = () => test.shard.verifyPartitions("who", producer);
  assertEquals(errorOf(unknownId), "INVALID_PRODUCER_ID_MAPPING");
  test.end(producer);
  const late = () => test.shard.verifyPartitions("app", producer);
  assertEquals(errorOf(late), "PRODUCER_FENCED");
});

Deno.test("transactions: list filters by state, producer id, duration and transactional id", () => {
  const test = new Fixture();
  test.begin("a-open");
  test.init("b-empty");
  assertEquals(test.list(), ["a-open", "b-empty"]);
  assertEquals(test.list({ states: new Set(["Ongoing", "Dead"]) }), ["a-open"]);
  assertEquals(test.list({ producerIds: new Set([1001]) }), ["b-empty"]);
  assertEquals(test.list({ matches: (id) => id.startsWith("b") }), ["b-empty"]);
  test.runtime.clock.advance(5000);
  // As in Kafka, an id without a transaction matches every duration filter.
  assertEquals(test.list({ durationMs: 4999 }), ["a-open", "b-empty"]);
  assertEquals(test.list({ durationMs: 5000 }), ["b-empty"]);
});

Deno.test("transactions: describe includes the partitions", () => {
  const test = new Fixture();
  const startMs = test.runtime.context.now();
  test.begin();
  assertEquals(test.shard.describe("app"), {
    errorCode: ErrorCode.NONE,
    transactionalId: "app",
    transactionState: "Ongoing",
    transactionTimeoutMs: 60_000,
    transactionStartTimeMs: startMs,
    producerId: 1000,
    producerEpoch: 0,
    topics: [{ topic: "orders", partitions: [2] }],
  });
});

Deno.test("transactions: the producer id is rotated when the epoch is exhausted", () => {
  const test = new Fixture();
  let producer = test.begin();
  for (let epoch = 0; epoch < 0x7ffe; epoch++) {
    producer = test.end(producer);
    test.complete();
    test.runtime.run(test.shard.addPartitions("app", producer, ORDERS, 2));
  }
  assertEquals([producer.producerId, producer.producerEpoch], [1000, 0x7ffe]);
  const next = test.end(producer);
  assertEquals([next.producerId, next.producerEpoch], [1001, 0]);
  test.complete();
  assertEquals(test.shard.describe("app").producerId, 1001);
});

Deno.test("transactions: the record version follows transaction.version", () => {
  const versions = [0, 1, 2].map((level) => {
    const test = new Fixture(level);
    test.init();
    return test.runtime.records.map(({ valueVersion }) => valueVersion);
  });
  assertEquals(versions, [[0], [1], [1]]);
});

for (const days of [-30, 30]) {
  Deno.test(`transaction shard: a clock step of ${days} days changes no timeout and expires no id`, () => {
    const test = new Fixture();
    const { producerId } = test.init("idle");
    test.begin();
    test.runtime.clockStepMs = days * 24 * HOUR_MS;
    test.runtime.clock.advance(50_000);
    assertEquals(test.timedOut.length, 0);
    test.runtime.clock.advance(20_000);
    assertEquals(test.timedOut.length, 1);
    test.runtime.clock.advance(2 * HOUR_MS);
    assertEquals(test.shard.describe("idle").producerId, producerId);
  });
}

Deno.test("transaction shard: a loaded transaction that started in the future still times out", () => {
  const test = new Fixture();
  test.begin();
  test.runtime.clockStepMs = -HOUR_MS;
  test.restart();
  test.runtime.clock.advance(70_000);
  assertEquals(test.timedOut.length, 1);
});

Deno.test("InitProducerId replaces an ID from before the mirror once, and fences its other holders", () => {
  for (const isSameInstance of [false, true]) {
    const fixture = new Fixture();
    const old = fixture.init();
    fixture.nextProducerId = MIRROR_PRODUCER_ID_MIN;
    const next = fixture.init("app", 60_000, isSameInstance ? old : null);
    assertEquals([next.producerId, next.producerEpoch], [MIRROR_PRODUCER_ID_MIN, 0]);
    const retry = () => fixture.init("app", 60_000, old);
    if (isSameInstance) assertEquals(retry().producerId, next.producerId);
    else assertThrows(retry, KafkaError, "fenced");
    assertEquals(fixture.init().producerId, next.producerId);
    assertThrows(retry, KafkaError, "fenced");
  }
});

Deno.test("transaction shard: a prepared commit cannot be turned into an abort", () => {
  const test = new Fixture();
  test.end(test.begin());
  assertThrows(() => test.shard.abortTimedOut(...test.prepared[0], null), InvariantError);
  test.complete();
  assertEquals(test.state(), "CompleteCommit");
});

Deno.test("assertTransition() accepts only the changes of Kafka's state machine", () => {
  const idle = ["deleted", "Empty", "Ongoing", "PrepareAbort"];
  const valid: Record<string, string[]> = {
    Ongoing: ["Ongoing", "PrepareCommit", "PrepareAbort"],
    PrepareCommit: ["CompleteCommit"],
    PrepareAbort: ["CompleteAbort"],
  };
  const base = { ...newTransaction(1, 1, 0), producerEpoch: 1, partitions: ORDERS };
  const states = Object.values(TransactionStatus).map((status) => ({ ...base, status }));
  for (const from of states) {
    for (const to of [null, ...states]) {
      const name = to === null ? "deleted" : statusName(to.status);
      if ((valid[statusName(from.status)] ?? idle).includes(name)) assertTransition(from, to);
      else assertThrows(() => assertTransition(from, to), InvariantError);
    }
  }
  const ongoing = states[TransactionStatus.ONGOING];
  for (const change of [{ producerId: 2 }, { producerEpoch: 0 }, { partitions: new Map() }]) {
    assertThrows(() => assertTransition(ongoing, { ...ongoing, ...change }), InvariantError);
  }
});

Deno.test("transactions: a retry writes nothing, and only version 2 bumps the epoch", () => {
  for (const [version, responseEpoch, storedEpoch] of [[1, -1, 0], [2, 1, 1]]) {
    const test = new Fixture(version);
    const producer = test.begin("app", version);
    test.runtime.run(test.shard.addPartitions("app", producer, ORDERS, version));
    for (let attempt = 0; attempt < 2; attempt++) {
      assertEquals(test.end(producer, true, "app", version).producerEpoch, responseEpoch);
      test.complete();
    }
    assertEquals(test.shard.describe("app").producerEpoch, storedEpoch);
    assertEquals(test.runtime.records.map(({ valueVersion }) => valueVersion), [1, 1, 1, 1]);
  }
});

Deno.test("transactions: a prepared transaction verifies no write, and is completed only once", () => {
  const test = new Fixture();
  const { shard, runtime } = test;
  const next = test.end(test.begin());
  assertEquals(errorOf(() => shard.verifyPartitions("app", next)), "CONCURRENT_TRANSACTIONS");
  const [prepared] = test.prepared;
  for (const isFirst of [true, false]) {
    assertEquals(shard.isCurrent(...prepared), isFirst);
    assertEquals(runtime.run(shard.completeWithNewId(...prepared, 2000)), isFirst);
  }
  const { producerId, producerEpoch } = shard.describe("app");
  assertEquals([test.state(), producerId, producerEpoch], ["CompleteCommit", 2000, 0]);
});

Deno.test("transactions: no markers are sent if the prepared state is obsolete by the time of its commit", () => {
  for (
    const supersede of [
      ({ shard }) => shard.onUnloaded(),
      (test) => test.replay({ status: TransactionStatus.ONGOING }),
      ({ shard }) => shard.replay({ transactionalId: "app", metadata: null, valueVersion: 1 }),
    ] satisfies ((test: Fixture) => void)[]
  ) {
    const test = new Fixture();
    test.runtime.holdCommits = true;
    test.end(test.begin());
    supersede(test);
    test.runtime.commit();
    assertEquals(test.prepared, []);
    assertEquals(test.shard.isCurrent("app", test.runtime.records.at(-1)!.metadata!), false);
  }
});

Deno.test("transactions: a transaction that ends right after a load sends its markers once", () => {
  const test = new Fixture();
  const producer = test.begin();
  test.runtime.holdCommits = true;
  test.restart();
  test.end(producer);
  test.runtime.commit();
  assertEquals(test.prepared.length, 1);
});

Deno.test("transactions: fencing the last epoch writes nothing until a new producer id is allocated", () => {
  const test = new Fixture();
  const ongoing = test.replay({
    status: TransactionStatus.ONGOING,
    producerEpoch: PRODUCER_EPOCH_MAX - 1,
  });
  for (
    const { records, response } of [
      test.shard.abortTimedOut("app", ongoing, null),
      test.shard.initProducer("app", { timeoutMs: 1, expected: null }, null),
    ]
  ) assertEquals([records, response], [[], NEEDS_PRODUCER_ID]);
});

Deno.test("transactions: without a mirror, InitProducerId keeps the producer id and fences its predecessor", () => {
  const test = new Fixture();
  test.replay({ previousProducerId: 0, lastProducerEpoch: 3 });
  assertEquals(
    errorOf(() => test.init("app", 1, { producerId: 0, producerEpoch: 3 })),
    "PRODUCER_FENCED",
  );
  assertEquals(test.init().producerId, 1);
});

Deno.test("transactions: the timeout runs from the start of the transaction, whichever record precedes it", () => {
  const { ONGOING, COMPLETE_COMMIT } = TransactionStatus;
  for (
    const [status, earlierAgeMs, ageMs, clockStepMs, isTimedOut] of [
      [COMPLETE_COMMIT, HOUR_MS, HOUR_MS, 0, true],
      // Compaction has removed the end of the earlier transaction.
      [ONGOING, HOUR_MS, 0, 0, false],
      // A partition is added after a clock step.
      [ONGOING, 0, 0, HOUR_MS, false],
    ] as const
  ) {
    const test = new Fixture();
    const nowMs = test.runtime.clock.now();
    test.replay({ status, startMs: nowMs - earlierAgeMs });
    test.runtime.clockStepMs = clockStepMs;
    test.replay({ status: ONGOING, startMs: nowMs - ageMs });
    test.runtime.clock.advance(10_000);
    assertEquals(test.timedOut.length > 0, isTimedOut);
  }
});

Deno.test("transactions: an id is idle from its last update on, by both clocks and the cutoff", () => {
  const test = new Fixture();
  const { runtime, shard } = test;
  const isIdle = (idleMs: number, cutoffMs?: number) =>
    [...shard.idleIds(idleMs, cutoffMs)].flat().length > 0;
  test.replay({ lastUpdateMs: 0 });
  const { lastUpdateMs } = test.replay({});
  runtime.clock.advance(10);
  assertEquals([isIdle(10), isIdle(0, lastUpdateMs), isIdle(0, lastUpdateMs - 1)], [
    true,
    true,
    false,
  ]);
  runtime.clockStepMs = HOUR_MS;
  assertEquals(isIdle(11), false);
  runtime.clockStepMs = -1;
  assertEquals(isIdle(10), false);
  test.replay({ status: TransactionStatus.PREPARE_COMMIT });
  assertEquals(isIdle(0), false);
});

Deno.test("transactions: only a negative duration lists a transaction that starts in the future", () => {
  const test = new Fixture();
  test.begin();
  test.runtime.clockStepMs = -HOUR_MS;
  assertEquals([test.list({ durationMs: -1 }), test.list({ durationMs: 0 })], [["app"], []]);
});
