/** Finds a group's dead-letter topic and checks that it accepts dead letters. */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
  type TopicImage,
} from "../../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import {
  DEAD_LETTER_CONSENT,
  DEAD_LETTER_COPY,
  DEAD_LETTER_PREFIX,
  DEAD_LETTER_TOPIC,
  deadLetterNameProblem,
} from "../../../config/dead_letter_configs.ts";
import { groupConfigText } from "../../../config/group_config.ts";
import { findInternalTopic } from "../../../config/internal_topics.ts";
import { TopicConfig } from "../../../config/topic/topic_config.ts";
import { BATCH_HEADER_BYTES } from "../../../protocol/records/batch.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { guaranteedCapacity } from "../../../coordinator/runtime/batch_capacity.ts";
import { logConfigOf } from "../../../storage/log/log_config.ts";

/** The maximum size of a dead letter. Building its batch blocks the event loop. */
const LETTER_BYTES_MAX = 16 * 1024 * 1024;

/** An upper bound on what encryption adds to a batch. */
const ENCRYPTION_BYTES_MAX = 512;

/** The operator must change something before dead letters can be written. */
export class DeadLetterTopicError extends Error {
  override name = "DeadLetterTopicError";
}

export interface Destination {
  readonly topic: TopicImage;
  readonly isEncrypted: boolean;
  /** How many bytes of records the topic accepts in one batch. */
  readonly capacityBytes: number;
}

export interface Metadata {
  readonly image: MetadataImage;
  readonly config: BrokerConfig;
}

/** Returns the name of a group's dead-letter topic, or "" if it has none. */
export function deadLetterTopicOf(groupId: string, image: MetadataImage): string {
  return configsOf(image, ConfigResourceType.GROUP, groupId).get(DEAD_LETTER_TOPIC)?.trim() ?? "";
}

export function copiesRecords(groupId: string, { image, config }: Metadata): boolean {
  const overrides = configsOf(image, ConfigResourceType.GROUP, groupId);
  return groupConfigText(DEAD_LETTER_COPY, overrides, config) === "true";
}

/** As in Kafka, a group's config accepts any name that does not start with `__`, so each write checks it. */
export function requireAllowedName(name: string, config: BrokerConfig): void {
  const problem = findInternalTopic(name, config) === undefined
    ? deadLetterNameProblem(name, config.string(DEAD_LETTER_PREFIX))
    : "it is an internal topic";
  if (problem === null) return;
  throw new DeadLetterTopicError(`${name} is not a valid dead-letter topic: ${problem}`);
}

/** Throws `DeadLetterTopicError`. */
export function findDestination(name: string, { image, config }: Metadata): Destination {
  requireAllowedName(name, config);
  const topic = image.topicsByName.get(name);
  if (topic === undefined) {
    throw new DeadLetterTopicError(
      `the dead-letter topic ${name} does not exist; create it with ${DEAD_LETTER_CONSENT}=true`,
    );
  }
  const topicConfig = new TopicConfig(configsOf(image, ConfigResourceType.TOPIC, name), config);
  if (!topicConfig.boolean(DEAD_LETTER_CONSENT)) {
    throw new DeadLetterTopicError(
      `the topic ${name} does not accept dead letters; set ${DEAD_LETTER_CONSENT}=true on it`,
    );
  }
  const log = logConfigOf(topicConfig, config);
  if (log.compact) {
    throw new DeadLetterTopicError(
      `compaction would discard the dead letters in ${name}; set cleanup.policy=delete on it`,
    );
  }
  const batchBytesMax = Math.min(log.maxMessageBytes, log.segmentBytes, LETTER_BYTES_MAX) -
    (log.encrypted ? ENCRYPTION_BYTES_MAX : 0);
  // Any codec may expand incompressible records.
  const isCompressed = !["producer", "uncompressed"].includes(
    log.compressionType,
  );
  const capacityBytes = isCompressed
    ? guaranteedCapacity(batchBytesMax, Compression.SNAPPY)
    : batchBytesMax - BATCH_HEADER_BYTES;
  return { topic, isEncrypted: log.encrypted, capacityBytes };
}
