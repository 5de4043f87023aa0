/**
 * Stops a broker from starting if it cannot read the remote part of its tiered topics. Otherwise
 * those records would silently disappear from the logs.
 */
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import { tieredTopics } from "../cluster/image/tiered_topics.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { missingStoreRemedy, remoteStoreOf } from "../config/remote_store.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { checkDefaultStore } from "./default_store.ts";

const SYSTEM_KEY = "remote.log.storage.system.enable";
const ABANDON_KEY = "takhin.remote.abandon.kafka.segments";

/** The topic in which Kafka lists its remote segments. Takhin never creates it. */
const KAFKA_METADATA_TOPIC = "__remote_log_metadata";

const NAMES_SHOWN_MAX = 5;

/** Must be called before the logs are recovered. Throws `ConfigError`. */
export function checkTiering(image: MetadataImage, config: BrokerConfig, logger: LogOutput): void {
  const problem = checkDefaultStore(config, false);
  if (problem !== null) logger.warn("tiered storage uses a local directory", { problem });
  const hasStore = remoteStoreOf(config) !== null;
  const isEnabled = config.boolean(SYSTEM_KEY);
  if (isEnabled && !hasStore) {
    logger.warn("tiered storage is disabled because this multi-node cluster has no object store", {
      remedy: missingStoreRemedy(config),
    });
  }
  if (!config.list("process.roles").includes("broker")) return;
  const names = Array.from(tieredTopics(image), ({ name }) => name);
  if (names.length === 0) return;
  const topics = summarize(names);
  if (image.topicsByName.has(KAFKA_METADATA_TOPIC)) {
    return checkKafkaSegments(topics, config, logger);
  }
  if (hasStore) return;
  const key = isEnabled ? "takhin.remote.url" : SYSTEM_KEY;
  throw new ConfigError(
    key,
    `${key}: this broker has no object store, but these topics have remote.storage.enable=true: ` +
      `${topics}; ${missingStoreRemedy(config)}. To stop using tiered storage, first delete the ` +
      "topics or set remote.storage.enable=false,remote.log.delete.on.disable=true on them",
  );
}

function checkKafkaSegments(topics: string, config: BrokerConfig, logger: LogOutput): void {
  if (!config.boolean(ABANDON_KEY)) {
    throw new ConfigError(
      ABANDON_KEY,
      `${ABANDON_KEY}: Takhin cannot read the remote segments that Apache Kafka wrote for these ` +
        `topics: ${topics}; copy their records with Kafka first, or set this key to true to start ` +
        "with only their local segments",
    );
  }
  logger.warn("the remote segments that Apache Kafka wrote are not available", {
    topics,
    remedy: `if Kafka no longer needs it, delete the topic ${KAFKA_METADATA_TOPIC} and remove ` +
      `${ABANDON_KEY}; tiered topics then require an object store`,
  });
}

function summarize(names: string[]): string {
  const shown = names.sort().slice(0, NAMES_SHOWN_MAX).join(", ");
  const omitted = names.length - NAMES_SHOWN_MAX;
  return omitted > 0 ? `${shown} and ${omitted} more` : shown;
}
