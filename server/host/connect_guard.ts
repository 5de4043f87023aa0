/**
 * Keeps callers away from Connect's internal topics, with or without an authorizer. The configs contain
 * passwords, and a forged one would run as any principal. Statuses and offsets may quote configs and records.
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { CONNECT_TOPICS } from "../../config/internal_topics.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import type { Api, Draft } from "../../protocol/schema/schema.ts";
import type { Grant } from "../../security/authorizer.ts";

/** What a connector's worker may do in addition to its principal's ACLs. */
export interface ConnectorAccess {
  readonly grant: Grant;
  /** Whether it may append these batches to one of Connect's topics. */
  mayProduce(topic: string, batches: Uint8Array): boolean;
}

export interface DeniedAccess {
  readonly operation: "READ" | "WRITE";
  readonly topic: string;
}

const CACHED_TOPICS_MAX = 10_000;

/** Resolves the topic IDs in one client's requests. */
export class TopicNames {
  /** A request that still names a deleted topic must reach the broker, which serves its other topics. */
  private readonly seen = new Map<string, string>();

  constructor(private readonly source: { readonly image: MetadataImage }) {}

  /** Throws the retriable UNKNOWN_TOPIC_ID, because the leader may know a topic that this node does not yet. */
  nameOf(id: string): string {
    const cached = id === ZERO_UUID ? "" : this.seen.get(id);
    if (cached !== undefined) return cached;
    const name = this.source.image.topicsById.get(id)?.name;
    if (name === undefined) throw new KafkaError("UNKNOWN_TOPIC_ID");
    if (this.seen.size === CACHED_TOPICS_MAX) this.seen.clear();
    this.seen.set(id, name);
    return name;
  }
}

/** Returns the access that the request must not have, or null if it may be sent. Throws like `nameOf`. */
export function deniedConnectAccess(
  { key }: Api,
  body: object,
  names: TopicNames,
  connector?: ConnectorAccess,
): DeniedAccess | null {
  // The version decides whether the name or the ID is sent, so both are checked.
  const connectTopicOf = (name = "", id: string = ZERO_UUID) =>
    CONNECT_TOPICS.find((each) => each === name || each === names.nameOf(id));
  if (key === Fetch.key || key === ShareFetch.key) {
    const { topics = [] } = body as Draft<typeof Fetch.request>;
    const topic = topics.map(({ topic, topicId }) => connectTopicOf(topic, topicId)).find(Boolean);
    return topic === undefined ? null : { operation: "READ", topic };
  }
  if (key !== Produce.key) return null;
  const { topicData = [] } = body as Draft<typeof Produce.request>;
  for (const { name, topicId, partitionData = [] } of topicData) {
    const topic = connectTopicOf(name, topicId);
    if (topic === undefined) continue;
    const isAllowed = partitionData.every(({ records }) =>
      records instanceof Uint8Array && connector?.mayProduce(topic, records)
    );
    if (!isAllowed) return { operation: "WRITE", topic };
  }
  return null;
}
