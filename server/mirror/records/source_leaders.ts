/** Looks up the leaders of a source's partitions. */
import type { ClusterClient, Node } from "../../../client/cluster.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import type { Decoded } from "../../../protocol/schema/schema.ts";

const WITNESSES_MAX = 3;
const WITNESS_TIMEOUT_MS = 2000;

type View = Decoded<typeof Metadata.response>;

export interface SourceTopic {
  topicId: string;
  errorCode: number;
  /** Whether every broker reports the topic as deleted, or with another ID. */
  isGone: boolean;
  readonly leaders: Map<number, { readonly epoch: number; readonly node: Node | undefined }>;
}

/** With `confirms`, also queries other brokers, because one broker's metadata can be stale. */
export async function readViews(
  client: ClusterClient,
  names: readonly string[],
  confirms: boolean,
): Promise<View[]> {
  const first = await client.metadata(names);
  if (!confirms || first.brokers.length < 2) return [first];
  const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false };
  const others = await Promise.allSettled(
    first.brokers.slice(0, WITNESSES_MAX).map(({ nodeId: id, host, port }) =>
      awaitWithTimeout(
        client.clock,
        WITNESS_TIMEOUT_MS,
        client.sendToNode({ id, host, port }, Metadata, request),
      )
    ),
  );
  // The fetchers report an unreachable broker if it leads a partition.
  return [first, ...others.flatMap((each) => each.status === "fulfilled" ? each.value ?? [] : [])];
}

/** Returns the leaders with the highest epochs, by topic name. `topicIds` has the IDs that are being mirrored. */
export function* mergeViews(
  views: readonly View[],
  topicIds: ReadonlyMap<string, string | null>,
): Steps<Map<string, SourceTopic>> {
  const merged = new Map<string, SourceTopic>();
  // A broker that has no metadata yet lists no brokers, and knows no topic.
  for (const { brokers, topics } of views.filter(({ brokers }) => brokers.length > 0)) {
    const nodes = new Map(brokers.map(({ nodeId: id, host, port }) => [id, { id, host, port }]));
    for (const { name, topicId, errorCode, partitions } of topics) {
      const topic: SourceTopic = merged.get(name!) ??
        { topicId, errorCode, isGone: true, leaders: new Map() };
      merged.set(name!, topic);
      const isOther = topicId !== ZERO_UUID && topicId !== (topicIds.get(name!) ?? topicId);
      if (isOther || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      topic.isGone = false;
      if (errorCode === 0) Object.assign(topic, { topicId, errorCode });
      for (const { partitionIndex, leaderEpoch: epoch, leaderId } of partitions) {
        if (epoch <= (topic.leaders.get(partitionIndex)?.epoch ?? -Infinity)) continue;
        topic.leaders.set(partitionIndex, { epoch, node: nodes.get(leaderId) });
      }
      yield;
    }
  }
  return merged;
}
