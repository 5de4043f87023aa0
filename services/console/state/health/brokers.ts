/** The state of all nodes and their issues, for the overview and the list of brokers. */
import type { ServiceHost } from "../../../host.ts";
import { describeCluster, type RegisteredBroker } from "../../../../client/admin/brokers.ts";
import { ascending } from "../../../../client/availability.ts";
import { ErrorCode, errorMessage } from "../../../../protocol/errors.ts";
import type { Brokers, Quorum } from "../../api/brokers.ts";
import type { Cluster, Disk, Node } from "../../api/cluster.ts";
import { getLiveness, type Liveness } from "../availability.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { lowerBound } from "../partial.ts";
import type { LogDirectory, LogSizes } from "../topics/log_sizes.ts";
import { findIssues, type NodeProblem } from "./issues.ts";
import { countPartitions, NO_REPLICAS, type PartitionTotals } from "./partitions.ts";
import { readQuorum } from "./quorum.ts";

function diskOf({ path, errorCode, bytes, totalBytes, usableBytes }: LogDirectory): Disk {
  const error = errorCode === ErrorCode.NONE ? null : errorMessage(errorCode);
  return { path, error, bytes: error === null ? bytes : null, totalBytes, usableBytes };
}

export function sumBytes(directories: readonly LogDirectory[]): number {
  return directories.reduce((sum, { bytes }) => sum + bytes, 0);
}

interface Observations {
  readonly brokers: ReadonlyMap<number, RegisteredBroker>;
  readonly liveness: Liveness;
  readonly quorum: Quorum | null;
  readonly sizes: LogSizes;
  readonly totals: PartitionTotals;
}

function nodeOf(id: number, { brokers, liveness, quorum, sizes, totals }: Observations): Node {
  const broker = brokers.get(id);
  // After a disk replacement, a node ID has several members.
  const members = quorum?.members.filter((each) => each.id === id) ?? [];
  const member = members.find(({ isFetching }) => isFetching) ?? members.at(0);
  const isUp = broker === undefined ? member?.isFetching : liveness.responding.has(id);
  // The sizes are cached, so they may be from before the broker went down.
  const directories = isUp ? sizes.directories.filter(({ nodeId }) => nodeId === id) : [];
  return {
    id,
    host: broker?.host ?? null,
    port: broker?.port ?? null,
    rack: broker?.rack ?? null,
    isBroker: broker !== undefined,
    isController: members.some(({ role }) => role !== "observer"),
    isActiveController: id === quorum?.leaderId,
    state: broker?.isFenced ? "fenced" : isUp ? "serving" : "unreachable",
    ...totals.byBroker.get(id) ?? NO_REPLICAS,
    bytes: directories.length === 0
      ? null
      : lowerBound(sumBytes(directories), !sizes.missingNodes.includes(id)),
    disks: directories.map(diskOf),
    metadataLag: member?.lag ?? null,
  };
}

/** Reports offline nodes, which cannot report their own problems. */
function offlineProblems(nodes: readonly Node[]): NodeProblem[] {
  return nodes.filter(({ state }) => state !== "serving").map(({ id }) => ({
    code: "nodeAway",
    message: "The broker is offline.",
    remedy:
      `Restart it. If it has been permanently removed, run "takhin cluster unregister ${id}".`,
    values: { id },
    nodeId: id,
  }));
}

/** When each current problem and issue was first detected. */
const startTimes = new WeakMap<ServiceHost, ReadonlyMap<string, number>>();

/** Returns a function that gives the start time of a key. Keys that it is not called with are evicted. */
function trackStartTimes(serviceHost: ServiceHost): (key: string) => number {
  const before = startTimes.get(serviceHost);
  const current = new Map<string, number>();
  startTimes.set(serviceHost, current);
  const nowMs = Math.round(serviceHost.clock.now());
  return (key) => {
    const startMs = before?.get(key) ?? nowMs;
    current.set(key, startMs);
    return startMs;
  };
}

export interface BrokerSurvey
  extends Omit<Brokers, "storage">, Pick<Observations, "sizes" | "totals"> {
  readonly problems: Cluster["problems"];
}

/** Throws CLUSTER_AUTHORIZATION_FAILED unless the caller may describe the cluster. */
export async function surveyBrokers(context: CallerContext): Promise<BrokerSurvey> {
  const { serviceHost, caller, cluster } = context;
  const state = getClusterState(serviceHost);
  const reporting = serviceHost.reports.problems(caller);
  const probing = getLiveness(serviceHost, reporting);
  const describing = readQuorum(state.nodes);
  const [reports, described, liveness, quorum, sizes] = await Promise.all([
    reporting,
    describeCluster(cluster, { includeFenced: true }),
    probing,
    // Without a controller, the request would only time out.
    Promise.race([
      describing,
      probing.then(({ hasController }) => hasController ? describing : null),
    ]),
    state.sizes.get(),
  ]);
  const canDescribe = serviceHost.describeFilter(caller, "TOPIC");
  const totals = await serviceHost.pacer.run(
    countPartitions(serviceHost.topics.values(), liveness, canDescribe),
  );
  const brokers = new Map(described.brokers.map((broker) => [broker.id, broker]));
  const voters = quorum?.members.filter(({ role }) => role !== "observer") ?? [];
  const nodes = ascending([...brokers.keys(), ...voters.map(({ id }) => id)])
    .map((id) => nodeOf(id, { brokers, liveness, quorum, sizes, totals }));
  const problems = reports.map(({ code, problem, remedy, values = {}, nodeId }) => {
    return { code, message: problem, remedy, values, nodeId };
  });
  const { hasController } = liveness;
  const startOf = trackStartTimes(serviceHost);
  return {
    nodes,
    hasController,
    quorum,
    sizes,
    totals,
    issues: findIssues({ nodes, hasController, totals, problems })
      .map((issue) => ({ ...issue, since: startOf(`${issue.code} ${issue.nodeIds}`) })),
    problems: [...offlineProblems(nodes), ...problems]
      .map((problem) => ({ ...problem, since: startOf(`${problem.code} ${problem.nodeId}`) })),
  };
}
