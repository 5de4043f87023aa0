/** Replays, tails and writes the `_schemas` topic (docs/adr/0009-registry-writes.md). */
import { SequencedTopic, type SequencedTopicOptions } from "../../../client/sequenced_topic.ts";
import {
  CLEANUP_POLICY,
  REGISTRY_PRODUCER_ID,
  SCHEMAS,
  SCHEMAS_TOPIC,
} from "../../../config/internal_topics.ts";
import { RECORD_BYTES_MAX } from "../core/records.ts";
import { requireNoPendingMirror } from "./mirror_guard.ts";
import { readTopicConfigs, type TopicStatus } from "./write_safety.ts";

export { SCHEMAS_TOPIC };

export class SchemasTopic extends SequencedTopic {
  constructor(options: SequencedTopicOptions) {
    super({
      name: SCHEMAS_TOPIC,
      contents: "schemas",
      producerId: REGISTRY_PRODUCER_ID,
      recordBytesMax: RECORD_BYTES_MAX,
      configs: { [CLEANUP_POLICY]: SCHEMAS.cleanupPolicy },
    }, options);
  }

  /** Throws `RegistryError` if a mirror is expected to create the topic. */
  async createUnlessMirrored(): Promise<void> {
    await requireNoPendingMirror(this.cluster);
    await this.create();
  }

  /**
   * Returns the state that determines whether a write is safe, or null if the topic does not exist.
   * Call `catchUp` first.
   */
  async status(): Promise<TopicStatus | null> {
    const { extent } = this;
    return extent && { configs: await readTopicConfigs(this.cluster), ...extent };
  }
}
