/**
 * Determines whether a share group has stopped finishing records. Its writes to `__share_group_state`
 * have timestamps, so the first request already finds a stall that started earlier.
 */
import type { ServiceHost } from "../../../host.ts";
import { sharePartitionKey } from "../../../../client/admin/share_groups.ts";
import { inFlightRecords } from "../../../../client/admin/share_in_flight.ts";
import type { StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { SHARE_GROUP_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import { awaitWithTimeout } from "../../../../lib/async/clock.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import { shareRecords } from "../../../../protocol/share_records/mod.ts";
import { FINISHED_STATES } from "../../../../protocol/share_records/stored_state.ts";
import { STALLED_SECONDS } from "../../api/groups.ts";
import { getClusterState } from "../cluster_state.ts";
import type { CommittedTopic } from "./group_offsets.ts";
import type { WatchedOffset } from "./offset_watch.ts";
import { LOOKUP_WAIT_MS, LOOKUPS_MAX } from "./progress.ts";
import { scanRecentRecords } from "./recent_records.ts";

const STALLED_MS = STALLED_SECONDS * 1000;

/** Records after the first unfinished one can finish unnoticed, so a result is reused for only this long. */
const RECHECK_MS = 10_000;

export interface ShareGroupFacts {
  readonly groupId: string;
  readonly members: number | null;
  readonly lag: number | null;
  readonly lagSeconds: number | null;
  readonly committed: readonly CommittedTopic[];
}

/** A group gets a new `WatchedOffset` whenever one of its offsets changes, which drops the result. */
const results = new WeakMap<WatchedOffset, { isStalled: boolean | null; checkedMs: number }>();

function isProgress({ key, value }: StoredRecord, groupId: string, sinceMs: number): boolean {
  if (key === null) return false;
  const record = shareRecords.decode(key, value);
  if (record.type !== "ShareSnapshot" && record.type !== "ShareUpdate") return false;
  if (record.key.groupId !== groupId || record.value === null) return false;
  // The periodic snapshot of an idle partition retains the creation time of the previous one.
  if (record.type === "ShareSnapshot") return record.value.createTimestamp >= sinceMs;
  return record.value.stateBatches.some((batch) => FINISHED_STATES.includes(batch.deliveryState));
}

/** Returns null if the history is incomplete. */
async function hasProgressed(
  host: ServiceHost,
  { groupId, committed }: ShareGroupFacts,
): Promise<boolean | null> {
  const count = host.topics.get(SHARE_GROUP_STATE_TOPIC)?.partitions.length ?? 0;
  if (count === 0) return null;
  const keys = committed.flatMap(({ topic, partitions }) => {
    const topicId = host.topics.get(topic)?.id;
    if (topicId === undefined) return [];
    return partitions.map((partition) => sharePartitionKey({ groupId, topicId, partition }));
  });
  const sinceMs = Math.round(host.clock.now()) - STALLED_MS;
  let [isFound, isComplete] = [false, true];
  for (const partition of new Set(keys.map((key) => hashOf(key) % count))) {
    const scan = { topic: SHARE_GROUP_STATE_TOPIC, partition, groupId, sinceMs };
    const completeSinceMs = await scanRecentRecords(host, scan, (record) => {
      isFound ||= isProgress(record, groupId, sinceMs);
    });
    if (isFound) return true;
    isComplete &&= completeSinceMs <= sinceMs;
  }
  return isComplete ? false : null;
}

async function check(
  host: ServiceHost,
  group: ShareGroupFacts,
  watched: WatchedOffset,
): Promise<boolean | null> {
  const { nodes: { client: cluster, monitor }, now } = getClusterState(host);
  const progressed = await hasProgressed(host, group);
  if (progressed) return false;
  if (progressed === null && now - watched.sinceMs < STALLED_MS) return null;
  const partitions = group.committed.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition }))
  );
  const { ranges } = await inFlightRecords({ cluster, monitor }, group.groupId, partitions);
  // Workers cannot receive a record before its retry backoff ends.
  const inBackoff = ranges.filter(({ state, deadline }) =>
    state === "available" && deadline !== null
  )
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0);
  return inBackoff < group.lag!;
}

/**
 * Whether the group has members and old unfinished records, but has finished none recently. Null if
 * unknown. It covers the whole group, because busy workers can neglect one partition for a long time.
 */
export async function isShareGroupStalled(
  host: ServiceHost,
  group: ShareGroupFacts,
): Promise<boolean | null> {
  const { groupId, members, lag, lagSeconds, committed } = group;
  if (members === 0 || lag === 0) return false;
  if (members === null || lag === null || lagSeconds === null) return null;
  if (lagSeconds < STALLED_SECONDS) return false;
  const { offsetWatch, offsetWatch: { lookups }, now } = getClusterState(host);
  const position = committed.flatMap(({ offsets }) => offsets).reduce((a, b) => a + b, 0);
  // Callers may see different topics of the group.
  const key = `${committed.map(({ topic }) => topic).sort()}:${groupId}`;
  const watched = offsetWatch.observe(groupId, key, position, now);
  if (watched.isDated && now - watched.sinceMs < STALLED_MS) return false;
  const isDue = now - (results.get(watched)?.checkedMs ?? -Infinity) >= RECHECK_MS;
  if (isDue && !lookups.has(key) && lookups.size < LOOKUPS_MAX) {
    const lookup = check(host, group, watched).catch((error) => {
      host.logger.debug("failed to read share group state", { groupId, error: `${error}` });
      return null;
    }).then((isStalled) => {
      results.set(watched, { isStalled, checkedMs: now });
      lookups.delete(key);
    });
    lookups.set(key, lookup);
  }
  if (lookups.has(key)) await awaitWithTimeout(host.clock, LOOKUP_WAIT_MS, lookups.get(key)!);
  return results.get(watched)?.isStalled ?? null;
}
