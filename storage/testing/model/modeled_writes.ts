/** Applies client writes, including those of idempotent producers, to a modeled log. */
import { assert, assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import type { ModeledLog } from "./modeled_log.ts";
import type { ModelBatch, ModelProducer } from "./model_log.ts";
import type { LogStep, Write } from "./steps.ts";

/** A retry is tested only if this many of the producer's last batches are intact. */
const INTACT_BATCHES = 8;

/** A segment with fewer batches cannot have a full index. */
const FEW_BATCHES = 5;

interface Shape {
  readonly writes: readonly Write[];
  readonly spreadMs: number;
  readonly size: number;
  readonly codec: CompressionId;
  readonly producer: ModelProducer | null;
}

const PLAIN = { spreadMs: 0, size: 4, codec: 0 } as const;

const encoder = new TextEncoder();
const encode = (text: string | null) => text === null ? null : encoder.encode(text);

/** The size overhead of encrypting a batch with the test key. */
const ENCRYPTION_BYTES = 40;

export class ModeledWrites {
  /** The epoch of each producer. */
  private readonly epochs = new Map<number, number>();

  constructor(private readonly target: ModeledLog) {}

  append({ endIteration, ...shape }: LogStep & { do: "append" }): void {
    this.write({ ...shape, producer: null }, endIteration);
  }

  /** Appends a batch to the log and to the model. */
  private write(shape: Shape, endIteration: boolean): void {
    const { log, model, config, leaderEpoch, environment } = this.target;
    const { producer } = shape;
    const nowMs = environment.clock.now();
    const baseOffset = model.endOffset;
    const records = shape.writes.map(([key, isTombstone], i) => ({
      key: key === null ? null : `key ${key}`,
      value: isTombstone ? null : `${baseOffset + i}:${"x".repeat(shape.size)}`,
      timestamp: nowMs + shape.spreadMs * i,
    }));
    const bytes = buildBatch(
      records.map(({ key, value, timestamp }) => ({
        key: encode(key),
        value: encode(value),
        timestamp,
      })),
      {
        compression: shape.codec,
        producerId: producer?.id,
        producerEpoch: producer?.epoch,
        baseSequence: producer?.firstSequence,
      },
    );
    if (config.compact && records.some(({ key }) => key === null)) {
      return this.assertRejected(bytes, "INVALID_RECORD");
    }
    const stored = config.logAppendTime
      ? records.map((record) => ({ ...record, timestamp: nowMs }))
      : records;
    const lastOffset = baseOffset + records.length - 1;
    const maxTimestamp = Math.max(...stored.map(({ timestamp }) => timestamp));
    if (producer !== null && !log.producerState.entries.has(producer.id)) {
      model.batchesKnown.set(producer.id, 0);
    }
    model.add({
      baseOffset,
      lastOffset,
      leaderEpoch,
      maxTimestamp,
      producer,
      sent: bytes.slice(),
      isLost: false,
      mayBeMissing: false,
    }, stored);
    const activeBefore = log.activeSegmentOffset;
    const info = log.appendAsLeader(bytes, leaderEpoch, "client");
    assertEquals(info, {
      firstOffset: baseOffset,
      lastOffset,
      logAppendTimeMs: config.logAppendTime ? nowMs : -1,
      logStartOffset: model.startOffset,
      duplicate: false,
    });
    const isRolled = log.activeSegmentOffset !== activeBefore;
    this.checkRolled(isRolled, maxTimestamp, bytes.length);
    if (endIteration) environment.endIteration();
  }

  /**
   * A segment must roll if it would become too large or too old, if an index is full, or if
   * encryption is turned on or off.
   */
  private checkRolled(isRolled: boolean, maxTimestamp: number, sentBytes: number): void {
    const { view, config } = this.target;
    const active = view.segments.at(-1);
    if (active === undefined || active.isPartlyHidden) return;
    const [first] = active.batches;
    if (first === undefined) return assertEquals(isRolled, false, "an empty segment does not roll");
    // After a truncation, the first batch may be one that compaction emptied, which has no
    // timestamp.
    if (first.records.length === 0) return;
    const isOld = maxTimestamp - first.maxTimestamp > config.segmentMs;
    const isStoredAsSent = config.compressionType === "producer";
    const storedBytes = sentBytes + (config.encrypted ? ENCRYPTION_BYTES : 0);
    const isFull = isStoredAsSent && active.size > config.segmentBytes - storedBytes;
    const isEncryptionChanged = new BatchView(first.bytes).isEncrypted !== config.encrypted;
    if (isOld || isFull || isEncryptionChanged) {
      assertEquals(isRolled, true, "the segment rolls when required");
    } else if (isStoredAsSent && active.batches.length < FEW_BATCHES) {
      assertEquals(isRolled, false, "the segment does not roll early");
    }
  }

  private assertRejected(bytes: Uint8Array, errorName: string): void {
    const { log, leaderEpoch } = this.target;
    const append = () => log.appendAsLeader(bytes, leaderEpoch, "client");
    assertEquals(assertThrows(append, KafkaError).errorName, errorName);
  }

  private epochOf(producer: number): number {
    return this.epochs.get(producer) ?? 0;
  }

  /** Returns the sequence number that the log expects next from a producer. */
  private nextSequence(producer: number): number {
    const { log, model } = this.target;
    const epoch = this.epochOf(producer);
    const entry = log.producerState.entries.get(producer);
    if (entry?.epoch === epoch) return entry.batches[entry.batches.length - 1].lastSequence + 1;
    const last = model.batchesOf(producer).at(-1)?.producer;
    return entry === undefined && last?.epoch === epoch ? last.lastSequence + 1 : 0;
  }

  produce({ producer, writes, endIteration }: LogStep & { do: "produce" }): void {
    const firstSequence = this.nextSequence(producer);
    this.write({
      ...PLAIN,
      writes,
      producer: {
        id: producer,
        epoch: this.epochOf(producer),
        firstSequence,
        lastSequence: firstSequence + writes.length - 1,
      },
    }, endIteration);
  }

  bumpEpoch(producer: number): void {
    this.epochs.set(producer, this.epochOf(producer) + 1);
    this.produce({ do: "produce", producer, writes: [[0, false]], endIteration: true });
  }

  private bytesOf(producer: number, epoch: number, sequence: number): Uint8Array {
    const record = { key: encode("key"), value: encode("out of order"), timestamp: 0 };
    return buildBatch([{ ...record, timestamp: this.target.environment.clock.now() }], {
      producerId: producer,
      producerEpoch: epoch,
      baseSequence: sequence,
    });
  }

  skipSequence(producer: number): void {
    const { log } = this.target;
    const epoch = this.epochOf(producer);
    if (!log.producerState.entries.has(producer)) return;
    const bytes = this.bytesOf(producer, epoch, this.nextSequence(producer) + 1);
    this.assertRejected(bytes, "OUT_OF_ORDER_SEQUENCE_NUMBER");
  }

  fence(producer: number): void {
    const entry = this.target.log.producerState.entries.get(producer);
    if (entry === undefined || entry.epoch === 0) return;
    this.assertRejected(this.bytesOf(producer, entry.epoch - 1, 0), "INVALID_PRODUCER_EPOCH");
  }

  /**
   * A retry returns the original offsets if the log has retained the batch, and is rejected if not.
   */
  retry(producer: number, back: number): void {
    const { log, model, leaderEpoch } = this.target;
    const entry = log.producerState.entries.get(producer);
    const written = model.batchesOf(producer);
    const batch = written.at(-1 - back);
    const isIntact = written.slice(-INTACT_BATCHES).every((each) =>
      !each.isLost && !each.mayBeMissing
    );
    if (batch === undefined || entry === undefined || !isIntact) return;
    let info;
    try {
      info = log.appendAsLeader(batch.sent.slice(), leaderEpoch, "client");
    } catch (error) {
      if (!(error instanceof KafkaError) || error.errorName === "KAFKA_STORAGE_ERROR") throw error;
      const mustBeKnown = back < (model.batchesKnown.get(producer) ?? 0);
      assert(
        !mustBeKnown && !this.isRetained(batch),
        `the batch at ${batch.baseOffset} should be detected as a duplicate`,
      );
      const isFenced = batch.producer!.epoch < entry.epoch;
      const expected = isFenced ? "INVALID_PRODUCER_EPOCH" : "OUT_OF_ORDER_SEQUENCE_NUMBER";
      return assertEquals(error.errorName, expected);
    }
    assertEquals(
      [info.duplicate, info.firstOffset, info.lastOffset],
      [true, batch.baseOffset, batch.lastOffset],
      "result of a retried batch",
    );
  }

  private isRetained({ baseOffset, producer }: ModelBatch): boolean {
    const entry = this.target.log.producerState.entries.get(producer!.id);
    return entry !== undefined && entry.epoch === producer!.epoch &&
      entry.batches.some(({ firstOffset }) => firstOffset === baseOffset);
  }
}
