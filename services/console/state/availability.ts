/** Which brokers and partitions are unavailable now. Every open page polls this for its banner. */
import type { Caller, IsolatedLeaders, ServiceHost } from "../../host.ts";
import { ascending } from "../../../client/availability.ts";
import { requireNoError } from "../../../client/cluster.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import type { Availability } from "../api/cluster.ts";
import { getClusterState } from "./cluster_state.ts";

/** The registered brokers that are fenced. Metadata omits them. */
async function fencedBrokers(serviceHost: ServiceHost): Promise<number[]> {
  const { errorCode, errorMessage, brokers } = await getClusterState(serviceHost).nodes.client
    .request(
      DescribeCluster,
      { includeFencedBrokers: true },
    );
  requireNoError(errorCode, errorMessage);
  return brokers.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId);
}

/** Reports are only requested from unfenced brokers, so fenced ones are missing too. */
export async function withFencedBrokers<T extends { readonly missingNodes: readonly number[] }>(
  serviceHost: ServiceHost,
  report: T,
): Promise<T & { missingNodes: number[] }> {
  const missingNodes = ascending([...report.missingNodes, ...await fencedBrokers(serviceHost)]);
  return { ...report, missingNodes };
}

/** Without a quorum, no controller removes a dead leader from the metadata, so `leader >= 0` is not enough. */
function* countUnavailable(
  serviceHost: ServiceHost,
  responding: ReadonlySet<number>,
  isolated: IsolatedLeaders,
  isVisible: (topic: string) => boolean,
): Steps<number> {
  let count = 0;
  for (const { name, partitions } of serviceHost.topics.values()) {
    yield;
    const down = partitions.filter(({ leader }, index) =>
      !responding.has(leader) || isolated.get(name)?.has(index)
    ).length;
    if (down > 0 && isVisible(name)) {
      count += down;
    }
  }
  return count;
}

export async function getAvailability(
  serviceHost: ServiceHost,
  caller: Caller,
): Promise<Availability> {
  const { nodes } = getClusterState(serviceHost);
  const [unfenced, fenced, problems, isolated, responded] = await Promise.all([
    nodes.client.nodes(),
    fencedBrokers(serviceHost),
    serviceHost.reports.localReport("problems"),
    serviceHost.isolatedLeaders(),
    nodes.queryAll(async (node) => {
      await nodes.client.sendToNode(node, Metadata, { topics: [] });
      return [node.id];
    }),
  ]);
  const responding = new Set(responded);
  const unresponsive = unfenced.map(({ id }) => id).filter((id) => !responding.has(id));
  return {
    hasController: !problems.some(({ code }) => code === "noController"),
    unavailableBrokers: ascending([...fenced, ...unresponsive]),
    unavailablePartitionCount: await serviceHost.pacer.run(
      countUnavailable(
        serviceHost,
        responding,
        isolated,
        serviceHost.describeFilter(caller, "TOPIC"),
      ),
    ),
  };
}
