/** The controller's part in tiered storage: which topics are tiered, and who owns the store (ADR 41). */
import type { BrokerConfig, ConfigValues } from "../../config/broker_config.ts";
import { CLEANUP_POLICY, findInternalTopic } from "../../config/internal_topics.ts";
import { listOf } from "../../config/parse.ts";
import { remoteStoreOf, storeNameOf } from "../../config/remote_store.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  incarnationOf,
  incarnationRecords,
  successionRecords,
  TAKEOVER_KEY,
} from "../image/incarnation.ts";
import { isReadOnlyCluster, READ_ONLY_KEY, readOnlyModeRecord } from "../image/read_only_mode.ts";
import { tieredTopics } from "../image/tiered_topics.ts";
import { timelineRecords } from "../image/timelines.ts";
import type { ControllerContext } from "./operation.ts";

export const REMOTE_STORAGE = "remote.storage.enable";
const DEFAULT_POLICY = "log.cleanup.policy";

/** Some stores accept only one write per second and key. */
const HEARTBEAT_MS_MIN = 1500;
const HEARTBEAT_MS_MAX = 10_000;

/**
 * Returns the records that a new active controller writes if the cluster has no incarnation yet. A
 * read-only cluster never gets one, so it cannot claim a store, and only a new cluster can become one.
 */
export function firstIncarnationRecords(
  { image, config, random }: ControllerContext,
): MetadataRecord[] {
  if (isReadOnlyCluster(image)) return [];
  if (config.boolean(READ_ONLY_KEY)) return image.features.size === 0 ? [readOnlyModeRecord()] : [];
  if (remoteStoreOf(config) === null || incarnationOf(image) !== null) return [];
  return incarnationRecords({ lineage: randomUuid(random), generation: 0 });
}

export function heartbeatIntervalMs(config: BrokerConfig): number {
  const taskMs = config.number("remote.log.manager.task.interval.ms");
  return Math.min(Math.max(taskMs, HEARTBEAT_MS_MIN), HEARTBEAT_MS_MAX);
}

/** Returns a checksum of the store's name. It omits the endpoint, which may differ between nodes. */
export function storeUrlIdOf(config: BrokerConfig): number {
  const location = remoteStoreOf(config);
  return crc32c(new TextEncoder().encode(location === null ? "" : storeNameOf(location)));
}

export function writesToStore(config: BrokerConfig): boolean {
  return remoteStoreOf(config) !== null && !config.boolean(READ_ONLY_KEY);
}

/** Returns the records with which a new active controller starts its timeline. */
export function newTimelineRecords(
  { image, config, random }: ControllerContext,
  startOffset: number,
): MetadataRecord[] {
  const incarnation = incarnationOf(image);
  if (incarnation === null && !writesToStore(config)) return [];
  const requested = config.number(TAKEOVER_KEY);
  const isTakeover = incarnation !== null && requested > incarnation.generation;
  const generation = isTakeover ? requested : incarnation?.generation ?? 0;
  return [
    ...isTakeover ? successionRecords(incarnation, generation, "takeover") : [],
    ...timelineRecords(image, {
      id: randomUuid(random),
      generation,
      startOffset,
      heartbeatMs: heartbeatIntervalMs(config),
      ...writesToStore(config) && { urlId: storeUrlIdOf(config) },
    }),
  ];
}

/** Whether `takhin.remote.new.topics` applies to a new topic with these configs. */
export function isTieredByDefault(
  topic: string,
  configs: ConfigValues,
  config: BrokerConfig,
): boolean {
  return config.boolean("takhin.remote.new.topics") && !configs.has(REMOTE_STORAGE) &&
    remoteStoreOf(config) !== null && findInternalTopic(topic, config) === undefined;
}

/** Whether AlterConfigs retains an omitted key, because the controller may have added it to the topic. */
export function isRetainedIfOmitted(
  name: string,
  requested: ReadonlyMap<string, unknown>,
  config: BrokerConfig,
): boolean {
  return name === REMOTE_STORAGE && config.boolean("takhin.remote.new.topics") &&
    !requested.has("remote.log.delete.on.disable");
}

/**
 * Throws INVALID_CONFIG if a change enables tiering for a topic that must stay complete on disk. Kafka
 * may have stored the config already, which must not block other changes such as a policy repair.
 */
export function checkInternalTiering(
  topic: string,
  after: ConfigValues,
  before: ConfigValues,
  config: BrokerConfig,
): void {
  const internal = findInternalTopic(topic, config);
  if (internal === undefined || internal.backup.store === "ifTiered") return;
  const isTiered = (values: ConfigValues) =>
    new TopicConfig(values, config).boolean(REMOTE_STORAGE);
  if (!isTiered(after) || isTiered(before)) return;
  const { store, contents } = internal.backup;
  const reason = store === "never"
    ? `a restore does not need ${contents}`
    : `with tiered storage, ${contents} are copied to the object store automatically` +
      (store === "ifEncrypted" ? " if the brokers have an encryption key" : "");
  throw new KafkaError(
    "INVALID_CONFIG",
    `The internal topic ${topic} does not accept ${REMOTE_STORAGE}=true. Omit the config: ${reason}.`,
  );
}

/** Throws INVALID_CONFIG if a change of dynamic broker configs would make a tiered topic compacted. */
export function checkDefaultPolicy(
  after: ConfigValues,
  before: ConfigValues,
  { image, config }: ControllerContext,
): void {
  const policy = after.get(DEFAULT_POLICY);
  if (policy === before.get(DEFAULT_POLICY) || config.list(DEFAULT_POLICY).includes("compact")) {
    return;
  }
  if (!listOf(policy ?? config.staticConfigs.get(DEFAULT_POLICY) ?? "").includes("compact")) return;
  for (const { name, overrides } of tieredTopics(image)) {
    if (overrides.has(CLEANUP_POLICY)) continue;
    throw new KafkaError(
      "INVALID_CONFIG",
      `Cannot add compact to ${DEFAULT_POLICY}, because the tiered topic ${name} inherits it. ` +
        `Set ${CLEANUP_POLICY}=delete on every tiered topic first.`,
    );
  }
}
