/** What was changed of a topic, as far back as the metadata log goes. */
import { ConfigResourceType, type TopicImage } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { decodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../protocol/records/read.ts";
import type { RaftNode } from "../../raft/raft_node.ts";
import type { TopicChange, TopicHistory } from "../../services/host.ts";

/** More are not told: the oldest are left out. */
const CHANGES_MAX = 1_000;

export function* topicHistory(
  raft: Pick<RaftNode, "committedBatches">,
  { id, name }: Pick<TopicImage, "id" | "name">,
): Steps<TopicHistory> {
  /** When the first batch was written that the log still has; null where it has all. */
  let beginMs: number | null | undefined;
  let partitions = 0;
  const items: TopicChange[] = [];
  for (const batch of raft.committedBatches()) {
    const timestamp = batch.maxTimestamp;
    if (beginMs === undefined) beginMs = batch.baseOffset > 0 ? timestamp : null;
    if (batch.isControl) continue;
    const before = items.length;
    let partitionsNow = partitions;
    let isNew = false;
    for (const { value } of readRecords(batch)) {
      yield;
      const { type, data } = decodeMetadataRecord(value!);
      if (type === "TopicRecord" && data.name === name) {
        // What is older was another topic's of this name.
        items.splice(0, before);
        isNew = data.topicId === id;
        if (isNew) items.push({ timestamp, what: "created", name: null, value: null });
      } else if (type === "PartitionRecord" && data.topicId === id) {
        partitionsNow = Math.max(partitionsNow, data.partitionId + 1);
      } else if (
        type === "ConfigRecord" && data.resourceType === ConfigResourceType.TOPIC &&
        data.resourceName === name
      ) {
        items.push({ timestamp, what: "config", name: data.name, value: data.value });
      }
    }
    if (partitionsNow > partitions && !isNew) {
      items.push({ timestamp, what: "partitions", name: null, value: String(partitionsNow) });
    }
    partitions = partitionsNow;
    if (items.length > CHANGES_MAX) items.splice(0, items.length - CHANGES_MAX);
  }
  const isWhole = items[0]?.what === "created" || beginMs === undefined;
  const since = isWhole ? null : items.length < CHANGES_MAX ? beginMs! : items[0].timestamp;
  return { since, items: items.toReversed() };
}
