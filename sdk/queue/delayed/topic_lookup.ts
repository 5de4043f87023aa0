/** Combines the periodic topic lookups of workers that share connections into one request. */
import type { ClusterClient, TopicMetadata } from "../../../client/cluster.ts";
import { sleep } from "../../../lib/async/clock.ts";

/** How long a batch collects names, and thus how late a queue's first delayed job can be. */
export const BATCH_MS = 500;

interface Batch {
  readonly names: Set<string>;
  readonly topics: Promise<readonly TopicMetadata[]>;
}

/** The batches that have not been sent, by sharing key. */
const batches = new Map<string, Batch>();

async function send(cluster: ClusterClient, key: string, names: Set<string>) {
  await sleep(cluster.clock, BATCH_MS);
  batches.delete(key);
  return (await cluster.metadata([...names])).topics;
}

/** Returns undefined if the batch fails, which can be specific to its sender. The caller then sends its own request. */
export async function lookUpInBatch(
  cluster: ClusterClient,
  key: string,
  topic: string,
): Promise<TopicMetadata | undefined> {
  let batch = batches.get(key);
  if (batch === undefined) {
    const names = new Set<string>();
    batch = { names, topics: send(cluster, key, names).catch(() => []) };
    batches.set(key, batch);
  }
  batch.names.add(topic);
  return (await batch.topics).find(({ name }) => name === topic);
}
