/** Dead letters in the format of Kafka Streams (KIP-1034). */
import type { DroppedRecord } from "../api.d.ts";
import type { InputRecord, OutputRecord } from "../model/task.ts";

/** An error can quote its input, and the broker rejects a record that is too large. */
const HEADER_CHARACTERS_MAX = 2_000;

const encoder = new TextEncoder();

export function deadLetter(
  topic: string,
  record: InputRecord,
  source: NonNullable<DroppedRecord["source"]>,
  error: Error,
  nowMs: number,
): OutputRecord {
  const details = {
    exception: error.name,
    message: error.message,
    stacktrace: error.stack ?? "",
    topic: source.topic,
    partition: source.partition,
    offset: source.offset,
  };
  const added = Object.entries(details).map(([name, value]) =>
    [
      encoder.encode(`__streams.errors.${name}`),
      encoder.encode(String(value).slice(0, HEADER_CHARACTERS_MAX)),
    ] as const
  );
  // The timestamp may be the fault, and the broker rejects one in the future (message.timestamp.after.max.ms).
  const timestamp = record.timestamp >= 0 && record.timestamp <= nowMs ? record.timestamp : nowMs;
  const { key, value } = record;
  return { topic, timestamp, key, value, headers: [...record.headers, ...added] };
}
