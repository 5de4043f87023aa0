/**
 * How long a running node lets its clients wait: asks it for Metadata 20 times a second, on a connection
 * of its own, from a worker, so that whatever else the asking program does distorts nothing.
 *
 *     await using probe = await AnswerProbe.start(node.address);
 *     await somethingLong();
 *     const { count, medianMs, longestMs } = await probe.answers();
 */
import type { FromProbe, ToProbe } from "./latency_probe_worker.ts";

export interface Answers {
  /** So many answers have come. A node that stands still gives one in all that time. */
  readonly count: number;
  /**
   * In milliseconds, of a client that comes at any time: while an answer is awaited, every 20th of a
   * second counts as one more question.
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

  /** Fulfils once the node at `host:port`, Takhin or Kafka, has given its first answer. Throws without. */
  static async start(address: string): Promise<AnswerProbe> {
    const module = new URL("./latency_probe_worker.ts", import.meta.url);
    const probe = new AnswerProbe(new Worker(module, { type: "module", name: "answer probe" }));
    try {
      await probe.ask({ address });
      return probe;
    } catch (error) {
      probe.worker.terminate();
      throw error;
    }
  }

  private async ask(question: ToProbe): Promise<Answers> {
    this.worker.postMessage(question);
    while (this.messages.length === 0) await new Promise<void>((resolve) => this.arrived = resolve);
    const message = this.messages.shift()!;
    if ("failure" in message) throw new Error(`the probe got no answer: ${message.failure}`);
    return message;
  }

  /**
   * The answers since the start, or since this was last asked; a question that is still open is waited
   * for. One call at a time. Throws where the node has ended the connection.
   */
  answers(): Promise<Answers> {
    return this.ask("answers");
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.worker.terminate();
    return Promise.resolve();
  }
}
