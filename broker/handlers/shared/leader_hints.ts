/**
 * Returns a partition's current leader along with the error, which saves the client a Metadata
 * request (KIP-951).
 */
import {
  type BrokerImage,
  type MetadataImage,
  partitionOf,
} from "../../../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";

/** A broker's endpoint on one listener. */
export interface NodeEndpoint {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** Returns a broker's endpoint on a listener, or undefined. */
export function brokerEndpoint(broker: BrokerImage, listener: string): NodeEndpoint | undefined {
  const endpoint = broker.endpoints.find(({ name }) => name === listener);
  if (endpoint === undefined) return undefined;
  return { nodeId: broker.id, host: endpoint.host, port: endpoint.port, rack: broker.rack };
}

/** Returns the endpoint of an unfenced broker on a listener, or undefined. */
export function nodeEndpoint(
  image: MetadataImage,
  brokerId: number,
  listener: string,
): NodeEndpoint | undefined {
  const broker = image.brokers.get(brokerId);
  return broker === undefined || broker.fenced ? undefined : brokerEndpoint(broker, listener);
}

export interface LeaderSources {
  readonly image: MetadataImage;
  readonly replicas: Pick<ReplicaManager, "find" | "mayBeIsolated">;
}

/** Collects the leaders that one response refers to, and their endpoints. */
export class LeaderHints {
  private readonly nodes = new Map<number, NodeEndpoint>();

  constructor(private readonly sources: LeaderSources, private readonly listener: string) {}

  leaderOf(topic: string, index: number): { leaderId: number; leaderEpoch: number } {
    const { image, replicas } = this.sources;
    const replica = replicas.find(topic, index);
    // librdkafka skips its Metadata request after any hint, so an outdated one would keep it here.
    const partition = replicas.mayBeIsolated
      ? undefined
      : replica?.image ?? partitionOf(image, topic, index);
    const known = { leaderId: partition?.leader ?? -1, leaderEpoch: partition?.leaderEpoch ?? -1 };
    const { leaderId, leaderEpoch } = replica?.leadership?.successor ?? known;
    const node = nodeEndpoint(image, leaderId, this.listener);
    if (node !== undefined) this.nodes.set(leaderId, node);
    return { leaderId, leaderEpoch };
  }

  get nodeEndpoints(): NodeEndpoint[] {
    return [...this.nodes.values()];
  }
}
