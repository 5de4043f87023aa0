/**
 * The records of the status topic, and the state of one of its partitions. A task's records are in the
 * partition of its assignment, and only that partition's leader writes them.
 */
import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { StoredProblem, TaskProblem } from "../data/task_problem.ts";
import type { TaskProgress } from "../plugins/plugin.ts";
import type { FailureKind } from "../tasks/failure.ts";
import { activeTasks, type Connectors, type StoredConnector } from "./connector.ts";
import { areIntegers, areStrings, decodeVersioned, encodeVersioned } from "./versioned_json.ts";

export const TASK_STATES = ["UNASSIGNED", "RUNNING", "PAUSED", "FAILED", "RESTARTING"] as const;
export type TaskState = typeof TASK_STATES[number];

export interface TaskStatus {
  readonly connector: string;
  readonly connectorId: string;
  readonly task: number;
  readonly generation: number;
  readonly state: TaskState;
  readonly nodeId: number;
  /** `host:port` of the node. */
  readonly workerId: string;
  /** The last failure, without secrets. */
  readonly trace?: string;
  /** The kind of that failure. */
  readonly failureKind?: FailureKind;
  /** The automatic restarts in this generation. */
  readonly restarts?: number;
  /** The Unix time in milliseconds of the next automatic restart. */
  readonly retryAtMs?: number;
  /** The Unix times in milliseconds at which its worker used too much memory, in this generation. */
  readonly memoryKillsMs?: readonly number[];
  readonly progress?: TaskProgress;
  /** The next run inherits them, also in another generation or on another node. */
  readonly problems?: readonly StoredProblem[];
  readonly failureProblem?: TaskProblem;
}

/** A topic that a connector has produced to or consumed from (KIP-558). */
export interface ActiveTopic {
  readonly connector: string;
  readonly connectorId: string;
  readonly topicsEpoch: number;
  readonly topic: string;
}

const TASK_PREFIX = "task-";
const TOPIC_PREFIX = "topic-";

const taskKey = (connector: string, task: number) => `${TASK_PREFIX}${task}:${connector}`;

export function taskStatusRecord(status: TaskStatus): TextRecord {
  return { key: taskKey(status.connector, status.task), value: encodeVersioned(status) };
}

export function activeTopicRecord(active: ActiveTopic): TextRecord {
  const key = `${TOPIC_PREFIX}${active.topic}:${active.connector}`;
  return { key, value: encodeVersioned(active) };
}

function decodeTaskStatus(text: string): TaskStatus {
  return decodeVersioned(
    text,
    (value) =>
      areStrings(value.connector, value.connectorId, value.workerId) &&
      areIntegers(value.task, value.generation, value.nodeId) &&
      TASK_STATES.some((state) => state === value.state),
  );
}

function decodeActiveTopic(text: string): ActiveTopic {
  return decodeVersioned(
    text,
    (value) =>
      areStrings(value.connector, value.connectorId, value.topic) && areIntegers(value.topicsEpoch),
  );
}

function isCurrent(active: ActiveTopic, connector: StoredConnector | undefined): boolean {
  return active.connectorId === connector?.id && active.topicsEpoch === connector.topicsEpoch;
}

export class StatusPartition {
  private readonly tasks = new Map<string, TaskStatus>();
  private readonly topics = new Map<string, ActiveTopic>();

  constructor(readonly partition: number) {}

  /** Throws `UnreadableRecordError`. */
  apply({ key, value }: TextRecord): void {
    this.tasks.delete(key);
    this.topics.delete(key);
    if (value === null) return;
    if (key.startsWith(TASK_PREFIX)) this.tasks.set(key, decodeTaskStatus(value));
    if (key.startsWith(TOPIC_PREFIX)) this.topics.set(key, decodeActiveTopic(value));
  }

  /** Returns null if the task has no status in its current generation. */
  taskStatus(connector: StoredConnector, task: number): TaskStatus | null {
    const status = this.tasks.get(taskKey(connector.name, task));
    const isCurrent = status?.connectorId === connector.id &&
      status.generation === connector.tasks[task]?.generation;
    return isCurrent ? status : null;
  }

  /** Returns the task's last problems in any generation. */
  problems({ name, id }: StoredConnector, task: number): readonly StoredProblem[] {
    const status = this.tasks.get(taskKey(name, task));
    return status?.connectorId === id ? status.problems ?? [] : [];
  }

  activeTopics(connector: StoredConnector): string[] {
    return [...this.topics.values()]
      .filter((active) => isCurrent(active, connector)).map(({ topic }) => topic);
  }

  /** The tombstones for the records of tasks and topics that no longer exist. `all` must be newer than this state. */
  tombstones(all: Connectors): TextRecord[] {
    const tasks = [...this.tasks].filter(([, status]) => {
      const connector = all.get(status.connector);
      return connector?.id !== status.connectorId ||
        activeTasks(connector)[status.task]?.partition !== this.partition;
    });
    const topics = [...this.topics]
      .filter(([, active]) => !isCurrent(active, all.get(active.connector)));
    return [...tasks, ...topics].map(([key]) => ({ key, value: null }));
  }
}
