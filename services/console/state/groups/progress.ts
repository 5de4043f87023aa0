/**
 * Determines whether groups advance in their partitions. Nothing is monitored in the background:
 * the first request reads the group's recent commits, and later requests compare offsets.
 */
import type { ServiceHost } from "../../../host.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import { awaitWithTimeout } from "../../../../lib/async/clock.ts";
import { DELAYED_SUFFIX } from "../../../../protocol/derived_topic.ts";
import { CAUGHT_UP_SECONDS } from "../../../../protocol/next_record.ts";
import { STALLED_SECONDS, type Trend } from "../../api/groups.ts";
import { type ClusterState, getClusterState } from "../cluster_state.ts";
import type { TopicOffsets } from "../topics/topic_offsets.ts";
import { type Commits, commitsSince } from "./commit_history.ts";
import type { CommittedTopic } from "./group_offsets.ts";
import { firstUnconsumed } from "./lag.ts";
import type { WatchedOffset } from "./offset_watch.ts";
import type { Position } from "./record_times.ts";

const STALLED_MS = STALLED_SECONDS * 1000;

/** Consumers may commit the same offset repeatedly, so the history must be longer than a stall. */
const HISTORY_MS = 2 * STALLED_MS;

/** A group without members counts as idle sooner. It may still commit, with manual assignment. */
const IDLE_WITHOUT_MEMBERS_MS = 10_000;

/** The maximum number of concurrent history lookups, and how long a request waits for them. */
export const LOOKUPS_MAX = 8;
export const LOOKUP_WAIT_MS = 1_000;

/** How often the commits of a group with manual assignment are read, because only they show that it is active. */
const RECHECK_MS = 60_000;

/** A partition in which a record is waiting for the group. */
export interface Progress {
  /** The first unconsumed record. Consumers never receive markers, so it is not one of those. */
  readonly next: Position;
  /** The size of its batch, or null if that is unknown. */
  readonly batchBytes: number | null;
  /** Whether the group has consumers, but has left this record unconsumed for too long. Null if unknown. */
  readonly isStalled: boolean | null;
  /** Whether no consumer is advancing, with or without members. */
  readonly isIdle: boolean;
}

/** Keyed by `partitionName`. */
export type GroupProgress = ReadonlyMap<string, Progress>;

export interface ConsumingGroup {
  readonly groupId: string;
  readonly hasMembers: boolean;
  readonly protocolType: string;
  readonly committed: readonly CommittedTopic[];
}

interface Waiting {
  readonly name: string;
  readonly end: number;
  readonly watched: WatchedOffset;
  readonly first: Position;
}

function waitingIn(
  serviceHost: ServiceHost,
  { groupId, committed }: ConsumingGroup,
  offsets: ReadonlyMap<string, TopicOffsets>,
): Waiting[] {
  // Delayed jobs wait on purpose, and skipping them, the remedy for a stall, would lose them.
  if (groupId.endsWith(DELAYED_SUFFIX)) return [];
  const { offsetWatch, now } = getClusterState(serviceHost);
  return committed.flatMap((each) => {
    const [topic, logs] = [serviceHost.topics.get(each.topic), offsets.get(each.topic)];
    if (topic === undefined || logs === undefined) return [];
    return each.partitions.slice(0, each.commitCount).flatMap((partition, i) => {
      const next = firstUnconsumed(topic, logs, partition, each.offsets[i]);
      if (next === null) return [];
      const key = `${topic.id}/${partition}/${groupId}`;
      const watched = offsetWatch.observe(groupId, key, each.offsets[i], now);
      const name = partitionName(topic.name, partition);
      return [{ name, end: logs.ends[partition]!, watched, first: next }];
    });
  });
}

/** Returns the time from which the history shows no other offset, or null if it lacks this commit. */
export function unchangedSince(
  { since, byPartition }: Commits,
  name: string,
  offset: number,
): number | null {
  const commits = byPartition.get(name);
  if (commits === undefined) return since;
  return commits[commits.findLastIndex((commit) => commit.offset !== offset) + 1]?.time ?? null;
}

/** Returns null if too many lookups are in progress. A later request then starts this one. */
function dateOffsets(
  serviceHost: ServiceHost,
  groupId: string,
  waiting: readonly Waiting[],
): Promise<void> | null {
  const { offsetWatch: { lookups }, now } = getClusterState(serviceHost);
  if (lookups.has(groupId) || lookups.size >= LOOKUPS_MAX) return lookups.get(groupId) ?? null;
  const lookup = commitsSince(serviceHost, groupId, Math.round(now) - HISTORY_MS).then(
    (commits) => {
      const commitMs = commits.byPartition.values().reduce(
        (max, all) => Math.max(max, all.at(-1)!.time),
        -Infinity,
      );
      for (const { name, watched } of waiting) {
        watched.activity = { commitMs, checkedMs: now };
        const sinceMs = unchangedSince(commits, name, watched.offset) ?? now;
        watched.sinceMs = Math.min(watched.sinceMs, sinceMs);
        watched.isDated = true;
      }
    },
    // The stall stays unknown, and the next request retries.
    (error) => serviceHost.logger.debug("failed to read commits", { groupId, error: `${error}` }),
  ).finally(() => lookups.delete(groupId));
  lookups.set(groupId, lookup);
  return lookup;
}

function stallOf(
  { times, now }: ClusterState,
  { first, watched }: Waiting,
  hasMembers: boolean,
): Pick<Progress, "isStalled" | "isIdle"> {
  const time = times.at(first);
  if (time !== null) watched.waitingSinceMs ??= Math.min(now, time);
  const unchangedMs = now - watched.sinceMs;
  const isRecent = now - (watched.waitingSinceMs ?? -Infinity) < STALLED_MS;
  if (!hasMembers) {
    const commitMs = watched.activity?.commitMs ?? -Infinity;
    const isStalled = !isRecent && commitMs - watched.sinceMs >= STALLED_MS &&
      now - commitMs < HISTORY_MS;
    return { isStalled, isIdle: unchangedMs >= IDLE_WITHOUT_MEMBERS_MS };
  }
  if (isRecent) return { isStalled: false, isIdle: false };
  // An offset is watched only while it lags, so a record without a timestamp is at least that old.
  if (unchangedMs >= STALLED_MS) return { isStalled: true, isIdle: true };
  return { isStalled: watched.isDated ? false : null, isIdle: false };
}

/** A group that has never had a protocol is used only by consumers that assign their own partitions. */
export const isManual = (group: { protocolType: string }): boolean => group.protocolType === "";

function needsHistory(state: ClusterState, waiting: Waiting, group: ConsumingGroup): boolean {
  const { times, now } = state;
  if (now - (times.at(waiting.first) ?? now) < STALLED_MS) return false;
  if (group.hasMembers) return stallOf(state, waiting, true).isStalled === null;
  const { activity, isDated, sinceMs } = waiting.watched;
  if (!isManual(group) || (isDated && now - sinceMs < STALLED_MS)) return false;
  return now - (activity?.checkedMs ?? -Infinity) >= RECHECK_MS;
}

/** Returns the progress of each group, by group ID. */
export async function progressOf(
  serviceHost: ServiceHost,
  groups: readonly ConsumingGroup[],
  offsets: ReadonlyMap<string, TopicOffsets>,
): Promise<Map<string, GroupProgress>> {
  const state = getClusterState(serviceHost);
  const all = groups.map((group) => waitingIn(serviceHost, group, offsets));
  const { times } = state;
  await times.load(all.flat().map(({ first }) => first));
  const waiting = all.map((ofGroup) =>
    ofGroup.filter(({ first, end, watched }) => {
      const isWaiting = times.skipGap(first) < end;
      if (!isWaiting) watched.waitingSinceMs = undefined;
      return isWaiting;
    })
  );
  const lookups = groups.flatMap((group, i) => {
    const undated = waiting[i].filter((each) => needsHistory(state, each, group));
    return undated.length === 0 ? [] : dateOffsets(serviceHost, group.groupId, undated) ?? [];
  });
  await awaitWithTimeout(serviceHost.clock, LOOKUP_WAIT_MS, Promise.all(lookups));
  return new Map(groups.map(({ groupId, hasMembers }, i) => [
    groupId,
    new Map(waiting[i].map((each) => [each.name, {
      next: { ...each.first, offset: times.skipGap(each.first) },
      batchBytes: times.bytesAt(each.first),
      ...stallOf(state, each, hasMembers),
    }])),
  ]));
}

/** Returns null if no partition is known to be stalled, but one may be. */
export function isAnyStalled(progress: GroupProgress, isComplete: boolean): boolean | null {
  const states = new Set(progress.values().map(({ isStalled }) => isStalled));
  return states.has(true) ? true : states.has(null) || !isComplete ? null : false;
}

/**
 * Corrects the trend of the record count, which fluctuates in a group that keeps up and barely
 * changes in one that stopped long ago.
 */
export function lagTrend(
  observed: Trend | null,
  lagSeconds: number | null,
  isIdle = false,
): Trend | null {
  if (lagSeconds !== null && lagSeconds < CAUGHT_UP_SECONDS) return observed && "steady";
  return isIdle ? "growing" : observed;
}
