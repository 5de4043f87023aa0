import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { settle } from "../../../storage/testing/settle.ts";
import type { DeadLetterSink } from "../dead_letter_sink.ts";
import { DeliveryState, type StateBatch } from "../persister.ts";
import { AcknowledgeType } from "./acknowledgements.ts";
import type { RecordStates } from "./record_states.ts";
import { SharePartition, type SharePartitionHost } from "./share_partition.ts";

const { ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;
const KEY = { groupId: "group", topicId: "topic", partition: 0 };
const OWNER = { memberId: "member" };
const RETRY_MS = 100;

const range = (offset: number, deliveryState: number): StateBatch => ({
  firstOffset: offset,
  lastOffset: offset,
  deliveryState,
  deliveryCount: 1,
});

/** Calls that stay in flight until the test ends them. */
class Calls {
  private readonly pending: PromiseWithResolvers<void>[] = [];

  get count(): number {
    return this.pending.length;
  }

  start(): Promise<void> {
    this.pending.push(Promise.withResolvers());
    return this.pending.at(-1)!.promise;
  }

  end(error?: ErrorName): Promise<void> {
    const { resolve, reject } = this.pending.shift()!;
    if (error === undefined) resolve();
    else reject(new KafkaError(error));
    return settle();
  }
}

class Host implements SharePartitionHost {
  readonly clock = new ManualClock();
  readonly logger = new LogRecorder();
  readonly writes = new Calls();
  readonly letters = new Calls();
  readonly persister = { write: () => this.writes.start() };
  hasDeadLetters = true;
  signal?: AbortSignal;
  readonly deadLetters: DeadLetterSink = {
    isEnabled: () => this.hasDeadLetters,
    write: (_key, _range, signal) => {
      this.signal = signal;
      return this.letters.start();
    },
  };
  readonly settings = {
    lockDurationMs: 1000,
    deliveryCountLimit: 2,
    recordLocksMax: 100,
    isRenewEnabled: true,
    retryBackoffMs: 0,
    retryBackoffMsMax: 0,
  };
  readonly partition: SharePartition;
  /** The results of the acknowledgements, in order of completion. */
  readonly results: string[] = [];
  notifications = 0;
  wakeUps = 0;

  constructor(stateBatches: StateBatch[] = [], startOffset = 0) {
    this.partition = new SharePartition(
      KEY,
      0,
      { stateEpoch: 1, startOffset, stateBatches },
      0,
      this,
    );
  }

  get levels(): string[] {
    return this.logger.lines.map(({ level }) => level);
  }

  logEpochAt(): number {
    return -1;
  }

  onDue(): void {
    if (++this.wakeUps > 100) throw new Error("the timer fires without progress");
    this.partition.runDueWork();
  }

  onWritten(): void {
    this.notifications++;
  }

  /** Acquires the offsets 0 to 2. */
  acquire(): this {
    const batches = { count: 1, baseOffsets: [0], lastOffsets: [2], aborted: [] };
    this.partition.acquire(OWNER, batches, { maxRecords: 3, batchSize: 3, isRecordLimit: false });
    return this;
  }

  acknowledge(offset: number, type: number): void {
    const batch = { firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] };
    Promise.resolve(this.partition.acknowledge(OWNER, [batch]))
      .then(() => "NONE", (error) => error.errorName).then((result) => this.results.push(result));
  }

  /** Fails the only call in flight, and asserts when it is repeated. */
  async assertRetry(calls: Calls, delayMs: number): Promise<void> {
    await calls.end("REQUEST_TIMED_OUT");
    this.clock.advance(delayMs - 1);
    assertEquals(calls.count, 0);
    this.clock.advance(1);
    assertEquals(calls.count, 1);
  }
}

const BUGS: Record<string, (states: RecordStates) => void> = {
  "a lower start offset": (states) => states.startOffset--,
  "a lock without an owner": ({ runs }) => runs[0].state = DeliveryState.ACQUIRED,
  "an acknowledgement without a lock": ({ runs }) => runs[0].pendingState = DeliveryState.ARCHIVED,
};

Deno.test("SharePartition: invalid state is logged and unloaded, and not stored", () => {
  for (const [name, plant] of Object.entries(BUGS)) {
    const host = new Host([range(0, DeliveryState.AVAILABLE)]);
    const { partition, writes } = host;
    plant(partition.states);
    partition.confirm(0);
    assertEquals([host.levels, host.notifications, writes.count, partition.isClosed], [
      ["error"],
      1,
      0,
      true,
    ], name);
  }
});

Deno.test("SharePartition: nothing is delivered until the start offset is stored, which is retried with backoff", async () => {
  const host = new Host([], -1);
  const { partition, writes } = host;
  await host.assertRetry(writes, RETRY_MS);
  await host.assertRetry(writes, 2 * RETRY_MS);
  assertEquals([partition.fetchOffset, partition.isSettled], [null, false]);
  await writes.end();
  assertEquals([partition.fetchOffset, partition.isSettled, host.levels], [0, true, [
    "warn",
    "warn",
  ]]);
  partition.advanceTo(1);
  await host.assertRetry(writes, RETRY_MS);
});

Deno.test("SharePartition: acknowledgements during a write share the next one, and a renewal needs none", async () => {
  const host = new Host().acquire();
  host.acknowledge(0, RENEW);
  await settle();
  assertEquals([host.results.splice(0), host.writes.count, host.partition.isSettled], [
    ["NONE"],
    0,
    false,
  ]);
  for (const offset of [0, 1, 2]) host.acknowledge(offset, ACCEPT);
  await host.writes.end("NOT_COORDINATOR");
  assertEquals([host.results.splice(0), host.writes.count], [["COORDINATOR_NOT_AVAILABLE"], 1]);
  await host.writes.end();
  assertEquals([host.results, host.partition.states.acquiredCount], [["NONE", "NONE"], 1]);
  host.clock.advance(host.settings.lockDurationMs);
  assertEquals([host.partition.lockTimeouts, host.partition.fetchOffset], [1, 0]);
});

Deno.test("SharePartition: after an unload or a fenced write, only the write in flight has its own result", async () => {
  for (
    const [error, result] of [
      [undefined, "NONE"],
      ["NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"],
      ["FENCED_STATE_EPOCH", "NOT_LEADER_OR_FOLLOWER"],
    ] as const
  ) {
    const host = new Host().acquire();
    const { partition, writes } = host;
    for (const offset of [0, 1]) host.acknowledge(offset, ACCEPT);
    if (error !== "FENCED_STATE_EPOCH") partition.close();
    host.clock.jump(host.settings.lockDurationMs);
    await writes.end(error);
    assertEquals(host.results, ["NOT_LEADER_OR_FOLLOWER", result]);
    assertThrows(() => host.acknowledge(2, ACCEPT), KafkaError, "unloaded");
    partition.release(OWNER);
    assertEquals([partition.fetchOffset, partition.lockTimeouts, writes.count, host.levels], [
      null,
      0,
      0,
      [],
    ]);
  }
});

Deno.test("SharePartition: only a committed write confirms the leadership, as of its start", async () => {
  for (const error of [undefined, "REQUEST_TIMED_OUT"] as const) {
    const { partition, writes, clock } = new Host();
    const startMs = clock.monotonic();
    assertEquals([0, 1].map((ms) => partition.confirm(startMs + ms) !== null), [true, false]);
    clock.advance(7);
    await writes.end(error);
    assertEquals(
      [partition.confirmedMs, partition.lastWriteMs, partition.isSettled],
      error ? [-Infinity, 0, false] : [startMs, 7, true],
    );
  }
});

Deno.test("SharePartition: a dead letter follows its stored state, and precedes the archiving", async () => {
  const host = new Host().acquire();
  const { partition, writes, letters } = host;
  host.acknowledge(0, REJECT);
  assertEquals(letters.count, 0);
  await writes.end();
  partition.runDueWork();
  assertEquals([letters.count, writes.count], [1, 0]);
  await letters.end();
  await writes.end();
  assertEquals([partition.states.startOffset, host.notifications], [1, 3]);
  host.acknowledge(1, REJECT);
  await writes.end();
  assertEquals([letters.count, host.levels], [1, []]);
});

Deno.test("SharePartition: only failed dead letters are retried, until the group disables them", async () => {
  const host = new Host([0, 2].map((offset) => range(offset, DeliveryState.ARCHIVING)));
  const { partition, letters } = host;
  assertEquals(partition.isSettled, false);
  await letters.end();
  await host.assertRetry(letters, RETRY_MS);
  await letters.end("REQUEST_TIMED_OUT");
  assertEquals([partition.states.archivingCount, host.levels], [1, ["warn", "warn"]]);
  host.hasDeadLetters = false;
  host.clock.advance(2 * RETRY_MS);
  assertEquals([partition.states.archivingCount, letters.count], [0, 0]);
});

Deno.test("SharePartition: an unload aborts a dead letter without a warning", async () => {
  const host = new Host([range(0, DeliveryState.ARCHIVING)]);
  host.partition.close();
  await host.letters.end("REQUEST_TIMED_OUT");
  assertEquals([host.signal!.aborted, host.levels], [true, []]);
});

Deno.test("SharePartition: lost records are logged at most once a minute, and at the unload", () => {
  const host = new Host([range(0, DeliveryState.AVAILABLE)]).acquire();
  const { partition, clock, logger } = host;
  const logged = () => logger.lines.splice(0).map(({ fields }) => fields.records);
  host.hasDeadLetters = false;
  host.acknowledge(0, RELEASE);
  assertEquals(logged(), [1]);
  for (
    const [ms, logStartOffset, expected] of [[59_999, 4, []], [1, 6, [6]], [0, 9, []]] as const
  ) {
    clock.jump(ms);
    partition.advanceTo(logStartOffset);
    assertEquals(logged(), [...expected]);
  }
  partition.close();
  assertEquals(logged(), [3]);
});

Deno.test("SharePartition: a last delivery that times out becomes a dead letter once that is stored", async () => {
  const host = new Host([range(0, DeliveryState.AVAILABLE)]).acquire();
  host.clock.advance(host.settings.lockDurationMs);
  await settle();
  assertEquals([host.letters.count, host.notifications], [0, 0]);
  await host.writes.end();
  assertEquals(host.letters.count, 1);
});
