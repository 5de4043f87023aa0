/**
 * The changelog offsets that members report for their local state. The assignor prefers members that
 * have state for a task. As in Kafka, reports are not stored in the log.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { abbreviate } from "./topology/topology_check.ts";

export interface TaskOffset {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly offset: number;
}

type Field = "taskOffsets" | "taskEndOffsets";

/** Both lists are sorted by task. */
type Report = Readonly<Record<Field, readonly TaskOffset[]>>;

const NO_REPORT: Report = { taskOffsets: [], taskEndOffsets: [] };

/** Reports are only hints, so one that would take a group above this size is dropped. */
export const REPORTS_BYTES_MAX = 8 * 1024 * 1024;
const ENTRY_BYTES = 64;

function sizeOf({ taskOffsets, taskEndOffsets }: Report): number {
  const add = (sum: number, each: TaskOffset) => sum + ENTRY_BYTES + each.subtopologyId.length;
  return taskOffsets.reduce(add, 0) + taskEndOffsets.reduce(add, 0);
}

function byTask(a: TaskOffset, b: TaskOffset): number {
  if (a.subtopologyId === b.subtopologyId) return a.partition - b.partition;
  return a.subtopologyId < b.subtopologyId ? -1 : 1;
}

/** Entries are copied to drop their unknown tagged fields. */
function normalize(offsets: readonly TaskOffset[]): TaskOffset[] {
  const sorted = offsets
    .map(({ subtopologyId, partition, offset }) => ({ subtopologyId, partition, offset }))
    .sort(byTask);
  const duplicate = sorted.find((each, i) => i > 0 && byTask(sorted[i - 1], each) === 0);
  if (duplicate === undefined) return sorted;
  throw new KafkaError(
    "INVALID_REQUEST",
    "Task offsets contain a duplicate entry for subtopology " +
      `${abbreviate(duplicate.subtopologyId)} and partition ${duplicate.partition}.`,
  );
}

export class TaskOffsetReports {
  private readonly byMember = new Map<string, Report>();
  private bytes = 0;

  of(memberId: string): Report {
    return this.byMember.get(memberId) ?? NO_REPORT;
  }

  /** A null list is unchanged. Throws INVALID_REQUEST if a list repeats a task. */
  update(
    memberId: string,
    { taskOffsets, taskEndOffsets }: Record<Field, readonly TaskOffset[] | null>,
  ): void {
    if (taskOffsets === null && taskEndOffsets === null) return;
    const before = this.of(memberId);
    const report = {
      taskOffsets: taskOffsets === null ? before.taskOffsets : normalize(taskOffsets),
      taskEndOffsets: taskEndOffsets === null ? before.taskEndOffsets : normalize(taskEndOffsets),
    };
    this.delete(memberId);
    const bytes = this.bytes + sizeOf(report);
    if (bytes > REPORTS_BYTES_MAX) return;
    this.byMember.set(memberId, report);
    this.bytes = bytes;
  }

  delete(memberId: string): void {
    this.bytes -= sizeOf(this.of(memberId));
    this.byMember.delete(memberId);
  }

  /** Drops the reports of joins whose records were rejected. */
  retain(members: ReadonlyMap<string, unknown>): void {
    for (const memberId of this.byMember.keys()) if (!members.has(memberId)) this.delete(memberId);
  }
}
