/** A background process whose output lines can be awaited. */
import { PROJECT } from "./paths.ts";
import { ProgramError, type RunOptions } from "./processes.ts";

/** The default timeout for an expected line, and the timeout for stopping. */
const TIMEOUT_MS = 60_000;

/** The maximum number of buffered lines. */
const LINES_MAX = 1000;

interface Waiter {
  readonly line: RegExp;
  readonly matched: PromiseWithResolvers<string>;
}

/** A running process. Disposing of it kills the process. */
export class RunningProgram implements AsyncDisposable {
  private readonly output: Promise<void>;
  private lines: string[] = [];
  private waiter: Waiter | undefined;
  private exitError: ProgramError | undefined;

  private constructor(
    readonly name: string,
    private readonly logPath: string,
    private readonly child: Deno.ChildProcess,
    private readonly log: Deno.FsFile,
  ) {
    this.output = Promise.all([this.capture(child.stdout), this.capture(child.stderr)])
      .then(() => log.close());
    child.status.then(async ({ code, signal }) => {
      await this.output;
      this.exitError = new ProgramError(`${name} exited with ${signal ?? code}; see ${logPath}`);
      this.waiter?.matched.reject(this.exitError);
    });
  }

  /**
   * Starts a program, appends its output to a log file, and waits for its ready line. Throws
   * `ProgramError` if it exits or times out first.
   */
  static async start(
    name: string,
    logPath: string,
    command: readonly string[],
    readyLine: RegExp,
    { timeoutMs = TIMEOUT_MS, env }: Pick<RunOptions, "timeoutMs" | "env"> = {},
  ): Promise<RunningProgram> {
    const log = await Deno.open(logPath, { create: true, append: true });
    const [program, ...args] = command;
    const child = new Deno.Command(program, {
      args,
      env,
      cwd: PROJECT,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const running = new RunningProgram(name, logPath, child, log);
    try {
      await running.waitForLine(readyLine, timeoutMs);
      return running;
    } catch (error) {
      await running.kill();
      throw error;
    }
  }

  get pid(): number {
    return this.child.pid;
  }

  /**
   * Waits for a matching line, which may already be buffered, and discards it and all earlier
   * lines. Only one call may be pending. Throws `ProgramError` if the program exits or times out
   * first.
   */
  async waitForLine(line: RegExp, timeoutMs = TIMEOUT_MS): Promise<string> {
    const matched = Promise.withResolvers<string>();
    const { name, logPath } = this;
    const timer = setTimeout(() => {
      matched.reject(
        new ProgramError(`${name} did not print ${line} within ${timeoutMs} ms; see ${logPath}`),
      );
    }, timeoutMs);
    this.waiter = { line, matched };
    this.matchWaiter();
    if (this.exitError !== undefined) matched.reject(this.exitError);
    try {
      return await matched.promise;
    } finally {
      clearTimeout(timer);
      this.waiter = undefined;
    }
  }

  private matchWaiter(): void {
    const { waiter, lines } = this;
    if (waiter === undefined) return;
    const at = lines.findIndex((line) => waiter.line.test(line));
    if (at < 0) return;
    this.waiter = undefined;
    this.lines = lines.slice(at + 1);
    waiter.matched.resolve(lines[at]);
  }

  private async capture(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let rest = "";
    for await (const chunk of stream) {
      this.log.writeSync(chunk);
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop()!;
      this.lines = [...this.lines, ...lines].slice(-LINES_MAX);
      this.matchWaiter();
    }
  }

  /** Sends SIGTERM and waits. Throws `ProgramError` if the shutdown is not graceful. */
  async stop(): Promise<void> {
    this.child.kill("SIGTERM");
    const timer = setTimeout(() => this.kill(), TIMEOUT_MS);
    const { code, signal } = await this.child.status;
    clearTimeout(timer);
    await this.output;
    // Java exits with 128 + 15 even after a graceful shutdown.
    if (signal === null && (code === 0 || code === 143)) return;
    throw new ProgramError(
      `${this.name} failed to shut down gracefully (${signal ?? code}); see ${this.logPath}`,
    );
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    try {
      this.child.kill("SIGKILL");
    } catch {
      // It has already exited.
    }
    await this.child.status;
    await this.output;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
