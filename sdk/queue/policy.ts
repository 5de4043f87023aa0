/** Derives from a group's configs what the broker does with a failed job, and what the worker must do (ADR 48). */
import { configValues, describeConfigs, groupResource } from "../../client/admin/configs.ts";
import { defaultDeadLetterTopic } from "../../client/admin/dead_letter_topic.ts";
import { failedTo } from "../../client/admin/requests.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import type { QueueName } from "../../client/share/job_counts.ts";
import { unsupportedFeature } from "../../client/versions/releases.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";

export const OFFSET_RESET = "share.auto.offset.reset";
export const DELIVERY_LIMIT = "share.delivery.count.limit";
export const LOCK_DURATION = "share.record.lock.duration.ms";
export const RECORD_LOCKS = "share.partition.max.record.locks";
export const BACKOFF = "takhin.share.retry.backoff.ms";
export const BACKOFF_MAX = "takhin.share.retry.backoff.max.ms";
export const DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name";
export const DEAD_LETTER_COPY = "errors.deadletterqueue.copy.record.enable";

/** Takhin describes its extensions only if they are set or requested by name. */
const KEYS = [
  OFFSET_RESET,
  DELIVERY_LIMIT,
  LOCK_DURATION,
  RECORD_LOCKS,
  BACKOFF,
  BACKOFF_MAX,
  DEAD_LETTER_TOPIC,
  DEAD_LETTER_COPY,
];

export const BACKOFF_MS_DEFAULT = 1000;
export const ATTEMPTS_DEFAULT = 5;

export type { QueueName };

export interface GroupConfigs {
  /** The queue's configs that the broker supports. */
  readonly values: Readonly<Record<string, string>>;
  /** The configs that are set on the group. */
  readonly overrides: Readonly<Record<string, string>>;
}

export interface Policy {
  /** How often a handler runs for one job. */
  readonly attempts: number;
  /** Whether the last delivery only writes the dead letter. */
  readonly reservesDelivery: boolean;
  readonly hasBrokerBackoff: boolean;
  /** Whether the broker guarantees the dead letter of a rejected or exhausted job. */
  readonly hasBrokerLetters: boolean;
  /** How a job is acknowledged once the worker has written its letter. A rejection can cause a second one. */
  readonly afterLetter: "accept" | "reject";
  /** Where the worker writes dead letters; null if the group has turned them or their copies off. */
  readonly deadLetterTopic: string | null;
}

/** Returns null if the principal lacks DescribeConfigs on the group. */
export function readGroupConfigs(
  cluster: ClusterClient,
  group: string,
): Promise<GroupConfigs | null> {
  return cluster.withRetries(async () => {
    const [{ error, configs }] = await describeConfigs(cluster, [groupResource(group)], {
      keys: KEYS,
    }).catch((error) => {
      // Group configs are older than share groups, so their error would name too low a version.
      const isTooOld = codeOf(error) === ErrorCode.UNSUPPORTED_VERSION;
      throw isTooOld ? unsupportedFeature("share groups", ["4.2"]) : error;
    });
    if (error?.errorName === "GROUP_AUTHORIZATION_FAILED") return null;
    if (error !== null) throw failedTo(`describe the configs of group ${group}`, error);
    // On a data directory from Takhin, Kafka lists the configs that it does not know without a value.
    const known = configs.filter(({ value }) => value !== null);
    return { values: configValues(known), overrides: configValues(known, "group") };
  });
}

/**
 * Only Takhin, which its backoff config identifies, never drops a dead letter. Kafka 4.4 drops one after a failed write,
 * omits the job's headers, and ignores the dead-letter configs at `share.version` 1.
 */
export function guaranteesLetters(values: GroupConfigs["values"]): boolean {
  return DEAD_LETTER_TOPIC in values && BACKOFF in values;
}

export function policyOf({ topic, group }: QueueName, { values, overrides }: GroupConfigs): Policy {
  const reservesDelivery = !guaranteesLetters(values);
  const name = overrides[DEAD_LETTER_TOPIC]?.trim() ?? defaultDeadLetterTopic(group);
  // A job of the dead-letter topic itself is already there.
  const isOff = name === "" || name === topic || overrides[DEAD_LETTER_COPY] === "false";
  return {
    attempts: Number(values[DELIVERY_LIMIT] ?? ATTEMPTS_DEFAULT) - (reservesDelivery ? 1 : 0),
    reservesDelivery,
    hasBrokerBackoff: BACKOFF in overrides,
    hasBrokerLetters: !reservesDelivery && DEAD_LETTER_TOPIC in overrides,
    afterLetter: DEAD_LETTER_TOPIC in overrides ? "accept" : "reject",
    deadLetterTopic: isOff ? null : name,
  };
}
