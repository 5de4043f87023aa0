/** Consumes a topic to find lost and duplicated records. It skips records that are unreadable. */
import { type ClusterClient, ConnectionError, requireNoError } from "../../client/cluster.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { NAMED_VERSION } from "../../tests/support/wire_records.ts";
import { valueOf } from "./paced_load.ts";

const FETCH_BYTES_MAX = 256 * 1024;
/** An offset is skipped after this many fetches, so that a leader change does not look like a loss. */
const ATTEMPTS_PER_OFFSET_MAX = 2;
/** Skipping is slow if each fetch times out. The rest of the topic then counts as unreadable. */
const READ_MS_MAX = 120_000;
const TIMESTAMPS = { earliest: -2, latest: -1 } as const;

const decoder = new TextDecoder();

export interface ReadBack {
  /** The number of acknowledged records that the leader did not return intact. */
  readonly lost: number;
  /** The number of records that are stored at more than one offset. */
  readonly duplicated: number;
  /** The last reason for skipping an offset, or null if none was skipped. */
  readonly problem: string | null;
}

function isUnreadable(error: unknown): error is Error {
  return error instanceof KafkaError || error instanceof ConnectionError ||
    error instanceof CorruptBatchError;
}

class TopicReader {
  /** The offsets of each record, by its number. */
  readonly offsets = new Map<number, Set<number>>();
  problem: string | null = null;
  private position = 0;

  constructor(
    private readonly client: ClusterClient,
    private readonly topic: string,
    private readonly recordBytes: number,
  ) {}

  /** Stops early, and sets `problem`, if the partition stays unavailable. */
  async readAll(): Promise<void> {
    try {
      await this.readToEnd();
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      this.problem = `offset ${this.position}: ${error.message}`;
    }
  }

  private async readToEnd(): Promise<void> {
    const deadlineMs = performance.now() + READ_MS_MAX;
    const endOffset = await this.listOffset("latest");
    let attempts = 0;
    while (this.position < endOffset) {
      if (performance.now() > deadlineMs) {
        this.problem = `offset ${this.position}: timed out after ${READ_MS_MAX} ms`;
        return;
      }
      const from = this.position;
      const problem = await this.readNext(endOffset);
      attempts = this.position > from ? 0 : attempts + 1;
      if (attempts === 0) continue;
      // This also waits for a leader, without which every offset would be skipped.
      this.position = Math.max(from, await this.listOffset("earliest"));
      if (this.position === from && attempts < ATTEMPTS_PER_OFFSET_MAX) continue;
      this.problem = `offset ${from}: ${problem ?? "the response has no valid batch"}`;
      this.position = Math.max(this.position, from + 1);
      attempts = 0;
    }
  }

  /** Advances over the valid batches of one fetch. Returns the error that ended it, if any. */
  private async readNext(endOffset: number): Promise<string | null> {
    try {
      for (const batch of batchesOf(await this.fetch())) {
        // The CRC does not cover the base offset.
        if (!batch.isValid || batch.nextOffset > endOffset) break;
        for (const { offset, value } of readRecords(batch)) {
          this.add(offset, decoder.decode(value!));
        }
        this.position = Math.max(this.position, batch.nextOffset);
      }
      return null;
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return error.message;
    }
  }

  private add(offset: number, value: string): void {
    const number = parseInt(value);
    if (value !== valueOf(number, this.recordBytes)) return;
    this.offsets.set(number, (this.offsets.get(number) ?? new Set<number>()).add(offset));
  }

  private async fetch(): Promise<Uint8Array> {
    const { client, topic, position } = this;
    const partition = { partition: 0, fetchOffset: position, partitionMaxBytes: FETCH_BYTES_MAX };
    const { errorCode, responses } = await client.sendToLeader(topic, 0, Fetch, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      sessionEpoch: -1,
      topics: [{ topic, partitions: [partition] }],
    }, NAMED_VERSION);
    requireNoError(errorCode);
    const [fetched] = responses[0].partitions;
    requireNoError(fetched.errorCode);
    return fetched.records ?? new Uint8Array(0);
  }

  private listOffset(which: keyof typeof TIMESTAMPS): Promise<number> {
    const { client, topic } = this;
    const partitions = [{ partitionIndex: 0, timestamp: TIMESTAMPS[which] }];
    return client.withRetries(async () => {
      const request = { replicaId: -1, topics: [{ name: topic, partitions }] };
      const { topics } = await client.sendToLeader(topic, 0, ListOffsets, request);
      const [{ errorCode, offset }] = topics[0].partitions;
      requireNoError(errorCode);
      return offset;
    });
  }
}

/** `acknowledged` lists record numbers. */
export async function readBack(
  client: ClusterClient,
  topic: string,
  recordBytes: number,
  acknowledged: readonly number[],
): Promise<ReadBack> {
  const reader = new TopicReader(client, topic, recordBytes);
  await reader.readAll();
  const { offsets, problem } = reader;
  return {
    lost: acknowledged.filter((number) => !offsets.has(number)).length,
    duplicated: [...offsets.values()].filter(({ size }) => size > 1).length,
    problem,
  };
}
