/** Finds the stops and alarms of a pipeline in the status topic, which also has those that a poll would miss. */
import {
  CONNECT_STATUS_PARTITIONS,
  CONNECT_STATUS_TOPIC,
} from "../../../../config/internal_topics.ts";
import { listProblems, type TaskProblem } from "../../../../connect/data/task_problem.ts";
import type { TaskStatus } from "../../../../connect/store/status_records.ts";
import { assert } from "../../../../lib/testing/assert.ts";
import { committedRecords } from "../../../support/connect/connect_node.ts";
import { type Pipeline, SIDES } from "./pipeline.ts";

export interface Incidents {
  /** The trace of each failure after which a task did not restart automatically. */
  readonly stops: string[];
  /** Each problem that the task's previous status did not have. */
  readonly alarms: TaskProblem[];
}

/** Histories share a server, so the transaction that a snapshot waits for may belong to any of them. */
export const isWait = ({ code }: TaskProblem): boolean => code === "snapshot_blocked";

async function readStatuses({ servers }: Pipeline): Promise<TaskStatus[]> {
  using client = servers.node.client();
  const decoder = new TextDecoder();
  const statuses: TaskStatus[] = [];
  for (let partition = 0; partition < CONNECT_STATUS_PARTITIONS; partition++) {
    for (const { value } of await committedRecords(client, CONNECT_STATUS_TOPIC, partition)) {
      const record = value === null ? {} : JSON.parse(decoder.decode(value));
      if ("state" in record) statuses.push(record);
    }
  }
  return statuses;
}

export async function readIncidents(pipeline: Pipeline): Promise<Incidents> {
  const statuses = await readStatuses(pipeline);
  const incidents: Incidents = { stops: [], alarms: [] };
  for (const side of SIDES) {
    let previous: Partial<TaskStatus> = {};
    for (const status of statuses.filter((each) => each.connector === pipeline.connector(side))) {
      const hasStopped = status.state === "FAILED" && previous.state !== "FAILED";
      if (hasStopped) incidents.stops.push(status.trace!);
      for (const problem of listProblems(status)) {
        const isKnown = listProblems(previous)
          .some(({ code, table }) => code === problem.code && table === problem.table);
        if (!isKnown && !isWait(problem)) incidents.alarms.push(problem);
      }
      previous = status;
    }
    assert(previous.state !== undefined, `the status topic has no record of the ${side}`);
  }
  return incidents;
}
