/** Builds the topic lists of ShareFetch and ShareAcknowledge responses. */
import { topicNameOf } from "../../../cluster/image/metadata_image.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { LeaderHints, type NodeEndpoint } from "../../handlers/shared/leader_hints.ts";

interface PartitionData {
  readonly partitionIndex: number;
  currentLeader?: { leaderId: number; leaderEpoch: number };
}

export class ShareResponse<P extends PartitionData> {
  private readonly topics = new Map<string, Map<number, P>>();
  private hints: LeaderHints | null = null;

  constructor(
    private readonly context: RequestContext,
    private readonly create: (partitionIndex: number) => P,
  ) {}

  /** Returns a partition's entry, and adds it if necessary. */
  at(topicId: string, index: number): P {
    let partitions = this.topics.get(topicId);
    if (partitions === undefined) this.topics.set(topicId, partitions = new Map());
    let data = partitions.get(index);
    if (data === undefined) partitions.set(index, data = this.create(index));
    return data;
  }

  /** Adds the current leader to an entry if the error calls for it (KIP-951). */
  addLeaderHint(topicId: string, data: P, errorCode: number): void {
    if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return;
    const { services, client } = this.context;
    const topic = topicNameOf(services.image, topicId);
    if (topic === undefined) return;
    this.hints ??= new LeaderHints(services, client.listener);
    data.currentLeader = this.hints.leaderOf(topic, data.partitionIndex);
  }

  finish(acquisitionLockTimeoutMs: number): {
    acquisitionLockTimeoutMs: number;
    responses: { topicId: string; partitions: P[] }[];
    nodeEndpoints: NodeEndpoint[];
  } {
    const responses = [];
    for (const [topicId, partitions] of this.topics) {
      responses.push({ topicId, partitions: [...partitions.values()] });
    }
    return { acquisitionLockTimeoutMs, responses, nodeEndpoints: this.hints?.nodeEndpoints ?? [] };
  }
}
