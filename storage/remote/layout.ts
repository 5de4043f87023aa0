/**
 * The keys of a cluster's objects (ADR 29):
 *
 *     store.json                                  the cluster that owns the store
 *     cluster/GENERATION-OFFSET.checkpoint        the cluster's metadata
 *     cluster/twin.json                           the last copy of the owner that was started
 *     heartbeats/GENERATION-N-TIMELINE.json       the owner's latest metadata offset
 *     topics/NAME.ID/N/manifest.json              the only object of a partition that changes
 *     topics/NAME.ID/N/BASE-EPOCH-RANDOM.data     records
 *     topics/NAME.ID/N/BASE-EPOCH-RANDOM.page     older manifest entries
 */
import type { Random } from "../../lib/random.ts";

export const STORE_KEY = "store.json";
export const CHECKPOINTS_PREFIX = "cluster/";
export const TWIN_KEY = `${CHECKPOINTS_PREFIX}twin.json`;
export const HEARTBEATS_PREFIX = "heartbeats/";
export const TOPICS_PREFIX = "topics/";
export const MANIFEST_NAME = "manifest.json";
export const DATA_SUFFIX = ".data";
export const PAGE_SUFFIX = ".page";

/** With the topic ID, a longer name would exceed the file name limit of a directory store. */
const TOPIC_NAME_LENGTH_MAX = 200;

const RANDOM_BYTES = 8;

export function topicPrefix(topic: string, topicId: string): string {
  return `${TOPICS_PREFIX}${topic.slice(0, TOPIC_NAME_LENGTH_MAX)}.${topicId}/`;
}

/** Returns the topic ID in a result of `topicPrefix`, or null. A foreign directory can match too. */
export function topicIdOfPrefix(prefix: string): string | null {
  return /^topics\/[^/]+\.([\w-]{22})\/$/.exec(prefix)?.[1] ?? null;
}

export function partitionPrefix(topic: string, topicId: string, partition: number): string {
  return `${topicPrefix(topic, topicId)}${partition}/`;
}

/** Whether a key below a topic's prefix is one that a leader writes. */
export function isPartitionKey(key: string, topicPrefix: string): boolean {
  const name = /^(?:0|[1-9]\d*)\/([^/]+)$/.exec(key.slice(topicPrefix.length))?.[1];
  return name !== undefined && (name === MANIFEST_NAME || isObjectName(name));
}

export function randomId(random: Random): string {
  const digits = Array.from(random.bytes(RANDOM_BYTES), (byte) => byte.toString(16));
  return digits.map((each) => each.padStart(2, "0")).join("");
}

/** Every upload attempt gets a new name, so a request that arrives late overwrites nothing. */
export function newObjectName(
  baseOffset: number,
  leaderEpoch: number,
  suffix: string,
  random: Random,
): string {
  return `${String(baseOffset).padStart(20, "0")}-${leaderEpoch}-${randomId(random)}${suffix}`;
}

/** Returns the leader epoch in a result of `newObjectName`. */
export function leaderEpochOfName(name: string): number {
  return Number(name.split("-")[1]);
}

/** Whether `newObjectName` could have returned this name. */
export function isObjectName(name: string): boolean {
  return /^\d{20}-\d+-[\da-f]{16}\.(?:data|page)$/.test(name);
}
