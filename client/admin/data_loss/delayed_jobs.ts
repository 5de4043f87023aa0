/** Warns of changes that discard a queue's delayed jobs, or leave them behind (ADR 64). */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { queueOfDelayed } from "../../../protocol/delayed_jobs.ts";
import { ifAvailable } from "../../availability.ts";
import type { ClusterClient } from "../../cluster.ts";
import { delayedLevels } from "../delayed_jobs.ts";
import { nullOn } from "../requests.ts";

const COUNT_MS_MAX = 3_000;

const EFFECTS = {
  discarded: "will be discarded, and will never run",
  atRisk: "can be discarded, unless retention is unlimited and cleanup.policy is delete",
  kept: "will run if the topic is created again, unless you delete their .takhin-delayed topic too",
};

/** A list has the offsets of a purge, or of a reset of the forwarders' group, which has the topic's name. */
export async function delayedJobWarnings(
  cluster: ClusterClient,
  topic: string,
  change: "delete" | "cleanup" | readonly { topic?: string; partition: number; offset: number }[],
): Promise<{ code: string; message: string; remedy: null; values: Record<string, string> }[]> {
  const queue = queueOfDelayed(topic) ?? topic;
  if (queue === topic && change !== "delete") return [];
  const read = ifAvailable(delayedLevels(cluster, queue).then((levels) => levels ?? []))
    .catch(nullOn("GROUP_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED"));
  const levels = await awaitWithTimeout(cluster.clock, COUNT_MS_MAX, read);
  const count = levels?.reduce((sum, { partition, from, until }) => {
    if (typeof change === "string") return sum + until - from;
    const to = change.find((at) => at.partition === partition && (at.topic ?? topic) === topic);
    return sum + Math.max(0, Math.min(until, to?.offset ?? 0) - from);
  }, 0);
  // A failed count is no sign that an arbitrary topic is a queue.
  if (count === 0 || (count === undefined && queue === topic)) return [];
  const effect = queue === topic ? "kept" : change === "cleanup" ? "atRisk" : "discarded";
  const jobs = count?.toLocaleString("en") ?? "An unknown number of";
  const message = `${jobs} delayed job${count === 1 ? "" : "s"} of ${queue} ${EFFECTS[effect]}.`;
  return [{
    code: "delayedJobs",
    message,
    remedy: null,
    values: { queue, jobs: `${count ?? ""}`, effect },
  }];
}
