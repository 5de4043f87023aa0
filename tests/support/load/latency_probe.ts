/**
 * Measures a node's response latency by sending it 20 Metadata requests per second. The probe uses
 * a dedicated connection in a worker, so that the caller's own work does not distort the result.
 *
 * Start it, run the workload, and then call `stats()`.
 */
import type { FromProbe, ToProbe } from "./latency_probe_worker.ts";

export interface Answers {
  /** The number of responses. A node that stalls for the whole period returns only one. */
  readonly count: number;
  /**
   * In milliseconds, corrected for coordinated omission: every 50 ms spent waiting for a response
   * counts as one more request.
   */
  readonly medianMs: number;
  readonly longestMs: number;
}

export class AnswerProbe implements AsyncDisposable {
  private readonly messages: FromProbe[] = [];
  private arrived: () => void = () => {};

  private constructor(private readonly worker: Worker) {
    worker.onmessage = ({ data }: MessageEvent<FromProbe>) => {
      this.messages.push(data);
      this.arrived();
    };
  }

  /**
   * Resolves after the first response from the node at `host:port` (Takhin or Kafka). Throws if
   * there is none.
   */
  static async start(address: string): Promise<AnswerProbe> {
    const module = new URL("./latency_probe_worker.ts", import.meta.url);
    const probe = new AnswerProbe(new Worker(module, { type: "module", name: "latency probe" }));
    try {
      await probe.ask({ address });
      return probe;
    } catch (error) {
      probe.worker.terminate();
      throw error;
    }
  }

  private async ask(command: ToProbe): Promise<Answers> {
    this.worker.postMessage(command);
    while (this.messages.length === 0) await new Promise<void>((resolve) => this.arrived = resolve);
    const message = this.messages.shift()!;
    if ("failure" in message) throw new Error(`the probe got no response: ${message.failure}`);
    return message;
  }

  /**
   * Returns the statistics since the start or the previous call, after waiting for the in-flight
   * request. Calls must not overlap. Throws if the node has closed the connection.
   */
  answers(): Promise<Answers> {
    return this.ask("stats");
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.worker.terminate();
    return Promise.resolve();
  }
}
