/** Overlaps the store requests of many partitions, whose latency would otherwise add up. */

const CONCURRENT_PARTITIONS_MAX = 16;

/** After a failure, starts no more work, and rejects once the work in flight has ended. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const failures: unknown[] = [];
  let next = 0;
  const runWorker = async () => {
    while (next < items.length && failures.length === 0) {
      const index = next++;
      await work(items[index]).then(
        (result) => results[index] = result,
        (error) => failures.push(error),
      );
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_PARTITIONS_MAX }, runWorker));
  if (failures.length > 0) throw failures[0];
  return results;
}
