/** Validates the arguments of admin calls. Each function throws `TypeError` or `RangeError`. */
import {
  brokerResource,
  type ConfigResource,
  groupResource,
  topicResource,
} from "../../../client/admin/configs.ts";
import { partitionName } from "../../../client/admin/group_offsets.ts";
import { EARLIEST, LATEST } from "../../../client/consumer/reader.ts";
import { requireKnownOptions, requireNotBlank } from "../../runtime/options.ts";
import type { Position } from "../api.d.ts";
import { topicOf } from "../topics.ts";

const INT32_MAX = 0x7fffffff;
export const REPLICATION_FACTOR_MAX = 0x7fff;

export function requireInteger(name: string, value: unknown, min: number, max = INT32_MAX): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) {
    return value;
  }
  const shown = typeof value === "string" ? `"${value}"` : String(value);
  throw new RangeError(`Invalid ${name} ${shown}: use an integer from ${min} to ${max}`);
}

export function requireGroup(group: unknown): string {
  if (typeof group !== "string") throw new TypeError("group must be a string");
  return requireNotBlank("group", group);
}

export function resourceOf(
  resource: { topic?: unknown; group?: unknown; broker?: unknown },
): ConfigResource {
  requireKnownOptions("a config resource", resource, ["topic", "group", "broker"]);
  if (Object.keys(resource).length !== 1) {
    throw new TypeError("A config resource must have exactly one of topic, group and broker");
  }
  if ("topic" in resource) return topicResource(topicOf(resource.topic).name);
  if ("group" in resource) return groupResource(requireGroup(resource.group));
  const { broker } = resource;
  return brokerResource(broker === "default" ? null : requireInteger("broker", broker, 0));
}

export type ConfigEntries = readonly (readonly [name: string, value: string | null])[];

export function configEntries(configs: unknown): ConfigEntries {
  if (typeof configs !== "object" || configs === null || Symbol.iterator in configs) {
    throw new TypeError('configs must be an object, such as { "retention.ms": 60000 }');
  }
  return Object.entries(configs).map(([name, value]) => {
    if (value === null || typeof value === "string") return [name, value];
    if (typeof value === "boolean" || Number.isFinite(value)) return [name, String(value)];
    throw new TypeError(`Invalid value of config "${name}": use a string, a number or a boolean`);
  });
}

/** Returns the timestamp for ListOffsets. */
export function timestampOf(at: unknown): number {
  if (at === "earliest") return EARLIEST;
  if (at === "latest") return LATEST;
  const time = (at as Partial<Date> | null)?.getTime?.() ?? NaN;
  // Negative timestamps have special meanings.
  if (!Number.isNaN(time)) return Math.max(0, time);
  throw new TypeError(`Invalid position ${String(at)}: use "earliest", "latest" or a valid Date`);
}

export function positionsOf(offsets: readonly Position[]): Position[] {
  if (!Array.isArray(offsets)) {
    throw new TypeError("offsets must be an array of { topic, partition, offset }");
  }
  const names = new Set<string>();
  return offsets.map((each) => {
    const topic = topicOf(each?.topic).name;
    const partition = requireInteger("partition", each.partition, 0);
    const name = partitionName(topic, partition);
    if (names.has(name)) throw new TypeError(`offsets lists ${name} twice: remove one entry`);
    names.add(name);
    return {
      topic,
      partition,
      offset: requireInteger("offset", each.offset, 0, Number.MAX_SAFE_INTEGER),
    };
  });
}
