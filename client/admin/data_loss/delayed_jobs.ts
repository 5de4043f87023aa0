/** Warns of changes that discard a queue's delayed jobs, or leave them behind (ADR 48). */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { queueOfDelayed } from "../../../protocol/delayed_jobs.ts";
import { ifAvailable } from "../../availability.ts";
import type { ClusterClient } from "../../cluster.ts";
import { delayedLevels, type LevelRange } from "../delayed_jobs.ts";
import { nullOn } from "../requests.ts";

const COUNT_MS_MAX = 3_000;

const EFFECTS = {
  discarded: "will be discarded, and will never run",
  atRisk: "can be discarded, unless retention is unlimited and cleanup.policy is delete",
  kept: "will run if the topic is created again, unless you delete their .takhin-delayed topic too",
};

/** An offset up to which a purge deletes jobs, or to which a reset moves the forwarders' group. */
interface NewOffset {
  readonly topic?: string;
  readonly partition: number;
  readonly offset: number;
}

/** A topic's deletion, a change of its cleanup configs, or new offsets. */
type Change = "delete" | "cleanup" | readonly NewOffset[];

function affectedJobs(topic: string, level: LevelRange, change: Change): number {
  const { partition, from, until } = level;
  if (typeof change === "string") return until - from;
  const to = change.find((at) => at.partition === partition && (at.topic ?? topic) === topic);
  return Math.max(0, Math.min(until, to?.offset ?? 0) - from);
}

/** For a reset of offsets, `topic` is the group's ID, because the forwarders' group has its topic's name. */
export async function delayedJobWarnings(
  cluster: ClusterClient,
  topic: string,
  change: Change,
): Promise<{ code: string; message: string; remedy: null; values: Record<string, string> }[]> {
  const queue = queueOfDelayed(topic) ?? topic;
  if (queue === topic && change !== "delete") return [];
  const read = ifAvailable(delayedLevels(cluster, queue).then((levels) => levels ?? []))
    .catch(nullOn("GROUP_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED"));
  const levels = await awaitWithTimeout(cluster.clock, COUNT_MS_MAX, read);
  const count = levels?.reduce((sum, level) => sum + affectedJobs(topic, level, change), 0);
  // If the count failed, only the name of a topic of delayed jobs shows that there is a queue.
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
