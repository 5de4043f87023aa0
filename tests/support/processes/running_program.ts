/** A supervised child process: its output, its input and its lifetime. */
import { ProgramError, QUOTED_CHARS, sendSignal, spawn, type SpawnOptions } from "./spawn.ts";

/** The default timeout for expected output. On an overloaded machine, Kafka can take over a minute to start. */
const OUTPUT_TIMEOUT_MS = 150_000;
/** A program that should exit is killed after this time. */
const EXIT_TIMEOUT_MS = 120_000;

const BUFFERED_LINES_MAX = 1000;
const STDERR_CHARS_MAX = 256 * 1024;

/** Java exits with 128 + SIGTERM even after a graceful shutdown. */
const GRACEFUL_CODES: readonly number[] = [0, 143];

export interface LaunchOptions extends Omit<SpawnOptions, "stdout"> {
  /** A file to which the output is appended. */
  readonly logPath?: string;
  /** Receives the lines of standard output, which are then neither logged nor buffered. */
  readonly onLines?: (lines: readonly string[]) => void;
}

/** Disposing of it kills the process. */
export class RunningProgram implements AsyncDisposable {
  /** Resolves once the process has exited and all its output has been handled. */
  readonly exited: Promise<Deno.CommandStatus>;
  /** The end of the standard error output so far. */
  stderr = "";
  private readonly child: Deno.ChildProcess;
  private readonly logFile: Deno.FsFile | null;
  private input: WritableStreamDefaultWriter<Uint8Array> | null = null;
  private status: Deno.CommandStatus | null = null;
  private lines: readonly string[] = [];
  private changed = Promise.withResolvers<void>();

  /** Starts the program. Throws `ProgramError` if it is missing. */
  constructor(
    readonly name: string,
    command: readonly string[],
    private readonly options: LaunchOptions = {},
  ) {
    const { logPath } = options;
    this.logFile = logPath === undefined
      ? null
      : Deno.openSync(logPath, { create: true, append: true });
    this.child = spawn(command, options);
    this.exited = this.supervise();
  }

  get pid(): number {
    return this.child.pid;
  }

  get hasExited(): boolean {
    return this.status !== null;
  }

  private async supervise(): Promise<Deno.CommandStatus> {
    const { child, options: { onLines, stderr = "piped" } } = this;
    const [status] = await Promise.all([
      child.status,
      this.read("stdout", onLines),
      stderr === "piped" ? this.read("stderr") : null,
    ]);
    this.logFile?.close();
    this.status = status;
    this.notify();
    return status;
  }

  private async read(
    stream: "stdout" | "stderr",
    onLines?: LaunchOptions["onLines"],
  ): Promise<void> {
    let rest = "";
    for await (const text of this.child[stream].pipeThrough(new TextDecoderStream())) {
      const lines = text.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop()!;
      if (stream === "stderr") this.stderr = (this.stderr + text).slice(-STDERR_CHARS_MAX);
      if (onLines === undefined) {
        this.appendToLog(text);
        this.lines = this.lines.slice(-BUFFERED_LINES_MAX).concat(lines);
      } else onLines(lines);
      this.notify();
    }
  }

  private notify(): void {
    this.changed.resolve();
    this.changed = Promise.withResolvers();
  }

  appendToLog(text: string): void {
    this.logFile?.writeSync(new TextEncoder().encode(text));
  }

  /** Returns an error with the exit status, and the log file or the end of the error output. */
  error(problem: string): ProgramError {
    const { name, status, stderr, options: { logPath } } = this;
    const exit = status === null ? "" : ` (exit status ${status.signal ?? status.code})`;
    const detail = logPath === undefined ? stderr.slice(-QUOTED_CHARS) : `see ${logPath}`;
    return new ProgramError(`${name} ${problem}${exit}${detail && `: ${detail}`}`);
  }

  /**
   * Calls `find` after each chunk of output until it returns a value. Throws `ProgramError` if the
   * program exits or times out first.
   */
  async waitForOutput<T>(
    find: () => T | undefined,
    what: string,
    timeoutMs = OUTPUT_TIMEOUT_MS,
  ): Promise<T> {
    let isTimedOut = false;
    const timer = setTimeout(() => {
      isTimedOut = true;
      this.notify();
    }, timeoutMs);
    try {
      for (;; await this.changed.promise) {
        const found = find();
        if (found !== undefined) return found;
        if (this.hasExited) throw this.error(`exited without printing ${what}`);
        if (isTimedOut) throw this.error(`did not print ${what} within ${timeoutMs} ms`);
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Waits for a matching line, which may be buffered, and discards it and all earlier lines. */
  waitForLine(pattern: RegExp, timeoutMs?: number): Promise<string> {
    return this.waitForOutput(() => this.takeLine(pattern), String(pattern), timeoutMs);
  }

  private takeLine(pattern: RegExp): string | undefined {
    const { lines } = this;
    const at = lines.findIndex((line) => pattern.test(line));
    if (at < 0) return undefined;
    this.lines = lines.slice(at + 1);
    return lines[at];
  }

  /** Waits for the ready line, and kills the program if that fails. */
  async ready(line: RegExp, timeoutMs?: number): Promise<this> {
    await this.killOnFailure(this.waitForLine(line, timeoutMs));
    return this;
  }

  /** Kills the program if `step` is rejected, and rethrows the error. */
  async killOnFailure<T>(step: Promise<T>): Promise<T> {
    try {
      return await step;
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  /** Requires `stdin: "piped"`. Has no effect if the program has exited. */
  write(text: string): Promise<void> {
    return this.useInput((input) => input.write(new TextEncoder().encode(text)));
  }

  private async useInput(
    use: (input: WritableStreamDefaultWriter<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    this.input ??= this.child.stdin.getWriter();
    try {
      await use(this.input);
    } catch (error) {
      // The program has exited, which the caller sees when it waits for output or for the status.
      if (!(error instanceof Deno.errors.BrokenPipe || error instanceof TypeError)) throw error;
    }
  }

  /**
   * Writes a line and returns the next output line, so it requires `stderr: "inherit"`. A timeout
   * kills the program, because its late response would be mistaken for the next one.
   */
  async request(line: string, timeoutMs?: number): Promise<string> {
    const response = this.waitForOutput(() => this.takeLine(/^/), "a response", timeoutMs);
    return (await this.killOnFailure(Promise.all([response, this.write(`${line}\n`)])))[0];
  }

  /** Closes standard input and waits for the program to exit. */
  async closeInput(timeoutMs?: number): Promise<Deno.CommandStatus> {
    await this.useInput((input) => input.close());
    return await this.waitForExit(timeoutMs);
  }

  /** Kills the program if it does not exit in time. */
  waitForExit(timeoutMs = EXIT_TIMEOUT_MS): Promise<Deno.CommandStatus> {
    const timer = setTimeout(() => this.signal("SIGKILL"), timeoutMs);
    return this.exited.finally(() => clearTimeout(timer));
  }

  /** Has no effect if the program has exited. SIGSTOP pauses it, and SIGCONT resumes it. */
  signal(signal: Deno.Signal): void {
    sendSignal(this.child, signal);
  }

  /** Sends the signal and waits for the program to exit. */
  terminate(signal: Deno.Signal = "SIGTERM"): Promise<Deno.CommandStatus> {
    this.signal(signal);
    return this.waitForExit();
  }

  /** Sends SIGTERM and waits. Throws `ProgramError` if the shutdown is not graceful. */
  async stop(): Promise<void> {
    if (this.hasExited) throw this.error("exited before it was stopped");
    const { code, signal } = await this.terminate();
    if (signal === null && GRACEFUL_CODES.includes(code)) return;
    throw this.error("failed to shut down gracefully");
  }

  async kill(): Promise<void> {
    await this.terminate("SIGKILL");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
