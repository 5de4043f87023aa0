/** The threads that validate, recompress and encrypt produced batches. */
import { counter, type Family, gauge, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const BATCH_POOL_METRICS = {
  threads: gauge("takhin_batch_threads", "Running batch threads, at most `num.io.threads`."),
  batches: counter("takhin_batch_thread_batches_total", "Batches handed to the batch threads."),
  busy: counter("takhin_batch_thread_busy_seconds_total", "Time that batch threads have worked."),
  queued: gauge("takhin_batch_queue_size", "Batches that wait because all batch threads are busy."),
};

export function batchPoolFamilies({ services: { batchPool } }: NodeView): Family[] {
  const { batches, workMs, queued } = batchPool.counts;
  return [
    single(BATCH_POOL_METRICS.threads, batchPool.executor.threadCount),
    single(BATCH_POOL_METRICS.batches, batches),
    single(BATCH_POOL_METRICS.busy, workMs / 1000),
    single(BATCH_POOL_METRICS.queued, queued),
  ];
}
