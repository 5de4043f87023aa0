/**
 * Measures a node's response latency by sending it 20 Metadata requests per second. The probe uses
 * a dedicated connection in a worker, so that the caller's own work does not distort the result.
 *
 * Start it, run the workload, and then call `stats()`.
 */
import type { FromProbe, ToProbe } from "./latency_probe_worker.ts";

export interface LatencyStats {
  /** The number of responses. A node that stalls for the whole period returns only one. */
  readonly count: number;
  /**
   * In milliseconds, corrected for coordinated omission: every 50 ms spent waiting for a response
   * counts as one more request.
   */
  readonly medianMs: number;
  readonly longestMs: number;
}

export class LatencyProbe implements AsyncDisposable {
  private readonly messages: FromProbe[] = [];
  private onMessage: () => void = () => {};

  private constructor(private readonly worker: Worker) {
    worker.onmessage = ({ data }: MessageEvent<FromProbe>) => {
      this.messages.push(data);
      this.onMessage();
    };
  }

  /**
   * Resolves after the first response from the node at `host:port` (Takhin or Kafka). Throws if
   * there is none.
   */
  static async start(address: string): Promise<LatencyProbe> {
    const module = new URL("./latency_probe_worker.ts", import.meta.url);
    const probe = new LatencyProbe(new Worker(module, { type: "module", name: "latency probe" }));
    try {
      await probe.request({ address });
      return probe;
    } catch (error) {
      probe.worker.terminate();
      throw error;
    }
  }

  private async request(command: ToProbe): Promise<LatencyStats> {
    this.worker.postMessage(command);
    while (this.messages.length === 0) {
      await new Promise<void>((resolve) => this.onMessage = resolve);
    }
    const message = this.messages.shift()!;
    if ("failure" in message) throw new Error(`the probe got no response: ${message.failure}`);
    return message;
  }

  /**
   * Returns the statistics since the start or the previous call, after waiting for the in-flight
   * request. Calls must not overlap. Throws if the node has closed the connection.
   */
  stats(): Promise<LatencyStats> {
    return this.request("stats");
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.worker.terminate();
    return Promise.resolve();
  }
}
