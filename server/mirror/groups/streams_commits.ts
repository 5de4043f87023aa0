/** Adapts the commits of `takhin/streams`, whose metadata names topics by ID, to this cluster. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import {
  decodeStreamsCommit,
  encodeStreamsCommit,
  topicKey,
  withTopicKeys,
} from "../../../protocol/data/streams_commit.ts";
import type { SourceOffset } from "./source_groups.ts";

export class StreamsCommits {
  /** Local keys by source key. */
  private keys: Map<string, string> | undefined;

  constructor(private readonly image: MetadataImage) {}

  /** Caps an offset. A task's state covers the uncapped offset, so it must not resume from a lower one. */
  copy(source: SourceOffset, limit: number): SourceOffset {
    const { topic, partition, offset } = source;
    const commit = decodeStreamsCommit(source.metadata);
    if (commit === null) return offset <= limit ? source : { ...source, offset: limit };
    const gap = offset <= limit
      ? commit.gap
      : `it had read ${topic}-${partition} up to offset ${offset}, but the copy ended at ${limit}`;
    this.keys ??= this.localKeys();
    const metadata = encodeStreamsCommit({ ...withTopicKeys(commit, this.keys), gap });
    return { ...source, offset: Math.min(offset, limit), metadata };
  }

  private localKeys(): Map<string, string> {
    const keys = new Map<string, string>();
    for (const [name, { id }] of this.image.topicsByName) {
      const sourceId = mirrorTopicOf(this.image, name)?.sourceTopicId;
      if (sourceId) keys.set(topicKey(sourceId), topicKey(id));
    }
    return keys;
  }
}
