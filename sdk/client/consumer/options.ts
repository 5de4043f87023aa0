/** Validates the consumer's options and arguments. */
import { types } from "node:util";
import type { Isolation } from "../../../client/consumer/fetch.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { DELAYED_SUFFIX } from "../../../protocol/derived_topic.ts";
import { describe } from "../../codecs/describe.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { requireKnownOptions, requireNotBlank } from "../../runtime/options.ts";
import type { ConsumerOptions, TopicPartition } from "../api.d.ts";
import { type AnyTopic, topicOf } from "../topics.ts";

export type TopicLike = string | RegExp | {
  readonly name: string | RegExp;
  readonly key: object;
  readonly value: object;
};
type Options = ConsumerOptions<TopicLike>;

type Pattern = Omit<AnyTopic, "name"> & { readonly name: RegExp };

/** The protocol's field is an int32. Brokers reject far lower values. */
const SESSION_TIMEOUT_MS_MAX = 0x7fffffff;

const CALLBACKS = ["onError", "onPositionLost", "onAssigned", "onRevoked"] as const;
export const OPTION_NAMES = [
  "topics",
  "group",
  "partitions",
  "from",
  "isolation",
  "protocol",
  "autoCommit",
  "sessionTimeout",
  "handlerTimeout",
  ...CALLBACKS,
] as const;

export interface Settings
  extends Pick<Options, typeof CALLBACKS[number] | "partitions" | "protocol"> {
  readonly topics: readonly AnyTopic[];
  readonly patterns: readonly Pattern[];
  readonly group: string | null;
  readonly from: StartPosition;
  readonly isolation: Isolation;
  readonly autoCommit: boolean;
  readonly sessionTimeoutMs?: number;
  readonly handlerTimeoutMs?: number;
}

type Selection = Pick<Settings, "topics" | "patterns">;

/** Returns the listed topic, or else one with the codecs of the first matching pattern. */
export function findTopic({ topics, patterns }: Selection, name: string): AnyTopic | undefined {
  const listed = topics.find((each) => each.name === name);
  if (listed !== undefined || name.startsWith("__")) return listed;
  // A delayed job passes through its topic several times, so a pattern must name that suffix.
  const marker = name.endsWith(DELAYED_SUFFIX) ? DELAYED_SUFFIX.slice(1) : "";
  const eligible = patterns.filter((each) => each.name.source.includes(marker));
  // Unlike `test`, `search` keeps no state under the flags g and y.
  const pattern = eligible.find((each) => name.search(each.name) >= 0);
  return pattern && { ...pattern, name };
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
  selection: Selection,
): void {
  if (!Array.isArray(partitions)) {
    throw new TypeError("partitions must be an array of { topic, partition }");
  }
  const names = [...selection.topics, ...selection.patterns].map(({ name }) => String(name));
  for (const each of partitions) {
    if (typeof each?.topic !== "string" || findTopic(selection, each.topic) === undefined) {
      requireOneOf("topic of a partition", each?.topic, names);
    }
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

function parseTopics(all: Options["topics"]): Selection {
  if (!Array.isArray(all)) {
    throw new TypeError("topics must be an array of topics, names or patterns");
  }
  const topics: AnyTopic[] = [];
  const patterns: Pattern[] = [];
  for (const each of all) {
    if (types.isRegExp(each)) patterns.push({ ...topicOf("pattern"), name: each });
    else if (!types.isRegExp(each?.name)) topics.push(topicOf(each));
    else patterns.push({ ...topicOf({ ...each, name: "pattern" }), name: each.name });
  }
  requireDistinct("topics", [...topics, ...patterns].map(({ name }) => String(name)));
  return { topics, patterns };
}

/** Only the classic protocol lets a member choose its session timeout. */
function parseSession({ sessionTimeout, protocol }: Options): Partial<Settings> {
  if (sessionTimeout === undefined) return {};
  if (protocol === "consumer") {
    throw new TypeError(
      'sessionTimeout has no effect with protocol "consumer": remove one of them, ' +
        "or set the group's consumer.session.timeout.ms instead",
    );
  }
  const timeoutMs = toMilliseconds("sessionTimeout", sessionTimeout, 1);
  return { protocol: "classic", sessionTimeoutMs: Math.min(timeoutMs, SESSION_TIMEOUT_MS_MAX) };
}

export function parseOptions(options: Options): Settings {
  const { group, partitions, protocol, from = "earliest" } = options;
  const { isolation = "read_committed", autoCommit = true, handlerTimeout } = options;
  const selection = parseTopics(options.topics);
  if (group !== undefined && typeof group !== "string") {
    throw new TypeError("group must be a string");
  }
  if (protocol !== undefined) requireOneOf("protocol", protocol, ["consumer", "classic"]);
  requireOneOf("isolation", isolation, ["read_committed", "read_uncommitted"]);
  for (const name of CALLBACKS) {
    if (options[name] !== undefined) requireFunction(name, options[name]);
  }
  if (partitions !== undefined) {
    if (selection.patterns.length > 0) {
      throw new TypeError("partitions cannot be combined with a pattern: list the topics by name");
    }
    requirePartitions(partitions, selection);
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
    ...selection,
    ...parseSession(options),
    handlerTimeoutMs: handlerTimeout === undefined
      ? undefined
      : toMilliseconds("handlerTimeout", handlerTimeout, 1),
    partitions: partitions?.map((each) => ({ ...each })),
    group: requireNotBlank("group", group) ?? null,
    from: parseStart("from", from),
    isolation: isolation === "read_committed" ? "committed" : "uncommitted",
    autoCommit: requireOneOf("autoCommit", autoCommit, [true, false]),
  };
}
