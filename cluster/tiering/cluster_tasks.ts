/** Runs the store operations that concern the whole cluster, on the live broker with the lowest ID. */
import { isActive } from "../image/metadata_image.ts";
import type { TieringContext } from "./context.ts";
import { RetriedTask } from "./retried_task.ts";

/** During a failover, two brokers may run the same task, so it must be safe to run concurrently. */
export interface ClusterTask {
  /** Names the task in the log and in health checks, such as "deleting topics". */
  readonly operation: string;
  /** Called on every tick. It must be cheap. */
  isDue(): boolean;
  /** Repeated with a backoff until it succeeds. */
  run(): Promise<void>;
}

export class ClusterTasks {
  private readonly tasks = new Map<ClusterTask, RetriedTask>();

  constructor(private readonly context: TieringContext) {}

  private get isResponsible(): boolean {
    const { nodeId, image } = this.context;
    const active = image().brokers.keys().filter((id) => isActive(image(), id));
    return Math.min(...active) === nodeId;
  }

  add(task: ClusterTask): void {
    const run = () => this.isResponsible && task.isDue() ? task.run() : Promise.resolve();
    this.tasks.set(task, new RetriedTask(this.context, task.operation, run));
  }

  tick(): void {
    if (!this.isResponsible) return;
    for (const [task, retried] of this.tasks) if (task.isDue()) retried.request();
  }

  stop(): void {
    for (const retried of this.tasks.values()) retried.stop();
  }
}
