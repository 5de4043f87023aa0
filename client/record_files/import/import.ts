/** Imports the records of a file into a topic, or checks them in a dry run. The CLI and the API share it. */
import type { Clock } from "../../../lib/async/clock.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import { BatchWriter } from "../../producer/batch_writer.ts";
import { partitionName } from "../../admin/group_offsets.ts";
import type { ClusterClient } from "../../cluster.ts";
import { estimateRecordSize } from "../../producer/producer.ts";
import { ProducerIdentity } from "../../producer/producer_identity.ts";
import { TopicRecreatedError } from "../../producer/send_ticket.ts";
import { fingerprint, ImportLedger, MISSING_RANGES_MAX } from "./ledger.ts";
import { lookAhead } from "./lookahead.ts";
import { Placement } from "./placement.ts";
import { PREVIEW_RECORDS_MAX, previewRecord } from "./preview.ts";
import { type ImportProblem, ImportReport } from "./report.ts";
import { type ImportTarget, requireSameTopic, TopicRules } from "./target.ts";
import { ResumeError } from "./resume_token.ts";
import { AgeLimit, SizeLimit } from "./retention.ts";
import { topicPartitioner } from "./topic_sample.ts";
import {
  ImportRefusedError,
  type ImportSchemas,
  type OptionSpellings,
  RecordsExpiredError,
  RejectedRecordError,
  SchemaMismatchError,
  type SerializedRecord,
} from "./types.ts";
import { ImportWriter, type QueuedRecord } from "./writer.ts";
import type { FileContent, FileRecord, ReadItem, RecordItem } from "../types.ts";

/**
 * Larger records are checked against the topic's limit before they are sent. A broker closes the connection if a
 * request exceeds `socket.request.max.bytes`, so the import would fail at the same record on every attempt.
 */
const UNCHECKED_BYTES_MAX = 16 * 1024 * 1024;

const SCHEMA_PREFIX_BYTES = 5;
const UNDERSCORE = 0x5f;

export interface ImportOptions {
  readonly cluster: ClusterClient;
  /** Reads the topic's configs and samples its keys (default: `cluster`). */
  readonly inspector?: ClusterClient;
  readonly topic: string;
  readonly target: ImportTarget;
  /** Parses the input, usually with `readRecordFile`. */
  readonly read: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<ReadItem>;
  /** Called at most once, for the first record that involves a schema. Null if bytes are written unchecked. */
  readonly openSchemas: ((cluster: ClusterClient) => Promise<ImportSchemas>) | null;
  /** Set if `ImportSchemas` must see every record, because the user chose a schema. */
  readonly serializesAll?: boolean;
  readonly dryRun?: boolean;
  /** Whether a dry run finds the records that the broker would reject (default: true). */
  readonly predictsRejections?: boolean;
  /** When a dry run of this file started. Ages count until then, so that the import agrees with it. */
  readonly checkedAtMs?: number;
  /** The input is only the start of a file. Only for a dry run. */
  readonly isPrefix?: boolean;
  readonly resumeToken?: string;
  /** The partition of all records. It overrides `keepPartitions`. */
  readonly partition?: number;
  /** Whether the file's partitions are kept or discarded (default: `Placement` chooses). */
  readonly keepPartitions?: boolean;
  readonly compression?: CompressionId;
  /**
   * Set if the input is a stream of any length. As with Kafka's producers, writing then continues in a
   * re-created topic, and retention may delete the earlier records meanwhile.
   */
  readonly isProducer?: boolean;
  readonly optionNames: OptionSpellings;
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
  private readonly placement: Placement;
  private writer: ImportWriter | null = null;
  /** Set in a dry run that predicts rejections. */
  private rules: TopicRules | null = null;
  private loadedRules: Promise<TopicRules | null> | null = null;
  private ageLimit: AgeLimit | null = null;
  private sizeLimit: SizeLimit | null = null;
  private schemas: ImportSchemas | null = null;
  private lastOrdinal = 0;

  /** Throws `ResumeError`. */
  constructor(private readonly options: ImportOptions) {
    const { target, partition, resumeToken } = options;
    this.ledger = new ImportLedger(target, resumeToken);
    this.placement = new Placement({
      ...options,
      partitionCount: target.partitionCount,
      onKeysMoved: (message) => this.report.warn("keysMoved", null, message),
    });
    if (this.choosesPartitioning) return;
    this.ledger.setPartitioning(partition ?? this.placement.partitioning);
  }

  /** A producer has its own partitioner, whatever the topic's keys follow. */
  private get choosesPartitioning(): boolean {
    return !this.options.isProducer && this.options.partition === undefined;
  }

  private get inspector(): ClusterClient {
    return this.options.inspector ?? this.options.cluster;
  }

  /** A resume token for the windows that are complete so far. Later records may be in the topic already. */
  checkpoint(): string | null {
    return this.options.dryRun || this.hasLostRecords ? null : this.ledger.token();
  }

  /** If so, the ledger and the unconfirmed records describe records that were deleted. */
  private get hasLostRecords(): boolean {
    const { reason } = this.stopped.signal;
    return reason instanceof TopicRecreatedError || reason instanceof RecordsExpiredError;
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
      if (!isVerified || error instanceof ImportRefusedError) this.writer?.discard();
    }
    await this.writer?.close();
    if (failure === null && !signal.aborted) await Promise.race([this.confirmRecords(), stopped]);
    // A failed write matters more than a file error, because records before that line are missing too.
    if (signal.aborted) failure = { error: signal.reason };
    this.finish(failure !== null);
    if (failure !== null) throw failure.error;
  }

  private async prepare(): Promise<void> {
    const { cluster, topic, dryRun, compression, clock, scheduler, onProgress } = this.options;
    const { report, ledger } = this;
    if (!this.options.isProducer) await this.prepareLimits();
    if (dryRun) return;
    const identity = await ProducerIdentity.create(cluster);
    const { target, isProducer } = this.options;
    const checkTopicId = (topicId: string) => {
      if (!isProducer) requireSameTopic(topic, target, topicId);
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

  private async prepareLimits(): Promise<void> {
    const { dryRun, predictsRejections = true } = this.options;
    const rules = await this.loadRules();
    if (rules === null) {
      const message = "The records were not checked against the topic's configs, such as " +
        "retention.bytes, because that requires the DescribeConfigs permission";
      return this.report.warn("configsUnknown", null, message);
    }
    if (dryRun && predictsRejections) this.rules = rules;
    if (rules.retentionBytes < Infinity) this.sizeLimit = new SizeLimit({ ...this.options, rules });
  }

  /**
   * Stops the import unless its topic still exists and retains its records. Before Produce v13, a broker
   * accepts writes to a re-created topic without an error.
   */
  private async confirmRecords(): Promise<void> {
    const { cluster, topic, target, clock, isProducer } = this.options;
    if (isProducer || this.report.written === 0) return;
    cluster.invalidateTopic(topic);
    try {
      const { topicId } = await cluster.withRetries(() => cluster.topic(topic));
      requireSameTopic(topic, target, topicId);
      this.ageLimit?.checkAtEnd(clock.now());
    } catch (error) {
      this.stopped.abort(error);
    }
  }

  private finish(hasFailed: boolean): void {
    const { report, ledger } = this;
    if (this.hasLostRecords) return;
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
      for await (const item of await this.choosePartitioning(read(this.chunksOf(input)))) {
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

  /** Inspects the first items, and resolves to all of them. */
  private async choosePartitioning(
    items: AsyncIterable<ReadItem>,
  ): Promise<AsyncIterable<ReadItem>> {
    const { placement, ledger, report, options: { topic, target, clock } } = this;
    if (!this.choosesPartitioning) return items;
    const hasChoice = target.partitionCount > 1;
    return await lookAhead(items, {
      clock,
      bytesRead: () => report.bytesRead,
      inspect: (item) => !hasChoice || (item.type === "record" && placement.inspect(item.record)),
      onInspected: async () => {
        await placement.choose(() =>
          topicPartitioner(this.inspector, topic, target.partitionCount)
        );
        placement.resume(ledger.earlierPartitioning ?? placement.partitioning);
        ledger.setPartitioning(placement.partitioning);
      },
    });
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
    else if (this.sizeLimit === null && ledger.isWritten(item.ordinal)) {
      this.skipWritten(item.ordinal);
    } else return this.importRecord(item);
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

  private async importRecord(item: RecordItem): Promise<void> {
    const { line, ordinal, record: source } = item;
    const { report, options: { clock, openSchemas, serializesAll, checkedAtMs } } = this;
    let serialized = source as SerializedRecord;
    let partition: number;
    try {
      if (openSchemas !== null && (serializesAll || involvesSchema(source))) {
        this.schemas ??= await openSchemas(this.options.cluster);
        const warn = (message: string) => report.warn("schema", line, message);
        serialized = await this.schemas.serialize(source, warn);
      }
      partition = this.placement.partitionOf(item, serialized.key);
      if (estimateRecordSize(serialized) > UNCHECKED_BYTES_MAX) {
        await this.checkSize(serialized, partition);
      }
    } catch (error) {
      if (error instanceof SchemaMismatchError) throw new ImportRefusedError(line, error.message);
      if (!(error instanceof RejectedRecordError)) throw error;
      return this.rejectInvalid({ line, ordinal, message: error.message, options: error.options });
    }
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
      fingerprint: this.writer === null ? 0 : fingerprint(source),
      state: "queued" as const,
    };
    // The records of earlier attempts count too, because this one could make retention delete them.
    this.sizeLimit?.add(line, partition, record);
    if (this.ledger.isWritten(ordinal, partition)) return this.skipWritten(ordinal);
    if (source.timestamp !== undefined) {
      this.ageLimit ??= new AgeLimit({ ...this.options, rules: await this.loadRules() });
      this.ageLimit.check(line, timestamp, checkedAtMs ?? nowMs);
    }
    if (this.rules !== null && !await this.checkTopicRules(this.rules, record)) return;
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
    const { inspector, options: { topic } } = this;
    return this.loadedRules ??= inspector.withRetries(() => TopicRules.load(inspector, topic));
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
        this.schemas ??= await openSchemas(this.options.cluster);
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
}
