/** Uses a topic as clients do, and compares the results with its model. */
import { topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { fetchBatches, type Isolation } from "../../../client/consumer/fetch.ts";
import {
  decodeRecords,
  EARLIEST,
  LATEST,
  listOffset,
  listOffsetsOn,
} from "../../../client/consumer/reader.ts";
import { eventually, WaitTimeoutError } from "../../../lib/testing/wait.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import { segmentsOf } from "./files.ts";
import { HOUR_MS, MARKER, type Model, textOf, TopicWriter } from "./model.ts";

/** Retention runs several times per second. */
const RETENTION_TIMEOUT_MS = 15_000;

export type Step = "fetch" | "timestamp lookup" | "offset commit" | "produce" | "retention";

export interface Observation {
  /** The correct records that a consumer gets if it seeks past errors, as `ISOLATION OFFSET`. */
  readonly served: Set<string>;
  /** The model's records that it does not get, in the same form. */
  readonly missing: string[];
  /** The results that contradict the model. */
  readonly wrong: string[];
  /** The first error of each step that had one. */
  readonly errors: Map<Step, string>;
  hasLostCommit: boolean;
  reusesOffsets: boolean;
}

interface Fetched {
  readonly offset: number;
  readonly timestamp: number;
  readonly text: string;
}

export class Observer {
  readonly result: Observation = {
    served: new Set(),
    missing: [],
    wrong: [],
    errors: new Map(),
    hasLostCommit: false,
    reusesOffsets: false,
  };

  constructor(
    private readonly client: ClusterClient,
    private readonly topic: string,
    private readonly model: Model,
    private readonly isTransactional: boolean,
  ) {}

  /** Reads from the earliest offset, looks up timestamps, and then writes and commits. */
  async use(run: string): Promise<void> {
    const { client, topic, model, result } = this;
    const isOnline = await this.attempt("fetch", () => listOffset(client, topic, 0, EARLIEST));
    const stored = await this.compareRecords("uncommitted", isOnline);
    await this.compareRecords("committed", isOnline);
    if (!isOnline) return;
    for (const { timestamp } of stored.filter((_, i) => i % 7 === 0)) {
      await this.attempt("timestamp lookup", () => this.compareLookup(timestamp, stored));
    }
    const writer = new TopicWriter(client, topic, model, run, Date.now());
    await this.attempt("produce", () => this.produce(writer));
    await this.attempt("offset commit", async () => {
      const found = await this.committedOffset();
      result.hasLostCommit = found === null && model.committedOffset !== null;
      if (found !== null) this.expect("the committed offset", found, model.committedOffset);
      await writer.commit();
      this.expect("the new committed offset", await this.committedOffset(), model.committedOffset);
    });
  }

  /** Lowers retention, and waits until only the last segment is left in `directory`. */
  async expire(directory: string): Promise<void> {
    const { client, topic, isTransactional, model } = this;
    await this.attempt("retention", async () => {
      // Markers have the current time.
      const retentionMs = String(isTransactional ? 1 : HOUR_MS);
      const edits = Object.entries({ "cleanup.policy": "delete", "retention.ms": retentionMs });
      await writeConfigs(client, topicResource(topic), edits);
      await eventually("the old segments are deleted", (observe) => {
        const segments = segmentsOf(directory);
        observe(`segments ${segments.map(Number)}`);
        return Promise.resolve(segments.length === 1 || undefined);
      }, RETENTION_TIMEOUT_MS);
      if (isTransactional) return;
      const last = (await this.read("uncommitted")).at(-1);
      this.expect("the last record after retention", last?.text, model.entries.at(-1)?.text);
    });
  }

  private async attempt(step: Step, run: () => Promise<unknown>): Promise<boolean> {
    try {
      await run();
      return true;
    } catch (error) {
      const cause = error instanceof Error ? error.cause ?? error : error;
      if (!(cause instanceof KafkaError || cause instanceof WaitTimeoutError)) throw error;
      const text = cause instanceof KafkaError ? cause.errorName : messageOf(cause);
      if (!this.result.errors.has(step)) this.result.errors.set(step, text);
      return false;
    }
  }

  /** Retries as a client would, except for CORRUPT_MESSAGE, which is final. */
  private async withRetries<T>(run: () => Promise<T>): Promise<T> {
    const result = await this.client.withRetries(() =>
      run().catch((error: unknown) => {
        if (error instanceof KafkaError && error.errorName === "CORRUPT_MESSAGE") return error;
        throw error;
      })
    );
    if (result instanceof KafkaError) throw result;
    return result;
  }

  private expect(what: string, found: unknown, expected: unknown): void {
    if (found !== expected) this.result.wrong.push(`${what} is ${found}, not ${expected}`);
  }

  private visible(isolation: Isolation): Map<number, string> {
    const entries = this.model.entries.filter((each) =>
      isolation !== "committed" || !each.isHidden
    );
    return new Map(entries.map(({ offset, text }) => [offset, text]));
  }

  private async compareRecords(isolation: Isolation, isOnline: boolean): Promise<Fetched[]> {
    const expected = this.visible(isolation);
    const fetched = isOnline ? await this.read(isolation) : [];
    for (const { offset, text } of fetched) {
      this.expect(`read_${isolation} offset ${offset}`, text, expected.get(offset));
      if (text !== expected.get(offset)) continue;
      this.result.served.add(`${isolation} ${offset}`);
      expected.delete(offset);
    }
    this.result.missing.push(...expected.keys().map((offset) => `${isolation} ${offset}`));
    return fetched;
  }

  /** After an error, it continues at the next offset. */
  private async read(isolation: Isolation, from?: number): Promise<Fetched[]> {
    const { client, topic } = this;
    const all: Fetched[] = [];
    const end = await listOffset(client, topic, 0, LATEST);
    for (let offset = from ?? await listOffset(client, topic, 0, EARLIEST); offset < end;) {
      const position = offset++;
      await this.attempt("fetch", async () => {
        const fetched = await this.withRetries(() =>
          fetchBatches(client, topic, new Map([[0, position]]), { isolation, maxWaitMs: 0 })
        );
        const batches = fetched.get(0)!;
        const { records, nextOffset } = await decodeRecords(batches, position);
        const found = records.map(({ offset, timestamp, value }): Fetched => (
          { offset, timestamp, text: textOf(timestamp, value!) }
        ));
        for (const batch of isolation === "committed" ? [] : batchesOf(batches.bytes)) {
          if (!batch.isControl) continue;
          const [{ offset, timestamp }] = readRecords(batch);
          found.push({ offset, timestamp, text: MARKER });
        }
        all.push(...found.sort((a, b) => a.offset - b.offset));
        offset = Math.max(offset, nextOffset);
      });
    }
    return all;
  }

  private async compareLookup(timestamp: number, stored: readonly Fetched[]): Promise<void> {
    const { client, topic } = this;
    const found = await this.withRetries(async () => {
      const [result] = await listOffsetsOn(client, "leader", [{ topic, partition: 0 }], timestamp);
      requireNoError(result.errorCode);
      return result.offset;
    });
    const { offset } = stored.find((each) => each.timestamp >= timestamp)!;
    this.expect(`the offset for timestamp ${timestamp}`, found, offset);
  }

  private async produce(writer: TopicWriter): Promise<void> {
    const { endOffset } = this.model;
    const from = await writer.seekToEnd();
    this.result.reusesOffsets = from < endOffset;
    await (this.isTransactional ? writer.transact("commit") : writer.produce(1));
    const expected = [...this.visible("committed")].filter(([offset]) => offset >= from);
    const fetched = await this.read("committed", from);
    const found = fetched.map(({ offset, text }) => [offset, text]);
    this.expect("what read_committed gets of a new write", found.join(), expected.join());
  }

  private async committedOffset(): Promise<number | null> {
    const offsets = await committedOffsets(this.client, this.topic);
    return offsets.get(`${this.topic}-0`)?.offset ?? null;
  }
}
