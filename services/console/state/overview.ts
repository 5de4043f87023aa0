/** The cluster overview: nodes, disks, totals and problems. */
import { VERSION } from "../../../lib/version.ts";
import type { Cluster } from "../api/cluster.ts";
import type { CallerContext } from "./caller_context.ts";
import { getClusterState } from "./cluster_state.ts";
import { sumBytes, surveyBrokers } from "./health/brokers.ts";
import { lowerBound } from "./partial.ts";

export async function clusterOverview(context: CallerContext): Promise<Cluster> {
  const { serviceHost, caller } = context;
  const state = getClusterState(serviceHost);
  const [{ nodes, sizes, totals, problems, issues }, tiered, groups] = await Promise.all([
    surveyBrokers(context),
    state.tiered.get(),
    state.groups.get(),
  ]);
  const canDescribe = serviceHost.describeFilter(caller, "GROUP");
  return {
    clusterId: serviceHost.clusterId,
    nodeId: serviceHost.nodeId,
    version: VERSION,
    nodes,
    topics: totals.topics,
    partitions: totals.partitions,
    internalPartitions: totals.internalPartitions,
    schemasPartitions: totals.schemasPartitions,
    groups: lowerBound(
      [...groups.byId.keys()].filter(canDescribe).length,
      groups.unavailableCoordinators.length === 0,
    ),
    unavailableCoordinators: [...groups.unavailableCoordinators],
    bytes: lowerBound(sumBytes(sizes.directories), sizes.missingNodes.length === 0),
    missingNodes: [...sizes.missingNodes],
    tiering: tiered.cluster,
    partitionsWithoutLeader: totals.withoutLeader,
    partitionsUnderReplicated: totals.withSmallerIsr,
    problems,
    issues,
  };
}
