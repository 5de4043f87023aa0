/**
 * Makes sure that no earlier task of a source connector can still commit when a task reads its offsets
 * (KIP-618). A new config may move a source partition from one task to another.
 */
import { RetriableError } from "../../connect/data/errors.ts";
import type { StoredConnector } from "../../connect/store/connector.ts";
import { sleep } from "../../lib/async/clock.ts";
import { fenceTasks } from "./cluster_operations.ts";
import type { NodeParts } from "./node_parts.ts";
import type { StatusTopic } from "./status_topic.ts";

const WAIT_MS_MAX = 30_000;
const POLL_MS = 50;

/** Must precede a task's first status, by which the other tasks know that its predecessor is fenced. */
export async function fencePredecessor(
  node: NodeParts,
  { name, type, tasks }: StoredConnector,
  task: number,
): Promise<void> {
  if (type === "source" && tasks.length > 1) await fenceTasks(node, name, task, task + 1);
}

/** Fences the tasks that were removed, and waits until every other task has fenced its predecessor. */
export async function fenceEarlierTasks(
  node: NodeParts,
  statuses: StatusTopic,
  connector: () => StoredConnector,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = node.services;
  const { name, tasks, taskIdsUsed } = connector();
  await fenceTasks(node, name, tasks.length, taskIdsUsed);
  const deadlineMs = clock.monotonic() + WAIT_MS_MAX;
  for (const [task, { partition }] of tasks.entries()) {
    while ((await statuses.read(partition)).taskStatus(connector(), task) === null) {
      signal.throwIfAborted();
      if (clock.monotonic() > deadlineMs) {
        throw new RetriableError(`Timed out waiting for task ${task} to take over its new config.`);
      }
      await sleep(clock, POLL_MS);
    }
  }
}
