/** Reads whole topics and writes text records through a `ClusterClient`. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { readCommitted } from "../committed_records.ts";
import type { ReadRecord } from "../records.ts";

const text = (base64: string | null) =>
  base64 === null ? null : new TextDecoder().decode(Uint8Array.fromBase64(base64));

async function isStable(cluster: ClusterClient, topic: string): Promise<boolean> {
  const { partitions } = await cluster.withRetries(() => cluster.topic(topic));
  const all = partitions.map(({ partitionIndex }) => partitionIndex);
  const ends = await listOffsets(cluster, topic, all, LATEST);
  const stable = await listOffsets(cluster, topic, all, LATEST, "committed");
  return all.every((partition) => stable.get(partition)! >= ends.get(partition)!);
}

/**
 * Returns the committed records of all partitions, with their bytes as text. A commit is acknowledged before
 * its markers are written, so with `waitsForMarkers` this first waits until no transaction is open.
 */
export async function committedRecords(
  cluster: ClusterClient,
  topic: string,
  { waitsForMarkers = true } = {},
): Promise<ReadRecord[]> {
  if (waitsForMarkers) {
    await waitUntil(() => isStable(cluster, topic), `no open transaction in ${topic}`);
  }
  return await cluster.withRetries(async () => {
    const records: ReadRecord[] = [];
    const { length } = (await cluster.topic(topic)).partitions;
    for (let partition = 0; partition < length; partition++) {
      records.push(...(await readCommitted(cluster, topic, partition, 0)).records);
    }
    return records.map(({ key, value, headers, ...rest }) => ({
      ...rest,
      key: text(key),
      value: text(value),
      headers: headers.map(([name, value]) => [name, text(value)] as const),
    }));
  });
}

export async function committedValues(
  cluster: ClusterClient,
  topic: string,
): Promise<(string | null)[]> {
  return (await committedRecords(cluster, topic)).map(({ value }) => value);
}

export async function produceValues(
  cluster: ClusterClient,
  topic: string,
  values: readonly string[],
  partition = 0,
): Promise<void> {
  await using producer = new Producer(cluster, { topic });
  await producer.start();
  for (const value of values) {
    await producer.send({ value: new TextEncoder().encode(value), timestamp: 1_000 }, partition);
  }
}
