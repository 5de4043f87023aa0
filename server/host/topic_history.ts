/** Reconstructs a topic's change history from the retained metadata log. */
import { ConfigResourceType, type TopicImage } from "../../cluster/image/metadata_image.ts";
import { isMirrorKey } from "../../config/mirror/keys.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { decodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { readRecords } from "../../protocol/records/read.ts";
import type { RaftNode } from "../../raft/raft_node.ts";
import type { TopicChange, TopicHistory } from "../../services/host.ts";

/** Beyond this limit, the oldest changes are dropped. */
const CHANGES_MAX = 1_000;

export function* topicHistory(
  raft: Pick<RaftNode, "committedBatches">,
  { id, name }: Pick<TopicImage, "id" | "name">,
): Steps<TopicHistory> {
  /** The timestamp of the first retained batch, or null if the log still starts at offset 0. */
  let logStartMs: number | null | undefined;
  let partitions = 0;
  const items: TopicChange[] = [];
  for (const batch of raft.committedBatches()) {
    const timestamp = batch.maxTimestamp;
    if (logStartMs === undefined) logStartMs = batch.baseOffset > 0 ? timestamp : null;
    if (batch.isControl) continue;
    const before = items.length;
    let partitionsNow = partitions;
    let isNew = false;
    for (const { value } of readRecords(batch)) {
      yield;
      const { type, data } = decodeMetadataRecord(value!);
      if (type === "TopicRecord" && data.name === name) {
        // Earlier changes belong to a previous topic with the same name.
        items.splice(0, before);
        isNew = data.topicId === id;
        if (isNew) items.push({ timestamp, what: "created", name: null, value: null });
      } else if (type === "PartitionRecord" && data.topicId === id) {
        partitionsNow = Math.max(partitionsNow, data.partitionId + 1);
      } else if (
        type === "ConfigRecord" && data.resourceType === ConfigResourceType.TOPIC &&
        data.resourceName === name && !isMirrorKey(data.name)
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
  const isComplete = items[0]?.what === "created" || logStartMs === undefined;
  const since = isComplete ? null : items.length < CHANGES_MAX ? logStartMs! : items[0].timestamp;
  return { since, items: items.toReversed() };
}
