/** The effective configs of a share group on a partition leader. */
import {
  ConfigResourceType,
  configsOf,
  type ConfigsOfResource,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import type { Isolation } from "../../../cluster/replicas/partition_reading.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { groupConfigText } from "../../../config/group_config.ts";
import type { GroupConfigName } from "../../../config/group_configs.ts";
import { numberOf } from "../../../config/parse.ts";
import type { ShareSettings } from "../../../coordinator/share/partition/settings.ts";

export interface ShareGroupConfig extends ShareSettings {
  readonly isolation: Isolation;
  /** The value of `share.auto.offset.reset`. */
  readonly offsetReset: string;
}

/** Parses a group's overrides once. The broker keys that they fall back to are static. */
export class ShareGroupConfigs {
  private readonly parsed = new WeakMap<ConfigsOfResource, ShareGroupConfig>();

  /** The last lookup, which a fetch repeats for each of its partitions. */
  private last: { image: MetadataImage; groupId: string; config: ShareGroupConfig } | null = null;

  constructor(private readonly broker: BrokerConfig) {}

  of(image: MetadataImage, groupId: string): ShareGroupConfig {
    const { last } = this;
    if (last?.image === image && last.groupId === groupId) return last.config;
    const overrides = configsOf(image, ConfigResourceType.GROUP, groupId);
    let config = this.parsed.get(overrides);
    if (config === undefined) this.parsed.set(overrides, config = this.parse(overrides));
    this.last = { image, groupId, config };
    return config;
  }

  private parse(overrides: ConfigsOfResource): ShareGroupConfig {
    const text = (name: GroupConfigName) => groupConfigText(name, overrides, this.broker)!;
    return {
      lockDurationMs: numberOf(text("share.record.lock.duration.ms")),
      deliveryCountLimit: numberOf(text("share.delivery.count.limit")),
      recordLocksMax: numberOf(text("share.partition.max.record.locks")),
      isRenewEnabled: text("share.renew.acknowledge.enable") === "true",
      retryBackoffMs: numberOf(text("takhin.share.retry.backoff.ms")),
      retryBackoffMsMax: numberOf(text("takhin.share.retry.backoff.max.ms")),
      isolation: text("share.isolation.level") === "read_committed" ? "committed" : "highWatermark",
      offsetReset: text("share.auto.offset.reset"),
    };
  }
}
