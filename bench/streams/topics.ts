/** Writes a workload's input, waits for an application to process it, and checks the output. */
import { committedOffsets, partitionName } from "../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { fetchBatches } from "../../client/consumer/fetch.ts";
import { decodeRecords, LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { Producer } from "../../client/producer/producer.ts";
import type { Workload } from "./workloads.ts";

export const PARTITIONS = 4;
const ALL_PARTITIONS = Array.from({ length: PARTITIONS }, (_, partition) => partition);

/** About the 16 KiB of Java's default `batch.size`. */
const BATCH_RECORDS_MAX = 200;

/** In the past, because brokers reject future timestamps, but within the retention of Kafka's window changelogs. */
const FIRST_TIMESTAMP = Date.now() - 2 * 3_600_000;

const FETCH = { isolation: "committed", maxWaitMs: 0, bytesMax: 1024 * 1024 } as const;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export async function writeInput(client: ClusterClient, workload: Workload): Promise<void> {
  const producers = new Map<string, Producer>();
  for (const topic of workload.topics) {
    const producer = new Producer(client, { topic, batchRecordsMax: BATCH_RECORDS_MAX });
    await producer.start();
    producers.set(topic, producer);
  }
  for (const { topic, key, value, time } of workload.input()) {
    await producers.get(topic)!.send({
      key: key === null ? null : encoder.encode(key),
      value: encoder.encode(value),
      timestamp: FIRST_TIMESTAMP + time,
    });
  }
  for (const producer of producers.values()) await producer.flush();
}

/** Whether the application has committed all its input, and then all of its repartition topic. */
export async function isProcessed(
  client: ClusterClient,
  applicationId: string,
  { topics, repartition }: Workload,
): Promise<boolean> {
  const committed = await committedOffsets(client, applicationId);
  const isWithin = async (topic: string, lagMax: number) => {
    const ends = await listOffsets(client, topic, ALL_PARTITIONS, LATEST);
    return ends.entries().every(([partition, end]) =>
      end - (committed.get(partitionName(topic, partition))?.offset ?? 0) <= lagMax
    );
  };
  for (const topic of topics) if (!await isWithin(topic, 0)) return false;
  if (repartition === undefined) return true;
  // The last offset is a commit marker.
  return await isWithin(`${applicationId}-${repartition}-repartition`, 1);
}

/** Throws unless the committed records are the workload's result. Returns their number. */
export async function checkOutput(
  client: ClusterClient,
  topic: string,
  workload: Workload,
): Promise<number> {
  const check = workload.check();
  let count = 0;
  for (const [partition, end] of await listOffsets(client, topic, ALL_PARTITIONS, LATEST)) {
    for (let offset = 0; offset < end;) {
      const fetched = await fetchBatches(client, topic, new Map([[partition, offset]]), FETCH);
      const { records, nextOffset } = await decodeRecords(fetched.get(partition)!, offset);
      for (const { key, value } of records) check.add(decoder.decode(key!), value!);
      count += records.length;
      offset = nextOffset;
    }
  }
  check.finish();
  return count;
}
