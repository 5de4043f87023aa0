/** Broker configs for share groups. */
import { boolean, type ConfigKeys, int, list, safeToIgnore, string, UNUSED } from "../define.ts";

export const GROUP_SHARE_CONFIGS = {
  "group.share.assignors": list("simple", {
    doc: "Server-side assignor for share groups. The only one is simple.",
    nonEmpty: true,
    ...safeToIgnore("Share groups always use the simple assignor."),
  }),
  "group.share.max.size": int(200, {
    doc: "Maximum number of members in a share group.",
    min: 1,
    max: 1000,
  }),
  "group.share.max.share.sessions": int(2000, {
    doc: "Maximum number of share sessions per broker.",
    min: 1,
  }),
  "group.share.session.timeout.ms": int(45_000, {
    doc: "Default session timeout, in milliseconds. A member that sends no heartbeat for this " +
      "long is removed from its group.",
    min: 1,
  }),
  "group.share.min.session.timeout.ms": int(45_000, {
    doc: "Lower bound for the group config share.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.share.max.session.timeout.ms": int(60_000, {
    doc: "Upper bound for the group config share.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.share.heartbeat.interval.ms": int(5000, {
    doc: "Default interval between the heartbeats of a group member, in milliseconds.",
    min: 1,
  }),
  "group.share.min.heartbeat.interval.ms": int(5000, {
    doc: "Lower bound for the group config share.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.share.max.heartbeat.interval.ms": int(15_000, {
    doc: "Upper bound for the group config share.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.share.assignment.interval.ms": int(1000, {
    doc:
      "Default minimum interval between target assignment updates of a group, in milliseconds; " +
      "0 disables the delay.",
    min: 0,
    update: "cluster-wide",
  }),
  "group.share.min.assignment.interval.ms": int(0, {
    doc: "Lower bound for the group config share.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.share.max.assignment.interval.ms": int(15_000, {
    doc: "Upper bound for the group config share.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.share.delivery.count.limit": int(5, {
    doc: "Maximum number of delivery attempts for a record.",
    min: 2,
    max: 10,
  }),
  "group.share.min.delivery.count.limit": int(2, {
    doc: "Lower bound for the group config share.delivery.count.limit.",
    min: 2,
    max: 5,
  }),
  "group.share.max.delivery.count.limit": int(10, {
    doc: "Upper bound for the group config share.delivery.count.limit.",
    min: 5,
    max: 25,
  }),
  "group.share.record.lock.duration.ms": int(30_000, {
    doc: "Duration of a record's acquisition lock, in milliseconds. A record that is not " +
      "acknowledged in time can be delivered to another consumer.",
    min: 1000,
    max: 3_600_000,
  }),
  "group.share.min.record.lock.duration.ms": int(15_000, {
    doc: "Lower bound for the group config share.record.lock.duration.ms, in milliseconds.",
    min: 1000,
    max: 30_000,
  }),
  "group.share.max.record.lock.duration.ms": int(60_000, {
    doc: "Upper bound for the group config share.record.lock.duration.ms, in milliseconds.",
    min: 30_000,
    max: 3_600_000,
  }),
  "group.share.partition.max.record.locks": int(2000, {
    doc: "Maximum number of record locks per share-partition.",
    min: 100,
    max: 10_000,
  }),
  "group.share.min.partition.max.record.locks": int(100, {
    doc: "Lower bound for the group config share.partition.max.record.locks.",
    min: 100,
    max: 2000,
  }),
  "group.share.max.partition.max.record.locks": int(4000, {
    doc: "Upper bound for the group config share.partition.max.record.locks.",
    min: 2000,
    max: 10_000,
  }),
  "group.share.initialize.retry.interval.ms": int(30_000, {
    doc: "Minimum time between the start of a failed initialization of share group state and its " +
      "retry, in milliseconds. If offsets.commit.timeout.ms is higher, it applies instead.",
    min: 1,
    internal: true,
  }),
  "group.share.persister.class.name": string(
    "org.apache.kafka.server.share.persister.DefaultStatePersister",
    {
      doc: "Java class that persists share group state.",
      internal: true,
      ...safeToIgnore(UNUSED.jvm),
    },
  ),
  "group.share.assignor.offload.enable": boolean(true, {
    doc: "Whether share group assignments are computed on a background thread.",
    update: "cluster-wide",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
  "group.share.dlq.manager.class.name": string(
    "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager",
    {
      doc: "Java class that writes to dead-letter topics.",
      internal: true,
      ...safeToIgnore(UNUSED.jvm),
    },
  ),
} as const satisfies ConfigKeys;
