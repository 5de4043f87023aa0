/** Map keys for partitions. They repeat across requests, and a new string must be flattened and hashed. */

const CACHE_SLOTS = 1024;
const cache = new Array<{ topicId: string; index: number; key: string } | null>(CACHE_SLOTS).fill(
  null,
);

export function partitionKey(topicId: string, index: number): string {
  const slot = (topicId.charCodeAt(0) * 97 + topicId.charCodeAt(1) * 13 + index) &
    (CACHE_SLOTS - 1);
  const cached = cache[slot];
  if (cached?.index === index && cached.topicId === topicId) return cached.key;
  const key = `${topicId}/${index}`;
  cache[slot] = { topicId, index, key };
  return key;
}
