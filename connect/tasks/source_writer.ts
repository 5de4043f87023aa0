/**
 * Commits a source task's records together with their offsets (KIP-618). While one transaction is in flight, the
 * batches for the next one accumulate, so the task does not wait for the broker unless its buffer is full.
 */
import { estimateRecordSize } from "../../client/producer/producer.ts";
import {
  type ProducerRecord,
  type TransactionalProducer,
  TransactionError,
} from "../../client/producer/transactional_producer.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import { FixableDataError } from "../data/errors.ts";
import type { SourceBatch } from "../plugins/plugin.ts";
import type { ChangeOrigin } from "../data/change_events.ts";
import { BadRecord, type ErrorPolicy, type Stage } from "./error_policy.ts";
import { RecordArena } from "./record_arena.ts";
import type { SourceLedger } from "./source_ledger.ts";
import type { SourceTopics } from "./source_topics.ts";
import type { OffsetStoreRecord, SourceOffsetStore } from "./task.ts";
import type { TaskControl } from "./task_control.ts";

/** The task stops reading when this much awaits the next transaction. As much again can be in flight. */
const BUFFER_BYTES_MAX = 4 * 1024 * 1024;

/**
 * The limit starts here, doubles after a fast transaction and halves after a slow one. Under a low quota, a
 * transaction of the maximum size would exceed its timeout on every attempt.
 */
const BUFFER_BYTES_MIN = 128 * 1024;
const FAST_TRANSACTION_MS = 1_000;
const SLOW_TRANSACTION_MS = 5_000;

/** The approximate memory that a buffered record, offset or batch needs besides its bytes. */
const OBJECT_OVERHEAD_BYTES = 256;

/** If a write takes this long, its topics may have been deleted. */
const STALL_MS = 1_000;

export const PRODUCE_STAGE: Stage = {
  name: "KAFKA_PRODUCE",
  className: "org.apache.kafka.clients.producer.KafkaProducer",
  label: "the producer",
};

/** A source's batch, after its transforms and converters. */
export interface EncodedBatch extends Omit<SourceBatch, "records"> {
  readonly records: readonly ProducerRecord[];
  /** The origin of each record that is a change event. */
  readonly origins: readonly (ChangeOrigin | null)[];
}

export interface SourceWriterOptions {
  readonly control: TaskControl;
  readonly errors: ErrorPolicy;
  readonly producer: TransactionalProducer;
  readonly topics: SourceTopics;
  readonly offsets: SourceOffsetStore;
  /** The minimum time between the starts of two transactions, unless the buffer is full. */
  readonly intervalMs: number;
}

export class SourceWriter {
  /** Set before the first batch, if the source takes snapshots on request. */
  ledger: SourceLedger | null = null;
  private isCommitting = false;
  private readonly arena = new RecordArena();
  private pending: EncodedBatch[] = [];
  private pendingBytes = 0;
  private bytesMax = BUFFER_BYTES_MIN;
  private startedMs = -Infinity;

  constructor(private readonly options: SourceWriterOptions) {}

  get isFull(): boolean {
    return this.pendingBytes >= this.bytesMax;
  }

  get isIdle(): boolean {
    return this.pending.length === 0 && !this.isCommitting;
  }

  add(batch: EncodedBatch): void {
    this.pending.push({ ...batch, records: batch.records.map((each) => this.arena.copy(each)) });
    this.pendingBytes += (1 + batch.records.length + batch.offsets.length) * OBJECT_OVERHEAD_BYTES;
    for (const record of batch.records) this.pendingBytes += estimateRecordSize(record);
    if (this.pending.length === 1 || this.isFull) this.options.control.notify();
  }

  /** Commits batches until the task is stopping and none is left. */
  async run(): Promise<void> {
    const { control, intervalMs } = this.options;
    while (this.pending.length > 0 || !control.isStopping) {
      if (this.pending.length === 0) {
        control.reportState();
        await control.changed();
        continue;
      }
      if (!control.isPaused) control.reportState();
      const delayMs = this.startedMs + intervalMs - control.clock.monotonic();
      if (delayMs > 0 && !this.isFull && !control.isPaused && !control.isStopping) {
        await control.changed(delayMs);
        continue;
      }
      const { pending: batches, isFull } = this;
      const release = this.arena.seal();
      this.pending = [];
      this.pendingBytes = 0;
      this.startedMs = control.clock.monotonic();
      this.isCommitting = true;
      control.notify();
      await this.commit(batches);
      this.isCommitting = false;
      control.notify();
      release();
      this.adjustLimit(control.clock.monotonic() - this.startedMs, isFull);
    }
  }

  private adjustLimit(durationMs: number, wasFull: boolean): void {
    if (durationMs >= SLOW_TRANSACTION_MS) {
      this.bytesMax = Math.max(BUFFER_BYTES_MIN, this.bytesMax / 2);
    } else if (wasFull && durationMs < FAST_TRANSACTION_MS) {
      this.bytesMax = Math.min(BUFFER_BYTES_MAX, this.bytesMax * 2);
    }
  }

  /** If the broker rejects a record that is not tolerated, this commits the batches before it and throws. */
  private async commit(batches: readonly EncodedBatch[]): Promise<void> {
    const { control, errors, producer, topics, offsets: store } = this.options;
    // Only the last offset of each source partition is written.
    const latest = new Map<string, OffsetStoreRecord>();
    for (const offset of batches.flatMap((batch) => batch.offsets)) {
      const encoded = store.encode(offset);
      latest.set(encoded.key.toBase64(), encoded);
    }
    await store.admit?.([...latest.values()]);
    const records = batches.flatMap((batch) => batch.records);
    const names = new Set<string>();
    for (const { topic } of records) names.add(topic);
    for (const topic of names) await topics.ensure(topic);
    const rejected = new Map<ProducerRecord, KafkaError>();
    try {
      const sent = producer.send(records, (record, error) => rejected.set(record, error));
      while (await awaitWithTimeout(control.clock, STALL_MS, sent) === null) {
        await topics.restore(names);
      }
      if (rejected.size > 0 && !errors.toleratesErrors) await producer.abort();
      else {
        // The ledger must list the skipped tables in the same transaction.
        if (rejected.size > 0) await this.reportRejected(batches, rejected);
        // All connectors share the offset topic, and an open transaction in it delays their starts. So the
        // offsets are written last.
        await producer.send(this.offsetRecords(batches, latest, await sent));
        await producer.commit();
      }
    } catch (error) {
      control.fail(error);
      // Otherwise read_committed consumers would wait until the transaction times out.
      if (error instanceof TransactionError && error.kind === "abortable") await producer.abort();
      throw error;
    }
    if (rejected.size > 0 && !errors.toleratesErrors) await this.reportRejected(batches, rejected);
    for (const topic of names) control.useTopic(topic);
    const { counters } = control;
    counters.recordsWritten += records.length - rejected.size;
    if (records.length > 0 || batches.some((batch) => batch.offsets.length > 0)) {
      counters.commits++;
      counters.lastCommitMs = control.clock.now();
    }
    for (const batch of batches) batch.onCommit?.();
  }

  private async reportRejected(
    batches: readonly EncodedBatch[],
    rejected: ReadonlyMap<ProducerRecord, KafkaError>,
  ): Promise<void> {
    for (const [index, { records, origins }] of batches.entries()) {
      for (const [i, record] of records.entries()) {
        const error = rejected.get(record);
        if (error === undefined) continue;
        const failure = this.options.errors.report(
          new BadRecord(PRODUCE_STAGE, explain(error, record)),
          record,
          origins[i],
        );
        if (failure === null) continue;
        if (this.options.errors.toleratesErrors) await this.options.producer.abort();
        else await this.commit(batches.slice(0, index));
        throw failure;
      }
    }
  }

  private offsetRecords(
    batches: readonly EncodedBatch[],
    latest: Map<string, OffsetStoreRecord>,
    ends: ReadonlyMap<string, number>,
  ): ProducerRecord[] {
    const { control, offsets: store } = this.options;
    const timestamp = control.clock.now();
    const ledger = this.ledger?.update(batches.flatMap((batch) => batch.completedSnapshots ?? []));
    if (ledger) latest.set("ledger", store.ledger!.encode(ledger));
    return [...latest.values(), ...store.encodeOutputs?.(ends) ?? []].map((record) => ({
      ...record,
      topic: store.topic,
      timestamp,
    }));
  }
}

function explain(error: KafkaError, record: ProducerRecord): Error {
  if (error.errorName !== "MESSAGE_TOO_LARGE") return error;
  const bytes = estimateRecordSize(record);
  return new FixableDataError(
    `the record has ${bytes} bytes, which exceeds the topic's max.message.bytes`,
    `Run \`takhin topic alter ${record.topic} --config max.message.bytes=${sizeLimitFor(bytes)}\`.`,
    { cause: error },
  );
}

/** Returns a limit that also admits an update, which has the row twice. */
export function sizeLimitFor(recordBytes: number): number {
  return Math.ceil(2 * recordBytes / 2 ** 20) * 2 ** 20;
}
