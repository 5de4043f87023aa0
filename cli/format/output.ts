/** Writes to standard output and standard error, handling partial writes and closed pipes. */
import { printableLines } from "../../lib/text/printable.ts";
import { InputError } from "./input_error.ts";
import { type Transfer, transferText } from "./transfer.ts";

const encoder = new TextEncoder();

/** The reader closed the pipe, so the command should stop. */
export class OutputClosedError extends Error {
  override name = "OutputClosedError";
}

/** A system error, such as a full disk, is an expected failure, which needs no stack trace. */
function writeFailure(error: unknown): unknown {
  if (error instanceof Deno.errors.BrokenPipe) return new OutputClosedError();
  if (!(error instanceof Error && "code" in error)) return error;
  return new InputError(`failed to write the output: ${error.message}`);
}

function writeAll(target: { writeSync(bytes: Uint8Array): number }, bytes: Uint8Array): void {
  try {
    for (let done = 0; done < bytes.length;) done += target.writeSync(bytes.subarray(done));
  } catch (error) {
    throw writeFailure(error);
  }
}

export function print(text: string): void {
  writeAll(Deno.stdout, encoder.encode(text));
}

/** Writes to standard output without blocking the event loop if the pipe is full. */
export async function writeOutput(bytes: Uint8Array): Promise<void> {
  try {
    for (let done = 0; done < bytes.length;) done += await Deno.stdout.write(bytes.subarray(done));
  } catch (error) {
    throw writeFailure(error);
  }
}

/** Escapes control characters, because names chosen by clients must not control the terminal. */
export function printLine(text: string): void {
  print(`${printableLines(text)}\n`);
}

/** Prints a line to standard error. */
export function printError(text: string): void {
  writeAll(Deno.stderr, encoder.encode(`${printableLines(text)}\n`));
}

/** Buffers small writes to standard output. */
export class BufferedOutput {
  private readonly buffer = new Uint8Array(64 * 1024);
  private used = 0;

  write(bytes: Uint8Array): void {
    if (bytes.length > this.buffer.length - this.used) this.flush();
    if (bytes.length > this.buffer.length) return writeAll(Deno.stdout, bytes);
    this.buffer.set(bytes, this.used);
    this.used += bytes.length;
  }

  writeText(text: string): void {
    this.write(encoder.encode(text));
  }

  flush(): void {
    const { used } = this;
    this.used = 0;
    writeAll(Deno.stdout, this.buffer.subarray(0, used));
  }
}

/** Shows the progress of a long operation if standard error is a terminal. */
export class Progress {
  private static readonly INTERVAL_MS = 1000;
  private lastMs = performance.now();
  private readonly startedMs = this.lastMs;
  private isVisible = false;

  constructor(private readonly describe: (elapsedMs: number) => string) {}

  /** Updates the progress line at most once per second. Safe to call frequently. */
  tick(): void {
    if (!Deno.stderr.isTerminal()) return;
    const now = performance.now();
    if (now - this.lastMs < Progress.INTERVAL_MS) return;
    this.lastMs = now;
    this.isVisible = true;
    // Line wrapping is turned off for this line, because a carriage return cannot erase a wrapped one.
    const line = this.describe(now - this.startedMs);
    writeAll(Deno.stderr, encoder.encode(`\r\x1b[?7l${line}\x1b[K\x1b[?7h`));
  }

  /** Clears the progress line, if one was shown. */
  end(): void {
    if (this.isVisible) writeAll(Deno.stderr, encoder.encode("\r\x1b[K"));
  }
}

/** Says in advance, on a terminal, what an operation that cannot handle Ctrl-C leaves behind. */
export function warnOfInterruption(consequence: string): void {
  if (Deno.stderr.isTerminal()) printError(`If this command is interrupted, ${consequence}.`);
}

/** Reports the bytes processed in the current phase of an operation. A phase starts with a call for 0 bytes. */
export type OnBytes = (bytes: number, totalBytes: number | null) => void;

/** Runs a long operation, and shows its bytes and its current step on a terminal. */
export async function withProgress<T>(
  run: (onStep: (step: string) => void, onBytes: OnBytes) => Promise<T>,
): Promise<T> {
  let currentStep = "";
  let transfer: Transfer | null = null;
  let phaseStartedMs = 0;
  const progress = new Progress(() =>
    transfer === null
      ? currentStep
      : `${transferText(transfer, performance.now() - phaseStartedMs)}: ${currentStep}`
  );
  const onStep = (step: string) => {
    currentStep = step;
    progress.tick();
  };
  const onBytes: OnBytes = (bytes, totalBytes) => {
    if (bytes === 0) phaseStartedMs = performance.now();
    transfer = totalBytes === 0 ? null : { bytes, totalBytes };
    progress.tick();
  };
  try {
    return await run(onStep, onBytes);
  } finally {
    progress.end();
  }
}
