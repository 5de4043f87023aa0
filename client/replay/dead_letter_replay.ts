/**
 * Replays the records of a dead-letter topic to their original topics. Each request replays a
 * limited number and returns the offsets to resume from. The end offsets are fixed at the start, so
 * records that fail again and return to the topic are not replayed twice.
 */
import { describeInherited } from "../admin/derived_topics.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  FAILURE_HEADERS,
  ORIGIN_HEADERS,
  originPartition,
  originTopics,
  PartialReplayError,
  SHARE_HEADERS,
  type ShareOrigin,
  shareOrigin,
} from "../dead_letters.ts";
import { ageMsMax } from "../record_files/import/retention.ts";
import { requireWriteAccess, TopicRules } from "../record_files/import/target.ts";
import { Producer } from "../producer/producer.ts";
import { EARLIEST, LATEST, listOffsets } from "../consumer/reader.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../consumer/remote_fetch.ts";
import { hasCopy, ShareSources, type SourceLookup } from "./share_sources.ts";
import { partitionsOf } from "../consumer/start_offsets.ts";
import { storedBatches, type StoredRecord } from "../consumer/stored_records.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { isEncrypted } from "../../protocol/derived_topic.ts";

/** Limits per request. */
const RECORDS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;
const FETCH_BYTES = 1024 * 1024;
const PROBLEMS_MAX = 100;

/** Errors that skip a record instead of failing the replay. */
const SKIPPED_ERRORS: readonly ErrorName[] = [
  "UNKNOWN_TOPIC_OR_PARTITION",
  "INVALID_TOPIC_EXCEPTION",
  "TOPIC_AUTHORIZATION_FAILED",
];

/** Decimal offsets by partition. */
type OffsetsJson = Record<string, string>;

export interface ReplayRequest {
  /** The destination (default: the topic in each record's headers). */
  readonly to?: string;
  /** The header that names the original topic (default: any of `ORIGIN_HEADERS`). */
  readonly header?: string;
  readonly from?: OffsetsJson;
  readonly until?: OffsetsJson;
  readonly keepHeaders?: boolean;
}

export interface Replayed {
  readonly dryRun: boolean;
  readonly topics: { topic: string; records: number }[];
  readonly refused: number;
  readonly problems: { partition: number; offset: string; message: string }[];
  /** The range for the next request, or null if nothing remains. */
  readonly next: { from: OffsetsJson; until: OffsetsJson } | null;
}

/** Keeps a replay from revealing masked fields. Masking applies to HTTP callers, not to Kafka clients. */
export interface ReplayMasks {
  /** Throws if no record may be written to the topic. */
  requireTarget(topic: string): void;
  /** Returns why the record may not be written to the topic, or null if it may. */
  checkTarget(record: StoredRecord, topic: string): string | null;
  /** Returns null if the header is masked. */
  headerText(record: StoredRecord, name: string, value: Uint8Array): string | null;
}

export interface ReplayOptions {
  readonly client: ClusterClient;
  /** Reads the retention of the destinations (default: `client`). */
  readonly inspector?: ClusterClient;
  readonly topic: string;
  readonly request: ReplayRequest;
  readonly dryRun: boolean;
  readonly masks?: ReplayMasks;
  /** Selects the dead letters to replay. */
  readonly matches: (record: StoredRecord) => boolean | Promise<boolean>;
  /** Returns the first offset at or after `offset` that may be replayed (default: `offset`). */
  readonly skipTo?: (partition: number, offset: number) => number;
  /**
   * Stops a partition at a record that a later attempt may be able to replay, so that `position`
   * does not pass it (default: skip the record).
   */
  readonly stopsIfBlocked?: boolean;
  /** Returns why the dead letter at a position is blocked from a topic, or null if it is not. */
  readonly checkTarget?: (topic: string, partition: number, offset: number) => string | null;
  /** The number of problems to list (default: 100). One request reads at most `BYTES_MAX`. */
  readonly problemsMax?: number;
  readonly scheduler: Scheduler;
}

const lenient = new TextDecoder();

export type Offsets = Map<number, number>;

export const offsetsJson = (offsets: Offsets) =>
  Object.fromEntries(Array.from(offsets, ([partition, offset]) => [partition, String(offset)]));

export class DeadLetterReplay {
  /** The next offset to replay in each partition, once `run` has resolved. */
  position: Offsets = new Map();
  /** The partitions that `stopsIfBlocked` has stopped. */
  readonly blockedPartitions: number[] = [];
  private readonly sources: ShareSources;
  private readonly producers = new Map<string, Producer | KafkaError>();
  private readonly plaintextTargets = new Map<string, boolean>();
  private readonly agesMsMax = new Map<string, number>();
  private readonly counts = new Map<string, number>();
  private readonly delivered = new Map<string, number>();
  private readonly sourcePositions = new WeakMap<
    RecordInput,
    { partition: number; offset: string }
  >();
  private readonly problems: { partition: number; offset: string; message: string }[] = [];
  private rejectedCount = 0;
  private records = 0;
  private bytes = 0;

  constructor(private readonly options: ReplayOptions) {
    this.sources = new ShareSources(options.client);
  }

  /** Throws `KafkaError`. */
  async run(): Promise<Replayed> {
    const { client, topic, request, dryRun, masks } = this.options;
    const partitions = await partitionsOf(client, topic);
    if (request.to !== undefined) masks?.requireTarget(request.to);
    const offsetsOrDefault = (offsets: OffsetsJson | undefined, time: number) =>
      offsets === undefined
        ? listOffsets(client, topic, partitions, time)
        : new Map(Object.entries(offsets).map(([key, at]) => [Number(key), Number(at)]));
    const from = this.position = await offsetsOrDefault(request.from, EARLIEST);
    const until = await offsetsOrDefault(request.until, LATEST);
    try {
      for (const partition of from.keys()) await this.resend(partition, from, until);
      for (const producer of this.producers.values()) {
        if (producer instanceof Producer) await producer.flush();
      }
    } catch (error) {
      throw await this.withProgress(error);
    }
    const isDone = [...from].every(([partition, offset]) => offset >= (until.get(partition) ?? 0));
    return {
      dryRun,
      topics: Array.from(this.counts, ([topic, records]) => ({ topic, records })),
      refused: this.rejectedCount,
      problems: this.problems,
      next: isDone ? null : { from: offsetsJson(from), until: offsetsJson(until) },
    };
  }

  /** Adds what was written to an error, because repeating the request duplicates those records. */
  private async withProgress(error: unknown): Promise<unknown> {
    if (this.options.dryRun || this.records === 0) return error;
    for (const producer of this.producers.values()) {
      if (producer instanceof Producer) await producer.waitForInFlight();
    }
    const counts = Array.from(this.delivered, ([topic, count]) => `${count} to ${topic}`);
    return new PartialReplayError(
      `Records written by this request: ${counts.join(", ") || "none"}, and ` +
        "possibly those of a batch that failed. Repeating the request writes them again.",
      { cause: error },
    );
  }

  private get isFull(): boolean {
    return this.records >= RECORDS_MAX || this.bytes + this.sources.bytes >= BYTES_MAX;
  }

  /** Replays one partition until its end offset or the request's limits are reached. */
  private async resend(partition: number, from: Offsets, until: Offsets): Promise<void> {
    const { client, topic, matches, stopsIfBlocked, scheduler } = this.options;
    const { skipTo = (_, offset) => offset } = this.options;
    const end = until.get(partition) ?? 0;
    const block = (offset: number) => {
      this.blockedPartitions.push(partition);
      until.set(partition, offset);
      from.set(partition, offset);
    };
    for (let offset = from.get(partition)!; offset < end && !this.isFull;) {
      const fetched = await fetchFromEitherTier(client, { topic, partition, offset }, {
        maxWaitMs: 0,
        bytesMax: FETCH_BYTES,
        isolation: "committed",
        remoteWaitMs: BULK_WAIT_MS_MAX,
      });
      if (fetched.bytes.length === 0) {
        if (fetched.lastStableOffset < end) {
          const message =
            "An open transaction blocks the records from this offset on. Replay from this " +
            "offset after it completes";
          this.reject(partition, String(offset), message);
          if (stopsIfBlocked) return block(offset);
        }
        from.set(partition, end);
        return;
      }
      for (const batch of storedBatches(fetched, offset)) {
        this.bytes += batch.bytes;
        if (batch.unreadable !== null) {
          this.reject(partition, String(batch.unreadable.offset), batch.unreadable.reason);
        }
        for (const record of batch.records) {
          if (record.offset >= end) break;
          if (this.isFull) {
            from.set(partition, record.offset);
            return;
          }
          const isSent = record.transaction !== "aborted" &&
            skipTo(partition, record.offset) === record.offset && await matches(record);
          if (isSent && await this.send(partition, record) === "blocked" && stopsIfBlocked) {
            return block(record.offset);
          }
          await scheduler.yieldIfDue();
        }
        offset = Math.min(end, skipTo(partition, batch.nextOffset));
        from.set(partition, offset);
        if (offset >= end || this.isFull) break;
      }
    }
  }

  private reject(partition: number, offset: string, message: string): void {
    this.rejectedCount++;
    const { problemsMax = PROBLEMS_MAX } = this.options;
    if (this.problems.length < problemsMax) this.problems.push({ partition, offset, message });
  }

  private originOf(record: StoredRecord): string | null {
    const { request: { to, header }, masks } = this.options;
    if (to !== undefined) return to;
    const names = header === undefined ? ORIGIN_HEADERS : [header.toLowerCase()];
    const found = record.headers.findLast(([name]) =>
      names.includes(lenient.decode(name).toLowerCase())
    );
    if (!found?.[1]) return null;
    if (masks === undefined) return lenient.decode(found[1]);
    // The response quotes the topic, so a masked header must not be used as one.
    return masks.headerText(record, lenient.decode(found[0]), found[1]);
  }

  /** Resolves to `blocked` if the record was not replayed, but a later attempt may succeed. */
  private async send(partition: number, record: StoredRecord): Promise<"done" | "blocked"> {
    const { client, dryRun, request: { keepHeaders } } = this.options;
    const position = { partition, offset: String(record.offset) };
    const reject = (outcome: "done" | "blocked", message: string) => {
      this.reject(partition, position.offset, message);
      return outcome;
    };
    const origin = this.originOf(record);
    if (origin === null) {
      const message =
        "No header identifies the original topic. Specify the header or a destination topic";
      return reject("blocked", message);
    }
    const maskProblem = this.options.masks?.checkTarget(record, origin) ?? null;
    if (maskProblem !== null) return reject("blocked", maskProblem);
    const producer = await this.producerFor(origin);
    if (producer instanceof KafkaError) {
      const isDenied = producer.errorName === "TOPIC_AUTHORIZATION_FAILED";
      return reject(isDenied ? "blocked" : "done", `${origin}: ${producer.message}`);
    }
    if (origin !== originTopics(record.headers).at(-1) && await this.losesEncryption(origin)) {
      return reject(
        "blocked",
        `Cannot replay encrypted records to ${origin}. Set takhin.encryption=true on it`,
      );
    }
    const targetProblem = this.options.checkTarget?.(origin, partition, record.offset) ?? null;
    if (targetProblem !== null) return reject("blocked", targetProblem);
    const share = shareOrigin(record.headers);
    const source = share && await this.findShareSource(record, share, origin);
    if (source?.kind === "lost") return reject("done", source.reason);
    if (source?.kind === "blocked") return reject("blocked", source.reason);
    this.records++;
    this.counts.set(origin, (this.counts.get(origin) ?? 0) + 1);
    if (dryRun) return "done";
    const isFailure = ([name]: StoredRecord["headers"][number]) =>
      (share === null ? FAILURE_HEADERS : SHARE_HEADERS).test(lenient.decode(name));
    const original = source?.kind === "found" ? source.record : null;
    const headers = original === null
      ? record.headers.filter((header) => keepHeaders || !isFailure(header))
      : [...original.headers, ...keepHeaders ? record.headers.filter(isFailure) : []];
    // Retention could delete an old record before its consumers receive it again.
    const keepsTimestamp = source === null && await this.isRetained(record.timestamp, origin);
    const timestamp = keepsTimestamp ? record.timestamp : Math.round(client.clock.now());
    const { key, value } = original ?? record;
    const input = { key, value, headers, timestamp };
    this.sourcePositions.set(input, position);
    // The original producer may use another partitioner, and its later records must follow this one.
    const originalPartition = originPartition(record.headers, origin) ?? Infinity;
    const isPlaced = originalPartition < producer.partitionCount;
    await producer.send(input, isPlaced ? originalPartition : undefined);
    return "done";
  }

  private async isRetained(timestamp: number, target: string): Promise<boolean> {
    const { client, inspector = client } = this.options;
    if (!this.agesMsMax.has(target)) {
      const rules = await inspector.withRetries(() => TopicRules.load(inspector, target));
      this.agesMsMax.set(target, ageMsMax(rules));
    }
    return timestamp < 0 || client.clock.now() - timestamp <= this.agesMsMax.get(target)!;
  }

  /** False if the caller may not describe the configs of both topics. */
  private async losesEncryption(target: string): Promise<boolean> {
    const { client, topic } = this.options;
    if (!this.plaintextTargets.has(target)) {
      const [from, to] = await Promise.all(
        [topic, target].map((name) => describeInherited(client, name)),
      );
      this.plaintextTargets.set(target, isEncrypted(from) && to.isKnown && !isEncrypted(to));
    }
    return this.plaintextTargets.get(target)!;
  }

  private async findShareSource(
    record: StoredRecord,
    origin: ShareOrigin,
    destination: string,
  ): Promise<SourceLookup> {
    if (destination === origin.topic) return await this.sources.find(origin, record);
    if (hasCopy(record)) return { kind: "copy" };
    // The source may be encrypted or masked, so its records are only written back to it.
    const reason = "The dead letter has no copy of the record, so it can only be replayed to " +
      "its original topic";
    return { kind: "lost", reason };
  }

  /** Returns the topic's producer, or the error if the topic cannot be written to. */
  private async producerFor(topic: string): Promise<Producer | KafkaError> {
    const cached = this.producers.get(topic);
    if (cached !== undefined) return cached;
    const { client, dryRun, stopsIfBlocked } = this.options;
    let producer: Producer | KafkaError;
    try {
      await client.topic(topic);
      if (stopsIfBlocked) await requireWriteAccess(client, topic);
      producer = new Producer(client, {
        topic,
        compressesOversized: true,
        onRejected: (record, error) => {
          const { partition, offset } = this.sourcePositions.get(record)!;
          this.counts.set(topic, this.counts.get(topic)! - 1);
          this.reject(partition, offset, `${topic}: ${error.message}`);
        },
      }, ({ count }) => this.delivered.set(topic, (this.delivered.get(topic) ?? 0) + count));
      if (!dryRun) await producer.start();
    } catch (error) {
      if (!(error instanceof KafkaError) || !SKIPPED_ERRORS.includes(error.errorName)) throw error;
      producer = error;
    }
    this.producers.set(topic, producer);
    return producer;
  }
}
