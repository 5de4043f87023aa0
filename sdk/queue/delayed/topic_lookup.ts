/** Combines the periodic topic lookups of workers that share connections into one request. */
import type { ClusterClient, TopicMetadata } from "../../../client/cluster.ts";
import { sleep } from "../../../lib/async/clock.ts";

/** How long a batch collects names, and thus how late a queue's first delayed job can be. */
export const BATCH_MS = 500;

const batches = new Map<string, { names: Set<string>; topics: Promise<TopicMetadata[]> }>();

async function send(cluster: ClusterClient, key: string, names: Set<string>) {
  await sleep(cluster.clock, BATCH_MS);
  batches.delete(key);
  return (await cluster.metadata([...names])).topics;
}

/** Returns undefined if the batch fails, which can be specific to its sender. The caller then sends its own request. */
export async function lookUpInBatch(cluster: ClusterClient, key: string, topic: string) {
  const names = batches.get(key)?.names ?? new Set<string>();
  const topics = batches.get(key)?.topics ?? send(cluster, key, names).catch(() => []);
  batches.set(key, { names: names.add(topic), topics });
  return (await topics).find(({ name }) => name === topic);
}
