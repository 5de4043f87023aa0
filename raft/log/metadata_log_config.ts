/** The configuration of the metadata log. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../../storage/log/log_config.ts";

export interface MetadataLogConfig {
  /**
   * Segment settings. Retention is disabled here, because snapshots determine what can be deleted.
   */
  readonly log: LogConfig;
  /** The maximum combined size of the log and its snapshots, in bytes. Negative means unlimited. */
  readonly retentionBytes: number;
  /** The maximum age of a snapshot, in milliseconds. Negative means unlimited. */
  readonly retentionMs: number;
  /** The delay before a deleted snapshot's file is removed, in milliseconds. */
  readonly deleteDelayMs: number;
}

const NO_RETENTION: LogConfig = { ...DEFAULT_LOG_CONFIG, retentionMs: -1, retentionBytes: -1 };

/** Kafka's defaults. */
export const DEFAULT_METADATA_LOG_CONFIG: MetadataLogConfig = {
  log: NO_RETENTION,
  retentionBytes: 100 * 1024 * 1024,
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  deleteDelayMs: 60_000,
};

export function metadataLogConfigOf(config: BrokerConfig): MetadataLogConfig {
  const forTests = config.number("internal.metadata.log.segment.bytes");
  return {
    log: {
      ...NO_RETENTION,
      segmentBytes: Number.isNaN(forTests) ? config.number("metadata.log.segment.bytes") : forTests,
      segmentMs: config.number("metadata.log.segment.ms"),
    },
    retentionBytes: config.number("metadata.max.retention.bytes"),
    retentionMs: config.number("metadata.max.retention.ms"),
    deleteDelayMs: config.number("internal.metadata.delete.delay.millis"),
  };
}
