/**
 * The rates at which leaders send, and followers fetch, what a reassignment moves (KIP-73). They hold for the replicas
 * that the topic names, as long as these are not in sync.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import { type QuotaSettings, ReplicationQuota } from "./replication_quota.ts";

const MS_PER_SECOND = 1000;

/** How many lists of replicas are remembered: there is one for each topic that is being moved. */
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
  /** What topics have named, by the text of their config. */
  private readonly lists = new Map<string, ReadonlySet<string>>();
  /** Whether there is any rate to be kept to: each partition of each fetch asks. */
  isActive = false;

  constructor(
    private readonly side: Side,
    private readonly options: ReplicationThrottleOptions,
    private readonly image: () => MetadataImage,
  ) {
    const { clock, config } = options;
    this.quota = new ReplicationQuota(clock, () => throttleSettings(config, side));
    const follow = () => {
      this.isActive = config.canonicalText(`${side}.replication.throttled.rate`) !== null;
    };
    follow();
    config.onChange(follow);
  }

  /** Whether this node's replica is named; a follower of it may be in sync nevertheless. */
  private names({ topic, index }: Partition): boolean {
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

  /** Whether nothing more of a partition may go to a replica, or come here, for now. */
  holds(partition: Partition, isInSync: boolean): boolean {
    return !isInSync && this.isActive && this.names(partition) && this.quota.isExceeded;
  }

  /** Counts what was sent, or has come. */
  record(partition: Partition, bytes: number): void {
    if (bytes > 0 && this.isActive && this.names(partition)) this.quota.record(bytes);
  }
}
