/** Broker configs for tiered storage. */
import {
  boolean,
  type ConfigKeys,
  double,
  int,
  long,
  MAX_LONG,
  safeToIgnore,
  string,
  UNUSED,
} from "../define.ts";

const NO_INDEX_CACHE = "Takhin caches remote records instead; see takhin.remote.cache.bytes.";
const NO_QUOTA_WINDOWS = "Takhin paces remote transfers without sample windows.";

export const REMOTE_STORAGE_CONFIGS = {
  "remote.log.storage.system.enable": boolean(false, {
    doc: "Whether tiered storage is enabled. Set it on every node, including controllers. " +
      "takhin.remote.url selects the object store.",
  }),
  "remote.log.storage.manager.class.name": string(null, {
    doc: "Java class that implements RemoteStorageManager.",
    nonEmpty: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.storage.manager.class.path": string(null, {
    doc: "Java class path of the RemoteStorageManager. Defaults to the broker's class path.",
    isPath: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.storage.manager.impl.prefix": string("rsm.config.", {
    doc: "Prefix of the configs that are passed to the RemoteStorageManager, with the prefix " +
      "removed.",
    nonEmpty: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.metadata.manager.class.name": string(
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
    {
      doc: "Java class that implements RemoteLogMetadataManager.",
      nonEmpty: true,
      ...safeToIgnore(UNUSED.remotePlugins),
    },
  ),
  "remote.log.metadata.manager.class.path": string(null, {
    doc: "Java class path of the RemoteLogMetadataManager. Defaults to the broker's class path.",
    isPath: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.metadata.manager.impl.prefix": string("rlmm.config.", {
    doc: "Prefix of the configs that are passed to the RemoteLogMetadataManager, with the prefix " +
      "removed.",
    nonEmpty: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.metadata.manager.listener.name": string(null, {
    doc: "Listener of the local broker that the RemoteLogMetadataManager connects to.",
    nonEmpty: true,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.metadata.custom.metadata.max.bytes": int(128, {
    doc: "Maximum size of a remote segment's custom metadata, in bytes. If it is exceeded, the " +
      "copy is discarded and copying stops.",
    min: 0,
    ...safeToIgnore(UNUSED.remotePlugins),
  }),
  "remote.log.index.file.cache.total.size.bytes": long(1_073_741_824, {
    doc: "Size of the cache for index files fetched from remote storage, in bytes.",
    min: 1,
    update: "cluster-wide",
    ...safeToIgnore(NO_INDEX_CACHE),
  }),
  "remote.log.index.file.cache.ttl.ms": long(900_000, {
    doc: "How long an unused remote index stays cached, in milliseconds; -1 disables time-based " +
      "eviction.",
    min: -1,
    internal: true,
    ...safeToIgnore(NO_INDEX_CACHE),
  }),
  "remote.log.manager.task.interval.ms": long(30_000, {
    doc: "Interval between the tasks that copy segments to remote storage and delete expired " +
      "ones, in milliseconds.",
    min: 1,
  }),
  "remote.log.manager.task.retry.backoff.ms": long(500, {
    doc: "Initial backoff before retrying a failed remote log task, in milliseconds. It grows " +
      "after each failure.",
    min: 1,
    internal: true,
  }),
  "remote.log.manager.task.retry.backoff.max.ms": long(30_000, {
    doc: "Maximum backoff before retrying a failed remote log task, in milliseconds.",
    min: 1,
    internal: true,
  }),
  "remote.log.manager.task.retry.jitter": double("0.2", {
    doc: "Random jitter applied to the retry backoff, as a fraction from 0 to 0.5.",
    min: 0,
    max: 0.5,
    internal: true,
  }),
  "remote.log.manager.thread.pool.size": int(2, {
    doc: "Legacy name of remote.log.manager.follower.thread.pool.size.",
    min: 1,
    ...safeToIgnore(UNUSED.threads),
  }),
  "remote.log.manager.follower.thread.pool.size": int(2, {
    doc: "Number of threads that look up the highest remote offset of follower partitions.",
    min: 1,
    update: "cluster-wide",
    ...safeToIgnore(UNUSED.threads),
  }),
  "remote.log.manager.copier.thread.pool.size": int(10, {
    doc: "Maximum number of concurrent uploads to remote storage.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.log.manager.expiration.thread.pool.size": int(10, {
    doc: "Maximum number of concurrent deletions from remote storage.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.log.manager.copy.max.bytes.per.second": long(MAX_LONG, {
    doc: "Maximum rate of copying to remote storage, in bytes per second. The default means no " +
      "limit.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.log.manager.copy.quota.window.num": int(11, {
    doc: "Number of sample windows for the remote copy quota, including the current one.",
    min: 1,
    ...safeToIgnore(NO_QUOTA_WINDOWS),
  }),
  "remote.log.manager.copy.quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for the remote copy quota, in seconds.",
    min: 1,
    ...safeToIgnore(NO_QUOTA_WINDOWS),
  }),
  "remote.log.manager.fetch.max.bytes.per.second": long(MAX_LONG, {
    doc:
      "Maximum rate of fetching from remote storage, in bytes per second. The default means no " +
      "limit.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.log.manager.fetch.quota.window.num": int(11, {
    doc: "Number of sample windows for the remote fetch quota, including the current one.",
    min: 1,
    ...safeToIgnore(NO_QUOTA_WINDOWS),
  }),
  "remote.log.manager.fetch.quota.window.size.seconds": int(1, {
    doc: "Length of each sample window for the remote fetch quota, in seconds.",
    min: 1,
    ...safeToIgnore(NO_QUOTA_WINDOWS),
  }),
  "remote.log.reader.threads": int(10, {
    doc: "Maximum number of concurrent downloads from remote storage.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.log.reader.max.pending.tasks": int(100, {
    doc: "Maximum number of queued remote reads. Further reads wait until the queue has space.",
    min: 1,
  }),
  "remote.fetch.max.wait.ms": int(500, {
    doc: "Maximum time that a fetch waits for remote storage, in milliseconds.",
    min: 1,
    update: "cluster-wide",
  }),
  "remote.list.offsets.request.timeout.ms": long(30_000, {
    doc: "Maximum time that a ListOffsets request waits for remote storage, in milliseconds.",
    min: 1,
    update: "cluster-wide",
  }),
  "follower.fetch.last.tiered.offset.enable": boolean(false, {
    doc:
      "Whether a follower that is rebuilt from remote storage starts replicating after the last " +
      "tiered offset instead of at the leader's local log start offset.",
    update: "cluster-wide",
  }),
} as const satisfies ConfigKeys;
