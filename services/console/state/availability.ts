/** Which brokers and partitions are unavailable now. Every open page polls this for its banner. */
import type { Caller, IsolatedLeaders, Problem, ServiceHost, TopicImage } from "../../host.ts";
import { brokerMetadata, describeCluster } from "../../../client/admin/brokers.ts";
import { ascending } from "../../../client/availability.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import type { Availability } from "../api/cluster.ts";
import { getClusterState } from "./cluster_state.ts";

/** The registered brokers that are fenced. Metadata omits them. */
async function fencedBrokers(serviceHost: ServiceHost): Promise<number[]> {
  const { client } = getClusterState(serviceHost).nodes;
  const { brokers } = await describeCluster(client, { includeFenced: true });
  return brokers.filter(({ isFenced }) => isFenced).map(({ id }) => id);
}

/** Reports are only requested from unfenced brokers, so fenced ones are missing too. */
export async function withFencedBrokers<T extends { readonly missingNodes: readonly number[] }>(
  serviceHost: ServiceHost,
  report: T,
): Promise<T & { missingNodes: number[] }> {
  const missingNodes = ascending([...report.missingNodes, ...await fencedBrokers(serviceHost)]);
  return { ...report, missingNodes };
}

export interface Liveness {
  readonly hasController: boolean;
  /** The unfenced brokers that respond. */
  readonly responding: ReadonlySet<number>;
  /** The registered brokers that are fenced or do not respond, in ascending order. */
  readonly down: readonly number[];
  readonly isolated: IsolatedLeaders;
}

/**
 * Probes all brokers. It is never cached, and does not wait for a dead or hung broker. A caller that
 * already collects the problems passes them, because a report visits every partition.
 */
export async function getLiveness(
  serviceHost: ServiceHost,
  report: Promise<readonly Problem[]> = serviceHost.reports.localReport("problems"),
): Promise<Liveness> {
  const { nodes } = getClusterState(serviceHost);
  const [unfenced, fenced, problems, isolated, responded] = await Promise.all([
    nodes.client.nodes(),
    fencedBrokers(serviceHost),
    report,
    serviceHost.isolatedLeaders(),
    nodes.queryAll(async (node) => {
      await brokerMetadata(nodes.client, node, []);
      return [node.id];
    }),
  ]);
  const responding = new Set(responded);
  const unresponsive = unfenced.map(({ id }) => id).filter((id) => !responding.has(id));
  return {
    hasController: !problems.some(({ code }) => code === "noController"),
    responding,
    down: ascending([...fenced, ...unresponsive]),
    isolated,
  };
}

/** Without a quorum, no controller removes a dead leader from the metadata, so `leader >= 0` is not enough. */
export function isUnavailable(
  { responding, isolated }: Liveness,
  { name, partitions }: TopicImage,
  index: number,
): boolean {
  return !responding.has(partitions[index].leader) || (isolated.get(name)?.has(index) ?? false);
}

function* countUnavailable(
  serviceHost: ServiceHost,
  liveness: Liveness,
  isVisible: (topic: string) => boolean,
): Steps<number> {
  let count = 0;
  for (const topic of serviceHost.topics.values()) {
    yield;
    const down = topic.partitions.filter((_, i) => isUnavailable(liveness, topic, i)).length;
    if (down > 0 && isVisible(topic.name)) count += down;
  }
  return count;
}

export async function getAvailability(
  serviceHost: ServiceHost,
  caller: Caller,
): Promise<Availability> {
  const liveness = await getLiveness(serviceHost);
  return {
    hasController: liveness.hasController,
    unavailableBrokers: [...liveness.down],
    unavailablePartitionCount: await serviceHost.scheduler.run(
      countUnavailable(serviceHost, liveness, serviceHost.describeFilter(caller, "TOPIC")),
    ),
  };
}
