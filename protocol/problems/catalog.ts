/**
 * Declares every health problem (ADR 73). `/health`, `cluster status`, the console, the metrics, the
 * generic alerts and the reference all derive from these entries.
 */
import { OP_ID_GUARD_REMEDY } from "../../lib/os/op_id_guard.ts";

/** A critical problem pages: clients are blocked or records are lost, now or within hours. */
export type Severity = "critical" | "warning";

/** Its strings become metric labels, so they must not contain names or other variable text. */
export interface ProblemDeclaration {
  readonly severity: Severity;
  /** The problem is critical if it has this entry in its `values`, and another rule then covers it. */
  readonly criticalIf?: { readonly value: string; readonly alert: string };
  readonly summary: string;
  readonly remedy: string;
  /** A section of the manual, relative to `docs/`. */
  readonly runbook: string;
  /** Set if every node reports it about the whole cluster. */
  readonly isClusterWide?: true;
  /** The dedicated alert rule that covers it. Omit it for a new problem, which a generic rule then covers. */
  readonly alert?: string;
}

type Declarations = Readonly<Record<string, ProblemDeclaration>>;

const troubleshooting = (anchor: string): string => `operate/troubleshooting.md#${anchor}`;

/** A replica can be out of sync through no fault of its own, and a restart may make it start its copy over. */
const FIND_FAULTY_NODE = 'Check "takhin cluster status" for a stopped node or a faulty link.';

const AVAILABILITY = {
  recovering: {
    severity: "warning",
    summary: "The node is recovering its logs after an unclean shutdown.",
    remedy: "Wait for the recovery to finish.",
    runbook: troubleshooting("a-node-or-cluster-is-down"),
    alert: "TakhinNotServing",
  },
  notServing: {
    severity: "warning",
    summary: "The node is running, but not serving clients.",
    remedy: "Check the latest entries in the node's log.",
    runbook: troubleshooting("a-node-or-cluster-is-down"),
    alert: "TakhinNotServing",
  },
  noController: {
    severity: "critical",
    summary: "This node has no contact with an active controller.",
    remedy: "Check that a majority of the controllers are running, and that this node and the " +
      "controllers can connect to each other.",
    runbook: troubleshooting("no-active-controller"),
    isClusterWide: true,
    alert: "TakhinNoController",
  },
  withoutLeader: {
    severity: "critical",
    summary: "Partitions are offline, and cannot be read or written.",
    remedy: `A broker that was last in their ISR must return. ${FIND_FAULTY_NODE}`,
    runbook: troubleshooting("offline-partitions"),
    isClusterWide: true,
    alert: "TakhinPartitionsOffline",
  },
  underMinIsr: {
    severity: "critical",
    summary: "Partitions are below min.insync.replicas.",
    remedy:
      `Writes with acks=all are rejected until more replicas are in sync. ${FIND_FAULTY_NODE}`,
    runbook: troubleshooting("under-replicated-partitions"),
    alert: "TakhinUnderMinIsr",
  },
  underReplicated: {
    severity: "warning",
    summary: "Followers have left the ISR.",
    remedy: `Running followers catch up automatically. ${FIND_FAULTY_NODE}`,
    runbook: troubleshooting("under-replicated-partitions"),
    alert: "TakhinUnderReplicated",
  },
  replicaCopying: {
    severity: "warning",
    summary: "A replica is copying its whole log.",
    remedy: "Wait until it joins the ISR. Do not restart this node or the partitions' leaders, " +
      "because the copy of a compacted log may start over.",
    runbook: troubleshooting("under-replicated-partitions"),
    alert: "TakhinUnderReplicated",
  },
  quorumAtRisk: {
    severity: "warning",
    summary: "The metadata quorum has fewer than three voters, so it cannot lose one.",
    remedy: 'Run "takhin cluster add-voter NODE HOST:PORT" until there are three voters.',
    runbook: troubleshooting("the-cluster-cannot-lose-a-node"),
    isClusterWide: true,
    alert: "TakhinNotFaultTolerant",
  },
  internalTopicsAtRisk: {
    severity: "warning",
    summary: "An internal topic has no replica to spare.",
    remedy: 'Run the command that "takhin cluster status" lists under its risks.',
    runbook: troubleshooting("the-cluster-cannot-lose-a-node"),
    isClusterWide: true,
    alert: "TakhinNotFaultTolerant",
  },
  replicasColocated: {
    severity: "warning",
    summary: "The replicas of a partition share one machine.",
    remedy: "Set broker.rack on each broker to the name of its machine, and restart the changed " +
      'brokers one at a time. Then run "takhin cluster rebalance".',
    runbook: "reference/health-codes.md#replicas-on-one-machine",
    isClusterWide: true,
  },
  kafkaNodeUnsafe: {
    severity: "warning",
    summary: "A node runs Apache Kafka, which cannot serve a feature that is in use.",
    remedy:
      "Stop Kafka now. Its metadata snapshots omit Takhin's topic configs, so start Takhin in " +
      "its place as after a lost disk.",
    runbook: "start/migration-details.md#after-the-migration",
    isClusterWide: true,
  },
  overloaded: {
    severity: "warning",
    summary: "The event loop delays requests.",
    remedy: "Check whether other processes or a CPU limit leave the node short of CPU. " +
      "If not, increase the batch size of clients, set quotas, or add a broker.",
    runbook: troubleshooting("high-latency"),
    alert: "TakhinEventLoopBusy",
  },
} satisfies Declarations;

const LINK = { severity: "warning", runbook: troubleshooting("a-node-or-link-is-faulty") } as const;

const PEERS = {
  peerUnreachable: {
    ...LINK,
    summary: "Requests to another node fail.",
    remedy: "If that node is running, check the firewall, DNS and credentials between the " +
      "two nodes, and whether its disk has stalled.",
    alert: "TakhinPeerUnreachable",
  },
  followerSlow: {
    ...LINK,
    summary: "A broker delays writes, as a follower or as a leader.",
    remedy: "Check the network, disk and CPU of the slow node.",
    alert: "TakhinFollowerSlow",
  },
  dnsFailing: {
    ...LINK,
    summary: "DNS lookups of another node are slow or fail.",
    remedy: "Check the name servers in /etc/resolv.conf, and the DNS record. Keep the node " +
      "running: it uses the last known addresses.",
    alert: "TakhinDnsFailing",
  },
  cpuThrottled: {
    ...LINK,
    summary: "A CPU limit throttles the node.",
    remedy: "Raise or remove the limit. It delays writes to every partition that the node hosts.",
    alert: "TakhinCpuThrottled",
  },
} satisfies Declarations;

const CLIENTS = {
  lastStableOffsetBlocked: {
    severity: "critical",
    summary: "A long open transaction blocks read_committed consumers.",
    remedy: 'Check its producer, or abort it with "takhin transaction abort TRANSACTIONAL-ID". ' +
      "If such long transactions are intended, raise takhin.transaction.blocked.ms.",
    runbook: troubleshooting("hanging-and-in-doubt-transactions"),
  },
  transactionHanging: {
    severity: "critical",
    summary: "A transaction is hanging, and will never time out.",
    remedy: 'Run "takhin transaction find-hanging", and abort each one that it lists. If a ' +
      "coordinator is unavailable, restore it first.",
    runbook: troubleshooting("hanging-and-in-doubt-transactions"),
    alert: "TakhinTransactionHanging",
  },
  transactionInDoubt: {
    severity: "warning",
    summary: "The outcome of a transaction is in doubt.",
    remedy:
      "Check those records with read_uncommitted; the node's log has the outcome. To prevent " +
      "this, set log.flush.interval.messages=1. This problem clears after a day or a restart.",
    runbook: troubleshooting("hanging-and-in-doubt-transactions"),
    alert: "TakhinTransactionInDoubt",
  },
  deadLettersBlocked: {
    severity: "warning",
    summary: "A share group cannot write its dead letters.",
    remedy:
      "Fix the dead-letter topic, or remove errors.deadletterqueue.topic.name from the group. " +
      "Until then, the group stalls once its in-flight window is full.",
    runbook: troubleshooting("dead-letters-are-blocked"),
    alert: "TakhinDeadLettersBlocked",
  },
} satisfies Declarations;

const RESOURCES = {
  diskFull: {
    severity: "warning",
    criticalIf: { value: "rejectsProduce", alert: "TakhinDiskFull" },
    summary: "A disk has little or no free space.",
    remedy: "Reduce the retention of large topics, or reassign partitions to other brokers.",
    runbook: troubleshooting("disk-full-or-failed"),
    alert: "TakhinDiskAlmostFull",
  },
  diskStalled: {
    severity: "critical",
    summary: "Disk I/O hangs, or has recently blocked the node.",
    remedy: "Check the disk and the kernel log. The node recovers once the disk responds.",
    runbook: troubleshooting("disk-full-or-failed"),
    alert: "TakhinDiskStalled",
  },
  directoryOffline: {
    severity: "warning",
    summary: "A log directory is offline.",
    remedy: "Repair the disk or correct the permissions, then restart the node.",
    runbook: troubleshooting("disk-full-or-failed"),
    alert: "TakhinLogDirectoryOffline",
  },
  replicasUnusable: {
    severity: "warning",
    summary: "The node cannot open some of its replicas.",
    remedy: "Check the node's log for the corrupt file or the offline log directory.",
    runbook: troubleshooting("corrupt-replicas-and-metadata"),
    alert: "TakhinReplicasOffline",
  },
  replicaDamaged: {
    severity: "warning",
    summary: "A damaged replica is being repaired, or waits for another replica.",
    remedy: "Start the brokers that host the other replicas, and check the disk.",
    runbook: troubleshooting("corrupt-replicas-and-metadata"),
    alert: "TakhinReplicaDamaged",
  },
  replicaUnrepairable: {
    severity: "critical",
    summary: "A damaged partition has no intact replica.",
    remedy: 'Restore the partition, or accept the loss with "takhin log repair".',
    runbook: troubleshooting("corrupt-replicas-and-metadata"),
    alert: "TakhinReplicaUnrepairable",
  },
  recordsLost: {
    severity: "critical",
    summary: "A partition has lost its oldest segments on every replica.",
    remedy: "Consumers continue after the lost records. If you still have the segment files, " +
      "stop all replicas, copy the files back on each, and then start them. To free disk space, " +
      "lower retention instead. This problem clears after a day or a restart.",
    runbook: troubleshooting("corrupt-replicas-and-metadata"),
    alert: "TakhinRecordsLost",
  },
  metadataDamaged: {
    severity: "warning",
    summary: "The node's metadata log is damaged.",
    remedy: "Keep the node running while it rewrites the log from memory. Check the disk and its " +
      "free space.",
    runbook: troubleshooting("corrupt-replicas-and-metadata"),
    alert: "TakhinMetadataDamaged",
  },
  heapFull: {
    severity: "critical",
    summary: "The heap stays more than 75% full.",
    remedy: "Reduce the node's partitions, segments, groups or clients, or give it more heap.",
    runbook: troubleshooting("memory-or-a-budget-is-filling-up"),
    alert: "TakhinHeapAlmostFull",
  },
  memoryLimitReached: {
    severity: "warning",
    summary: "The node killed or did not start a child process, to stay below its memory limit.",
    remedy: "Raise the memory limit of the container or systemd unit, or run fewer or smaller " +
      "connectors.",
    runbook: troubleshooting("memory-or-a-budget-is-filling-up"),
  },
  budgetFilling: {
    severity: "warning",
    summary: "A budget is more than two thirds full.",
    remedy: "Stop the client that fills it, or raise the limit.",
    runbook: troubleshooting("memory-or-a-budget-is-filling-up"),
    alert: "TakhinBudgetFilling",
  },
  producersEvicted: {
    severity: "warning",
    summary: "Idle producers were evicted to limit memory. Their retries would be duplicated.",
    remedy:
      "Reuse producers instead of creating one per record, or lower producer.id.expiration.ms.",
    runbook: troubleshooting("memory-or-a-budget-is-filling-up"),
    alert: "TakhinProducersEvicted",
  },
} satisfies Declarations;

const ENVIRONMENT = {
  clockStepped: {
    severity: "warning",
    summary: "The system clock has jumped.",
    remedy: "If the time is wrong, correct it. If it is right, wait: time-based deletion accepts " +
      "the step after an hour. To accept it now, restart the brokers one at a time.",
    runbook: "concepts/replication-and-durability.md#wrong-clocks",
  },
  clockSkewed: {
    severity: "warning",
    summary: "The system clock differs from those of the other brokers.",
    remedy: "Synchronize the clocks of all brokers. Until then, time-based deletion uses the " +
      "earlier time.",
    runbook: "concepts/replication-and-durability.md#wrong-clocks",
  },
  keyMissing: {
    severity: "warning",
    summary: "The node lacks an encryption key.",
    remedy: "Add the key to takhin.encryption.keys.file. Until then, the records cannot be read.",
    runbook: "security/encryption-at-rest.md#missing-or-incorrect-keys",
  },
  credentialReloadFailed: {
    severity: "warning",
    summary: "A changed certificate or other credential was rejected, and the old one is in use.",
    remedy: "Correct the file, setting or endpoint before you restart the node: a restart " +
      "discards the old version and loads the invalid one.",
    runbook: troubleshooting("a-certificate-expires-or-a-reload-fails"),
    alert: "TakhinCredentialReloadFailed",
  },
  opIdGuardMissing: {
    severity: "warning",
    summary: "The node can crash after 2^31 I/O operations.",
    remedy: `${OP_ID_GUARD_REMEDY} Until then, restart the node once per 500 million requests.`,
    runbook: troubleshooting("missing-promise"),
  },
} satisfies Declarations;

const INTERNAL = { severity: "warning", runbook: "operate/monitoring.md#internal-topics" } as const;

const INTERNAL_TOPICS = {
  internalTopicUnsafe: {
    ...INTERNAL,
    summary: "An internal topic has an unsafe cleanup.policy.",
    remedy: "If this persists, see the node's log and set the required policy on the topic.",
  },
  internalTopicRepaired: {
    ...INTERNAL,
    summary: "The unsafe cleanup.policy of an internal topic was repaired.",
    remedy: "Correct any tool that sets this config. This notice ends an hour after the repair.",
  },
  internalTopicIncomplete: {
    ...INTERNAL,
    summary: "The topic _schemas has lost records or has several partitions.",
    remedy: "Set takhin.schemas.first.id on the topic to a number above all IDs in use.",
    runbook: "develop/schema-registry.md#the-_schemas-topic",
  },
  internalTopicNotReplicated: {
    ...INTERNAL,
    summary: "The topic _schemas has one replica, although the cluster has more brokers.",
    remedy: 'Reassign it, or run "takhin cluster rebalance --replication-factor N".',
    runbook: troubleshooting("the-cluster-cannot-lose-a-node"),
  },
} satisfies Declarations;

const STORE = {
  severity: "warning",
  runbook: troubleshooting("tiered-storage-fails"),
  alert: "TakhinObjectStoreFailing",
} as const;

const TIERING = {
  remoteStoreUnavailable: {
    ...STORE,
    summary: "The object store is unavailable.",
    remedy: "Check the object store and the network. Local produce and fetch continue, but the " +
      "disk fills until uploads resume.",
  },
  remoteStoreMisconfigured: {
    ...STORE,
    summary: "The object store cannot be used.",
    remedy:
      "Check takhin.remote.url, takhin.remote.endpoint, the credentials and their permissions.",
  },
  remoteStoreDiverged: {
    severity: "warning",
    summary: "A copy or a restore of this cluster has written to the object store, so this node " +
      "rejects records for uploaded topics.",
    remedy: "If this cluster is a clone, stop it. If its data directory was rolled back, run " +
      "`takhin remote restore`.",
    runbook: "operate/store-ownership.md",
  },
  remoteStoreShared: {
    severity: "warning",
    summary: "A copy of this cluster is running with the same object store. This cluster owns " +
      "the store, but deletes no objects meanwhile.",
    remedy: "Stop the cluster that is the clone.",
    runbook: "operate/store-ownership.md",
  },
  remoteDataUnreadable: {
    ...STORE,
    summary: "Objects in the object store are missing or corrupt.",
    remedy: "Run `takhin remote verify`. Check that all brokers use the same store, and that no " +
      "lifecycle rule deletes its objects.",
  },
  tieringFailed: {
    ...STORE,
    summary: "A tiered storage operation keeps failing.",
    remedy: "Check the node's log. The operation is retried until it succeeds.",
  },
  uploadsLate: {
    ...STORE,
    summary: "Records have existed only locally for longer than takhin.remote.lag.ms.",
    remedy: "Check the latency and bandwidth of the object store, " +
      "remote.log.manager.copy.max.bytes.per.second and remote.log.manager.copier.thread.pool.size.",
    alert: "TakhinUploadsLate",
  },
  uploadsBlocked: {
    ...STORE,
    summary: "Uploads are late, because they stop at the last stable offset.",
    remedy: "Wait for the transaction to end or time out, or abort it in the console.",
    alert: "TakhinUploadsLate",
  },
  leaderAwaitsStore: {
    ...STORE,
    severity: "critical",
    summary: "A new leader serves no clients until it has compared its log with the object store.",
    remedy: "Restore access to the object store.",
    alert: "TakhinLeaderAwaitsStore",
  },
} satisfies Declarations;

const TASK = { severity: "warning", runbook: troubleshooting("a-connector-fails") } as const;

const CONNECT = {
  connectTaskFailed: {
    ...TASK,
    severity: "critical",
    summary: "A connector task has failed, and will not restart automatically.",
    remedy: "Fix the cause in the task's status, then restart the task.",
    alert: "TakhinConnectTaskFailed",
  },
  connectTaskRestarting: {
    ...TASK,
    summary: "A connector task is restarting after a failure.",
    remedy: "Check the cause in the task's status. Restarts are automatic.",
    alert: "TakhinConnectTaskRestarting",
  },
  connectTaskUnassigned: {
    ...TASK,
    summary: "A connector task has no worker process.",
    remedy: "Increase takhin.connect.workers.max or the memory limit, as the task's status " +
      "specifies, add a broker, or stop a connector.",
  },
  connectTaskProblem: {
    ...TASK,
    summary: "The data of a connector may be incomplete.",
    remedy: "See the connectors' statuses for the tables, causes and remedies.",
    alert: "TakhinConnectTaskProblem",
  },
  connectWalRetained: {
    ...TASK,
    summary: "PostgreSQL retains more than 1 GiB of WAL for the replication slot of a task.",
    remedy: "Resume the connector if it is paused, and end long transactions in the database. " +
      "Set max_slot_wal_keep_size in PostgreSQL to protect its disk.",
    runbook: "connect/operations.md#monitoring",
  },
  connectTasksUnknown: {
    severity: "warning",
    summary: "A broker did not respond, so the problems of its connector tasks are unknown.",
    remedy: "Check the other brokers and the connectors' statuses.",
    runbook: troubleshooting("a-node-or-cluster-is-down"),
    alert: "TakhinDown",
  },
} satisfies Declarations;

const COPY = {
  severity: "warning",
  runbook: troubleshooting("mirroring-fails"),
  alert: "TakhinMirrorProblem",
} as const;

const MIRROR = {
  mirrorTopicFailed: {
    ...COPY,
    summary: "A mirror topic is no longer copied, for example because the source truncated it.",
    remedy: "Delete the topic to copy it again, or keep its records with " +
      '"takhin mirror promote --force".',
    alert: "TakhinMirrorFailed",
  },
  mirrorSourceUnavailable: {
    ...COPY,
    summary: "The mirror's source is unavailable, and not all topics are promoted.",
    remedy: "Check the source and the network. To change its address or credentials, run " +
      '"takhin mirror start" again. If it is lost, run "takhin mirror promote --force".',
  },
  mirrorStalled: {
    ...COPY,
    summary: "A mirror partition cannot be copied, or has had no response for 30 seconds.",
    remedy: 'Fix the cause that "takhin mirror status" shows. The copy resumes automatically.',
  },
  mirrorTopicsMissing: {
    ...COPY,
    summary: "A selected source topic or partition has been missing here for 30 seconds.",
    remedy: 'Run "takhin mirror check" for the cause, and fix it or exclude the topic.',
  },
  mirrorMetadataFailing: {
    ...COPY,
    summary: "The controller cannot copy some of the source's metadata.",
    remedy: 'Fix the cause that "takhin mirror status" shows. The copy is retried automatically.',
  },
  mirrorOffsetsFailing: {
    ...COPY,
    summary: "The broker cannot copy some group offsets.",
    remedy: "Check the group coordinators of both clusters, and that the source principal has " +
      "Describe on the groups.",
  },
  mirrorTopicSealed: {
    ...COPY,
    summary: "A promotion is in progress, or was interrupted.",
    remedy: "A sealed topic is neither copied nor writable. If no promotion is in progress, run " +
      '"takhin mirror promote" again.',
  },
  mirrorTopicUnverified: {
    ...COPY,
    summary: "A mirror topic needs to be verified.",
    remedy: 'Run "takhin mirror verify". If it fails, delete the topic to copy it again.',
  },
  mirrorSourceWritten: {
    ...COPY,
    severity: "critical",
    summary: "The source has records beyond a topic's promotion offsets.",
    remedy: "Move the source's producers to this cluster, and copy those records if you need " +
      'them (for _schemas, with "takhin schema import"). "takhin mirror stop" ends this check.',
    alert: "TakhinMirrorSourceWritten",
  },
} satisfies Declarations;

/** By the heading of their section in the reference. */
export const PROBLEM_SECTIONS = {
  "Nodes and partitions": AVAILABILITY,
  "Faults between nodes": PEERS,
  "Transactions and share groups": CLIENTS,
  "Damage, disks and memory": RESOURCES,
  "Clocks, credentials and the runtime": ENVIRONMENT,
  "Internal topics": INTERNAL_TOPICS,
  "Tiered storage": TIERING,
  "Kafka Connect": CONNECT,
  "Mirroring": MIRROR,
} satisfies Record<string, Declarations>;

type Sections = typeof PROBLEM_SECTIONS;

export type ProblemCode = { [Title in keyof Sections]: keyof Sections[Title] }[keyof Sections];

export const PROBLEMS: Readonly<Record<ProblemCode, ProblemDeclaration>> = Object.assign(
  {},
  ...Object.values(PROBLEM_SECTIONS),
);
