/**
 * Reports the log directories of this broker's replicas to the controller (AssignReplicasToDirs,
 * KIP-858; `AssignmentsManager` in Kafka). A replica whose directory is unknown to the controller
 * cannot lead, so every assignment is retried until it is committed or replaced by a newer one.
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { Backoff } from "../replication/backoff.ts";

/** The maximum number of replicas in one request, as in Kafka. */
const ASSIGNMENTS_PER_REQUEST_MAX = 2250;

const RETRY_BACKOFF_MS_MAX = 1000;

export interface DirectoryAssignment {
  readonly topicId: string;
  readonly partition: number;
  readonly directoryId: string;
}

export interface DirectoryReportsOptions {
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Sends one request to the controller, and resolves once it is committed. */
  readonly assign: (assignments: readonly DirectoryAssignment[]) => Promise<void>;
}

interface PendingAssignment {
  readonly assignment: DirectoryAssignment;
  readonly onCommitted?: () => void;
}

export class DirectoryReports {
  /** The latest assignment of each partition. */
  private readonly pending = new Map<string, PendingAssignment>();
  private readonly backoff: Backoff;
  /** Only one request is in flight, so that an older assignment cannot overtake a newer one. */
  private inFlight: Promise<void> | null = null;
  private isFailing = false;
  private isStopped = false;

  constructor(private readonly options: DirectoryReportsOptions) {
    this.backoff = new Backoff(options.clock, () => RETRY_BACKOFF_MS_MAX, () => this.send());
  }

  /** Queues an assignment for the next `send`. */
  add(assignment: DirectoryAssignment, onCommitted?: () => void): void {
    this.pending.set(`${assignment.topicId}/${assignment.partition}`, { assignment, onCommitted });
  }

  /** Resolves once the assignment is committed. It never resolves if a newer one replaces it. */
  assign(assignment: DirectoryAssignment): Promise<void> {
    return new Promise((resolve) => {
      this.add(assignment, resolve);
      this.send();
    });
  }

  /** Sends the queued assignments, unless a request is in flight or waits for its retry. */
  send(): void {
    const isBusy = this.inFlight !== null || this.backoff.isWaiting;
    if (isBusy || this.isStopped || this.pending.size === 0) return;
    this.inFlight = this.sendNext().then(() => {
      this.inFlight = null;
      this.send();
    });
  }

  /** Resolves once the queue is empty or a request has failed. */
  async whenIdle(): Promise<void> {
    while (this.inFlight !== null) await this.inFlight;
  }

  private async sendNext(): Promise<void> {
    const sent = [...this.pending.entries().take(ASSIGNMENTS_PER_REQUEST_MAX)];
    try {
      await this.options.assign(sent.map(([, { assignment }]) => assignment));
    } catch (error) {
      return this.retryLater(error);
    }
    this.isFailing = false;
    this.backoff.succeed();
    for (const [key, each] of sent) {
      if (this.pending.get(key) === each) this.pending.delete(key);
      each.onCommitted?.();
    }
  }

  private retryLater(error: unknown): void {
    if (this.isStopped) return;
    this.backoff.fail();
    if (this.isFailing) return;
    this.isFailing = true;
    this.options.logger.warn("failed to report replica directories to the controller; retrying", {
      replicas: this.pending.size,
      error: String(error),
    });
  }

  stop(): void {
    this.isStopped = true;
    this.backoff.stop();
  }
}
