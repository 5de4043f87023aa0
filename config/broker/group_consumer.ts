/** Broker configs for groups that use the consumer rebalance protocol (KIP-848). */
import {
  boolean,
  type ConfigKeys,
  int,
  list,
  MAX_INT,
  safeToIgnore,
  string,
  UNUSED,
} from "../define.ts";

export const GROUP_CONSUMER_CONFIGS = {
  "group.consumer.assignors": list("uniform,range", {
    doc: "Server-side assignors that consumers can select. The first is the default.",
    nonEmpty: true,
  }),
  "group.consumer.migration.policy": string("bidirectional", {
    doc: "Whether a non-empty group can migrate from the classic to the consumer protocol " +
      "(upgrade), back (downgrade), both ways (bidirectional) or not at all (disabled).",
    in: ["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"],
    ignoreCase: true,
  }),
  "group.consumer.max.size": int(MAX_INT, {
    doc: "Maximum number of members in a group that uses the consumer protocol.",
    min: 1,
  }),
  "group.consumer.session.timeout.ms": int(45_000, {
    doc: "Default session timeout, in milliseconds. A member that sends no heartbeat for this " +
      "long is removed from its group.",
    min: 1,
  }),
  "group.consumer.min.session.timeout.ms": int(45_000, {
    doc: "Lower bound for the group config consumer.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.consumer.max.session.timeout.ms": int(60_000, {
    doc: "Upper bound for the group config consumer.session.timeout.ms, in milliseconds.",
    min: 1,
  }),
  "group.consumer.heartbeat.interval.ms": int(5000, {
    doc: "Default interval between the heartbeats of a group member, in milliseconds.",
    min: 1,
  }),
  "group.consumer.min.heartbeat.interval.ms": int(5000, {
    doc: "Lower bound for the group config consumer.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.consumer.max.heartbeat.interval.ms": int(15_000, {
    doc: "Upper bound for the group config consumer.heartbeat.interval.ms, in milliseconds.",
    min: 1,
  }),
  "group.consumer.assignment.interval.ms": int(1000, {
    doc:
      "Default minimum interval between target assignment updates of a group, in milliseconds; " +
      "0 disables the delay.",
    min: 0,
    update: "cluster-wide",
  }),
  "group.consumer.min.assignment.interval.ms": int(0, {
    doc: "Lower bound for the group config consumer.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.consumer.max.assignment.interval.ms": int(15_000, {
    doc: "Upper bound for the group config consumer.assignment.interval.ms, in milliseconds.",
    min: 0,
  }),
  "group.consumer.regex.refresh.interval.ms": int(600_000, {
    doc:
      "Interval at which regex subscriptions are matched against the existing topics again, in " +
      "milliseconds.",
    min: 10_000,
    internal: true,
  }),
  "group.consumer.assignor.offload.enable": boolean(true, {
    doc: "Whether consumer group assignments are computed on a background thread.",
    update: "cluster-wide",
    internal: true,
    ...safeToIgnore(UNUSED.threads),
  }),
} as const satisfies ConfigKeys;
