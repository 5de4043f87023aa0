/** Counts a queue's delayed jobs, and those among them whose due time has passed (ADR 48). */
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
import { decodeBatches, EARLIEST, LATEST, listOffset, listOffsets } from "../consumer/reader.ts";
import { committedOffsets, partitionName } from "./group_offsets.ts";
import { nullOn } from "./requests.ts";

/**
 * The errors that mean that a queue has no topic of delayed jobs. That topic's name is invalid if
 * the queue's name is close to the maximum length.
 */
export const ABSENT = ["UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"] as const;

const ALL_LEVELS = Array.from({ length: LEVELS }, (_, level) => level);

/** A count reads one page of each level, and further pages up to a total. A page's last batch may exceed it. */
const PAGE_BYTES = 32 * 1024;
const FURTHER_BYTES_MAX = 1024 * 1024;

/** The offsets of a level's jobs. `until` is exclusive. */
export type LevelRange = Readonly<{ partition: number; from: number; until: number }>;

export interface DelayedJobs {
  /** The jobs that are not yet forwarded, including the overdue ones. */
  readonly delayed: number;
  /** The jobs whose due time has passed by the client's clock. Null if the principal may not read the topic. */
  overdue: number | null;
  /** If false, `overdue` includes jobs that were not read and may not be due yet. */
  isExact: boolean;
  /** The earliest due time of the overdue jobs that were read, or null if there were none. */
  oldestDueMs: number | null;
  readonly levels: readonly LevelRange[];
}

/** Runs the decoding of a page, which a broker must spread over event loop iterations. */
type Run = (steps: Steps<void>) => void | Promise<void>;

/**
 * Reads the first page of each level. For the other jobs, the time at which they entered the level
 * shows that they are due, or that they are not. Only the jobs between those two ranges are read.
 */
async function addOverdue(
  cluster: ClusterClient,
  queue: string,
  jobs: DelayedJobs,
  run: Run,
): Promise<void> {
  const topic = delayedTopicOf(queue);
  const nowMs = cluster.clock.now();
  let overdue = 0;
  let bytesLeft = FURTHER_BYTES_MAX;
  const readPage = async (partition: number, from: number, until: number): Promise<number> => {
    const limits = { bytesMax: PAGE_BYTES, maxWaitMs: 0 };
    const fetch = () => fetchBatches(cluster, topic, new Map([[partition, from]]), limits);
    const page = await cluster.withRetries(fetch).catch(nullOn("OFFSET_OUT_OF_RANGE"));
    if (page === null) return Math.max(from, await listOffset(cluster, topic, partition, EARLIEST));
    const budget = { bytes: PAGE_BYTES };
    const { batches, nextOffset } = await decodeBatches(page.get(partition)!, from, budget);
    bytesLeft += Math.min(0, budget.bytes);
    await run(function* () {
      for (const { batch: { baseOffset, recordCount, maxTimestamp: timestamp }, data } of batches) {
        for (const at = new RecordCursor().reset(data, 0, data.length, recordCount); at.next();) {
          yield;
          const offset = baseOffset + at.offsetDelta;
          const dueMs = dueTimeOf({ headers: at.headers(), timestamp });
          if (offset < from || offset >= until || dueMs > nowMs) continue;
          overdue++;
          jobs.oldestDueMs = Math.min(jobs.oldestDueMs ?? dueMs, dueMs);
        }
      }
    }());
    return nextOffset;
  };
  for (const { partition, from, until } of jobs.levels) {
    const unread = await readPage(partition, from, until);
    if (unread >= until) continue;
    const firstWithin = async (ageMs: number) => {
      const found = await listOffset(cluster, topic, partition, Math.max(0, nowMs - ageMs + 1));
      return found < 0 ? until : Math.min(found, until);
    };
    const dueEnd = await firstWithin(remainingMsMin(partition + 1));
    const end = partition === 0 ? until : await firstWithin(remainingMsMin(partition));
    // A lookup skips purged jobs, which have been forwarded and so are not overdue.
    const start = Math.max(unread, await listOffset(cluster, topic, partition, EARLIEST));
    let offset = Math.max(start, dueEnd);
    overdue += offset - start;
    for (; offset < end && bytesLeft > 0; bytesLeft -= PAGE_BYTES) {
      offset = await readPage(partition, offset, end);
    }
    overdue += Math.max(0, end - offset);
    jobs.isExact &&= offset >= end;
  }
  jobs.overdue = overdue;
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
  if (metadata === null || metadata.partitions.length <= LEVELS) {
    // The topic may be replaced by a real one, and no request would refresh the cached metadata.
    cluster.invalidateTopic(topic);
    return null;
  }
  const committed = await committedOffsets(cluster, topic);
  const starts = await listOffsets(cluster, topic, ALL_LEVELS, EARLIEST);
  const ends = await listOffsets(cluster, topic, ALL_LEVELS, LATEST);
  return ALL_LEVELS.map((partition) => {
    const forwarded = committed.get(partitionName(topic, partition))?.offset ?? 0;
    const from = Math.max(starts.get(partition)!, forwarded);
    return { partition, from, until: ends.get(partition)! };
  }).filter(({ from, until }) => from < until);
}

export async function countDelayedJobs(
  cluster: ClusterClient,
  queue: string,
  { run = runToCompletion }: { readonly run?: Run } = {},
): Promise<DelayedJobs | null> {
  const levels = await delayedLevels(cluster, queue);
  if (levels === null) return null;
  const delayed = levels.reduce((sum, { from, until }) => sum + until - from, 0);
  const jobs = { delayed, overdue: null, isExact: true, oldestDueMs: null, levels };
  await addOverdue(cluster, queue, jobs, run).catch(
    nullOn("TOPIC_AUTHORIZATION_FAILED", "CLUSTER_AUTHORIZATION_FAILED"),
  );
  return jobs;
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
