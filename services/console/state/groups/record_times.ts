/**
 * Looks up the timestamps of unconsumed records in their batch headers, so that time lag can be
 * computed without monitoring groups continuously.
 */
import type { TopicImage } from "../../../host.ts";
import { sendFetch } from "../../../../client/consumer/fetch.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { batchesOf } from "../../../../protocol/records/read.ts";
import type { Nodes } from "../nodes.ts";

/**
 * The maximum number of cached positions. Entries never go stale, because the record at an offset
 * does not change.
 */
const CACHED_MAX = 50_000;

/**
 * The maximum number of lookups per call. No timestamp is reported for positions beyond this limit.
 */
const LOOKUPS_MAX = 20_000;

const POSITIONS_PER_REQUEST = 50;

/** Most batches are smaller than this. Larger ones are fetched one at a time. */
const BATCH_BYTES = 4 * 1024;

/**
 * The leader delays its response while it waits for the object store, so a load skips its remaining
 * single lookups after this many of those.
 */
const PENDING_LOOKUPS_MAX = 2;

export interface Position {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly offset: number;
  /** The partition's end offset, if known. */
  readonly end?: number;
  /** Set if the oldest unconsumed record may be a later one, so that the time lag is unknown. */
  readonly isInexact?: true;
}

function keyOf({ topic, partition, offset }: Position): string {
  return `${topic.id}/${partition}/${offset}`;
}

interface CachedBatch {
  /** Unix time in milliseconds, or null if the producer set no timestamp. */
  readonly time: number | null;
  /** The size of the batch. */
  readonly bytes: number;
  /** The lowest offset at which a consumer can receive a record of this batch or a later one. */
  readonly recordsFrom: number;
}

export class RecordTimes {
  private readonly cache = new Map<string, CachedBatch>();

  /** The records that exist, but that the latest lookup could not get. */
  private readonly pending = new Set<string>();

  constructor(private readonly nodes: Nodes) {}

  /** Loads the timestamps that are not cached yet, so that `at` can return them. */
  async load(positions: Iterable<Position>): Promise<void> {
    const missing = new Map<string, Position>();
    for (const position of positions) {
      const key = keyOf(position);
      if (this.cache.has(key) || missing.has(key)) continue;
      if (missing.size === LOOKUPS_MAX) break;
      missing.set(key, position);
    }
    if (missing.size === 0) return;
    for (const key of this.cache.keys()) {
      if (this.cache.size + missing.size <= CACHED_MAX) break;
      this.cache.delete(key);
    }
    if (this.pending.size > CACHED_MAX) this.pending.clear();
    // A Fetch request can contain each partition only once.
    const rounds: Map<string, Position>[] = [];
    for (const position of missing.values()) {
      const partitionKey = `${position.topic.id}/${position.partition}`;
      const round = rounds.find((each) => !each.has(partitionKey)) ??
        rounds[rounds.push(new Map()) - 1];
      round.set(partitionKey, position);
    }
    for (const round of rounds) {
      const large = await this.fetch([...round.values()], POSITIONS_PER_REQUEST, BATCH_BYTES);
      await this.fetch(large, 1, 1);
    }
  }

  /** Whether the record exists but was not loaded, for example because only the object store has it. */
  isPending(position: Position): boolean {
    return this.pending.has(keyOf(position));
  }

  /**
   * Returns the record's Unix time in milliseconds, or null if the record does not exist, has no
   * timestamp or was not loaded.
   */
  at(position: Position): number | null {
    return this.cache.get(keyOf(position))?.time ?? null;
  }

  /** Returns the size of the record's batch, or null if it is unknown. */
  bytesAt(position: Position): number | null {
    return this.cache.get(keyOf(position))?.bytes ?? null;
  }

  /** Returns the offset after the marker or compacted batches at `position`, or else its own offset. */
  skipGap(position: Position): number {
    return Math.max(position.offset, this.cache.get(keyOf(position))?.recordsFrom ?? 0);
  }

  /** Returns the positions for which no batch was received. */
  private async fetch(
    positions: readonly Position[],
    size: number,
    bytesMax: number,
  ): Promise<Position[]> {
    const byNode = Map.groupBy(
      positions,
      ({ topic, partition }) => topic.partitions[partition]?.leader ?? -1,
    );
    let pendingLookups = 0;
    return await this.nodes.query(byNode, size, async (node, chunk) => {
      if (pendingLookups >= PENDING_LOOKUPS_MAX) return chunk;
      const responses = await sendFetch(
        this.nodes.client,
        chunk.map((each) => ({ ...each, topic: each.topic.name })),
        new Map(chunk.map(({ topic }) => [topic.name, { topicId: topic.id }])),
        { leader: node, maxWaitMs: 0, bytesMax: size * bytesMax, partitionBytesMax: bytesMax },
      );
      const records = new Map<string, { bytes: Uint8Array; highWatermark: number }>();
      for (const { topic, topicId, partitions } of responses) {
        for (const { partitionIndex, errorCode, records: bytes, highWatermark } of partitions) {
          if (errorCode !== ErrorCode.NONE || bytes === null) continue;
          records.set(`${topicId}${topic}/${partitionIndex}`, { bytes, highWatermark });
        }
      }
      return chunk.filter((position) => {
        const { topic, partition } = position;
        const found = records.get(`${topic.id}/${partition}`) ??
          records.get(`${topic.name}/${partition}`);
        const [batch] = batchesOf(found?.bytes ?? new Uint8Array(0));
        if (batch === undefined && position.offset < (found?.highWatermark ?? -1)) {
          this.pending.add(keyOf(position));
          if (size === 1) pendingLookups++;
        } else this.pending.delete(keyOf(position));
        if (batch === undefined) return true;
        const time = batch.isLogAppendTime ? batch.maxTimestamp : batch.baseTimestamp;
        this.cache.set(keyOf(position), {
          time: time < 0 ? null : time,
          bytes: batch.size,
          recordsFrom: batch.baseOffset + (batch.isControl ? 1 : 0),
        });
        return false;
      });
    });
  }
}
