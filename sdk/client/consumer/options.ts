/** Validates the consumer's options and arguments. */
import type { Isolation } from "../../../client/consumer/fetch.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { describe } from "../../codecs/describe.ts";
import { requireKnownOptions, requireNotBlank } from "../../runtime/options.ts";
import type { ConsumerOptions, TopicPartition } from "../api.d.ts";
import { type AnyTopic, topicOf } from "../topics.ts";

export type TopicLike = string | {
  readonly name: string;
  readonly key: object;
  readonly value: object;
};
type Options = ConsumerOptions<TopicLike>;

const CALLBACKS = ["onError", "onPositionLost", "onAssigned", "onRevoked"] as const;
export const OPTION_NAMES = [
  "topics",
  "group",
  "partitions",
  "from",
  "isolation",
  "protocol",
  "autoCommit",
  ...CALLBACKS,
] as const;

export interface Settings
  extends Pick<Options, typeof CALLBACKS[number] | "partitions" | "protocol"> {
  readonly topics: readonly AnyTopic[];
  readonly group: string | null;
  readonly from: StartPosition;
  readonly isolation: Isolation;
  readonly autoCommit: boolean;
}

export function requireOneOf<T>(name: string, value: T, allowed: readonly T[]): T {
  if (allowed.includes(value)) return value;
  const choices = allowed.map((each) => JSON.stringify(each)).join(" or ");
  throw new TypeError(`Invalid ${name} (${describe(value)}): use ${choices}`);
}

export function requireInteger(name: string, value: number, minimum: number): number {
  if (Number.isSafeInteger(value) && value >= minimum) return value;
  throw new RangeError(
    `Invalid ${name} (${describe(value)}): use an integer of at least ${minimum}`,
  );
}

export function requireFunction(name: string, value: unknown): void {
  if (typeof value !== "function") throw new TypeError(`${name} must be a function`);
}

export function requirePartitions(
  partitions: readonly TopicPartition[],
  topics: readonly AnyTopic[],
): void {
  if (!Array.isArray(partitions)) {
    throw new TypeError("partitions must be an array of { topic, partition }");
  }
  const names = topics.map(({ name }) => name);
  for (const each of partitions) {
    requireOneOf("topic of a partition", each?.topic, names);
    requireInteger("partition", each.partition, 0);
  }
}

export function parseStart(name: string, start: unknown): StartPosition {
  if (start === "earliest") return "beginning";
  if (start === "latest") return "end";
  const timestamp = (start as Date | null)?.getTime?.() ?? NaN;
  // A negative timestamp has a special meaning in ListOffsets.
  if (Number.isFinite(timestamp)) return { timestamp: Math.max(0, timestamp) };
  throw new TypeError(
    `Invalid ${name} (${describe(start)}): use "earliest", "latest" or a valid Date`,
  );
}

function requireDistinct(option: string, names: readonly string[]): void {
  if (names.length === 0) throw new TypeError(`${option} must not be empty`);
  const repeated = names.toSorted().find((name, i, sorted) => name === sorted[i + 1]);
  if (repeated !== undefined) {
    throw new TypeError(`${option} lists "${repeated}" twice: remove one`);
  }
}

export function parseOptions(options: Options): Settings {
  const { group, partitions, protocol, from = "earliest" } = options;
  const { isolation = "read_committed", autoCommit = true } = options;
  if (!Array.isArray(options.topics)) {
    throw new TypeError("topics must be an array of topics or names");
  }
  const topics = options.topics.map(topicOf);
  requireDistinct("topics", topics.map(({ name }) => name));
  if (group !== undefined && typeof group !== "string") {
    throw new TypeError("group must be a string");
  }
  if (protocol !== undefined) requireOneOf("protocol", protocol, ["consumer", "classic"]);
  requireOneOf("isolation", isolation, ["read_committed", "read_uncommitted"]);
  for (const name of CALLBACKS) {
    if (options[name] !== undefined) requireFunction(name, options[name]);
  }
  if (partitions !== undefined) {
    requirePartitions(partitions, topics);
    requireDistinct(
      "partitions",
      partitions.map(({ topic, partition }) => `${topic}-${partition}`),
    );
    for (const each of partitions) {
      requireKnownOptions("a partition", each, ["topic", "partition", "offset"]);
      if (each.offset !== undefined) requireInteger("offset", each.offset, 0);
    }
  }
  return {
    ...options,
    topics,
    partitions: partitions?.map((each) => ({ ...each })),
    group: requireNotBlank("group", group) ?? null,
    from: parseStart("from", from),
    isolation: isolation === "read_committed" ? "committed" : "uncommitted",
    autoCommit: requireOneOf("autoCommit", autoCommit, [true, false]),
  };
}
