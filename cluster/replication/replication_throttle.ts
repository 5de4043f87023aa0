/**
 * The leader-side or follower-side replication throttle (KIP-73). It applies to the replicas in a
 * topic's throttled replica list while they are out of sync.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import { type QuotaSettings, ReplicationQuota } from "./replication_quota.ts";

const MS_PER_SECOND = 1000;

/** Maximum number of cached replica lists. There is one for each throttled topic. */
const LISTS_MAX = 1000;

type Side = "leader" | "follower";

function throttleSettings(config: BrokerConfig, side: Side): QuotaSettings {
  const rate = config.canonicalText(`${side}.replication.throttled.rate`);
  return {
    bytesPerSecond: rate === null ? Infinity : Number(rate),
    windows: config.number("replication.quota.window.num"),
    windowMs: config.number("replication.quota.window.size.seconds") * MS_PER_SECOND,
  };
}

export interface ReplicationThrottleOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
}

export class ReplicationThrottle {
  private readonly quota: ReplicationQuota;
  /** Parsed throttled replica lists, keyed by config value. */
  private readonly lists = new Map<string, ReadonlySet<string>>();
  /**
   * Whether a rate is configured. Cached because it is checked for every partition in every fetch.
   */
  isActive = false;

  constructor(
    private readonly side: Side,
    private readonly options: ReplicationThrottleOptions,
    private readonly image: () => MetadataImage,
  ) {
    const { clock, config } = options;
    this.quota = new ReplicationQuota(clock, () => throttleSettings(config, side));
    const refresh = () => {
      this.isActive = config.canonicalText(`${side}.replication.throttled.rate`) !== null;
    };
    refresh();
    config.onChange(refresh);
  }

  /** Whether the local replica is in the topic's throttled replica list. */
  private isThrottledReplica({ topic, index }: Partition): boolean {
    const name = `${this.side}.replication.throttled.replicas`;
    const text = configsOf(this.image(), ConfigResourceType.TOPIC, topic).get(name) ?? "";
    if (text === "" || text === "*") return text === "*";
    let list = this.lists.get(text);
    if (list === undefined) {
      if (this.lists.size === LISTS_MAX) this.lists.clear();
      this.lists.set(text, list = new Set(text.split(",").map((each) => each.trim())));
    }
    return list.has(`${index}:${this.options.nodeId}`);
  }

  /** Whether replication of the partition must be delayed now. */
  shouldThrottle(partition: Partition, isInSync: boolean): boolean {
    return !isInSync && this.isActive && this.isThrottledReplica(partition) &&
      this.quota.isExceeded;
  }

  /** Records bytes sent or received for a throttled replica. */
  record(partition: Partition, bytes: number): void {
    if (bytes > 0 && this.isActive && this.isThrottledReplica(partition)) this.quota.record(bytes);
  }
}
