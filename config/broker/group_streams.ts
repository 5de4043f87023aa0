/** Broker configs for Kafka Streams groups. */
import {
  boolean,
  checkDistinct,
  className,
  type ConfigKeys,
  int,
  list,
  long,
  MAX_INT,
  safeToIgnore,
  UNUSED,
} from "../define.ts";

export const GROUP_STREAMS_CONFIGS = {
  "group.streams.max.size": int(MAX_INT, {
    doc: "Maximum number of members in a streams group.",
    min: 1,
  }),
  "group.streams.initial.rebalance.delay.ms": int(3000, {
    doc: "How long the coordinator waits for more members to join a new streams group before it " +
      "assigns tasks, in milliseconds.",
    min: 0,
  }),
  "group.streams.session.timeout.ms": int(45_000, {
    doc: "Default session timeout, in milliseconds. A member that sends no heartbeat for this " +
      "long is removed from its group.",
    min: 1,
  }),
  "group.streams.min.session.timeout.ms": int(45_000, {
    doc: "Lower bound for the group config streams.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.streams.max.session.timeout.ms": int(60_000, {
    doc: "Upper bound for the group config streams.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.streams.heartbeat.interval.ms": int(5000, {
    doc: "Default interval between the heartbeats of a group member, in milliseconds.",
    min: 1,
  }),
  "group.streams.min.heartbeat.interval.ms": int(5000, {
    doc: "Lower bound for the group config streams.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.streams.max.heartbeat.interval.ms": int(15_000, {
    doc: "Upper bound for the group config streams.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.streams.assignment.interval.ms": int(1000, {
    doc:
      "Default minimum interval between target assignment updates of a group, in milliseconds; " +
      "0 disables the delay.",
    min: 0,
    update: "cluster-wide",
  }),
  "group.streams.min.assignment.interval.ms": int(0, {
    doc: "Lower bound for the group config streams.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.streams.max.assignment.interval.ms": int(15_000, {
    doc: "Upper bound for the group config streams.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.streams.num.standby.replicas": int(0, {
    doc: "Number of standby replicas for each task.",
    min: 0,
  }),
  "group.streams.max.standby.replicas": int(2, {
    doc: "Upper bound for the group config streams.num.standby.replicas.",
    min: 0,
  }),
  "group.streams.assignor.offload.enable": boolean(true, {
    doc: "Whether streams group assignments are computed on a background thread.",
    update: "cluster-wide",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
  "group.streams.acceptable.recovery.lag": long(10_000, {
    doc: "Maximum changelog lag, in offsets, at which a task counts as caught up.",
    min: 0,
    internal: true,
  }),
  "group.streams.num.warmup.replicas": int(2, {
    doc: "Maximum number of warm-up tasks in a streams group.",
    min: 0,
    internal: true,
    ...safeToIgnore(UNUSED.warmup),
  }),
  "group.streams.rack.aware.assignment.tags": list("", {
    doc: "Client tags that the members of a streams group must send for rack-aware assignment.",
    check: checkDistinct,
  }),
  "group.streams.task.offset.interval.ms": int(60_000, {
    doc: "Interval at which the members of a streams group report task offsets, in " +
      "milliseconds.",
    min: 1,
    internal: true,
  }),
  "group.streams.min.task.offset.interval.ms": int(15_000, {
    doc: "Lower bound for the group config streams.task.offset.interval.ms, in milliseconds.",
    min: 1,
    internal: true,
  }),
  "group.streams.max.warmup.replicas": int(20, {
    doc: "Upper bound for the group config streams.num.warmup.replicas.",
    min: 0,
    internal: true,
  }),
  "group.streams.assignors": list("sticky", {
    doc: "Task assignors for streams groups. The only one is sticky.",
    nonEmpty: true,
    ...safeToIgnore("Streams groups always use the sticky assignor."),
  }),
  "group.streams.topology.description.plugin.class": className(null, {
    doc: "Java class that stores the topology descriptions of streams groups.",
    ...safeToIgnore(UNUSED.jvm),
  }),
} as const satisfies ConfigKeys;
