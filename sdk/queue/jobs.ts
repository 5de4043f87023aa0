/** Converts between jobs and records. */
import { isUint8Array } from "node:util/types";
import type { AcquiredRecord } from "../../client/share/acquired_record.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { AddOptions, JobInfo, JobPosition } from "./api.d.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function positionOf(topic: string, partition: number, offset: number): JobPosition {
  return { id: `${topic}:${partition}:${offset}`, topic, partition, offset };
}

function bytesOf(subject: string, text: string | null | undefined): Uint8Array | null {
  if (text === undefined || text === null) return null;
  if (typeof text === "string") return encoder.encode(text);
  throw new TypeError(`A job's ${subject} must be a string, not ${typeof text}`);
}

/** Throws `TypeError`. */
export function recordOf(value: Uint8Array, options: AddOptions): RecordInput {
  requireKnownOptions("add(data, options)", options, ["key", "headers"]);
  const record = {
    key: bytesOf("key", options.key),
    value,
    headers: Object.entries(options.headers ?? {}).map(([name, text]) =>
      [encoder.encode(name), bytesOf(`header ${name}`, text)] as const
    ),
    timestamp: Date.now(),
  };
  // A string would be stored as zero bytes. `instanceof` fails in sandboxes such as Jest's.
  if (isUint8Array(value)) return record;
  throw new TypeError(`codec.encode() must return a Uint8Array, not ${typeof value}`);
}

export const textOf = (bytes: Uint8Array | null): string | null =>
  bytes === null ? null : decoder.decode(bytes);

export function jobInfoOf({ topic, partition, record, deliveryCount }: AcquiredRecord): JobInfo {
  return {
    ...positionOf(topic, partition, record.offset),
    key: textOf(record.key),
    headers: Object.fromEntries(
      record.headers.map(([name, value]) => [textOf(name), textOf(value)]),
    ),
    timestamp: record.timestamp,
    deliveryCount,
  };
}
