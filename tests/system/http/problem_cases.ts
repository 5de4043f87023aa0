/** Raises each health problem by running its check on faulty facts. A code without a case does not compile. */
import {
  configResourceKey,
  ConfigResourceType,
  EMPTY_IMAGE,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import { newCounters } from "../../../connect/tasks/counters.ts";
import type { PeerProblem } from "../../../protocol/node_report.ts";
import type { ProblemCode } from "../../../protocol/problems/catalog.ts";
import type { Occurrence } from "../../../protocol/problems/problem.ts";
import {
  InternalTopicMonitor,
  type InternalTopicMonitorOptions,
} from "../../../server/internal_topic_monitor.ts";
import {
  describeProblems,
  type MirrorProblemCode,
} from "../../../server/mirror/monitoring/health.ts";
import { connectHealthInput } from "../../../server/monitoring/connect_health.ts";
import type { NodeHealthInput } from "../../../server/monitoring/health_input.ts";
import { findHealthProblems } from "../../../server/monitoring/health_problems.ts";
import type {
  TieringFailure,
  TieringHealthInput,
} from "../../../server/monitoring/tiering_health.ts";
import type { TaskReport } from "../../../services/host.ts";
import { HEALTHY } from "../../../server/monitoring/testing/healthy_node.ts";

type Faults<Fact extends keyof NodeHealthInput> = Partial<NodeHealthInput[Fact]>;

const NO_PARTITIONS = { count: 0, examples: [] };
const ONE_PARTITION = { count: 1, examples: ["orders-0"] };
const TRANSACTION = { topic: "orders", partition: 0, producerId: 7, startOffset: 3 };
const [DIRECTORY] = HEALTHY.directories;

function node(faults: Partial<NodeHealthInput>): Occurrence[] {
  return findHealthProblems({ ...HEALTHY, ...faults });
}

function partitions(faults: Faults<"partitions">): Occurrence[] {
  return node({ partitions: { ...HEALTHY.partitions, ...faults } });
}

function transactions(faults: Faults<"transactions">): Occurrence[] {
  return node({ transactions: { ...HEALTHY.transactions, ...faults } });
}

function repairs(faults: Faults<"repairs">): Occurrence[] {
  return node({ repairs: { ...HEALTHY.repairs, ...faults } });
}

function disk(faults: Partial<NodeHealthInput["disks"][number]>): Occurrence[] {
  const healthy = { isFull: false, reserveBytes: 0, ballastBytes: 0, stalledMs: null };
  return node({ disks: [{ path: "/d", blockedMs: null, ...healthy, ...faults }] });
}

function peer(kind: PeerProblem["kind"]): Occurrence[] {
  return node({
    peers: [{ peer: 2, kind, address: null, error: "timed out", durationMs: 20_000 }],
  });
}

function tiering(faults: Partial<TieringHealthInput>): Occurrence[] {
  const healthy = {
    failures: [],
    late: NO_PARTITIONS,
    blocked: NO_PARTITIONS,
    held: NO_PARTITIONS,
  };
  return node({ tieredStorage: { ...healthy, ...faults } });
}

function store(kind: TieringFailure["kind"]): Occurrence[] {
  return tiering({ failures: [{ kind, operations: 1, since: "", cause: "upload: failed" }] });
}

function task(faults: Partial<TaskReport>): Occurrence[] {
  const identity = { connector: "orders", task: 0, nodeId: 1, state: "RUNNING" } as const;
  const progress = { counters: newCounters(), lag: null, progress: {} };
  const failures = { restarts: 0, nextAttemptMs: null, lastError: "no route" };
  return node({
    connect: connectHealthInput([{ ...identity, ...progress, ...failures, ...faults }]),
  });
}

/** The mirror's own tests cover its findings. */
function mirror(code: MirrorProblemCode): Occurrence[] {
  return describeProblems(new Map([[code, { count: 1, example: "orders" }]]), true);
}

/** The topic `_schemas` has each of the cleanup policies in turn. */
function schemas({ policies = ["compact"], replicas = [1, 2], logStartOffset = 0 }): Occurrence[] {
  let image = EMPTY_IMAGE;
  const monitor = new InternalTopicMonitor({
    config: new BrokerConfig(new Map([["offsets.topic.replication.factor", "3"]])),
    clock: { monotonic: () => 0 },
    logger: { info() {}, warn() {}, error() {} },
    controller: { request: () => new Promise(() => {}) },
    image: () => image,
    logStartOffset: () => logStartOffset,
  } as unknown as InternalTopicMonitorOptions);
  for (const policy of policies) {
    const key = configResourceKey(ConfigResourceType.TOPIC, "_schemas");
    image = {
      ...EMPTY_IMAGE,
      brokers: new Map([[1, {}], [2, {}]]),
      topicsByName: new Map([["_schemas", {
        id: "a",
        name: "_schemas",
        partitions: [{ replicas }],
      }]]),
      configs: new Map([[key, new Map([["cleanup.policy", policy]])]]),
    } as unknown as MetadataImage;
    monitor.check();
  }
  monitor.stop();
  return monitor.problems();
}

export const PROBLEM_CASES: Readonly<Record<ProblemCode, readonly Occurrence[]>> = {
  recovering: node({ toRecover: [{ path: "/d", logs: 2, bytes: 70 }] }),
  notServing: node({ notReadyBecause: "the node is stopping" }),
  noController: node({ controller: { id: -1, epoch: 3 } }),
  withoutLeader: partitions({ leaderless: 2 }),
  underMinIsr: partitions({ underMinIsr: 2 }),
  underReplicated: partitions({ underReplicated: 2 }),
  replicaCopying: node({ fullCopies: 2 }),
  quorumAtRisk: node({ faultTolerance: { isQuorumAtRisk: true, internalTopicsAtRisk: 0 } }),
  internalTopicsAtRisk: node({
    faultTolerance: { isQuorumAtRisk: false, internalTopicsAtRisk: 1 },
  }),
  replicasColocated: node({ colocated: { count: 1, partitions: ["orders-0"] } }),
  kafkaNodeUnsafe: node({
    migration: { state: "open", nodes: [], kafkaNodes: [2], blockers: ["encrypted topics"] },
  }),
  overloaded: node({ eventLoopDelayMs: 900 }),
  peerUnreachable: peer("unreachable"),
  followerSlow: peer("slow"),
  dnsFailing: peer("dns"),
  cpuThrottled: peer("throttled"),
  lastStableOffsetBlocked: transactions({
    blockedPartitions: 1,
    long: [{ ...TRANSACTION, transactionalId: "payments" }],
  }),
  transactionHanging: transactions({ hangingPartitions: 1, hanging: [TRANSACTION] }),
  transactionInDoubt: transactions({ inDoubtPartitions: 1, inDoubt: [TRANSACTION] }),
  deadLettersBlocked: node({ deadLetters: { blockedPartitions: 1, cause: "no such topic" } }),
  diskFull: [
    ...node({ directories: [{ ...DIRECTORY, freeBytes: 7, sizeBytes: 100 }] }),
    ...disk({ isFull: true }),
  ],
  diskStalled: disk({ stalledMs: 20_000 }),
  directoryOffline: node({ directories: [{ ...DIRECTORY, isOffline: true, cause: "EIO" }] }),
  replicasUnusable: partitions({ offlineHere: 2 }),
  replicaDamaged: repairs({ counts: { lost: 0, waiting: 1, repairing: 0 } }),
  replicaUnrepairable: repairs({ counts: { lost: 1, waiting: 0, repairing: 0 } }),
  recordsLost: repairs({ lostStartCount: 1 }),
  metadataDamaged: node({ metadata: { ...HEALTHY.metadata, damage: "invalid checksum" } }),
  heapFull: node({ memory: { ...HEALTHY.memory, isHeapAlmostFull: true } }),
  memoryLimitReached: node({ memoryShortage: "The node stopped a Connect worker." }),
  budgetFilling: node({ budgets: [{ name: "groups", used: 9, limit: 10, remedy: "Raise it." }] }),
  producersEvicted: node({ memory: { ...HEALTHY.memory, isEvictingProducers: true } }),
  clockStepped: node({ clock: { kind: "stepped", aheadMs: 90_000 } }),
  clockSkewed: node({ clock: { kind: "skewed", aheadMs: 90_000 } }),
  keyMissing: node({ missingKeys: ["2026"] }),
  credentialReloadFailed: node({ reloadFailures: [{ credential: "the keytab", reason: "empty" }] }),
  opIdGuardMissing: node({ opIdGuardFailure: "frozen" }),
  internalTopicUnsafe: schemas({ policies: ["delete"] }),
  internalTopicRepaired: schemas({ policies: ["delete", "compact"] }),
  internalTopicIncomplete: schemas({ logStartOffset: 5 }),
  internalTopicNotReplicated: schemas({ replicas: [1] }),
  remoteStoreUnavailable: store("unavailable"),
  remoteStoreMisconfigured: store("misconfigured"),
  remoteStoreDiverged: store("diverged"),
  remoteStoreShared: tiering({ hasTwin: true }),
  remoteDataUnreadable: store("lost"),
  tieringFailed: store("other"),
  uploadsLate: tiering({ late: ONE_PARTITION }),
  uploadsBlocked: tiering({ blocked: ONE_PARTITION }),
  leaderAwaitsStore: tiering({ held: ONE_PARTITION }),
  connectTaskFailed: task({ state: "FAILED" }),
  connectTaskRestarting: task({ state: "RESTARTING" }),
  connectTaskUnassigned: task({ state: "UNASSIGNED" }),
  connectTaskProblem: task({
    problems: [{ code: "gap", table: null, cause: "A gap.", remedy: "Copy the table." }],
  }),
  connectWalRetained: task({ progress: { retainedBytes: 2 ** 31 } }),
  // The route of /health adds this one.
  connectTasksUnknown: [{ code: "connectTasksUnknown" }],
  mirrorTopicFailed: mirror("mirrorTopicFailed"),
  mirrorSourceUnavailable: mirror("mirrorSourceUnavailable"),
  mirrorStalled: mirror("mirrorStalled"),
  mirrorTopicsMissing: mirror("mirrorTopicsMissing"),
  mirrorMetadataFailing: mirror("mirrorMetadataFailing"),
  mirrorOffsetsFailing: mirror("mirrorOffsetsFailing"),
  mirrorTopicSealed: mirror("mirrorTopicSealed"),
  mirrorTopicUnverified: mirror("mirrorTopicUnverified"),
  mirrorSourceWritten: mirror("mirrorSourceWritten"),
};
