/**
 * A producer that keeps retrying through all faults, and measures how long writes were unavailable.
 */
import { isRetriableError } from "../../client/cluster.ts";
import { ClientConnection } from "../../peers/connection.ts";
import type { LoadWriter } from "../support/load/load_writer.ts";
import { sleep } from "../support/sleep.ts";
import type { Leaders } from "./leaders.ts";
import type { Address } from "./processes.ts";

/** After this many milliseconds without a response, the writer checks for a new leader. */
const LEADER_CHECK_MS = 200;
/** The retry backoff, in milliseconds. */
const RETRY_MS = 20;

export interface SteadyWriterOptions {
  readonly topic: string;
  readonly partition: number;
  readonly leaders: Leaders;
  readonly addressOf: (nodeId: number) => Address;
  readonly createWriter: (onAcknowledged: () => void) => LoadWriter;
}

export class SteadyWriter {
  /** The time of the last acknowledgment. */
  lastMs = performance.now();
  /** The longest time without an acknowledgment since this was last reset to 0. */
  longestGapMs = 0;
  /** The first non-retriable error, or null. */
  failure: unknown = null;
  private readonly writer: LoadWriter;
  private isStopped = false;
  private readonly work: Promise<void>;

  constructor(private readonly options: SteadyWriterOptions) {
    this.writer = options.createWriter(() => this.onAcknowledged());
    this.work = this.run();
    this.work.catch((error) => this.failure = error);
  }

  private onAcknowledged(): void {
    const nowMs = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.lastMs);
    this.lastMs = nowMs;
  }

  /** Resolves once all batches are acknowledged. Throws on a non-retriable error. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.work;
  }

  private async run(): Promise<void> {
    for (let isDone = false; !isDone;) {
      const { leader, epoch } = await this.findLeader();
      if (leader !== null) isDone = await this.writeTo(leader, epoch);
      if (!isDone) await sleep(RETRY_MS);
    }
  }

  private async findLeader() {
    const { topic, partition, leaders } = this.options;
    const partitions = await leaders.partitions(topic);
    return partitions[partition] ?? { leader: null, epoch: -1 };
  }

  /**
   * Produces to a leader until it fails or the writer is stopped. Returns whether the writer has
   * finished.
   */
  private async writeTo(leader: number, epoch: number): Promise<boolean> {
    let connection: ClientConnection | null = null;
    let isFinished = false;
    try {
      connection = await ClientConnection.connect({
        ...this.options.addressOf(leader),
        connectTimeoutMs: 500,
      });
      void this.watch(connection, epoch, () => isFinished);
      await this.writer.write(connection, () => !this.isStopped);
      return true;
    } catch (error) {
      if (!isRetriableError(error)) throw error;
      return false;
    } finally {
      isFinished = true;
      connection?.close();
    }
  }

  /** Closes the connection to an unresponsive leader once a newer leader exists. */
  private async watch(
    connection: ClientConnection,
    epoch: number,
    isFinished: () => boolean,
  ): Promise<void> {
    while (!isFinished()) {
      await sleep(LEADER_CHECK_MS);
      if (performance.now() - this.lastMs < LEADER_CHECK_MS) continue;
      if ((await this.findLeader()).epoch > epoch) connection.close();
    }
  }
}
