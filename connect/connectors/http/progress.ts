/**
 * Commits the progress within one `put`, which can take thousands of requests. Otherwise each restart would
 * repeat them all, and a server with a rate limit might never receive the later records.
 */
import type { SinkRecord } from "../../data/record.ts";
import type { SinkPosition, SinkTask, SinkTaskContext } from "../../plugins/plugin.ts";

const COMMIT_INTERVAL_MS = 1000;

/** `task.put` must deliver its records before it resolves. It gets `sliceSize` records at a time. */
export async function putWithCommits(
  task: SinkTask,
  records: readonly SinkRecord[],
  sliceSize: number,
  context: Pick<SinkTaskContext, "clock" | "commit" | "logger">,
): Promise<void> {
  const { clock, logger } = context;
  const delivered = new Map<string, SinkPosition>();
  let commitDueMs = clock.monotonic() + COMMIT_INTERVAL_MS;
  const commit = async () => {
    const positions = [...delivered.values()];
    delivered.clear();
    for (const position of positions) await context.commit(position);
    commitDueMs = clock.monotonic() + COMMIT_INTERVAL_MS;
  };
  try {
    for (let start = 0; start < records.length; start += sliceSize) {
      if (clock.monotonic() >= commitDueMs) await commit();
      const slice = records.slice(start, start + sliceSize);
      await task.put(slice);
      for (const { origin: { topic, partition, offset } } of slice) {
        delivered.set(`${topic}-${partition}`, { topic, partition, offset: offset + 1 });
      }
    }
  } catch (error) {
    await commit().catch(({ message }: Error) =>
      logger.warn("failed to commit the offsets of delivered records", { error: message })
    );
    throw error;
  }
}
