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

function decided(status: TransactionStatus): TransactionMetadata {
  return {
    ...newTransaction(1000, 60_000, 0),
    producerEpoch: 7,
    status,
    partitions: partitionsByTopic(PARTITIONS),
    clientVersion: 2,
  };
}

/** A sender whose partitions fail as the test says; what it writes is kept. */
class Fixture {
  readonly clock = new ManualClock();
  readonly written: AddressedMarker[] = [];
  /** By partition, the errors of the next writes. */
  readonly errors = new Map<string, ErrorName[]>();
  readonly missing = new Set<string>();
  isWanted = true;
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
    return this.sender.send("id", decided(status), 3, () => this.isWanted);
  }

  /** What was written to, write by write. */
  get rounds(): string[] {
    return this.written.map(({ partitions }) =>
      [...partitions].map(([topic, indexes]) => `${topic}:${[...indexes]}`).join(" ")
    );
  }
}

/** Lets what waits for promises go on. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

Deno.test("markers: each partition of the transaction gets one, as it was decided", async () => {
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

Deno.test("markers: partitions that fail are written again, the others are not", async () => {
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

Deno.test("markers: partitions that are gone need none, whenever they go", async () => {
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
  const alone = new Fixture();
  for (const name of ["a-0", "a-1", "b-0"]) alone.missing.add(name);
  assertEquals(await alone.send(), true);
  assertEquals(alone.rounds, []);
});

Deno.test("markers: a partition that takes none holds nobody up", async () => {
  const test = new Fixture();
  test.errors.set("a-0", ["UNSUPPORTED_FOR_MESSAGE_FORMAT"]);
  assertEquals(await test.send(), true);
  assertEquals(test.rounds.length, 1);
});

Deno.test("markers: who is fenced gives up", async () => {
  for (const error of ["INVALID_PRODUCER_EPOCH", "TRANSACTION_COORDINATOR_FENCED"] as const) {
    const test = new Fixture();
    test.errors.set("a-0", [error]);
    test.errors.set("a-1", ["NOT_LEADER_OR_FOLLOWER"]);
    assertEquals(await test.send(), false);
    assertEquals(test.rounds.length, 1);
  }
});

Deno.test("markers: what is not wanted any more is not written again", async () => {
  const test = new Fixture();
  test.errors.set("a-0", ["NOT_LEADER_OR_FOLLOWER"]);
  const sent = test.send();
  await settle();
  test.isWanted = false;
  test.clock.advance(100);
  assertEquals(await sent, false);
  assertEquals(test.rounds.length, 1);
  const closed = new Fixture();
  closed.errors.set("a-0", ["NOT_LEADER_OR_FOLLOWER"]);
  const under = closed.send();
  await settle();
  closed.sender.close();
  closed.clock.advance(100);
  assertEquals(await under, false);
});
