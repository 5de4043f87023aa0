/**
 * Encodes the generator's requests. Responses arrive in order on each connection, so all requests
 * use the same correlation ID.
 */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { decodeFrame, encodeFrame } from "../../../peers/frames.ts";
import { encode } from "../../../protocol/codec/codec.ts";
import { ResponseHeader } from "../../../protocol/headers.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { createBatch } from "../../micro/records.ts";
import { createJsonBatch } from "./json_batch.ts";
import type { Target } from "./spec.ts";

/** The versions that the Kafka 4.3 clients use. */
const PRODUCE_VERSION = 13;
const FETCH_VERSION = 18;

const HEADER = { correlationId: 0, clientId: "takhin-bench" };
const PRODUCE_TIMEOUT_MS = 30_000;

/** The Java consumer's defaults. */
const FETCH_WAIT_MS = 500;
const FETCH_BYTES_MAX = 50 * 1024 * 1024;
const PARTITION_BYTES_MAX = 1024 * 1024;

/** Returns the topic IDs in the order of `topics`. */
export async function topicIds(
  { port, topics }: Pick<Target, "port" | "topics">,
): Promise<string[]> {
  const client = new ClusterClient({ bootstrapServers: `127.0.0.1:${port}` });
  try {
    const response = await client.metadata(topics);
    const ids = new Map(response.topics.map(({ name, topicId }) => [name, topicId]));
    return topics.map((topic) => ids.get(topic)!);
  } finally {
    client.close();
  }
}

/** Returns requests that together write each variant of the batch to every partition. */
export async function produceFrames(
  target: Target,
  partitionsPerRequest: number,
): Promise<Uint8Array[]> {
  const { recordBytes, recordsPerBatch, acks, partitions, json } = target;
  const all = (await topicIds(target)).flatMap((topicId) =>
    Array.from({ length: partitions }, (_, index) => ({ topicId, index }))
  );
  return Array.from({ length: json?.variants ?? 1 }, (_, variant) => {
    const records = json
      ? createJsonBatch(recordBytes, recordsPerBatch, json.compression, Date.now(), variant)
      : createBatch(recordBytes, recordsPerBatch, Compression.NONE, Date.now());
    return framesOf(records, all, partitionsPerRequest, acks);
  }).flat();
}

function framesOf(
  records: Uint8Array,
  all: readonly { readonly topicId: string; readonly index: number }[],
  partitionsPerRequest: number,
  acks: Target["acks"],
): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let first = 0; first < all.length; first += partitionsPerRequest) {
    const byTopic = Map.groupBy(
      all.slice(first, first + partitionsPerRequest),
      ({ topicId }) => topicId,
    );
    const topicData = [...byTopic].map(([topicId, entries]) => ({
      topicId,
      partitionData: entries.map(({ index }) => ({ index, records })),
    }));
    const writer = new Writer();
    const body = { acks, timeoutMs: PRODUCE_TIMEOUT_MS, topicData };
    encodeFrame(Produce, PRODUCE_VERSION, HEADER, body, writer);
    frames.push(writer.copy());
  }
  return frames;
}

/** Returns a successful response to a Produce request for one partition. */
export function producedFrame(): Uint8Array {
  const writer = new Writer();
  writer.int32(0);
  const bodyStart = writer.pos;
  encode(ResponseHeader, 1, HEADER, writer);
  encode(Produce.response, PRODUCE_VERSION, { responses: [{ partitionResponses: [{}] }] }, writer);
  writer.setInt32(0, writer.pos - bodyStart);
  return writer.copy();
}

/** Throws `KafkaError` if any partition in a Produce response has an error. */
export function requireProduced(frame: Uint8Array): void {
  for (const { partitionResponses } of decodeFrame(Produce, PRODUCE_VERSION, frame).responses) {
    for (const { errorCode, errorMessage } of partitionResponses) {
      requireNoError(errorCode, errorMessage);
    }
  }
}

/** Encodes a Fetch request for partition 0, starting at `fetchOffset`, with `minBytes` of 1. */
export function fetchFrame(topicId: string, fetchOffset: number, writer: Writer): Uint8Array {
  writer.reset();
  const body = {
    maxWaitMs: FETCH_WAIT_MS,
    minBytes: 1,
    maxBytes: FETCH_BYTES_MAX,
    topics: [{
      topicId,
      partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: PARTITION_BYTES_MAX }],
    }],
  };
  encodeFrame(Fetch, FETCH_VERSION, HEADER, body, writer);
  return writer.finish();
}

/** Returns the records in a Fetch response. Throws `KafkaError`. */
export function fetchedRecords(frame: Uint8Array): Uint8Array {
  const { errorCode, responses } = decodeFrame(Fetch, FETCH_VERSION, frame);
  requireNoError(errorCode);
  const [partition] = responses[0].partitions;
  requireNoError(partition.errorCode);
  return partition.records as Uint8Array;
}
