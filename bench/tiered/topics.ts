/** Writes, evicts and reads the single partition of a topic. */
import { requireNoError } from "../../client/cluster.ts";
import { listOffset } from "../../client/consumer/reader.ts";
import { waitFor } from "../../lib/testing/wait.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression, type CompressionId } from "../../protocol/records/compression/compression.ts";
import type { Broker } from "../brokers/broker.ts";
import {
  fetchedRecords,
  fetchFrame,
  produceFrames,
  requireProduced,
  topicIds,
} from "../loads/generator/frames.ts";
import { RawConnection } from "../loads/generator/raw_connection.ts";
import type { Target } from "../loads/generator/spec.ts";
import { WAIT } from "./setup.ts";

/** The ListOffsets timestamps that select these offsets. */
export const OFFSET = { end: -1, localStart: -4, lastTiered: -5 } as const;

const TOPIC_RESOURCE = 2;
const SET_OPERATION = 0;

export const RECORD_BYTES = 1024;
const FILL_RECORDS_PER_BATCH = 256;
const FILL_IN_FLIGHT_MAX = 5;

/** The values repeat at this distance, which exceeds the window of the broker's zstd level. */
const DISTINCT_BYTES = 2 * 1024 * 1024;

export interface Payload {
  readonly name: string;
  readonly compression: CompressionId;
}

export const PAYLOADS: readonly Payload[] = [
  { name: "uncompressed", compression: Compression.NONE },
  { name: "LZ4", compression: Compression.LZ4 },
];

export function targetOf(
  { port }: Broker,
  topic: string,
  { compression }: Payload,
  recordsPerBatch: number,
): Target {
  const json = { compression, variants: DISTINCT_BYTES / (RECORD_BYTES * recordsPerBatch) };
  const records = { recordBytes: RECORD_BYTES, recordsPerBatch, json };
  return { port, topics: [topic], partitions: 1, acks: -1, ...records };
}

export const offsetOf = (broker: Broker, topic: string, timestamp: number): Promise<number> =>
  broker.withClient((client) => listOffset(client, topic, 0, timestamp));

/** Appends about `bytes` bytes to the log. */
export async function fill(
  broker: Broker,
  topic: string,
  payload: Payload,
  bytes: number,
): Promise<void> {
  const frames = await produceFrames(targetOf(broker, topic, payload, FILL_RECORDS_PER_BATCH), 1);
  const count = Math.ceil(bytes / frames[0].length);
  const connection = await RawConnection.connect(broker.port);
  try {
    for (let sent = 0, received = 0; received < count; received++) {
      const sentMax = Math.min(count, received + FILL_IN_FLIGHT_MAX);
      while (sent < sentMax) await connection.send(frames[sent++ % frames.length]);
      requireProduced(await connection.receive());
    }
  } finally {
    connection.close();
  }
}

function setLocalRetention(broker: Broker, topic: string, ms: number): Promise<void> {
  return broker.withClient(async (client) => {
    const configs = [{
      name: "local.retention.ms",
      configOperation: SET_OPERATION,
      value: `${ms}`,
    }];
    const { responses: [{ errorCode, errorMessage }] } = await client.request(
      IncrementalAlterConfigs,
      { resources: [{ resourceType: TOPIC_RESOURCE, resourceName: topic, configs }] },
    );
    requireNoError(errorCode, errorMessage);
  });
}

/** Waits until only the store has the topic's records. */
export async function evict(broker: Broker, topic: string): Promise<void> {
  await setLocalRetention(broker, topic, 1);
  await broker.withClient(async (client) => {
    const end = await listOffset(client, topic, 0, OFFSET.end);
    const isEvicted = async () =>
      await listOffset(client, topic, 0, OFFSET.localStart) === end || null;
    await waitFor(isEvicted, `${topic} to be uploaded and evicted`, WAIT);
  });
  await setLocalRetention(broker, topic, -2);
}

export interface Transfer {
  readonly bytes: number;
  readonly ms: number;
}

/** Consumes the entire log with the Java consumer's fetch sizes. Throws if it has a gap. */
export async function consumeAll(broker: Broker, topic: string): Promise<Transfer> {
  const [topicId] = await topicIds({ port: broker.port, topics: [topic] });
  const end = await offsetOf(broker, topic, OFFSET.end);
  const connection = await RawConnection.connect(broker.port);
  const writer = new Writer();
  const startMs = performance.now();
  let bytes = 0;
  try {
    for (let offset = 0; offset < end;) {
      if (performance.now() - startMs > WAIT.timeoutMs) {
        throw new Error(`consuming ${topic} timed out at offset ${offset} of ${end}`);
      }
      await connection.send(fetchFrame(topicId, offset, writer));
      const batch = new BatchView(fetchedRecords(await connection.receive()));
      for (; batch.sizeIfComplete() > 0; batch.moveTo(batch.end)) {
        if (batch.baseOffset !== offset) {
          throw new Error(`expected offset ${offset} of ${topic}, got ${batch.baseOffset}`);
        }
        bytes += batch.size;
        offset = batch.nextOffset;
      }
    }
  } finally {
    connection.close();
  }
  return { bytes, ms: performance.now() - startMs };
}
