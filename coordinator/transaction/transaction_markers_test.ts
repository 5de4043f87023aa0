import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { ErrorCode, type ErrorName } from "../../protocol/errors.ts";
import { type AddressedMarker, MarkerSender } from "./transaction_markers.ts";
import {
  newTransaction,
  partitionsByTopic,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";

const PARTITIONS = [{ topic: "a", partition: 0 }, { topic: "a", partition: 1 }, {
  topic: "b",
  partition: 0,
}];

function prepared(status: TransactionStatus): TransactionMetadata {
  return {
    ...newTransaction(1000, 60_000, 0),
    producerEpoch: 7,
    status,
    partitions: partitionsByTopic(PARTITIONS),
    clientVersion: 2,
  };
}

/** A sender with scripted partition errors, which records the markers that it writes. */
class Fixture {
  readonly clock = new ManualClock();
  readonly written: AddressedMarker[] = [];
  /** The errors for the next writes, by partition. */
  readonly errors = new Map<string, ErrorName[]>();
  readonly missing = new Set<string>();
  shouldContinue = true;
  readonly sender = new MarkerSender({
    write: (marker) => {
      this.written.push(marker);
      const results = [];
      for (const [topic, partitions] of marker.partitions) {
        for (const partition of partitions) {
          const error = this.errors.get(`${topic}-${partition}`)?.shift() ?? "NONE";
          results.push({ topic, partition, errorCode: ErrorCode[error] });
        }
      }
      return Promise.resolve(results);
    },
    exists: (topic, partition) => !this.missing.has(`${topic}-${partition}`),
    clock: this.clock,
    logger: silentLog,
  });

  send(status: TransactionStatus = TransactionStatus.PREPARE_COMMIT): Promise<boolean> {
    return this.sender.send("id", prepared(status), 3, () => this.shouldContinue);
  }

  /** The partitions of each write. */
  get rounds(): string[] {
    return this.written.map(({ partitions }) =>
      [...partitions].map(([topic, indexes]) => `${topic}:${[...indexes]}`).join(" ")
    );
  }
}

/** Runs pending microtasks. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

Deno.test("markers: every partition of the transaction gets the commit or abort marker", async () => {
  for (const committed of [true, false]) {
    const test = new Fixture();
    const { PREPARE_COMMIT, PREPARE_ABORT } = TransactionStatus;
    assertEquals(await test.send(committed ? PREPARE_COMMIT : PREPARE_ABORT), true);
    assertEquals(test.rounds, ["a:0,1 b:0"]);
    const { partitions: _, ...marker } = test.written[0];
    assertEquals(marker, {
      producerId: 1000,
      producerEpoch: 7,
      committed,
      coordinatorEpoch: 3,
      transactionVersion: 2,
    });
  }
});

Deno.test("markers: only failed partitions are retried", async () => {
  const test = new Fixture();
  test.errors.set("a-1", ["NOT_LEADER_OR_FOLLOWER", "KAFKA_STORAGE_ERROR"]);
  test.errors.set("b-0", ["REQUEST_TIMED_OUT"]);
  const sent = test.send();
  await settle();
  assertEquals(test.rounds, ["a:0,1 b:0"]);
  test.clock.advance(100);
  await settle();
  assertEquals(test.rounds, ["a:0,1 b:0", "a:1 b:0"]);
  test.clock.advance(100);
  assertEquals(await sent, true);
  assertEquals(test.rounds, ["a:0,1 b:0", "a:1 b:0", "a:1"]);
});

Deno.test("markers: partitions deleted before or during the send are skipped", async () => {
  const test = new Fixture();
  test.missing.add("a-0");
  test.errors.set("b-0", ["UNKNOWN_TOPIC_OR_PARTITION"]);
  const sent = test.send();
  await settle();
  test.missing.add("b-0");
  test.clock.advance(100);
  await settle();
  test.clock.advance(100);
  assertEquals(await sent, true);
  assertEquals(test.rounds[0], "a:1 b:0");
  const allDeleted = new Fixture();
  for (const name of ["a-0", "a-1", "b-0"]) allDeleted.missing.add(name);
  assertEquals(await allDeleted.send(), true);
  assertEquals(allDeleted.rounds, []);
});

Deno.test("markers: a partition that does not support markers is not retried", async () => {
  const test = new Fixture();
  test.errors.set("a-0", ["UNSUPPORTED_FOR_MESSAGE_FORMAT"]);
  assertEquals(await test.send(), true);
  assertEquals(test.rounds.length, 1);
});

Deno.test("markers: the send stops if the coordinator is fenced", async () => {
  const test = new Fixture();
  test.errors.set("a-0", ["TRANSACTION_COORDINATOR_FENCED"]);
  test.errors.set("a-1", ["NOT_LEADER_OR_FOLLOWER"]);
  assertEquals(await test.send(), false);
  assertEquals(test.rounds.length, 1);
});

Deno.test("markers: a partition with a newer producer epoch is skipped, and the others are retried", async () => {
  const test = new Fixture();
  test.errors.set("a-0", ["INVALID_PRODUCER_EPOCH"]);
  test.errors.set("a-1", ["NOT_LEADER_OR_FOLLOWER"]);
  const sent = test.send();
  await settle();
  test.clock.advance(100);
  assertEquals(await sent, true);
  assertEquals(test.rounds, ["a:0,1 b:0", "a:1"]);
});

Deno.test("markers: a send that is stopped during a write or a backoff neither succeeds nor writes again", async () => {
  for (
    const stop of [
      (test: Fixture) => test.sender.close(),
      (test: Fixture) => test.shouldContinue = false,
    ]
  ) {
    for (const isInBackoff of [false, true]) {
      const test = new Fixture();
      if (isInBackoff) test.errors.set("a-0", ["NOT_LEADER_OR_FOLLOWER"]);
      const sent = test.send();
      if (isInBackoff) await settle();
      stop(test);
      test.clock.advance(100);
      assertEquals([await sent, test.rounds.length], [false, 1]);
    }
  }
});
