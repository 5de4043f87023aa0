/** Produces the records of a REST API request. */
import { BatchWriter } from "../../../../client/producer/batch_writer.ts";
import { partitionForKey } from "../../../../client/producer/partitioner.ts";
import { EventLoopYielder } from "../../../../lib/async/event_loop_yielder.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordInput } from "../../../../protocol/records/builder.ts";
import { compressionId } from "../../../../protocol/records/compression/compression.ts";
import type { NewRecord, Produced, ProduceRequest } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { rejectMaskedCompression } from "./masked_compression.ts";
import { type EncodedRecord, encodeRecord } from "./record_encoding.ts";
import { requireTopic } from "../topics/topic_changes.ts";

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
  const yielder = new EventLoopYielder(context.serviceHost);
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
    await yielder.yieldIfDue();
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
