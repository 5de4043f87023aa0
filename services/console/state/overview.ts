/** The cluster overview: nodes, disks, totals and problems. */
import { type Caller, type ServiceHost } from "../../host.ts";
import { isInternalTopic } from "./topics/topic_rows.ts";
import { ifAvailable } from "../../../client/availability.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { VERSION } from "../../../lib/version.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import { ErrorCode, errorMessage } from "../../../protocol/errors.ts";
import type { Cluster, Disk, Node } from "../api/cluster.ts";
import { getClusterState } from "./cluster_state.ts";
import type { LogDirectory } from "./topics/log_sizes.ts";
import { lowerBound } from "./partial.ts";

const METADATA_TOPIC = "__cluster_metadata";

interface Totals {
  topics: number;
  partitions: number;
  withoutLeader: number;
  underReplicated: number;
  /** Keyed by node ID. */
  readonly led: Map<number, number>;
  readonly replicas: Map<number, number>;
}

function* computeTotals(
  { topics }: ServiceHost,
  canDescribe: (name: string) => boolean,
): Steps<Totals> {
  const led = new Map<number, number>();
  const replicas = new Map<number, number>();
  const totals = { topics: 0, partitions: 0, withoutLeader: 0, underReplicated: 0, led, replicas };
  const count = (counts: Map<number, number>, id: number) =>
    counts.set(id, (counts.get(id) ?? 0) + 1);
  for (const { name, partitions } of topics.values()) {
    yield;
    for (const { leader, replicas: replicaIds, isr } of partitions) {
      if (leader < 0) totals.withoutLeader++;
      else count(led, leader);
      if (isr.length < replicaIds.length) totals.underReplicated++;
      for (const id of replicaIds) count(replicas, id);
    }
    if (isInternalTopic(name) || !canDescribe(name)) continue;
    totals.topics++;
    totals.partitions += partitions.length;
  }
  return totals;
}

interface Quorum {
  readonly leaderId: number;
  readonly voters: ReadonlySet<number>;
  /** The number of metadata records that each node has not replicated yet. */
  readonly lags: ReadonlyMap<number, number>;
}

/**
 * Only the active controller can describe the quorum. The rest of the overview waits at most this
 * long for it.
 */
const QUORUM_MS_MAX = 2_000;
const NO_QUORUM: Quorum = { leaderId: -1, voters: new Set(), lags: new Map() };

async function describeQuorum(cluster: ClusterClient): Promise<Quorum> {
  const { errorCode, topics } = await cluster.request(DescribeQuorum, {
    topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
  });
  requireNoError(errorCode);
  const [{ partitions: [{ leaderId, currentVoters, observers }] }] = topics;
  const all = [...currentVoters, ...observers];
  const end = all.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? -1;
  const reportingVoters = all.filter(({ logEndOffset }) => end >= 0 && logEndOffset >= 0);
  return {
    leaderId,
    voters: new Set(currentVoters.map(({ replicaId }) => replicaId)),
    lags: new Map(
      reportingVoters.map((each) => [each.replicaId, Math.max(0, end - each.logEndOffset)]),
    ),
  };
}

function diskOf({ path, errorCode, bytes, totalBytes, usableBytes }: LogDirectory): Disk {
  const error = errorCode === ErrorCode.NONE ? null : errorMessage(errorCode);
  return { path, error, bytes: error === null ? bytes : null, totalBytes, usableBytes };
}

function sumBytes(directories: readonly LogDirectory[]): number {
  return directories.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** When each problem was first detected, by code and node. */
const since = new WeakMap<ServiceHost, Map<string, number>>();

type Problem = Omit<Cluster["problems"][number], "since">;

async function collectProblems(serviceHost: ServiceHost, caller: Caller): Promise<Problem[]> {
  const problems = await serviceHost.reports.problems(caller);
  return problems.map(({ code, problem, remedy, values = {}, nodeId }) => {
    return { code, message: problem, remedy, values, nodeId };
  });
}

/** Reports offline nodes, which cannot report their own problems. */
function offlineProblems(nodes: readonly Node[]): Problem[] {
  return nodes.filter(({ state }) => state !== "serving").map(({ id }) => ({
    code: "nodeAway",
    message: "The broker is offline.",
    remedy:
      `Restart it. If it has been permanently removed, run "takhin cluster unregister ${id}".`,
    values: { id },
    nodeId: id,
  }));
}

function withStartTimes(
  serviceHost: ServiceHost,
  problems: readonly Problem[],
): Cluster["problems"] {
  const keyOf = ({ code, nodeId }: Problem) => `${code} ${nodeId}`;
  const before = since.get(serviceHost);
  const nowMs = Math.round(serviceHost.clock.now());
  const now = new Map(problems.map(keyOf).map((key) => [key, before?.get(key) ?? nowMs]));
  since.set(serviceHost, now);
  return problems.map((problem) => ({ ...problem, since: now.get(keyOf(problem))! }));
}

export async function clusterOverview(
  serviceHost: ServiceHost,
  caller: Caller,
  cluster: ClusterClient,
): Promise<Cluster> {
  const state = getClusterState(serviceHost);
  const [described, quorum, sizes, tiered, groups, problems, totals] = await Promise.all([
    cluster.request(DescribeCluster, {
      includeClusterAuthorizedOperations: false,
      includeFencedBrokers: true,
    }),
    awaitWithTimeout(serviceHost.clock, QUORUM_MS_MAX, ifAvailable(describeQuorum(cluster)))
      .then((quorum) => quorum ?? NO_QUORUM),
    state.sizes.get(),
    state.tiered.get(),
    state.groups.get(),
    collectProblems(serviceHost, caller),
    serviceHost.pacer.run(computeTotals(serviceHost, serviceHost.describeFilter(caller, "TOPIC"))),
  ]);
  requireNoError(described.errorCode, described.errorMessage);
  const disks = Map.groupBy(sizes.directories, ({ nodeId }) => nodeId);
  const brokers = new Map(described.brokers.map((broker) => [broker.brokerId, broker]));
  const ids = [...new Set([...brokers.keys(), ...quorum.voters])].sort((a, b) => a - b);
  const nodes = ids.map((id): Node => {
    const broker = brokers.get(id);
    const directories = disks.get(id);
    return {
      id,
      host: broker?.host ?? null,
      port: broker?.port ?? null,
      rack: broker?.rack ?? null,
      isBroker: broker !== undefined,
      isController: quorum.voters.has(id),
      isActiveController: id === quorum.leaderId,
      // A broker that did not report its log directories is unreachable.
      state: broker?.isFenced
        ? "fenced"
        : broker !== undefined && directories === undefined
        ? "unreachable"
        : "serving",
      partitionsLed: totals.led.get(id) ?? 0,
      replicas: totals.replicas.get(id) ?? 0,
      bytes: directories === undefined
        ? null
        : lowerBound(sumBytes(directories), !sizes.missingNodes.includes(id)),
      disks: directories?.map(diskOf) ?? [],
      metadataLag: quorum.lags.get(id) ?? null,
    };
  });
  const canDescribe = serviceHost.describeFilter(caller, "GROUP");
  return {
    clusterId: serviceHost.clusterId,
    nodeId: serviceHost.nodeId,
    version: VERSION,
    nodes,
    topics: totals.topics,
    partitions: totals.partitions,
    groups: lowerBound(
      [...groups.byId.keys()].filter(canDescribe).length,
      groups.unavailableCoordinators.length === 0,
    ),
    unavailableCoordinators: [...groups.unavailableCoordinators],
    bytes: lowerBound(sumBytes(sizes.directories), sizes.missingNodes.length === 0),
    missingNodes: [...sizes.missingNodes],
    tiering: tiered.cluster,
    partitionsWithoutLeader: totals.withoutLeader,
    partitionsUnderReplicated: totals.underReplicated,
    problems: withStartTimes(serviceHost, [...offlineProblems(nodes), ...problems]),
  };
}
