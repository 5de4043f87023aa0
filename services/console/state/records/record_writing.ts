/** Produces the records of a REST API request. */
import { BatchWriter } from "../../../../client/producer/batch_writer.ts";
import { partitionForKey } from "../../../../client/producer/partitioner.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordInput } from "../../../../protocol/records/builder.ts";
import { compressionId } from "../../../../protocol/records/compression/compression.ts";
import type { NewRecord, Produced, ProduceRequest } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { requireTopic } from "../topics/topic_changes.ts";
import { type EncodedRecord, encodeRecord } from "./record_encoding.ts";
import { produceConfigs } from "./produce_configs.ts";

type Fields = Pick<EncodedRecord, "key" | "value" | "headers">;

/** Bounds the memory of one request: a small request body can name many large source records. */
const REQUEST_BYTES_MAX = 64 * 1024 * 1024;

interface PendingRecord extends EncodedRecord {
  readonly timestamp: number;
  /** Null if any partition can be used. */
  readonly partition: number | null;
}

/** Includes the buffer of the batch that a source record was read from. */
function retainedBytes({ key, value, headers, source }: EncodedRecord): number {
  const { key: sourceKey, value: sourceValue, batch } = source?.record ?? {};
  const sourceBytes = (sourceValue ?? sourceKey ?? batch?.bytes)?.buffer.byteLength ?? 0;
  return [key, value, ...headers.flat()]
    .reduce((sum, bytes) => sum + (bytes?.length ?? 0), sourceBytes);
}

/** Throws `KafkaError` and `ConsoleError`. */
export async function encodeRecords(
  context: CallerContext,
  topic: string,
  records: readonly NewRecord[],
  compression: string,
): Promise<PendingRecord[]> {
  const { length: partitionCount } = requireTopic(context, topic).partitions;
  const { scheduler } = context.serviceHost;
  const pending: PendingRecord[] = [];
  let bytes = 0;
  for (const [i, input] of records.entries()) {
    const record = await encodeRecord(context, topic, input, `records.${i}`);
    bytes += retainedBytes(record);
    if (bytes > REQUEST_BYTES_MAX) {
      const message = `The records exceed ${REQUEST_BYTES_MAX} bytes. Send fewer per request.`;
      throw new ConsoleError(413, "INVALID_REQUEST", message);
    }
    const partition = input.partition ??
      (record.key === null ? null : partitionForKey(record.key, partitionCount));
    if (partition !== null && partition >= partitionCount) {
      const message =
        `Topic ${topic} has no partition ${partition}; it has ${partitionCount} partitions`;
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", message);
    }
    const timestamp = input.timestamp ?? Math.round(context.serviceHost.clock.now());
    pending.push({ ...record, partition, timestamp });
    await scheduler.yieldIfDue();
  }
  await rejectMaskedCompression(context, topic, pending, compression);
  return pending;
}

/**
 * Produces the records and returns their partitions and offsets in request order. Throws
 * `KafkaError` and `ConsoleError`.
 */
export async function produceRecords(
  context: CallerContext,
  topic: string,
  { records, compression = "none" }: ProduceRequest,
): Promise<Produced> {
  const { serviceHost, cluster } = context;
  const inputs = await encodeRecords(context, topic, records, compression);
  // Records without a key all go to one partition, as with Kafka's sticky partitioner.
  const keyless = Math.floor(Math.random() * requireTopic(context, topic).partitions.length);
  const byPartition = Map.groupBy(inputs, ({ partition }) => partition ?? keyless);
  const positions = new Map<RecordInput, { readonly partition: number; readonly offset: string }>();
  const { identities } = getClusterState(serviceHost);
  const identity = await identities.acquire();
  const writer = new BatchWriter({
    cluster,
    topic,
    identity,
    compression: compressionId(compression)!,
  });
  await Promise.all(
    Array.from(byPartition, ([partition, ofPartition]) =>
      writer.write(partition, ofPartition, {
        written(written, baseOffset) {
          for (const [i, record] of written.entries()) {
            positions.set(record, { partition, offset: String(baseOffset + i) });
          }
        },
        rejected(_, error) {
          throw error;
        },
      })),
  );
  // Reuse the producer ID only after success, because after a failure the leaders' sequence numbers
  // for it are unknown.
  identities.release(identity);
  return { records: inputs.map((input) => positions.get(input)!) };
}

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

/**
 * A batch compresses better if it repeats a masked value, and every reader sees the size of a batch. A
 * caller that could compress copied masked bytes together with its own guesses would learn them one
 * character at a time. `compression` is the codec of the request. Throws `ConsoleError` and
 * `KafkaError`.
 */
async function rejectMaskedCompression(
  context: CallerContext,
  topic: string,
  records: readonly PendingRecord[],
  compression: string,
): Promise<void> {
  if (!records.some(({ source }) => source?.hasMasks)) return;
  if (records.length === 1 && isPlainCopy(records[0])) return;
  if (compression === "none") {
    const configsOf = await produceConfigs(context, topic);
    if (!records.some(({ partition }) => configsOf(partition).isCompressed)) return;
  }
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
