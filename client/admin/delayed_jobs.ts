/** Counts a queue's delayed jobs, and those among them whose due time has passed (ADR 64). */
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import {
  delayedTopicOf,
  dueTimeOf,
  holdMs,
  LEVELS,
  remainingMsMin,
} from "../../protocol/delayed_jobs.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import type { ClusterClient } from "../cluster.ts";
import { fetchBatches } from "../consumer/fetch.ts";
import {
  decodeBatches,
  type DecodedBatch,
  EARLIEST,
  LATEST,
  listOffset,
  listOffsets,
} from "../consumer/reader.ts";
import { committedOffsets, partitionName } from "./group_offsets.ts";
import { nullOn } from "./requests.ts";

/** The name is invalid if that of the queue is close to the maximum length. */
export const ABSENT = ["UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"] as const;

const ALL_LEVELS = Array.from({ length: LEVELS }, (_, level) => level);

/** A count reads one page of each level, and further pages up to a total. A page's last batch may exceed it. */
const PAGE_BYTES = 32 * 1024;
const FURTHER_BYTES_MAX = 1024 * 1024;

/** The offsets of a level's jobs. `until` is exclusive. */
export interface LevelRange {
  readonly partition: number;
  readonly from: number;
  readonly until: number;
}

export interface DelayedJobs {
  /** The jobs that are not yet forwarded, including the overdue ones. */
  readonly delayed: number;
  /** The jobs whose due time has passed. Null if the principal may not read the topic. */
  readonly overdue: number | null;
  /** If false, `overdue` includes jobs that were not read and may not be due yet. */
  readonly isExact: boolean;
  /** The earliest due time of the overdue jobs that were read, or null if there were none. */
  readonly oldestDueMs: number | null;
  /** The levels that have jobs. */
  readonly levels: readonly LevelRange[];
}

export interface CountOptions {
  /** The broker's Unix time (default: the client's). */
  readonly nowMs?: number;
  /** Runs the decoding of a page (default: without yielding to the event loop). */
  readonly run?: (steps: Steps<void>) => void | Promise<void>;
}

class OverdueCounter {
  overdue = 0;
  isExact = true;
  oldestDueMs: number | null = null;
  private bytesLeft = FURTHER_BYTES_MAX;

  constructor(
    private readonly cluster: ClusterClient,
    private readonly topic: string,
    private readonly options: Required<CountOptions>,
  ) {}

  /** After the first page, a job's timestamp and level settle it, unless its due time can be on either side of now. */
  async addLevel({ partition, from, until }: LevelRange): Promise<void> {
    const { cluster, topic, options: { nowMs } } = this;
    const unread = await this.addPage({ partition, from, until });
    if (unread >= until) return;
    const firstWithin = async (ageMs: number) => {
      const found = await listOffset(cluster, topic, partition, Math.max(0, nowMs - ageMs + 1));
      return found < 0 ? until : Math.min(found, until);
    };
    const dueEnd = await firstWithin(remainingMsMin(partition + 1));
    const end = partition === 0 ? until : await firstWithin(remainingMsMin(partition));
    // A lookup skips purged jobs, which have been forwarded and so are not overdue.
    const start = Math.max(unread, await listOffset(cluster, topic, partition, EARLIEST));
    let offset = Math.max(start, dueEnd);
    this.overdue += offset - start;
    for (; offset < end && this.bytesLeft > 0; this.bytesLeft -= PAGE_BYTES) {
      offset = await this.addPage({ partition, from: offset, until: end });
    }
    this.overdue += Math.max(0, end - offset);
    this.isExact &&= offset >= end;
  }

  /** Returns the next offset to read. */
  private async addPage({ partition, from, until }: LevelRange): Promise<number> {
    const { cluster, topic } = this;
    const limits = { bytesMax: PAGE_BYTES, maxWaitMs: 0 };
    const fetch = () => fetchBatches(cluster, topic, new Map([[partition, from]]), limits);
    const fetched = await cluster.withRetries(fetch).catch(nullOn("OFFSET_OUT_OF_RANGE"));
    if (fetched === null) return await listOffset(cluster, topic, partition, EARLIEST);
    const budget = { bytes: PAGE_BYTES };
    const { batches, nextOffset } = await decodeBatches(fetched.get(partition)!, from, budget);
    this.bytesLeft += Math.min(0, budget.bytes);
    for (const each of batches) await this.options.run(this.addBatch(each, from, until));
    return nextOffset;
  }

  private *addBatch({ batch, data }: DecodedBatch, from: number, until: number): Steps<void> {
    const cursor = new RecordCursor().reset(data, 0, data.length, batch.recordCount);
    while (cursor.next()) {
      yield;
      const offset = batch.baseOffset + cursor.offsetDelta;
      if (offset < from || offset >= until) continue;
      const dueMs = dueTimeOf({ headers: cursor.headers(), timestamp: batch.maxTimestamp });
      if (dueMs > this.options.nowMs) continue;
      this.overdue++;
      this.oldestDueMs = Math.min(this.oldestDueMs ?? dueMs, dueMs);
    }
  }
}

/**
 * Resolves with null if the queue has no topic of delayed jobs. The end offsets are read last, so a job that changes
 * its level can count twice, but is never missed.
 */
export async function delayedLevels(
  cluster: ClusterClient,
  queue: string,
): Promise<LevelRange[] | null> {
  const topic = delayedTopicOf(queue);
  const metadata = await cluster.topic(topic).catch(nullOn(...ABSENT));
  if (metadata === null || metadata.partitions.length <= LEVELS) return null;
  const committed = await committedOffsets(cluster, topic);
  const starts = await listOffsets(cluster, topic, ALL_LEVELS, EARLIEST);
  const ends = await listOffsets(cluster, topic, ALL_LEVELS, LATEST);
  return ALL_LEVELS.map((partition) => {
    const forwarded = committed.get(partitionName(topic, partition))?.offset ?? 0;
    const from = Math.max(starts.get(partition)!, forwarded);
    return { partition, from, until: ends.get(partition)! };
  }).filter(({ from, until }) => from < until);
}

/** Resolves with null if the queue has no topic of delayed jobs. */
export async function countDelayedJobs(
  cluster: ClusterClient,
  queue: string,
  { nowMs = cluster.clock.now(), run = runToCompletion }: CountOptions = {},
): Promise<DelayedJobs | null> {
  const levels = await delayedLevels(cluster, queue);
  if (levels === null) return null;
  const delayed = levels.reduce((sum, { from, until }) => sum + until - from, 0);
  const counter = new OverdueCounter(cluster, delayedTopicOf(queue), { nowMs, run });
  for (const level of levels) {
    if (await counter.addLevel(level).catch(nullOn("TOPIC_AUTHORIZATION_FAILED")) !== null) {
      continue;
    }
    return { delayed, overdue: null, isExact: false, oldestDueMs: null, levels };
  }
  const { overdue, isExact, oldestDueMs } = counter;
  return { delayed, overdue, isExact, oldestDueMs, levels };
}

/** Whether a level still has a job that should have left it before `cutoffMs`. It needs no permission on the group. */
export async function hasOverdueJobs(
  cluster: ClusterClient,
  topic: string,
  cutoffMs: number,
): Promise<boolean> {
  const ends = await listOffsets(cluster, topic, ALL_LEVELS, LATEST);
  for (const [level, start] of await listOffsets(cluster, topic, ALL_LEVELS, EARLIEST)) {
    if (start >= ends.get(level)!) continue;
    const recent = await listOffset(cluster, topic, level, cutoffMs - holdMs(level));
    if (recent !== start && await listOffset(cluster, topic, level, EARLIEST) === start) {
      return true;
    }
  }
  return false;
}
