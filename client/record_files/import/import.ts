/** Imports the records of a file into a topic, or checks them in a dry run. The CLI and the API share it. */
import type { Clock } from "../../../lib/async/clock.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import { BatchWriter } from "../../producer/batch_writer.ts";
import { partitionName } from "../../admin/group_offsets.ts";
import type { ClusterClient } from "../../cluster.ts";
import { partitionForKey } from "../../producer/partitioner.ts";
import { estimateRecordSize } from "../../producer/producer.ts";
import { ProducerIdentity } from "../../producer/producer_identity.ts";
import { TopicRecreatedError } from "../../producer/send_ticket.ts";
import { fingerprint, ImportLedger, MISSING_RANGES_MAX } from "./ledger.ts";
import { PREVIEW_RECORDS_MAX, previewRecord } from "./preview.ts";
import { type ImportProblem, ImportReport } from "./report.ts";
import { type ImportTarget, requireSameTopic, TopicRules } from "./target.ts";
import { ResumeError } from "./resume_token.ts";
import { type ImportSchemas, RejectedRecordError, type SerializedRecord } from "./types.ts";
import { ImportWriter, type QueuedRecord } from "./writer.ts";
import type { FileContent, FileRecord, ReadItem, RecordItem } from "../types.ts";

/** This many consecutive records without a key share a partition. Resuming relies on a fixed choice. */
const KEYLESS_RUN_RECORDS = 1_000;

/**
 * Larger records are checked against the topic's limit before they are sent. A broker closes the connection if a
 * request exceeds `socket.request.max.bytes`, so the import would fail at the same record on every attempt.
 */
const UNCHECKED_BYTES_MAX = 16 * 1024 * 1024;

/** Newer records are not checked against retention, so that live input needs no DescribeConfigs request. */
const UNCHECKED_AGE_MS_MAX = 60_000;

const SCHEMA_PREFIX_BYTES = 5;
const UNDERSCORE = 0x5f;

export interface ImportOptions {
  readonly cluster: ClusterClient;
  readonly topic: string;
  readonly target: ImportTarget;
  /** Parses the input, usually with `readRecordFile`. */
  readonly read: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<ReadItem>;
  /** Called at most once, for the first record that involves a schema. Null if bytes are written unchecked. */
  readonly openSchemas: (() => Promise<ImportSchemas>) | null;
  /** Set if `ImportSchemas` must see every record, because the user chose a schema. */
  readonly serializesAll?: boolean;
  readonly dryRun?: boolean;
  /** Whether a dry run checks the records against the topic's configs (default: true). */
  readonly predictsRejections?: boolean;
  /** The input is only the start of a file. Only for a dry run. */
  readonly isPrefix?: boolean;
  readonly resumeToken?: string;
  /** The partition of all records. It overrides `keepPartitions`. */
  readonly partition?: number;
  readonly keepPartitions?: boolean;
  readonly compression?: CompressionId;
  /** Whether writing continues if the topic is deleted and created again, as in Kafka's producers (default: false). */
  readonly followsRecreatedTopic?: boolean;
  /** How messages spell the option that discards timestamps. */
  readonly discardTimestampsName?: string;
  /** How messages spell the option that keeps partitions. */
  readonly keepPartitionsName?: string;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, "yieldIfDue">;
  readonly onRejected?: (problem: ImportProblem) => void;
  readonly onProgress?: () => void;
}

/** Ends the input without letting the reader treat the last, incomplete record as complete. */
class EndOfPrefix extends Error {}

function mayHaveSchema(content: FileContent): boolean {
  if (!(content instanceof Uint8Array)) return content !== null;
  return content.length >= SCHEMA_PREFIX_BYTES && content[0] === 0;
}

/** The headers that identify a schema start with an underscore. */
function involvesSchema({ key, value, headers }: FileRecord): boolean {
  return mayHaveSchema(key) || mayHaveSchema(value) ||
    headers.some(([name, content]) =>
      name[0] === UNDERSCORE || (content !== null && !(content instanceof Uint8Array))
    );
}

export class RecordImport {
  /** Current while the import runs, and final once `run` has settled. */
  readonly report = new ImportReport();
  private readonly stopped = new AbortController();
  private readonly ledger: ImportLedger;
  private writer: ImportWriter | null = null;
  /** Set in a dry run that predicts rejections. */
  private rules: TopicRules | null = null;
  private loadedRules: Promise<TopicRules | null> | null = null;
  /** A record older than this needs a check against retention. */
  private checkedAgeMs = UNCHECKED_AGE_MS_MAX;
  private schemas: ImportSchemas | null = null;
  private lastOrdinal = 0;
  private hasMovedKey = false;

  /** Throws `ResumeError`. */
  constructor(private readonly options: ImportOptions) {
    const { target, partition, keepPartitions = false, resumeToken } = options;
    const partitioning = String(partition ?? keepPartitions);
    this.ledger = new ImportLedger({ ...target, partitioning }, resumeToken);
  }

  /** A resume token for the windows that are complete so far. Later records may be in the topic already. */
  checkpoint(): string | null {
    return this.options.dryRun || this.hasLostTopic ? null : this.ledger.token();
  }

  /** If so, the ledger and the unconfirmed records describe a deleted topic. */
  private get hasLostTopic(): boolean {
    return this.stopped.signal.reason instanceof TopicRecreatedError;
  }

  /** Makes `run` reject with `reason` once the outcome of the batches in flight is known. */
  stop(reason: Error): void {
    this.stopped.abort(reason);
  }

  /**
   * Rejects with `RecordFileError`, `ResumeError`, `TopicRecreatedError`, `KafkaError`, `ConnectionError` or the
   * error of the input.
   */
  async run(input: AsyncIterable<Uint8Array>): Promise<void> {
    const { signal } = this.stopped;
    // Stopping must not wait for input, the registry or a broker that does not respond.
    const stopped = new Promise((resolve) => signal.addEventListener("abort", resolve));
    let failure: { readonly error: unknown } | null = null;
    try {
      signal.throwIfAborted();
      await Promise.race([this.prepare().then(() => this.readAll(input)), stopped]);
    } catch (error) {
      failure = { error };
      const isVerified = !(error instanceof ResumeError) &&
        this.lastOrdinal >= this.ledger.resumedThrough;
      if (!isVerified) this.writer?.discard();
    }
    await this.writer?.close();
    if (failure === null && !signal.aborted) await Promise.race([this.confirmTopic(), stopped]);
    // A failed write matters more than a file error, because records before that line are missing too.
    if (signal.aborted) failure = { error: signal.reason };
    this.finish(failure !== null);
    if (failure !== null) throw failure.error;
  }

  private async prepare(): Promise<void> {
    const { cluster, topic, dryRun, compression, clock, scheduler, onProgress } = this.options;
    const { report, ledger } = this;
    if (dryRun) {
      if (this.options.predictsRejections === false) return;
      this.rules = await this.loadRules();
      if (this.rules !== null) return;
      const message = "The records were not checked against the topic's configs, because that " +
        "requires the DescribeConfigs permission";
      return report.warn("configsUnknown", null, message);
    }
    const identity = await ProducerIdentity.create(cluster);
    const { target, followsRecreatedTopic } = this.options;
    const checkTopicId = (topicId: string) => {
      if (!followsRecreatedTopic) requireSameTopic(topic, target, topicId);
    };
    this.writer = new ImportWriter({
      ledger,
      clock,
      scheduler,
      stop: this.stopped,
      batches: new BatchWriter({ cluster, topic, identity, compression, checkTopicId }),
      onWritten(count) {
        report.written += count;
        onProgress?.();
      },
      onRejected: ({ line, ordinal, value }, { errorName, message }) => {
        report.records--;
        if (value === null) report.tombstones--;
        const options = errorName === "INVALID_TIMESTAMP" ? ["discardTimestamps" as const] : [];
        this.reject({ line, ordinal, message: `${errorName}: ${message}`, options });
      },
    });
  }

  /**
   * Stops the import unless its topic still exists. Before Produce v13, a broker accepts writes to a re-created
   * topic without an error.
   */
  private async confirmTopic(): Promise<void> {
    const { cluster, topic, target, followsRecreatedTopic } = this.options;
    if (followsRecreatedTopic || this.report.written === 0) return;
    cluster.invalidateTopic(topic);
    try {
      const { topicId } = await cluster.withRetries(() => cluster.topic(topic));
      requireSameTopic(topic, target, topicId);
    } catch (error) {
      this.stopped.abort(error);
    }
  }

  private finish(hasFailed: boolean): void {
    const { report, ledger } = this;
    if (this.hasLostTopic) return;
    report.unconfirmed = this.writer?.unconfirmed ?? [];
    if (hasFailed || report.rejected > 0) report.resumeToken = this.checkpoint();
    if (ledger.untrackedFrom === null) return;
    report.warn(
      "untrackedRejections",
      null,
      `A resume token holds at most ${MISSING_RANGES_MAX} runs of rejected records. It does not ` +
        `retry the rejected records from record ${ledger.untrackedFrom} on; import those from a ` +
        "separate file",
    );
  }

  private async *chunksOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { isPrefix, scheduler, onProgress } = this.options;
    for await (const chunk of input) {
      this.stopped.signal.throwIfAborted();
      this.report.bytesRead += chunk.length;
      onProgress?.();
      yield chunk;
      await scheduler.yieldIfDue("service");
    }
    if (isPrefix) throw new EndOfPrefix();
  }

  private async readAll(input: AsyncIterable<Uint8Array>): Promise<void> {
    const { read, scheduler } = this.options;
    try {
      for await (const item of read(this.chunksOf(input))) {
        this.stopped.signal.throwIfAborted();
        const busy = this.handle(item);
        if (busy !== undefined) await busy;
        const yielded = scheduler.yieldIfDue("service");
        if (yielded !== undefined) await yielded;
      }
    } catch (error) {
      if (error instanceof EndOfPrefix) return;
      throw error;
    }
    this.ledger.verifyEnd(this.lastOrdinal);
  }

  private handle(item: ReadItem): Promise<void> | undefined {
    const { report, ledger } = this;
    if (item.type === "description") {
      report.detected = item;
      return;
    }
    if (item.type === "warning") {
      report.warn("file", item.line, item.message);
      return;
    }
    ledger.verify(item, item.type === "record" ? item.record : null);
    this.lastOrdinal = item.ordinal;
    if (item.type === "skipped") report.skipped++;
    else if (item.type === "rejected") this.rejectInvalid(item);
    else if (ledger.isWritten(item.ordinal)) this.skipWritten(item.ordinal);
    else return this.importRecord(item);
  }

  private skipWritten(ordinal: number): void {
    const count = ++this.report.alreadyWritten;
    if (ordinal === this.ledger.resumedThrough) this.ledger.verifyCount(count);
  }

  private rejectInvalid({ line, ordinal, message, options }: ImportProblem): void {
    this.ledger.rejectInvalid({ line, ordinal });
    this.reject({ line, ordinal, message, options });
  }

  private reject(problem: ImportProblem): void {
    this.report.reject(problem);
    this.options.onRejected?.(problem);
  }

  private async importRecord({ line, ordinal, record: source }: RecordItem): Promise<void> {
    const { report, options: { clock, openSchemas, serializesAll } } = this;
    let serialized = source as SerializedRecord;
    let partition: number;
    try {
      if (openSchemas !== null && (serializesAll || involvesSchema(source))) {
        this.schemas ??= await openSchemas();
        const warn = (message: string) => report.warn("schema", line, message);
        serialized = await this.schemas.serialize(source, warn);
      }
      partition = this.partitionOf(source, serialized, ordinal);
      if (estimateRecordSize(serialized) > UNCHECKED_BYTES_MAX) {
        await this.checkSize(serialized, partition);
      }
    } catch (error) {
      if (!(error instanceof RejectedRecordError)) throw error;
      return this.rejectInvalid({ line, ordinal, message: error.message, options: error.options });
    }
    if (this.ledger.isWritten(ordinal, partition)) return this.skipWritten(ordinal);
    const { key, value, headers } = serialized;
    const nowMs = Math.round(clock.now());
    const timestamp = source.timestamp ?? nowMs;
    const record = {
      key,
      value,
      headers,
      timestamp,
      line,
      ordinal,
      partition,
      fingerprint: fingerprint(source),
      state: "queued" as const,
    };
    if (this.rules !== null && !await this.checkTopicRules(this.rules, record)) return;
    if (timestamp >= 0 && nowMs - timestamp > this.checkedAgeMs) {
      await this.checkRetention(line, nowMs - timestamp);
    }
    if (key !== null) this.checkPartition(line, source.partition, partition);
    report.records++;
    if (value === null) report.tombstones++;
    if (this.writer !== null) return this.writer.add(record);
    if (report.preview.length < PREVIEW_RECORDS_MAX) {
      const keySource = await this.schemas?.decode(serialized, "key") ?? source.keySource;
      const valueSource = await this.schemas?.decode(serialized, "value") ?? source.valueSource;
      const decoded = { ...source, keySource, valueSource };
      report.preview.push(previewRecord(line, partition, decoded, serialized));
    }
  }

  /** Throws `RejectedRecordError`. */
  private async checkSize(record: SerializedRecord, partition: number): Promise<void> {
    const { topic, compression } = this.options;
    const rules = await this.loadRules();
    rules?.checkSize({ ...record, timestamp: 0 }, partitionName(topic, partition), compression);
  }

  private loadRules(): Promise<TopicRules | null> {
    const { cluster, topic } = this.options;
    return this.loadedRules ??= cluster.withRetries(() => TopicRules.load(cluster, topic));
  }

  /** Warns about the first record that retention may delete as soon as it is written. */
  private async checkRetention(line: number, ageMs: number): Promise<void> {
    const retentionMs = (await this.loadRules())?.retentionMs ?? Infinity;
    this.checkedAgeMs = ageMs > retentionMs ? Infinity : retentionMs;
    if (ageMs <= retentionMs) return;
    const { discardTimestampsName = "takhin import --discard-timestamps" } = this.options;
    const message = `The timestamp is older than the topic's retention.ms (${retentionMs}), so ` +
      "the broker may delete such records right after the import. Increase retention.ms, or use " +
      discardTimestampsName;
    this.report.warn("retention", line, message);
  }

  /** Warns about the first key that the partitioner moves away from its partition in the file. */
  private checkPartition(line: number, original: number | undefined, chosen: number): void {
    if (this.hasMovedKey || original === undefined || original === chosen) return;
    const { partition, keepPartitionsName = "takhin import --keep-partitions" } = this.options;
    if (partition !== undefined) return;
    this.hasMovedKey = true;
    const message =
      `The key moves from partition ${original} in the file to partition ${chosen}, and others may move too. ` +
      "Either the partition count differs, or the original producer does not use murmur2 " +
      "(librdkafka's default is CRC32), and its later updates and tombstones would miss these " +
      `records. To keep the file's partitions, use ${keepPartitionsName}`;
    this.report.warn("partitions", line, message);
  }

  /** Predicts the broker's verdict in a dry run. */
  private async checkTopicRules(
    rules: TopicRules,
    record: QueuedRecord & SerializedRecord,
  ): Promise<boolean> {
    const { topic, clock, compression, openSchemas } = this.options;
    const { validation } = rules;
    try {
      const log = partitionName(topic, record.partition);
      rules.check(record, log, Math.round(clock.now()), compression);
      if (openSchemas !== null && (validation.key ?? validation.value) !== null) {
        this.schemas ??= await openSchemas();
        await this.schemas.validate(record, validation);
      }
      return true;
    } catch (error) {
      if (!(error instanceof RejectedRecordError)) throw error;
      const { line, ordinal } = record;
      this.reject({ line, ordinal, message: error.message, options: error.options });
      return false;
    }
  }

  /** Throws `RejectedRecordError`. */
  private partitionOf(source: FileRecord, { key }: SerializedRecord, ordinal: number): number {
    const { topic, target: { partitionCount }, partition, keepPartitions } = this.options;
    const chosen = partition ?? (keepPartitions ? source.partition : undefined);
    if (chosen === undefined) {
      if (key !== null) return partitionForKey(key, partitionCount);
      return Math.floor((ordinal - 1) / KEYLESS_RUN_RECORDS) % partitionCount;
    }
    if (chosen < partitionCount) return chosen;
    const message = `${topic} has partitions 0 to ${partitionCount - 1}, not ${chosen}`;
    throw new RejectedRecordError(message, ["keepPartitions"]);
  }
}
