/**
 * A batch compresses better if it repeats a masked value, and every reader sees the size of a batch. A caller that
 * could compress copied masked bytes together with its own guesses would learn them one character at a time.
 */
import { ConsoleError } from "../../http/console_error.ts";
import type { CallerContext } from "../caller_context.ts";
import { produceConfigs } from "./produce_configs.ts";
import type { EncodedRecord } from "./record_encoding.ts";

type Fields = Pick<EncodedRecord, "key" | "value" | "headers">;

/** Copied fields are the same objects as in the source, so they are compared by identity. */
function fieldsOf({ key, value, headers }: Fields): Set<Uint8Array> {
  return new Set([key, value, ...headers.flat()].filter((bytes) => bytes !== null));
}

async function copiesMaskedBytes(record: EncodedRecord): Promise<boolean> {
  if (!record.source?.hasMasks) return false;
  const { key, value, headers } = record.source.record;
  const { rendered } = await record.source.view();
  const contents = [rendered.key, rendered.value, ...rendered.headers.map(({ value }) => value)];
  const written = fieldsOf(record);
  return [key, value, ...headers.map(([, value]) => value)]
    .some((bytes, i) => contents[i]?.masked && written.has(bytes!));
}

function isPlainCopy(record: EncodedRecord): boolean {
  return record.source !== null && fieldsOf(record).isSubsetOf(fieldsOf(record.source.record));
}

/** `compression` is the codec of the request. Throws `ConsoleError` and `KafkaError`. */
export async function rejectMaskedCompression(
  context: CallerContext,
  topic: string,
  records: readonly EncodedRecord[],
  compression: string,
): Promise<void> {
  if (!records.some(({ source }) => source?.hasMasks)) return;
  if (records.length === 1 && isPlainCopy(records[0])) return;
  if (compression === "none" && !(await produceConfigs(context, topic)).isCompressed) return;
  for (const [i, record] of records.entries()) {
    if (!await copiesMaskedBytes(record)) continue;
    const field = `records.${i}.source`;
    const message =
      `${field}: Masked data (takhin.mask.fields) cannot be compressed together with ` +
      "other data, because the size would reveal it. Produce the record alone and unedited, " +
      "replace its masked parts, or disable compression in the request and the topic.";
    throw new ConsoleError(409, "INVALID_RECORD", message, field);
  }
}
