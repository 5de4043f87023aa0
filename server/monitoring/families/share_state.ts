/** The share coordinator, and the dead letters of share groups. */
import { SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { counter, type Family, gauge, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const SHARE_STATE_METRICS = {
  writes: counter(
    "takhin_share_state_writes_total",
    "State writes that this share coordinator has committed.",
  ),
  writeTime: counter(
    "takhin_share_state_write_seconds_total",
    "Time from the arrival of those writes to their commit. Divide by the writes for the mean latency.",
  ),
  failedWrites: counter(
    "takhin_share_state_failed_writes_total",
    "State writes that were fenced, sent to the wrong coordinator, or not committed in time.",
  ),
  loads: counter(
    "takhin_share_state_loads_total",
    "Partitions of `__share_group_state` that this node has loaded.",
  ),
  loadTime: counter(
    "takhin_share_state_load_seconds_total",
    "Time from the election of those partitions to the end of their load.",
  ),
  deadLetters: counter(
    "takhin_share_dead_letters_total",
    "Dead letters that this node has written for the partitions that it leads.",
  ),
  omittedCopies: counter(
    "takhin_share_dead_letter_omitted_copies_total",
    "Dead letters that lack the requested copy of their record.",
  ),
  failedDeadLetterWrites: counter(
    "takhin_share_dead_letter_failed_writes_total",
    "Failed attempts to write dead letters. Each is retried.",
  ),
  blockedPartitions: gauge(
    "takhin_share_dead_letter_blocked_partitions",
    "Share-partitions whose last attempt to write dead letters failed, up to 1,000.",
  ),
};

/** Returns nothing in a cluster that has never had a share group. */
export function shareStateFamilies({ services }: NodeView): Family[] {
  if (!services.image.topicsByName.has(SHARE_GROUP_STATE_TOPIC)) return [];
  const { shareCoordinator: { stats }, deadLetters } = services;
  return [
    single(SHARE_STATE_METRICS.writes, stats.writes),
    single(SHARE_STATE_METRICS.writeTime, stats.writeMs / 1000),
    single(SHARE_STATE_METRICS.failedWrites, stats.failedWrites),
    single(SHARE_STATE_METRICS.loads, stats.loads),
    single(SHARE_STATE_METRICS.loadTime, stats.loadMs / 1000),
    single(SHARE_STATE_METRICS.deadLetters, deadLetters.stats.records),
    single(SHARE_STATE_METRICS.omittedCopies, deadLetters.stats.omittedCopies),
    single(SHARE_STATE_METRICS.failedDeadLetterWrites, deadLetters.stats.failedWrites),
    single(SHARE_STATE_METRICS.blockedPartitions, deadLetters.failures.list().length),
  ];
}
