/** Collects the data for a node's health report. */
import { isActive, NO_LEADER } from "../../cluster/image/metadata_image.ts";
import { COMMIT } from "../../lib/commit.ts";
import { isDiskFailure } from "../../lib/fs/files.ts";
import { guardOpIds } from "../../lib/os/op_id_guard.ts";
import { VERSION } from "../../lib/version.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { clockHealthInput } from "./clock_health.ts";
import { findColocated } from "./placement/colocation.ts";
import { faultToleranceInput } from "./placement/fault_tolerance.ts";
import { connectHealthInput, connectWithoutNames } from "./connect_health.ts";
import { diskHealthInput } from "./disk_health.ts";
import { countLedPartitions } from "./leader_partitions.ts";
import type { NodeView } from "./node_view.ts";
import { countFullCopies, repairHealthInput } from "./repair_health.ts";
import { tieringHealthInput, tieringWithoutNames } from "./tiering_health.ts";
import { transactionHealthInput } from "./transaction_health.ts";
import { deadLettersModule } from "../../broker/share/leader/lazy_share_leader.ts";
import { migrationReport } from "./migration_health.ts";

/** The active controller counts as unknown after this many fetch timeouts without a response. */
const FETCH_TIMEOUTS_MAX = 2;

/**
 * Returns why the node is not ready, or null if it is. Failures of other nodes do not affect
 * readiness.
 */
export function notReadyReason({ state, services }: NodeView): string | null {
  const { image, nodeId, config } = services;
  if (state.name === "recovering") return "logs are being recovered";
  if (state.name !== "running") return `the node is ${state.name}`;
  if (!config.list("process.roles").includes("broker")) return null;
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) return "the node is not registered";
  return broker.fenced ? "the controller has fenced the node" : null;
}

function directoryReport({ path, isOffline, failureCause }: LogDirectory, { files }: NodeView) {
  const base = { path, isOffline, cause: failureCause?.message ?? null };
  if (isOffline) return { ...base, freeBytes: null, sizeBytes: null };
  try {
    const { usableBytes, totalBytes } = files.space(path);
    return { ...base, freeBytes: usableBytes, sizeBytes: totalBytes };
  } catch (error) {
    if (!isDiskFailure(error)) throw error;
    return { ...base, cause: (error as Error).message, freeBytes: null, sizeBytes: null };
  }
}

function* partitionCounts({ services: { image, replicas } }: NodeView) {
  const counts = { ofCluster: 0, leaderless: 0 };
  for (const { partitions } of image.topicsByName.values()) {
    yield;
    counts.ofCluster += partitions.length;
    for (const { leader } of partitions) if (leader === NO_LEADER) counts.leaderless++;
  }
  const { led, underReplicated, underMinIsr } = yield* countLedPartitions(replicas);
  const { all, offline } = replicas.countReplicas();
  return { ...counts, led, underReplicated, underMinIsr, here: all, offlineHere: offline };
}

/** A follower that cannot win an election keeps its dead leader, so the last response decides. */
function activeController({ services: { raft, clock, config } }: NodeView) {
  const { leaderId, epoch } = raft.leaderAndEpoch;
  const lastContact = raft.lastLeaderContact;
  const timeoutMs = FETCH_TIMEOUTS_MAX * config.number("controller.quorum.fetch.timeout.ms");
  const isDead = lastContact?.leaderId === leaderId &&
    clock.monotonic() - lastContact.contactMs > timeoutMs;
  return { id: isDead ? NO_LEADER : leaderId, epoch };
}

/** Returns null unless dead letters cannot be written. */
function deadLetterHealthInput({ services }: NodeView) {
  const failures = deadLettersModule.isLoaded ? services.deadLetters.failures.list() : [];
  if (failures.length === 0) return null;
  const { groupId, error } = failures.at(-1)!;
  return { blockedPartitions: failures.length, cause: `group ${groupId}: ${error}` };
}

/** Collects the facts incrementally, yielding to the event loop. */
export function* healthInput(view: NodeView) {
  const { state, services, eventLoop } = view;
  const { image, nodeId, clusterId, logs } = services;
  const partitions = yield* partitionCounts(view);
  const colocated = yield* findColocated(image);
  const budgets = yield* view.budgets.collect(view);
  const tiering = view.tiering();
  const tieredStorage = tiering && (yield* tieringHealthInput(tiering));
  const directories = logs.directories.map((each) => directoryReport(each, view));
  return {
    state: state.name,
    since: new Date(state.sinceMs).toISOString(),
    notReadyBecause: notReadyReason(view),
    version: VERSION,
    commit: COMMIT,
    nodeId,
    clusterId,
    controller: activeController(view),
    brokers: {
      registered: image.brokers.size,
      serving: [...image.brokers.keys()].filter((id) => isActive(image, id)).length,
    },
    peers: services.peerProblems(),
    partitions,
    colocated,
    faultTolerance: faultToleranceInput(services),
    migration: migrationReport(services),
    directories,
    disks: diskHealthInput(view),
    repairs: repairHealthInput(view),
    fullCopies: countFullCopies(view),
    transactions: transactionHealthInput(view),
    metadata: services.raft.integrity,
    clock: clockHealthInput(view),
    tieredStorage,
    missingKeys: [...logs.logEnvironment.cipher?.missing ?? []],
    reloadFailures: view.security.reloadFailures.list(),
    internalTopics: view.internalTopics.problems(),
    deadLetters: deadLetterHealthInput(view),
    connect: connectHealthInput(view.connect.localTasks()),
    toRecover: state.name === "recovering"
      ? Array.from(state.toRecover, ([path, left]) => ({ path, ...left }))
      : [],
    memory: view.memory.facts,
    memoryShortage: view.memoryBudget.shortage,
    budgets,
    opIdGuardFailure: guardOpIds(),
    droppedLogLines: view.logging.droppedLines,
    eventLoopDelayMs: eventLoop.recentDelayMs,
  };
}

type StepsResult<S> = S extends Generator<void, infer R> ? R : never;
export type NodeHealthInput = StepsResult<ReturnType<typeof healthInput>>;

/** Removes the messages of errors, because they contain the names of topics and groups. */
export function withoutNames(facts: NodeHealthInput): NodeHealthInput {
  const directories = facts.directories.map((directory) =>
    directory.cause === null ? directory : { ...directory, cause: "I/O error; see the node's log" }
  );
  const tieredStorage = facts.tieredStorage && tieringWithoutNames(facts.tieredStorage);
  const deadLetters = facts.deadLetters && { ...facts.deadLetters, cause: "see the node's log" };
  const connect = facts.connect && connectWithoutNames(facts.connect);
  const repairs = { ...facts.repairs, damaged: [], lostStarts: [] };
  const transactions = { ...facts.transactions, hanging: [], inDoubt: [], long: [] };
  const reloadFailures = facts.reloadFailures
    .map(({ credential }) => ({ credential, reason: "see the node's log" }));
  const peers = facts.peers.map((each) =>
    each.address === null ? each : { ...each, address: null, error: "see the node's log" }
  );
  const colocated = { ...facts.colocated, partitions: [] };
  const redacted = { directories, repairs, transactions, tieredStorage, deadLetters, connect };
  return { ...facts, ...redacted, reloadFailures, peers, colocated };
}
