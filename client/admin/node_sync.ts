/** Checks through Kafka's protocol whether nodes are back in sync, as a rolling restart requires. */
import type { ClusterClient, Node } from "../cluster.ts";
import { brokerMetadata, describeClusterWithFenced } from "./brokers.ts";
import { describeQuorum } from "./quorum.ts";
import { describeBacklog, readBacklogBytes } from "./reassignment/backlog.ts";
import { listReassignments, partitionLabel } from "./reassignment/layout.ts";
import { nullOn } from "./requests.ts";

const CONTROLLER_TIMEOUT_MS = 30_000;

/** The number of partitions that a reason lists by name. */
const LISTED_PARTITIONS_MAX = 5;

export class NodeSyncCheck {
  /**
   * The active controller's clock at the first check in its epoch. A node that has caught up since then is alive
   * and has current metadata. Its offset alone proves neither, because the metadata log can be idle.
   */
  private baseline: { readonly epoch: number; readonly timestampMs: number } | null = null;

  /** With no `nodeIds`, checks every registered broker and every voter. */
  constructor(
    private readonly cluster: ClusterClient,
    private readonly nodeIds: readonly number[],
  ) {}

  /** Why the nodes are not in sync yet, or null if they are. Call it repeatedly. Throws if a request fails. */
  async pendingReason(): Promise<string | null> {
    // A cluster in ZooKeeper mode has no metadata log.
    const quorum = await this.readQuorum().catch(nullOn("UNSUPPORTED_VERSION"));
    const { brokers } = await describeClusterWithFenced(this.cluster);
    const allIds = new Set([...brokers.map(({ id }) => id), ...quorum?.voterIds ?? []]);
    for (const id of this.nodeIds.length > 0 ? this.nodeIds : allIds) {
      const broker = brokers.find((each) => each.id === id);
      if (!allIds.has(id)) return `node ${id} is neither a registered broker nor a voter`;
      if (broker?.isFenced) return `node ${id} is fenced or down`;
      if (quorum?.caughtUpIds.has(id) === false) {
        return `node ${id} has not caught up with the metadata log`;
      }
      if (broker === undefined) continue;
      const reason = await this.partitionsReason(broker, brokers.filter((each) => !each.isFenced));
      if (reason !== null) return reason;
    }
    return null;
  }

  private async readQuorum(): Promise<{ voterIds: number[]; caughtUpIds: Set<number> }> {
    const quorum = await describeQuorum(this.cluster);
    const { leader, leaderEpoch: epoch, currentVoters, observers } = quorum;
    if (this.baseline?.epoch !== epoch) {
      this.baseline = { epoch, timestampMs: leader?.lastFetchTimestamp ?? 0 };
    }
    const { timestampMs } = this.baseline;
    const voterIds = currentVoters.map(({ replicaId }) => replicaId);
    // A controller with a new disk is an observer until it has replaced its old voter entry.
    const nonVoters = observers.filter(({ replicaId }) => !voterIds.includes(replicaId));
    const caughtUp = [...currentVoters, ...nonVoters]
      .filter(({ lastCaughtUpTimestamp }) => lastCaughtUpTimestamp >= timestampMs);
    return { voterIds, caughtUpIds: new Set(caughtUp.map(({ replicaId }) => replicaId)) };
  }

  /** Queries the node itself: another broker may still list it in the ISRs that it had before its restart. */
  private async partitionsReason(node: Node, running: readonly Node[]): Promise<string | null> {
    // Reassignments come second, so that one that starts in between is not mistaken for a lagging replica.
    const { brokers, topics } = await brokerMetadata(this.cluster, node, null);
    if (!brokers.some(({ nodeId }) => nodeId === node.id)) return `node ${node.id} is fenced`;
    const lagging = topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ replicaNodes, isrNodes, offlineReplicas, leaderId }) =>
          replicaNodes.includes(node.id) &&
          (leaderId < 0 || !isrNodes.includes(node.id) || offlineReplicas.includes(node.id))
        )
        .map(({ partitionIndex, leaderId }) => ({
          topic: name!,
          partition: partitionIndex,
          leader: leaderId,
        }))
    );
    if (lagging.length === 0) return null;
    const adding = await this.findAddingReplicas(node.id);
    const pending = lagging.filter((each) => !adding.has(partitionLabel(each)));
    if (pending.length === 0) return null;
    const named = pending.slice(0, LISTED_PARTITIONS_MAX).map(partitionLabel).join(", ");
    const more = pending.length - LISTED_PARTITIONS_MAX;
    const reason = `node ${node.id} is not in the ISR of ${named}${
      more > 0 ? ` and ${more} more` : ""
    }`;
    const backlog = describeBacklog(
      await readBacklogBytes(this.cluster, running, node.id, pending),
    );
    return backlog === null ? reason : `${reason}, and ${backlog}`;
  }

  /** Partitions that a reassignment is still copying to the node. They do not depend on it yet. */
  private async findAddingReplicas(nodeId: number): Promise<Set<string>> {
    const ongoing = await listReassignments(this.cluster, CONTROLLER_TIMEOUT_MS);
    return new Set(ongoing.filter(({ adding }) => adding.includes(nodeId)).map(partitionLabel));
  }
}
