/** Converts between jobs and records. */
import type { AcquiredRecord } from "../../client/share/acquired_record.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { AddOptions, Codec, JobInfo, JobPosition } from "./api.d.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true });

export function jsonCodec<T>(): Codec<T> {
  return {
    encode(data) {
      const text: string | undefined = JSON.stringify(data);
      if (text === undefined) throw new TypeError(`A job's data must be JSON, not ${typeof data}`);
      return encoder.encode(text);
    },
    decode: (value) => value === null ? null : JSON.parse(strictDecoder.decode(value)),
  };
}

export function positionOf(topic: string, partition: number, offset: number): JobPosition {
  return { id: `${topic}:${partition}:${offset}`, topic, partition, offset };
}

export function recordOf(value: Uint8Array, { key, headers = {} }: AddOptions): RecordInput {
  return {
    key: key === undefined ? null : encoder.encode(key),
    value,
    headers: Object.entries(headers).map(([name, text]) => [
      encoder.encode(name),
      encoder.encode(text),
    ]),
    timestamp: Date.now(),
  };
}

const textOf = (bytes: Uint8Array | null) => bytes === null ? null : decoder.decode(bytes);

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
