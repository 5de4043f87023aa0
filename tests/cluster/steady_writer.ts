/** A producer that goes on whatever happens to the nodes, and notes for how long it could not. */
import { mayPass } from "../../client/cluster.ts";
import { ClientConnection } from "../../peers/connection.ts";
import type { LoadWriter } from "../support/load/load_writer.ts";
import { pause } from "../support/pause.ts";
import type { Leaders } from "./leaders.ts";
import type { Address } from "./processes.ts";

/** Without an answer for so long, the writer looks whether somebody else leads, in milliseconds. */
const DOUBT_MS = 200;
/** Between two attempts, in milliseconds. */
const RETRY_MS = 20;

export interface SteadyWriterOptions {
  readonly topic: string;
  readonly partition: number;
  readonly leaders: Leaders;
  readonly addressOf: (nodeId: number) => Address;
  readonly makeWriter: (onAcknowledged: () => void) => LoadWriter;
}

export class SteadyWriter {
  /** When something was acknowledged last. */
  lastMs = performance.now();
  /** The longest time without since this was last set to 0. */
  longestGapMs = 0;
  /** What no producer may be told, if it was. */
  failure: unknown = null;
  private readonly writer: LoadWriter;
  private isStopped = false;
  private readonly work: Promise<void>;

  constructor(private readonly options: SteadyWriterOptions) {
    this.writer = options.makeWriter(() => this.note());
    this.work = this.run();
    this.work.catch((error) => this.failure = error);
  }

  private note(): void {
    const nowMs = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.lastMs);
    this.lastMs = nowMs;
  }

  /** Fulfils once all is acknowledged. Throws what no producer may be told. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.work;
  }

  private async run(): Promise<void> {
    for (let isDone = false; !isDone;) {
      const { leader, epoch } = await this.findLeader();
      if (leader !== null) isDone = await this.writeTo(leader, epoch);
      if (!isDone) await pause(RETRY_MS);
    }
  }

  private async findLeader() {
    const { topic, partition, leaders } = this.options;
    const partitions = await leaders.partitions(topic);
    return partitions[partition] ?? { leader: null, epoch: -1 };
  }

  /** Writes to a leader until it leads no more. Returns whether everything is written. */
  private async writeTo(leader: number, epoch: number): Promise<boolean> {
    let connection: ClientConnection | null = null;
    let isOver = false;
    try {
      connection = await ClientConnection.connect({
        ...this.options.addressOf(leader),
        connectTimeoutMs: 500,
      });
      void this.watch(connection, epoch, () => isOver);
      await this.writer.write(connection, () => !this.isStopped);
      return true;
    } catch (error) {
      if (!mayPass(error)) throw error;
      return false;
    } finally {
      isOver = true;
      connection?.close();
    }
  }

  /** Ends the connection to a leader that has not answered for a while once there is another. */
  private async watch(
    connection: ClientConnection,
    epoch: number,
    isOver: () => boolean,
  ): Promise<void> {
    while (!isOver()) {
      await pause(DOUBT_MS);
      if (performance.now() - this.lastMs < DOUBT_MS) continue;
      if ((await this.findLeader()).epoch > epoch) connection.close();
    }
  }
}
