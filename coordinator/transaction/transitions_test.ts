import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  EPOCH_BUMP_VERSION,
  newTransaction,
  partitionsByTopic,
  PRODUCER_EPOCH_MAX,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";
import {
  addPartitions,
  complete,
  endTransaction,
  endTransactionWithBump,
  fence,
  initProducer,
  isReplacementRetry,
  NEEDS_PRODUCER_ID,
  requireExpected,
} from "./transitions.ts";

const NOW = 1_000_000;
const LATER = NOW + 500;
const PRODUCER = 1000;
const NEXT_PRODUCER = 2000;
/** The last epoch that a producer is ever given. */
const LAST_EPOCH = PRODUCER_EPOCH_MAX - 1;

const {
  EMPTY,
  ONGOING,
  PREPARE_COMMIT,
  PREPARE_ABORT,
  COMPLETE_COMMIT,
  COMPLETE_ABORT,
} = TransactionStatus;

const PARTITIONS = partitionsByTopic([
  { topic: "a", partition: 0 },
  { topic: "a", partition: 3 },
  { topic: "b", partition: 1 },
]);

function metadata(fields: Partial<TransactionMetadata> = {}): TransactionMetadata {
  return { ...newTransaction(PRODUCER, 60_000, NOW), producerEpoch: 5, ...fields };
}

function errorOf(run: () => unknown): string {
  return assertThrows(run, KafkaError).errorName;
}

/** Summarizes a transition's result: its next state, its error or an immediate response. */
function outcomeOf(
  run: () => TransactionMetadata | typeof NEEDS_PRODUCER_ID | { readonly ended: unknown } | null,
): string {
  try {
    const result = run();
    if (result === null) return "nothing";
    if (result === NEEDS_PRODUCER_ID) return "needs id";
    return "ended" in result ? "ended" : `status ${result.status}`;
  } catch (error) {
    return (error as KafkaError).errorName;
  }
}

const init = { timeoutMs: 30_000, expected: null, newProducerId: null, nowMs: LATER };

Deno.test("init: the first producer gets epoch 0 and each later one bumps it", () => {
  const first = initProducer(newTransaction(PRODUCER, 60_000, NOW), init);
  if (first === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals([first.producerId, first.producerEpoch, first.lastProducerEpoch], [PRODUCER, 0, -1]);
  assertEquals([first.status, first.timeoutMs, first.lastUpdateMs], [EMPTY, 30_000, LATER]);
  const second = initProducer(first, init);
  if (second === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals([second.producerEpoch, second.startMs], [1, -1]);
});

Deno.test("init: the expected epoch is bumped once, and a retry returns the same epoch", () => {
  const expected = { producerId: PRODUCER, producerEpoch: 5 };
  const next = initProducer(metadata(), { ...init, expected });
  if (next === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals([next.producerEpoch, next.lastProducerEpoch], [6, 5]);
  const again = initProducer(next, { ...init, expected });
  if (again === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals([again.producerEpoch, again.lastProducerEpoch], [6, 5]);
  const stale = { ...init, expected: { producerId: PRODUCER, producerEpoch: 4 } };
  assertEquals(errorOf(() => initProducer(next, stale)), "PRODUCER_FENCED");
});

Deno.test("init: a producer with a different producer id is fenced", () => {
  const of = (producerId: number, producerEpoch: number) => ({ producerId, producerEpoch });
  requireExpected(metadata(), null);
  requireExpected(metadata(), of(PRODUCER, 3)); // The epoch is checked later.
  requireExpected(newTransaction(PRODUCER, 1, NOW), of(77, 3)); // The transactional id is new.
  assertEquals(errorOf(() => requireExpected(metadata(), of(77, 3))), "PRODUCER_FENCED");
  // The response that rotated the producer id was lost.
  const changed = metadata({ producerId: NEXT_PRODUCER, previousProducerId: PRODUCER });
  requireExpected(changed, of(PRODUCER, LAST_EPOCH));
  assertEquals(errorOf(() => requireExpected(changed, of(PRODUCER, 7))), "PRODUCER_FENCED");
});

Deno.test("init: the producer id is rotated when the epoch is exhausted", () => {
  const last = metadata({ producerEpoch: LAST_EPOCH });
  assertEquals(initProducer(last, init), NEEDS_PRODUCER_ID);
  const plain = initProducer(last, { ...init, newProducerId: NEXT_PRODUCER });
  if (plain === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals(
    [plain.producerId, plain.previousProducerId, plain.producerEpoch, plain.lastProducerEpoch],
    [NEXT_PRODUCER, PRODUCER, 0, -1],
  );
  const expected = { producerId: PRODUCER, producerEpoch: LAST_EPOCH };
  const named = initProducer(last, { ...init, expected, newProducerId: NEXT_PRODUCER });
  if (named === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals(named.lastProducerEpoch, LAST_EPOCH);
  const again = initProducer(named, { ...init, expected });
  if (again === NEEDS_PRODUCER_ID) throw new Error();
  assertEquals([again.producerId, again.producerEpoch], [NEXT_PRODUCER, 0]);
});

Deno.test("partitions: the first add starts the transaction and later adds extend it", () => {
  const started = addPartitions(metadata(), metadata(), PARTITIONS, 2, LATER)!;
  assertEquals([started.status, started.startMs, started.clientVersion], [ONGOING, LATER, 2]);
  const more = partitionsByTopic([{ topic: "a", partition: 0 }, { topic: "c", partition: 0 }]);
  const joined = addPartitions(started, started, more, 2, LATER + 9)!;
  assertEquals([joined.startMs, joined.lastUpdateMs], [LATER, LATER + 9]);
  assertEquals(
    [...joined.partitions].map(([topic, partitions]) => [topic, [...partitions]]),
    [["a", [0, 3]], ["b", [1]], ["c", [0]]],
  );
  assertEquals(addPartitions(joined, joined, more, 2, LATER), null);
});

Deno.test("partitions: only the owner can add partitions, and not to a prepared transaction", () => {
  const add = (state: TransactionMetadata, producerId: number, producerEpoch: number) => () =>
    addPartitions(state, { producerId, producerEpoch }, PARTITIONS, 0, LATER);
  assertEquals(errorOf(add(metadata(), 7, 5)), "INVALID_PRODUCER_ID_MAPPING");
  assertEquals(errorOf(add(metadata(), PRODUCER, 4)), "PRODUCER_FENCED");
  assertEquals(errorOf(add(metadata(), PRODUCER, 6)), "PRODUCER_FENCED");
  for (const status of [PREPARE_COMMIT, PREPARE_ABORT]) {
    assertEquals(errorOf(add(metadata({ status }), PRODUCER, 5)), "CONCURRENT_TRANSACTIONS");
    // The producer may already have received its rotated id.
    assertEquals(errorOf(add(metadata({ status }), NEXT_PRODUCER, 0)), "CONCURRENT_TRANSACTIONS");
  }
});

const WAITS = "CONCURRENT_TRANSACTIONS";

/**
 * EndTxn results by state. The columns are abort and then commit, each with the previous and the
 * current epoch.
 */
const ENDS = {
  withoutBump: [
    [EMPTY, "PRODUCER_FENCED", "INVALID_TXN_STATE", "PRODUCER_FENCED", "INVALID_TXN_STATE"],
    [ONGOING, "PRODUCER_FENCED", "status 3", "PRODUCER_FENCED", "status 2"],
    [PREPARE_COMMIT, "PRODUCER_FENCED", WAITS, "PRODUCER_FENCED", WAITS],
    [PREPARE_ABORT, "PRODUCER_FENCED", WAITS, "PRODUCER_FENCED", WAITS],
    [COMPLETE_COMMIT, "PRODUCER_FENCED", "INVALID_TXN_STATE", "PRODUCER_FENCED", "ended"],
    [COMPLETE_ABORT, "PRODUCER_FENCED", "ended", "PRODUCER_FENCED", "INVALID_TXN_STATE"],
  ],
  withBump: [
    [EMPTY, "PRODUCER_FENCED", "status 3", "PRODUCER_FENCED", "INVALID_TXN_STATE"],
    [ONGOING, "PRODUCER_FENCED", "status 3", "PRODUCER_FENCED", "status 2"],
    [PREPARE_COMMIT, WAITS, WAITS, WAITS, WAITS],
    [PREPARE_ABORT, WAITS, WAITS, WAITS, WAITS],
    [COMPLETE_COMMIT, "INVALID_TXN_STATE", "status 3", "ended", "INVALID_TXN_STATE"],
    // Kafka 4.4.0 still returns INVALID_TXN_STATE for the commit in the previous epoch (KAFKA-20785).
    [COMPLETE_ABORT, "ended", "status 3", "PRODUCER_FENCED", "INVALID_TXN_STATE"],
  ],
} as const;

for (const [name, table] of Object.entries(ENDS)) {
  Deno.test(`end ${name}: every state matches Kafka's transition table`, () => {
    const end = name === "withBump" ? endTransactionWithBump : endTransaction;
    const rows = table.map(([status]) => {
      const state = metadata({ status, partitions: PARTITIONS, startMs: NOW });
      const ends = [[false, 4], [false, 5], [true, 4], [true, 5]] as const;
      return [
        status,
        ...ends.map(([committed, producerEpoch]) =>
          outcomeOf(() =>
            end(state, {
              producerId: PRODUCER,
              producerEpoch,
              committed,
              newProducerId: null,
              nowMs: LATER,
            })
          )
        ),
      ];
    });
    assertEquals(rows, table.map((row) => [...row]));
  });
}

const ending = {
  producerId: PRODUCER,
  producerEpoch: 5,
  committed: true,
  newProducerId: null,
  nowMs: LATER,
};
const ongoing = metadata({ status: ONGOING, partitions: PARTITIONS, startMs: NOW });

Deno.test("end: transaction versions 0 and 1 keep the epoch, and version 2 bumps it", () => {
  const plain = endTransaction(ongoing, ending) as TransactionMetadata;
  assertEquals([plain.producerEpoch, plain.partitions, plain.startMs], [5, PARTITIONS, NOW]);
  const bumped = endTransactionWithBump(ongoing, ending) as TransactionMetadata;
  assertEquals([bumped.producerEpoch, bumped.lastProducerEpoch, bumped.clientVersion], [6, 5, 2]);
  const done = complete(bumped, LATER + 1);
  assertEquals([done.status, done.producerEpoch, done.partitions.size], [COMPLETE_COMMIT, 6, 0]);
});

Deno.test("end: the producer id is rotated when the epoch is exhausted", () => {
  const last = { ...ongoing, producerEpoch: LAST_EPOCH };
  const end = { ...ending, producerEpoch: LAST_EPOCH };
  assertEquals(endTransactionWithBump(last, end), NEEDS_PRODUCER_ID);
  const prepared = endTransactionWithBump(last, {
    ...end,
    newProducerId: NEXT_PRODUCER,
  }) as TransactionMetadata;
  // The markers fence any further writes with the old producer id.
  assertEquals([prepared.producerId, prepared.producerEpoch], [PRODUCER, PRODUCER_EPOCH_MAX]);
  assertEquals(prepared.nextProducerId, NEXT_PRODUCER);
  const done = complete(prepared, LATER);
  assertEquals([done.producerId, done.producerEpoch, done.nextProducerId], [NEXT_PRODUCER, 0, -1]);
  // The client retries after a lost response.
  const again = endTransactionWithBump(done, end);
  assertEquals(again, { ended: done });
});

Deno.test("fence: an ongoing transaction is aborted with a bumped epoch", () => {
  const plain = fence(ongoing, 1, null, LATER) as TransactionMetadata;
  assertEquals([plain.status, plain.producerEpoch, plain.lastProducerEpoch], [
    PREPARE_ABORT,
    6,
    -1,
  ]);
  assertEquals(complete(plain, LATER).producerEpoch, 6);
  const bumped = fence(ongoing, EPOCH_BUMP_VERSION, null, LATER) as TransactionMetadata;
  assertEquals([bumped.status, bumped.producerEpoch], [PREPARE_ABORT, 6]);
  const last = { ...ongoing, producerEpoch: LAST_EPOCH };
  assertEquals(fence(last, EPOCH_BUMP_VERSION, null, LATER), NEEDS_PRODUCER_ID);
  const atEnd = fence(last, 1, null, LATER) as TransactionMetadata;
  assertEquals(atEnd.producerEpoch, PRODUCER_EPOCH_MAX);
});

Deno.test("complete: the prepared state determines the final state", () => {
  const of = (status: TransactionStatus) =>
    complete(metadata({ status, startMs: NOW }), LATER).status;
  assertEquals([of(PREPARE_COMMIT), of(PREPARE_ABORT)], [COMPLETE_COMMIT, COMPLETE_ABORT]);
});

const producerOf = (producerId: number, producerEpoch: number) => ({ producerId, producerEpoch });

Deno.test("init: an expired id accepts any expected epoch, and an exhausted one only its own", () => {
  const options = { ...init, expected: producerOf(PRODUCER, 3), newProducerId: NEXT_PRODUCER };
  const outcomes = [-1, LAST_EPOCH].map((producerEpoch) =>
    outcomeOf(() => initProducer(metadata({ producerEpoch }), options))
  );
  assertEquals(outcomes, [`status ${EMPTY}`, "UNKNOWN_SERVER_ERROR"]);
  assertEquals(
    errorOf(() => requireExpected(metadata(), producerOf(1, LAST_EPOCH))),
    "PRODUCER_FENCED",
  );
});

Deno.test("init: only the replaced producer can retry a replacement, and only before the next transaction", () => {
  const isRetry = (fields: Partial<TransactionMetadata>) =>
    isReplacementRetry(
      metadata({ previousProducerId: 1, lastProducerEpoch: 3, ...fields }),
      producerOf(1, 3),
    );
  assertEquals(isRetry({}), true);
  assertEquals(
    [{ status: ONGOING }, { producerId: 1 }, { previousProducerId: 2 }, { lastProducerEpoch: 2 }]
      .filter(isRetry),
    [],
  );
});

Deno.test("add partitions: an empty list starts a transaction too", () => {
  assertEquals(addPartitions(metadata(), metadata(), new Map(), 0, LATER)?.status, ONGOING);
});

Deno.test("end: a completed transaction accepts a retry only from the producer and epoch that ended it", () => {
  const rotated = metadata({ status: COMPLETE_COMMIT, previousProducerId: 1, producerEpoch: 0 });
  for (
    const [producerEpoch, sender, expected] of [
      [0, producerOf(1, LAST_EPOCH), "ended"],
      [0, producerOf(2, LAST_EPOCH), "INVALID_PRODUCER_ID_MAPPING"],
      [0, producerOf(1, LAST_EPOCH - 1), "INVALID_PRODUCER_ID_MAPPING"],
      [1, producerOf(1, LAST_EPOCH), "INVALID_PRODUCER_ID_MAPPING"],
      [5, producerOf(PRODUCER, 4), "ended"],
      [5, producerOf(PRODUCER, 3), "PRODUCER_FENCED"],
    ] as const
  ) {
    const options = { ...init, ...sender, committed: true };
    assertEquals(
      outcomeOf(() => endTransactionWithBump({ ...rotated, producerEpoch }, options)),
      expected,
    );
  }
});

Deno.test("end: an invalid state names the requested outcome", () => {
  for (const committed of [true, false]) {
    const end = () =>
      endTransaction(metadata(), { ...init, ...producerOf(PRODUCER, 5), committed });
    assertThrows(end, KafkaError, `Empty cannot be ${committed ? "committed" : "aborted"}`);
  }
});

Deno.test("complete: only a client with epoch bumps moves to the next producer id", () => {
  for (
    const [clientVersion, ...expected] of [[1, PRODUCER, 5], [EPOCH_BUMP_VERSION, NEXT_PRODUCER, 0]]
  ) {
    const { producerId, producerEpoch } = complete(
      metadata({ status: PREPARE_COMMIT, nextProducerId: NEXT_PRODUCER, clientVersion }),
      LATER,
    );
    assertEquals([producerId, producerEpoch], expected);
  }
});
