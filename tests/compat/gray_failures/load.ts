/** A librdkafka producer that continuously writes to every partition with `acks=all`. */
import { WaitTimeoutError, waitUntil } from "../../../lib/testing/wait.ts";
import { mustRun } from "../../support/processes/run.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { compatFile, PYTHON } from "../paths.ts";
import { requireTrue } from "../report.ts";
import { PARTITIONS, requireStored, stalledPartitions, type Write } from "./history.ts";
import type { Lab } from "./lab.ts";

const POLL_INTERVAL_MS = 100;
const CLIENT_TIMEOUT_MS = 120_000;

function clientCommand(lab: Lab, action: string): string[] {
  const bootstrap = lab.nodes.map((node) => node.bootstrap).join(",");
  const args = [action, bootstrap, lab.caFile, String(PARTITIONS.length)];
  return [...lab.clientWrapper, PYTHON, compatFile("gray_failures/client.py"), ...args];
}

async function runClient(lab: Lab, action: string): Promise<string[]> {
  const output = await mustRun(clientCommand(lab, action), { timeoutMs: CLIENT_TIMEOUT_MS });
  return new TextDecoder().decode(output).split("\n").slice(0, -1);
}

function parseLine(line: string): Write {
  const [partition, offset, key, sentMs, acknowledgedMs] = line.split(" ").map(Number);
  return { partition, offset, key, sentMs, acknowledgedMs };
}

export class Load implements AsyncDisposable {
  /** In the order of their acknowledgment. */
  readonly writes: Write[] = [];
  private readonly producer: RunningProgram;

  private constructor(private readonly lab: Lab) {
    this.producer = new RunningProgram("the producer", clientCommand(lab, "write"), {
      stdin: "piped",
      logPath: `${lab.directory}/producer.log`,
      onLines: (lines) => this.writes.push(...lines.map(parseLine)),
    });
  }

  static async start(lab: Lab): Promise<Load> {
    await runClient(lab, "create");
    return new Load(lab);
  }

  /** Multiplies the rate until the result is disposed of. */
  async multiply(factor: number): Promise<AsyncDisposable> {
    await this.producer.write(`${factor}\n`);
    return { [Symbol.asyncDispose]: () => this.producer.write("1\n") };
  }

  async electPreferredLeaders(): Promise<void> {
    await runClient(this.lab, "elect");
  }

  /** Waits until every partition accepts a new record. Returns those that did not in time. */
  async findStalled(timeoutMs?: number): Promise<number[]> {
    const sinceMs = Date.now();
    const stalled = () => {
      if (this.producer.hasExited) throw this.producer.error("exited");
      return stalledPartitions(this.writes, sinceMs);
    };
    try {
      const options = { intervalMs: POLL_INTERVAL_MS, timeoutMs };
      await waitUntil(() => stalled().length === 0, "writes", options);
    } catch (error) {
      if (!(error instanceof WaitTimeoutError)) throw error;
    }
    return stalled();
  }

  async requireWrites(): Promise<void> {
    const stalled = await this.findStalled();
    requireTrue(stalled.length === 0, `partitions ${stalled.join(", ")} accept no writes`);
  }

  /** Stops the producer, and compares its acknowledgments with the topic. */
  async verify(): Promise<string> {
    if (!(await this.producer.closeInput()).success) throw this.producer.error("failed");
    const stored = (await runClient(this.lab, "read")).map(parseLine);
    const duplicates = requireStored(this.writes, stored);
    // With Kafka, a retry during a long outage can be stored twice despite idempotence.
    requireTrue(duplicates === 0 || this.lab.system === "Kafka", `duplicates: ${duplicates}`);
    return `${this.writes.length} records, ${duplicates} duplicates`;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.producer.kill();
  }
}
