/** Caches the effective log config of each topic. */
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

  /** Returns the config, which all partitions of the topic share. */
  of(topic: string): LogConfig {
    let cached = this.configs.get(topic);
    if (cached === undefined) {
      cached = logConfigOf(new TopicConfig(this.overridesOf(topic), this.config), this.config);
      this.configs.set(topic, cached);
    }
    return cached;
  }

  /** The log of an internal topic never applies an unsafe config, even before its repair is committed. */
  private overridesOf(topic: string): ReadonlyMap<string, string> {
    const stored = configsOf(this.image(), ConfigResourceType.TOPIC, topic);
    const internal = findInternalTopic(topic, this.config);
    const repair = internal && configRepairOf(internal, stored, this.config);
    return repair ? new Map([...stored, ...Object.entries(repair.configs)]) : stored;
  }

  /** Invalidates the cache after a config change. */
  clear(): void {
    this.configs.clear();
  }
}
