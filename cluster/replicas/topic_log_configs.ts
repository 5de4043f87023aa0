/** Caches the effective log config of each topic. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { DEAD_LETTER_CONSENT } from "../../config/dead_letter_configs.ts";
import {
  configRepairOf,
  findInternalTopic,
  hasEncryptionKeys,
  TRANSACTION_STATE_TOPIC,
} from "../../config/internal_topics.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { type LogConfig, logConfigOf, type RemoteLogConfig } from "../../storage/log/log_config.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import { mirrorTopicOf } from "../image/mirror_topics.ts";
import { mirrorLogConfig } from "./mirror_guards.ts";

/** An internal topic is uploaded within this many task intervals. */
const BACKUP_LAG_INTERVALS = 2;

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
      const remote = this.backupOf(topic);
      if (remote !== null) cached = { ...cached, remote };
      if (topic === TRANSACTION_STATE_TOPIC) cached = { ...cached, isTransactionState: true };
      else if (this.of(TRANSACTION_STATE_TOPIC).flushMessages === 1) {
        cached = { ...cached, syncsCommitMarkers: true };
      }
      cached = mirrorLogConfig(cached, mirrorTopicOf(this.image(), topic));
      this.configs.set(topic, cached);
    }
    return cached;
  }

  private backupOf(topic: string): RemoteLogConfig | null {
    const { config } = this;
    const backup = findInternalTopic(topic, config)?.backup;
    if (backup?.store !== "always" && backup?.store !== "ifEncrypted") return null;
    if (remoteStoreOf(config) === null || config.boolean("takhin.remote.read.only")) return null;
    const intervalMs = config.number("remote.log.manager.task.interval.ms");
    const intervals = backup.isUrgent ? 0 : BACKUP_LAG_INTERVALS;
    const encrypts = backup.isSensitive === true && hasEncryptionKeys(config);
    return {
      // A broker without the key only stops copying. Returning null would delete the existing copy.
      copies: backup.store === "always" || encrypts,
      localRetentionMs: -1,
      localRetentionBytes: -1,
      lagMs: Math.min(config.number("takhin.remote.lag.ms"), intervals * intervalMs),
      isBackup: true,
      ...encrypts && { encrypts },
    };
  }

  /** The log of an internal topic never applies an unsafe config, even before its repair is committed. */
  private overridesOf(topic: string): ReadonlyMap<string, string> {
    const stored = configsOf(this.image(), ConfigResourceType.TOPIC, topic);
    const internal = findInternalTopic(topic, this.config);
    const repair = internal && configRepairOf(internal, stored, this.config);
    // A restored share group does not deliver an archived record again, so its dead letter must not wait.
    if (!repair && new TopicConfig(stored, this.config).boolean(DEAD_LETTER_CONSENT)) {
      return new Map([["takhin.remote.lag.ms", "0"], ...stored]);
    }
    return repair ? new Map([...stored, ...Object.entries(repair.configs)]) : stored;
  }

  /** Invalidates the cache after a config change. */
  clear(): void {
    this.configs.clear();
  }
}
