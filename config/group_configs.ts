/** Group-level configs for consumer, share and streams groups. */
import { DEAD_LETTER_GROUP_CONFIGS } from "./dead_letter_configs.ts";
import {
  boolean,
  checkDistinct,
  type ConfigKeys,
  int,
  list,
  long,
  safeToIgnore,
  string,
  UNUSED,
} from "./define.ts";

/**
 * The syntax of Java's `Duration.parse`: no months or years, and each component can have a sign.
 */
const DURATION = new RegExp(
  "^([-+])?P(?=.)(?:([-+]?[0-9]+)D)?" +
    "(?:T(?=.)(?:([-+]?[0-9]+)H)?(?:([-+]?[0-9]+)M)?(?:([-+]?[0-9]+(?:[.,][0-9]{0,9})?)S)?)?$",
  "i",
);

const BY_DURATION = "by_duration:";

/** Returns the duration in a `share.auto.offset.reset` value, or null if it has none. */
export function offsetResetDurationMs(value: string): number | null {
  const match = value.startsWith(BY_DURATION)
    ? DURATION.exec(value.slice(BY_DURATION.length))
    : null;
  if (match === null) return null;
  const [sign, days, hours, minutes, seconds] = match.slice(1);
  const part = (digits = "0") => Number(digits.replace(",", "."));
  const total = part(days) * 86_400 + part(hours) * 3600 + part(minutes) * 60 + part(seconds);
  return (sign === "-" ? -total : total) * 1000;
}

function checkOffsetReset(value: string): string | null {
  if (value === "earliest" || value === "latest") return null;
  if ((offsetResetDurationMs(value) ?? -1) >= 0) return null;
  return "expected earliest, latest or by_duration:PnDTnHnMn.nS";
}

export const GROUP_CONFIGS = {
  "consumer.session.timeout.ms": int(45_000, {
    doc: "Session timeout of the consumer group, in milliseconds. A member that sends no " +
      "heartbeat for this long is removed.",
    min: 1,
  }),
  "consumer.heartbeat.interval.ms": int(5000, {
    doc: "Heartbeat interval of the consumer group's members, in milliseconds.",
    min: 1,
  }),
  "consumer.assignment.interval.ms": int(1000, {
    doc: "Minimum interval between target assignment updates of the consumer group, in " +
      "milliseconds; 0 disables the delay.",
    min: 0,
  }),
  "share.session.timeout.ms": int(45_000, {
    doc: "Session timeout of the share group, in milliseconds. A member that sends no heartbeat " +
      "for this long is removed.",
    min: 1,
  }),
  "share.heartbeat.interval.ms": int(5000, {
    doc: "Heartbeat interval of the share group's members, in milliseconds.",
    min: 1,
  }),
  "share.assignment.interval.ms": int(1000, {
    doc:
      "Minimum interval between target assignment updates of the share group, in milliseconds; " +
      "0 disables the delay.",
    min: 0,
  }),
  "share.record.lock.duration.ms": int(30_000, {
    doc: "Duration of a record's acquisition lock, in milliseconds. A record that is not " +
      "acknowledged in time can be delivered to another consumer.",
    min: 1000,
  }),
  "share.delivery.count.limit": int(5, {
    doc: "Maximum number of delivery attempts for a record.",
    min: 2,
  }),
  "share.partition.max.record.locks": int(2000, {
    doc: "Maximum number of record locks per share-partition.",
    min: 100,
  }),
  "share.auto.offset.reset": string("latest", {
    doc: 'Start offset of a new share group: "earliest", "latest", or "by_duration:" followed by ' +
      "an ISO 8601 duration.",
    check: checkOffsetReset,
  }),
  "share.isolation.level": string("read_uncommitted", {
    doc: "Whether records of open and aborted transactions are delivered (read_uncommitted) or " +
      "not (read_committed).",
    in: ["read_committed", "read_uncommitted"],
  }),
  "share.renew.acknowledge.enable": boolean(true, {
    doc: "Whether consumers can renew the acquisition lock on a record.",
  }),
  "takhin.share.retry.backoff.ms": int(0, {
    doc: "How long a record waits before its second delivery, after it was released or its lock " +
      "expired, in milliseconds. The delay doubles with each further delivery; 0 disables it.",
    min: 0,
    internal: true,
  }),
  "takhin.share.retry.backoff.max.ms": int(300_000, {
    doc: "Maximum delay before a record is delivered again, in milliseconds. The default is at " +
      "least 8 times takhin.share.retry.backoff.ms.",
    min: 0,
    internal: true,
  }),
  "streams.session.timeout.ms": int(45_000, {
    doc:
      "Session timeout of the streams group, in milliseconds. A member that sends no heartbeat " +
      "for this long is removed.",
    min: 1,
  }),
  "streams.heartbeat.interval.ms": int(5000, {
    doc: "Heartbeat interval of the streams group's members, in milliseconds.",
    min: 1,
  }),
  "streams.assignment.interval.ms": int(1000, {
    doc: "Minimum interval between target assignment updates of the streams group, in " +
      "milliseconds; 0 disables the delay.",
    min: 0,
  }),
  "streams.initial.rebalance.delay.ms": int(3000, {
    doc: "How long the coordinator waits for more members to join a new streams group before it " +
      "assigns tasks, in milliseconds.",
    min: 0,
  }),
  "streams.num.standby.replicas": int(0, {
    doc: "Number of standby replicas for each task.",
    min: 0,
  }),
  "consumer.assignor.offload.enable": boolean(true, {
    doc: "Whether consumer group assignments are computed on a background thread.",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
  "share.assignor.offload.enable": boolean(true, {
    doc: "Whether share group assignments are computed on a background thread.",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
  "streams.assignor.offload.enable": boolean(true, {
    doc: "Whether streams group assignments are computed on a background thread.",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
  "streams.acceptable.recovery.lag": long(10_000, {
    doc: "Maximum changelog lag, in offsets, at which a task counts as caught up.",
    min: 0,
    internal: true,
  }),
  "streams.num.warmup.replicas": int(2, {
    doc: "Maximum number of warm-up tasks in a streams group.",
    min: 0,
    internal: true,
    ...safeToIgnore(UNUSED.warmup),
  }),
  "streams.rack.aware.assignment.tags": list("", {
    doc: "Client tags that the members of a streams group must send for rack-aware assignment.",
    check: checkDistinct,
  }),
  "streams.task.offset.interval.ms": int(60_000, {
    doc: "Interval at which the members of a streams group report task offsets, in " +
      "milliseconds.",
    min: 1,
    internal: true,
  }),
  "streams.assignor.name": string(null, {
    doc: "Task assignor of the streams group. The only one is sticky.",
  }),
  ...DEAD_LETTER_GROUP_CONFIGS,
} as const satisfies ConfigKeys;

export type GroupConfigName = keyof typeof GROUP_CONFIGS;
