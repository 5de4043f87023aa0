/** Writes a task's status and active topics to the status topic, only when they change. */
import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { StoredConnector } from "../../connect/store/connector.ts";
import { activeTopicRecord, taskStatusRecord } from "../../connect/store/status_records.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { NodeParts } from "./node_parts.ts";
import type { StatusTopic } from "./status_topic.ts";
import type { LocalTaskState } from "./task_state.ts";

export interface TaskPublisherOptions {
  readonly node: NodeParts;
  readonly statuses: StatusTopic;
  /** The latest version of the connector that has this generation of the task. */
  readonly connector: () => StoredConnector;
  readonly task: number;
  readonly state: LocalTaskState;
  /** Nothing is written once it is aborted, because the records may belong to another generation by then. */
  readonly signal: AbortSignal;
}

export class TaskPublisher {
  private readonly unwrittenTopics = new Set<string>();
  private isDirty = false;
  private isWriting = false;

  constructor(private readonly options: TaskPublisherOptions) {}

  /** Writes the current status. Rejects unless this node leads the task's status partition. */
  async write(signal = this.options.signal): Promise<void> {
    const { statuses, connector, task, state } = this.options;
    if (state.problems === undefined) {
      const stored = await statuses.read(connector().tasks[task].partition);
      if (state.problems === undefined) state.inherit(stored.taskStatus(connector(), task));
      state.problems ??= stored.problems(connector(), task);
    }
    let topics: string[] = [];
    let topicsEpoch = 0;
    await statuses.write(connector().tasks[task].partition, () => {
      signal.throwIfAborted();
      topics = [...this.unwrittenTopics];
      topicsEpoch = connector().topicsEpoch;
      return [...topics.map((topic) => this.topicRecord(topic)), this.statusRecord()];
    });
    if (topicsEpoch !== connector().topicsEpoch) return;
    for (const topic of topics) this.unwrittenTopics.delete(topic);
  }

  /** Writes the current status in the background. */
  publish(): void {
    this.isDirty = true;
    void this.flush();
  }

  addTopic(topic: string): void {
    this.unwrittenTopics.add(topic);
    this.publish();
  }

  /** Must be called periodically, to retry a failed write. */
  async flush(): Promise<void> {
    if (this.isWriting) return;
    const { node: { logger }, connector, task, signal } = this.options;
    this.isWriting = true;
    try {
      while (this.isDirty && !signal.aborted) {
        this.isDirty = false;
        await this.write();
      }
    } catch (error) {
      this.isDirty = true;
      const fields = { connector: connector().name, task, error: String(error) };
      if (!signal.aborted) logger.warn("failed to write the status of a task", fields);
    } finally {
      this.isWriting = false;
    }
  }

  private topicRecord(topic: string): TextRecord {
    const { name, id, topicsEpoch } = this.options.connector();
    return activeTopicRecord({ connector: name, connectorId: id, topicsEpoch, topic });
  }

  private statusRecord(): TextRecord {
    const { node: { services: { nodeId, image } }, task } = this.options;
    const { state, trace, failureKind, restarts, retryAtMs, problems, failureProblem, progress } =
      this.options.state;
    const { name, id, tasks } = this.options.connector();
    const [{ host, port }] = image.brokers.get(nodeId)!.endpoints;
    const { memoryKillsMs } = this.options.state;
    return taskStatusRecord({
      ...{ connector: name, connectorId: id, task, generation: tasks[task].generation },
      ...{ state, nodeId, workerId: hostPort(host, port), trace, restarts, retryAtMs },
      ...state === "FAILED" && { failureKind },
      ...{ problems, failureProblem, progress, memoryKillsMs },
    });
  }
}
