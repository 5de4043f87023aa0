/** The overdue jobs of each queue (ADR 48), which an autoscaler needs while no worker runs. */
import { countDelayedJobs } from "../../../client/admin/delayed_jobs.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { forEachInSteps } from "../../../lib/async/steps.ts";
import { type Family, gauge, labels, rows } from "../../../metrics/family.ts";
import { queueOfDelayed } from "../../../protocol/delayed_jobs.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";
import { isReportedBy } from "./topics.ts";

const HELP = "Delayed jobs that are due, but not yet in the queue's topic; omitted if unknown.";
export const OVERDUE_JOBS = gauge("takhin_queue_overdue_jobs", HELP, ["topic"]);

/** A slower count continues in the background. Until it ends, the previous one is reported, unless it has expired. */
const WAIT_MS_MAX = 2_000;
const EXPIRY_MS = 90_000;
const REFRESH_MS = 5_000;

export class OverdueCount {
  overdue: number | null = null;
  endedMs = -Infinity;
  private isRunning = false;

  constructor(readonly queue: string) {}

  async refresh({ client, services: { clock, scheduler, logger } }: NodeView): Promise<void> {
    const { queue } = this;
    if (this.isRunning || clock.monotonic() - this.endedMs < REFRESH_MS) return;
    this.isRunning = true;
    await scheduler.yield();
    const jobs = await countDelayedJobs(client, queue, { run: (each) => scheduler.runLater(each) })
      .catch((error) => logger.debug("failed to count jobs", { queue, error: String(error) }));
    this.overdue = jobs?.overdue ?? null;
    this.endedMs = clock.monotonic();
    this.isRunning = false;
  }
}

/** `counts` is keyed by the image of the delayed jobs' topic, so a count is dropped when that changes or is deleted. */
export async function overdueFamily(
  view: NodeView,
  { topic: only, group, showsNames }: Selection,
  counts: WeakMap<object, OverdueCount>,
): Promise<Family> {
  const { image, nodeId, clock, scheduler } = view.services;
  const selected: OverdueCount[] = [];
  const topics = showsNames && (group === null || only !== null) ? image.topicsByName.values() : [];
  await scheduler.runLater(forEachInSteps(topics, (topic) => {
    const queue = queueOfDelayed(topic.name);
    if (queue === null || !isReportedBy(nodeId, topic)) return;
    if (only === null || only === queue) {
      selected.push(counts.getOrInsert(topic, new OverdueCount(queue)));
    }
  }));
  const refreshes = selected.map((each) => each.refresh(view));
  await awaitWithTimeout(clock, WAIT_MS_MAX, Promise.all(refreshes));
  const valid = selected.filter(({ endedMs }) => clock.monotonic() - endedMs < EXPIRY_MS);
  return rows(OVERDUE_JOBS, valid, ({ queue }) => labels({ topic: queue }), (each) => each.overdue);
}
