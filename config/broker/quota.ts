/** Broker configs for the sample windows of quotas. */
import { className, type ConfigKeys, int, safeToIgnore, UNUSED } from "../define.ts";

export const QUOTA_CONFIGS = {
  "client.quota.callback.class": className(null, {
    doc: "Java class that determines client quotas. If unset, the stored user and client ID " +
      "quotas apply.",
    ...safeToIgnore(UNUSED.jvm),
  }),
  "quota.window.num": int(11, {
    doc: "Number of sample windows for client quotas, including the current one.",
    min: 1,
  }),
  "quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for client quotas, in seconds.",
    min: 1,
  }),
  "controller.quota.window.num": int(11, {
    doc: "Number of sample windows for controller mutation quotas.",
    min: 1,
  }),
  "controller.quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for controller mutation quotas, in seconds.",
    min: 1,
  }),
  "replication.quota.window.num": int(11, {
    doc: "Number of sample windows for replication quotas.",
    min: 1,
  }),
  "replication.quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for replication quotas, in seconds.",
    min: 1,
  }),
  "alter.log.dirs.replication.quota.window.num": int(11, {
    doc: "Number of sample windows for throttling replica moves between log directories.",
    min: 1,
  }),
  "alter.log.dirs.replication.quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for throttling replica moves between log directories, in " +
      "seconds.",
    min: 1,
  }),
} as const satisfies ConfigKeys;
