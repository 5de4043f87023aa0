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
import { PROJECT } from "../paths.ts";
import { ProgramError } from "../processes.ts";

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
  hasExited = false;
  private isStopping = false;
  private hasLeft = false;
  private hasFailed = false;
  private readonly input: WritableStreamDefaultWriter<Uint8Array>;
  private readonly exited: Promise<void>;
  private problem: ProgramError | null = null;

  private constructor(
    private readonly name: string,
    private readonly child: Deno.ChildProcess,
    private readonly logPath: string,
    private readonly counts: ProcessorCounts,
    private readonly onChange: () => void,
  ) {
    this.input = child.stdin.getWriter();
    this.exited = this.monitor();
  }

  /** Starts a processor and appends its output to a log file. */
  static start(
    name: string,
    [program, ...args]: readonly string[],
    logPath: string,
    counts: ProcessorCounts,
    onChange: () => void,
  ): Processor {
    const child = new Deno.Command(program, {
      args,
      cwd: PROJECT,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    return new Processor(name, child, logPath, counts, onChange);
  }

  private async monitor(): Promise<void> {
    const log = await Deno.open(this.logPath, { create: true, append: true });
    await Promise.all([this.readLines(log), this.child.stderr.pipeTo(log.writable)]);
    const { code, signal } = await this.child.status;
    this.hasExited = true;
    if (!this.isStopping && !this.hasFailed) {
      this.problem = new ProgramError(
        `${this.name} exited with ${signal ?? code}; see ${this.logPath}`,
      );
    }
    this.onChange();
  }

  private async readLines(log: Deno.FsFile): Promise<void> {
    let rest = "";
    for await (const text of this.child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      for (const line of lines) this.handleLine(line, log);
      this.onChange();
    }
  }

  private handleLine(line: string, log: Deno.FsFile): void {
    const { counts } = this;
    log.writeSync(new TextEncoder().encode(`${new Date().toISOString()} ${this.name}: ${line}\n`));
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
    await this.write(`stall ${ms}\n`);
  }

  private async write(line: string): Promise<void> {
    try {
      await this.input.write(new TextEncoder().encode(line));
    } catch (error) {
      if (!(error instanceof Deno.errors.BrokenPipe || error instanceof TypeError)) throw error;
    }
  }

  /**
   * Makes the processor leave and waits for it to exit. Throws `ProgramError` if it does not leave
   * gracefully.
   */
  async leave(): Promise<void> {
    if (this.hasExited) return;
    this.isStopping = true;
    await this.write("leave\n");
    const timer = setTimeout(() => this.kill(), LEAVE_MS_MAX);
    await this.exited;
    clearTimeout(timer);
    if (!this.hasLeft && !this.hasFailed) {
      throw new ProgramError(`${this.name} failed to leave; see ${this.logPath}`);
    }
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    this.isStopping = true;
    try {
      this.child.kill("SIGKILL");
    } catch {
      // It has already exited.
    }
    await this.exited;
  }
}
