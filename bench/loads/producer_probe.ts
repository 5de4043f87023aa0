/**
 * Measures a producer's latency during other work. The producer is a separate process, so the code
 * that drives the work cannot delay it.
 */
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { spawnGenerator } from "./generator.ts";
import type { ProbeResult } from "./generator/spec.ts";

const LOAD = {
  partitions: 1,
  recordBytes: 1024,
  recordsPerBatch: 1,
  acks: -1,
  requestsPerSecond: 500,
} as const;

/** The first requests run before the probe's code is compiled. */
const WARMUP_MS = 500;

export const PROBE_NOTE =
  `The producer is a separate process that sends ${LOAD.requestsPerSecond} ` +
  `records of ${LOAD.recordBytes} B per second to its own topic with acks=all. Its latency runs ` +
  "from the scheduled send time to the acknowledgment.";

export class ProducerProbe implements AsyncDisposable {
  private readonly commands: WritableStreamDefaultWriter<Uint8Array>;
  private readonly output: ReadableStreamDefaultReader<Uint8Array>;

  private constructor(private readonly process: Deno.ChildProcess) {
    this.commands = process.stdin.getWriter();
    this.output = process.stdout.getReader();
  }

  /** Creates a topic and starts producing to it. Throws `ProgramError`. */
  static async start(broker: Pick<Broker, "port" | "createTopic">): Promise<ProducerProbe> {
    const topic = `probe-${crypto.randomUUID()}`;
    await broker.createTopic(topic);
    const probe = new ProducerProbe(
      spawnGenerator({ mode: "probe", ...LOAD, port: broker.port, topics: [topic] }),
    );
    await probe.endPeriod();
    await sleep(WARMUP_MS);
    return probe;
  }

  /** Returns the latency of the requests that were due while `work` ran. */
  async during(work: () => Promise<unknown>): Promise<ProbeResult> {
    await this.endPeriod();
    await work();
    return await this.endPeriod();
  }

  private async endPeriod(): Promise<ProbeResult> {
    await this.commands.write(Uint8Array.of(0));
    const { value } = await this.output.read();
    if (value === undefined) throw new ProgramError("the probing producer exited");
    return JSON.parse(new TextDecoder().decode(value));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.commands.abort();
    await this.process.status;
    await this.output.cancel();
  }
}
