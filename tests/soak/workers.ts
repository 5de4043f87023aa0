/** Finds the Connect workers of the connectors that run from start to end, in the nodes' logs. */
import type { LogLine } from "../support/processes/node_process.ts";

const CONNECTORS: readonly unknown[] = ["source", "sink"];

export interface Worker {
  readonly connector: string;
  readonly pid: number;
  /** Whether the node has stopped its task. No config changes, so the task has then moved. */
  hasMoved: boolean;
}

/** Returns all workers that a node has started. A crashed worker does not count as moved. */
export function workersOf(log: readonly LogLine[]): Worker[] {
  const workers: Worker[] = [];
  for (const { message, connector, pid } of log) {
    if (!CONNECTORS.includes(connector)) continue;
    if (message === "started a Connect worker") {
      workers.push({ connector: String(connector), pid: Number(pid), hasMoved: false });
    } else if (message === "stopping task") {
      // A task may fail and restart when its partition moves, before the node stops it.
      for (const worker of workers) worker.hasMoved ||= worker.connector === connector;
    }
  }
  return workers;
}
