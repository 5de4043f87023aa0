/**
 * A processor consumes an input topic in a group and produces each record to the output
 * topic twice, in transactions of up to 25 input records that also commit the consumed offsets. An
 * output value is `o|c ORIGIN VALUE TRANSACTION SIZE`: `o` in the record's original partition and
 * `c` in the next one, followed by the input partition, the input value, a unique transaction name,
 * and the transaction's record count.
 *
 * A processor deliberately aborts every seventh transaction, then consumes the same records again.
 * It prints one line per event:
 *
 * - `started PID`
 * - `moved COUNT`: committed a transaction with this many input records
 * - `aborted REASON`: aborted a transaction; a deliberate abort has no reason
 * - `stalls`: is leaving its transaction open for the requested time
 * - `failed REASON`: was fenced or does not know a transaction's outcome, and exits
 * - `left`: left the group on request
 *
 * The input line `stall MS` makes it stall in its next transaction. Any other line makes it leave.
 */
import { type LaunchOptions, RunningProgram } from "../../support/processes/running_program.ts";

const LEAVE_MS_MAX = 60_000;

export interface ProcessorCounts {
  moved: number;
  aborted: number;
  /** Aborts that were not deliberate. */
  failedTransactions: number;
  stalls: number;
  failures: number;
}

export const noCounts = (): ProcessorCounts => ({
  moved: 0,
  aborted: 0,
  failedTransactions: 0,
  stalls: 0,
  failures: 0,
});

export class Processor {
  private isStopping = false;
  private hasLeft = false;
  private hasFailed = false;
  private readonly program: RunningProgram;
  private problem: Error | null = null;

  /** Starts a processor and appends its output to a log file. */
  constructor(
    name: string,
    command: readonly string[],
    options: Pick<LaunchOptions, "logPath" | "env">,
    private readonly counts: ProcessorCounts,
    onExit: () => void,
  ) {
    const onLines = (lines: readonly string[]) => lines.forEach((line) => this.handleLine(line));
    this.program = new RunningProgram(name, command, { ...options, stdin: "piped", onLines });
    this.program.exited.then(() => {
      if (!this.isStopping && !this.hasFailed) this.problem = this.program.error("exited");
      onExit();
    });
  }

  get hasExited(): boolean {
    return this.program.hasExited;
  }

  private handleLine(line: string): void {
    const { counts, program } = this;
    program.appendToLog(`${new Date().toISOString()} ${program.name}: ${line}\n`);
    const [event, detail = ""] = line.split(" ", 2);
    if (event === "moved") counts.moved += Number(detail);
    else if (event === "aborted") counts[detail === "" ? "aborted" : "failedTransactions"]++;
    else if (event === "stalls") counts.stalls++;
    else if (event === "left") this.hasLeft = true;
    else if (event === "failed") {
      counts.failures++;
      this.hasFailed = true;
    }
  }

  /** Throws if the processor exited without reporting a reason. */
  throwIfFailed(): void {
    if (this.problem !== null) throw this.problem;
  }

  /** Makes the processor stall. Has no effect if it has just exited. */
  async stall(ms: number): Promise<void> {
    await this.program.write(`stall ${ms}\n`);
  }

  /**
   * Makes the processor leave and waits for it to exit. Throws `ProgramError` if it does not leave
   * gracefully.
   */
  async leave(): Promise<void> {
    if (this.hasExited) return;
    this.isStopping = true;
    await this.program.write("leave\n");
    await this.program.waitForExit(LEAVE_MS_MAX);
    if (!this.hasLeft && !this.hasFailed) throw this.program.error("failed to leave");
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    this.isStopping = true;
    await this.program.kill();
  }
}
