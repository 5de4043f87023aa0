/** What the topics' configs come to for their logs, as far as it was asked for since they last changed. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { configRepairOf, findInternalTopic } from "../../config/internal_topics.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { type LogConfig, logConfigOf } from "../../storage/log/log_config.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";

export class TopicLogConfigs {
  private readonly configs = new Map<string, LogConfig>();

  constructor(
    private readonly config: BrokerConfig,
    private readonly image: () => MetadataImage,
  ) {}

  /** One object for all partitions of a topic. */
  of(topic: string): LogConfig {
    let known = this.configs.get(topic);
    if (known === undefined) {
      known = logConfigOf(new TopicConfig(this.overridesOf(topic), this.config), this.config);
      this.configs.set(topic, known);
    }
    return known;
  }

  /** The log of an internal topic never applies an unsafe config, even before its repair is committed. */
  private overridesOf(topic: string): ReadonlyMap<string, string> {
    const stored = configsOf(this.image(), ConfigResourceType.TOPIC, topic);
    const internal = findInternalTopic(topic, this.config);
    const repair = internal && configRepairOf(internal, stored, this.config);
    return repair ? new Map([...stored, ...Object.entries(repair.configs)]) : stored;
  }

  /** Something has changed. */
  clear(): void {
    this.configs.clear();
  }
}
