/**
 * Broker configs that make group scenarios fast and deterministic: assignments are computed
 * immediately, short timeouts are allowed, and groups are small enough to fill.
 */

/** More than one, but few enough to wait for each partition's coordinator. */
export const OFFSETS_PARTITIONS = 4;
export const GROUP_SIZE_MAX = 4;
export const SESSION_MS_MIN = 1_000;
export const SESSION_MS_MAX = 300_000;

export const NODE_CONFIGS: Readonly<Record<string, string>> = {
  "offsets.topic.num.partitions": String(OFFSETS_PARTITIONS),
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": String(SESSION_MS_MIN),
  "group.max.session.timeout.ms": String(SESSION_MS_MAX),
  "group.max.size": String(GROUP_SIZE_MAX),
  "group.consumer.max.size": String(GROUP_SIZE_MAX),
  "group.consumer.assignment.interval.ms": "0",
  "group.consumer.min.session.timeout.ms": String(SESSION_MS_MIN),
  "group.consumer.min.heartbeat.interval.ms": "500",
  "group.streams.max.size": String(GROUP_SIZE_MAX),
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
  "group.streams.min.session.timeout.ms": String(SESSION_MS_MIN),
  "group.streams.min.heartbeat.interval.ms": "500",
};
