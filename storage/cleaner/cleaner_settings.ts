/** The cleaner's typed settings, derived from the broker config. */
import type { BrokerConfig } from "../../config/broker_config.ts";

/** Field names follow the config keys, without the `log.cleaner` prefix. */
export interface CleanerSettings {
  readonly backoffMs: number;
  /** Maximum size of the offset map, in bytes. */
  readonly dedupeBufferSize: number;
  /** Combined size of the read and write buffers, in bytes. */
  readonly ioBufferSize: number;
  /** Maximum load factor of the offset map, from 0 to 1. */
  readonly ioBufferLoadFactor: number;
  readonly ioMaxBytesPerSecond: number;
}

/**
 * Returns the current settings. There is only one cleaner, so it gets the budgets that Kafka
 * divides among threads.
 */
export function cleanerSettingsOf(config: BrokerConfig): CleanerSettings {
  return {
    backoffMs: config.number("log.cleaner.backoff.ms"),
    dedupeBufferSize: config.number("log.cleaner.dedupe.buffer.size"),
    ioBufferSize: config.number("log.cleaner.io.buffer.size"),
    ioBufferLoadFactor: config.number("log.cleaner.io.buffer.load.factor"),
    ioMaxBytesPerSecond: config.number("log.cleaner.io.max.bytes.per.second"),
  };
}
