/**
 * Replays the records of a dead-letter topic to their original topics. Each request replays a
 * limited number and returns the offsets to resume from. The end offsets are fixed at the start, so
 * records that fail again and return to the topic are not replayed twice.
 */
import { ReadDeniedError } from "../../host.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { FAILURE_HEADERS, ORIGIN_HEADERS } from "../../../client/dead_letters.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { ResendRequest, Resent } from "../api/transfers.ts";
import { Problem, toProblem } from "../http/problem.ts";
import type { Matcher } from "../search/matcher.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../../../client/consumer/remote_fetch.ts";
import type { Masks } from "./masks.ts";
import { headerJson, type RecordView } from "./record_view.ts";
import { partitionsOf } from "./start_offsets.ts";
import { storedBatches, type StoredRecord } from "./stored_records.ts";
import type { EventLoopYielder } from "../../../lib/async/event_loop_yielder.ts";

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

export interface ReplayOptions {
  readonly client: ClusterClient;
  readonly topic: string;
  readonly request: ResendRequest;
  readonly dryRun: boolean;
  readonly masks: Masks;
  readonly matcher: Matcher;
  readonly view: RecordView;
  readonly yielder: EventLoopYielder;
}

const lenient = new TextDecoder();

type Offsets = Map<number, number>;

const offsetsJson = (offsets: Offsets) =>
  Object.fromEntries(Array.from(offsets, ([partition, offset]) => [partition, String(offset)]));

function unmaskedTarget(topic: string): string {
  return `Cannot replay to ${topic}: it does not mask the same fields (takhin.mask.fields). Choose ` +
    "a topic that does, or use a role that takhin.mask.exempt.role exempts.";
}

export class DeadLetterReplay {
  private readonly producers = new Map<string, Producer | KafkaError>();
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

  constructor(private readonly options: ReplayOptions) {}

  /** Throws `KafkaError`. */
  async run(): Promise<Resent> {
    const { client, topic, request, dryRun, masks } = this.options;
    const partitions = await partitionsOf(client, topic);
    if (request.to !== undefined && !masks.alsoApplyTo(request.to)) {
      throw new ReadDeniedError(unmaskedTarget(request.to));
    }
    const offsetsOrDefault = (offsets: ResendRequest["from"], time: number) =>
      offsets === undefined
        ? listOffsets(client, topic, partitions, time)
        : new Map(Object.entries(offsets).map(([key, at]) => [Number(key), Number(at)]));
    const from = await offsetsOrDefault(request.from, EARLIEST);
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
      warnings: [],
      topics: Array.from(this.counts, ([topic, records]) => ({ topic, records })),
      refused: this.rejectedCount,
      problems: this.problems,
      next: isDone ? null : { from: offsetsJson(from), until: offsetsJson(until) },
    };
  }

  /** Adds what was written to an error, because repeating the request duplicates those records. */
  private async withProgress(error: unknown): Promise<unknown> {
    const problem = toProblem(error);
    if (problem === null || this.options.dryRun || this.records === 0) return error;
    for (const producer of this.producers.values()) {
      if (producer instanceof Producer) await producer.waitForInFlight();
    }
    const counts = Array.from(this.delivered, ([topic, count]) => `${count} to ${topic}`);
    const message =
      `${problem.message} Records written by this request: ${counts.join(", ") || "none"}, and ` +
      "possibly those of a batch that failed. Repeating the request writes them again.";
    return new Problem(problem.status, problem.errorName, message);
  }

  private get isFull(): boolean {
    return this.records >= RECORDS_MAX || this.bytes >= BYTES_MAX;
  }

  /** Replays one partition until its end offset or the request's limits are reached. */
  private async resend(partition: number, from: Offsets, until: Offsets): Promise<void> {
    const { client, topic, matcher, view, yielder } = this.options;
    const end = until.get(partition) ?? 0;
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
        }
        return void from.set(partition, end);
      }
      for (const batch of storedBatches(fetched, offset)) {
        this.bytes += batch.bytes;
        if (batch.unreadable !== null) {
          this.reject(partition, String(batch.unreadable.offset), batch.unreadable.reason);
        }
        for (const record of batch.records) {
          if (record.offset >= end) break;
          const isSent = record.transaction !== "aborted" &&
            matcher.matches(await view.decode(record));
          if (isSent) await this.send(partition, record);
          await yielder.yieldIfDue();
        }
        offset = Math.min(end, batch.nextOffset);
        from.set(partition, offset);
        if (offset >= end || this.isFull) break;
      }
    }
  }

  private reject(partition: number, offset: string, message: string): void {
    this.rejectedCount++;
    if (this.problems.length < PROBLEMS_MAX) this.problems.push({ partition, offset, message });
  }

  private originOf({ headers }: StoredRecord, masks: Masks): string | null {
    const { to, header } = this.options.request;
    if (to !== undefined) return to;
    const names = header === undefined ? ORIGIN_HEADERS : [header.toLowerCase()];
    const found = headers.findLast(([name]) => names.includes(lenient.decode(name).toLowerCase()));
    if (!found?.[1]) return null;
    // The response quotes the topic, so a masked header must not be used as one.
    const options = { format: "text", bytesMax: Infinity, masks } as const;
    const rendered = headerJson(lenient.decode(found[0]), found[1], options)!;
    return rendered.masked ? null : rendered.data;
  }

  private async send(partition: number, record: StoredRecord): Promise<void> {
    const { dryRun, request: { keepHeaders } } = this.options;
    const position = { partition, offset: String(record.offset) };
    const masks = this.options.masks.forRecord(record);
    const origin = this.originOf(record, masks);
    if (origin === null) {
      const message =
        "No header identifies the original topic. Specify the header or a destination topic";
      return this.reject(position.partition, position.offset, message);
    }
    if (!masks.alsoApplyTo(origin)) {
      return this.reject(position.partition, position.offset, unmaskedTarget(origin));
    }
    const producer = await this.producerFor(origin);
    if (producer instanceof KafkaError) {
      return this.reject(position.partition, position.offset, `${origin}: ${producer.message}`);
    }
    this.records++;
    this.counts.set(origin, (this.counts.get(origin) ?? 0) + 1);
    if (dryRun) return;
    const headers = keepHeaders
      ? record.headers
      : record.headers.filter(([name]) => !FAILURE_HEADERS.test(lenient.decode(name)));
    const input = { key: record.key, value: record.value, headers, timestamp: record.timestamp };
    this.sourcePositions.set(input, position);
    await producer.send(input);
  }

  /** Returns the topic's producer, or the error if the topic cannot be written to. */
  private async producerFor(topic: string): Promise<Producer | KafkaError> {
    const cached = this.producers.get(topic);
    if (cached !== undefined) return cached;
    const { client, dryRun } = this.options;
    let producer: Producer | KafkaError;
    try {
      await client.topic(topic);
      producer = new Producer(client, {
        topic,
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
