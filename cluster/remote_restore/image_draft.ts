/** The metadata of a restore while it is being planned, and the warnings about changes to it. */
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { applyRecords } from "../image/apply.ts";
import {
  ConfigResourceType,
  configsOf,
  type ConfigsOfResource,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
} from "../image/metadata_image.ts";

export class ImageDraft {
  readonly warnings: string[] = [];

  constructor(public image: MetadataImage) {}

  apply(records: readonly MetadataRecord[]): void {
    const { image } = this;
    if (records.length > 0) {
      this.image = applyRecords(image, records, image.offset, image.epoch).image;
    }
  }

  configsOf(topic: string): ConfigsOfResource {
    return configsOf(this.image, ConfigResourceType.TOPIC, topic);
  }

  configure(resourceName: string, configs: Readonly<Record<string, string>>): void {
    const resource = { resourceType: ConfigResourceType.TOPIC, resourceName };
    this.apply(
      Object.entries(configs).map(([name, value]) =>
        metadataRecord("ConfigRecord", 0, { ...resource, name, value })
      ),
    );
  }

  removeTopic(topicId: string): void {
    this.apply([metadataRecord("RemoveTopicRecord", 0, { topicId })]);
  }

  /** Creates the topic if it does not exist. */
  addPartitions(
    name: string,
    topicId: string,
    added: readonly Pick<PartitionImage, "replicas" | "leaderEpoch">[],
  ): void {
    if (!this.image.topicsById.has(topicId)) {
      this.apply([metadataRecord("TopicRecord", 0, { name, topicId })]);
    }
    const { length } = this.image.topicsById.get(topicId)!.partitions;
    this.apply(
      added.map(({ replicas, leaderEpoch }, i) =>
        metadataRecord("PartitionRecord", 0, {
          topicId,
          partitionId: length + i,
          replicas: [...replicas],
          leader: NO_LEADER,
          leaderEpoch,
        })
      ),
    );
  }
}
