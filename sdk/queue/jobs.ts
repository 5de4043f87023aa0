/** Converts between jobs and records. */
import { randomUUID } from "node:crypto";
import { isUint8Array } from "node:util/types";
import type { AcquiredRecord } from "../../client/share/acquired_record.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { AddOptions, JobInfo, JobPosition } from "./api.d.ts";

/** A delayed job changes its position, so it carries its ID. */
const ID_HEADER = "__takhin.job.id";
const RESERVED_PREFIX = "__takhin.job.";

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
  requireKnownOptions("add(data, options)", options, ["key", "headers", "delayMs", "runAt"]);
  const reserved = Object.keys(options.headers ?? {}).find((name) =>
    name.startsWith(RESERVED_PREFIX)
  );
  if (reserved !== undefined) {
    throw new TypeError(`Header ${reserved} is reserved: use another name`);
  }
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

export function withNewId(record: RecordInput): { id: string; record: RecordInput } {
  const id = randomUUID();
  const header = [encoder.encode(ID_HEADER), encoder.encode(id)] as const;
  return { id, record: { ...record, headers: [...record.headers ?? [], header] } };
}

/** Hides the ID's header, so that a job that is added with another's headers has its own ID. */
export function withStoredId<J extends Pick<JobInfo, "id" | "headers">>(job: J): J {
  if (!(ID_HEADER in job.headers)) return job;
  const { [ID_HEADER]: id, ...headers } = job.headers;
  return { ...job, id: id ?? job.id, headers };
}

export const wasDelayed = ({ record }: AcquiredRecord): boolean =>
  record.headers.some(([name]) => textOf(name) === ID_HEADER);

export const textOf = (bytes: Uint8Array | null): string | null =>
  bytes === null ? null : decoder.decode(bytes);

export function jobInfoOf({ topic, partition, record, deliveryCount }: AcquiredRecord): JobInfo {
  const { id, offset } = positionOf(topic, partition, record.offset);
  return withStoredId({
    id,
    topic,
    partition,
    offset,
    key: textOf(record.key),
    headers: Object.fromEntries(
      record.headers.map(([name, value]) => [textOf(name), textOf(value)]),
    ),
    timestamp: record.timestamp,
    deliveryCount,
  });
}
