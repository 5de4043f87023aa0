/** Runs `paced_load.c` or `PacedLoad.java`, and collects the outcomes of its writes. */
import { joinPath } from "../../lib/fs/files.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import type { Configs } from "../brokers/broker.ts";
import { namesOf, type Workload } from "./topics.ts";
import { type Period, type Write, WriteLog } from "./write_log.ts";

export const valueOf = (number: number, recordBytes: number): string =>
  String(number).padEnd(recordBytes);

export interface LoadSetup {
  /** The program for the workload's client. */
  readonly command: readonly string[];
  /** Additional configs of the client. */
  readonly configs?: Configs;
  readonly bootstrapServers: string;
  readonly workload: Workload;
  /** Receives a file with the client's log and the failed writes. */
  readonly directory: string;
}

/**
 * The producer for one workload. A broker responds to a connection's requests in order, so
 * with a shared producer, a write that waits for an fsync would delay the other workloads' writes.
 */
export class PacedLoad implements AsyncDisposable {
  /** By topic name, in the order of the workload's topics. */
  readonly logs = new Map<string, WriteLog>();
  private readonly process: RunningProgram;
  readonly workload: Workload;

  constructor({ command, configs, bootstrapServers, workload, directory }: LoadSetup) {
    this.workload = workload;
    const allConfigs: Configs = {
      "bootstrap.servers": bootstrapServers,
      "enable.idempotence": "true",
      "acks": "all",
      ...configs,
    };
    const schedule = [`${workload.pace.recordBytes}`, `${this.intervalMs}`];
    const args = [
      ...schedule,
      ...namesOf(workload.topics),
      "--",
      ...Object.entries(allConfigs).flat(),
    ];
    this.process = new RunningProgram("paced_load", [...command, ...args], {
      stdin: "piped",
      logPath: joinPath(directory, `${workload.label.replaceAll(/\W+/g, "-")}.log`),
      onLines: (lines) => lines.forEach((line) => this.handleLine(line)),
    });
  }

  private get intervalMs(): number {
    return 1000 / this.workload.pace.recordsPerSecond;
  }

  private handleLine(line: string): void {
    const [event, ...fields] = line.split(" ");
    if (event === "started") {
      for (const { name } of this.workload.topics) {
        this.logs.set(name, new WriteLog(Number(fields[0]), this.intervalMs));
      }
      return;
    }
    const [topic, number, latencyMs] = fields;
    const outcome = event === "acknowledged" ? event : "failed";
    if (outcome === "failed") this.process.appendToLog(`${line}\n`);
    this.logs.get(topic)!.complete(Number(number), outcome, Number(latencyMs));
  }

  /** Waits until the schedule has started. Throws `ProgramError`. */
  async untilStarted(): Promise<void> {
    await this.process.waitForOutput(() => this.logs.size > 0 || undefined, "its start time");
  }

  /** Waits until every topic has an acknowledged record. Throws `ProgramError`. */
  async untilWriting(): Promise<void> {
    const isWriting = (): boolean =>
      this.workload.topics.every(({ name }) => this.logs.get(name)?.acknowledgedNumbers().length);
    await this.process.waitForOutput(() => isWriting() || undefined, "an acknowledgment per topic");
  }

  /** Returns the writes that were due in a period, for each topic. */
  dueIn(period: Period): Write[][] {
    return [...this.logs.values()].map((log) => log.dueIn(period));
  }

  hasPendingWrites(period: Period): boolean {
    return this.dueIn(period).flat().some(({ outcome }) => outcome === "pending");
  }

  /** Throws `ProgramError` if the program has exited. */
  requireRunning(): void {
    if (this.process.hasExited) throw this.process.error("exited during the run");
  }

  /** Waits for the outcomes of the remaining writes. Throws `ProgramError`. */
  async stop(): Promise<void> {
    const { success } = await this.process.closeInput();
    if (!success) throw this.process.error("failed");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.process.kill();
  }
}
