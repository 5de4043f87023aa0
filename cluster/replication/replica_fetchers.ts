/** The fetchers of a node, one for each leader that it follows (`ReplicaFetcherManager` in Kafka). */
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { NO_LEADER } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import { ReplicaFetcher, type ReplicaFetcherOptions } from "./replica_fetcher.ts";

export interface ReplicaFetchersOptions extends Omit<ReplicaFetcherOptions, "leaderId" | "ask"> {
  /** Connections to the other brokers. */
  readonly brokers: Pick<PeerConnections, "ask">;
}

export class ReplicaFetchers {
  private readonly fetchers = new Map<number, ReplicaFetcher>();
  /** Where each partition is fetched from that this node follows. */
  private readonly sources = new Map<Partition, ReplicaFetcher>();

  constructor(private readonly options: ReplicaFetchersOptions) {}

  /** Fetches a partition from its present leader, or not at all where this node leads or nobody does. */
  update(partition: Partition): void {
    const { leaderId, isLeader } = partition;
    const follows = !isLeader && leaderId !== NO_LEADER && !partition.log.isOffline;
    const source = follows ? this.fetcherOf(leaderId) : undefined;
    const known = this.sources.get(partition);
    if (known !== source) known?.forget(partition);
    if (source === undefined) this.sources.delete(partition);
    else {
      this.sources.set(partition, source);
      source.follow(partition);
    }
  }

  /** The partition is not this node's any more. */
  forget(partition: Partition): void {
    this.sources.get(partition)?.forget(partition);
    this.sources.delete(partition);
  }

  private fetcherOf(leaderId: number): ReplicaFetcher {
    let fetcher = this.fetchers.get(leaderId);
    if (fetcher === undefined) {
      const { brokers } = this.options;
      fetcher = new ReplicaFetcher({
        ...this.options,
        leaderId,
        ask: (api, body) => brokers.ask(leaderId, api, body),
      });
      this.fetchers.set(leaderId, fetcher);
    }
    return fetcher;
  }

  stop(): void {
    for (const fetcher of this.fetchers.values()) fetcher.stop();
  }
}
