/** Runs external programs to completion and captures their output. */
import { ProgramError, QUOTED_CHARS, sendSignal, spawn, type SpawnOptions } from "./spawn.ts";

/** The default timeout for a program. */
const TIMEOUT_MS = 600_000;

export interface RunResult {
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: string;
}

export interface RunOptions extends Pick<SpawnOptions, "cwd" | "env"> {
  readonly timeoutMs?: number;
  /** Written to standard input. */
  readonly input?: string;
  /** Receives standard output in chunks, for output that is too large to buffer. */
  readonly output?: (chunk: Uint8Array) => void;
}

/** Runs a program to completion. Throws `ProgramError` if it is missing or times out. */
export async function run(
  command: readonly string[],
  { timeoutMs = TIMEOUT_MS, cwd, env, input, output }: RunOptions = {},
): Promise<RunResult> {
  const child = spawn(command, { cwd, env, stdin: input === undefined ? "null" : "piped" });
  let isTimedOut = false;
  const timer = setTimeout(() => {
    isTimedOut = true;
    sendSignal(child, "SIGKILL");
  }, timeoutMs);
  const [stdout, stderr, { code }] = await Promise.all([
    output === undefined ? new Response(child.stdout).bytes() : forwardChunks(child.stdout, output),
    new Response(child.stderr).text(),
    child.status,
    input === undefined ? null : new Response(input).body!.pipeTo(child.stdin),
  ]).finally(() => clearTimeout(timer));
  const result = { code, stdout, stderr };
  if (isTimedOut) throw failure(command, `timed out after ${timeoutMs} ms`, result);
  return result;
}

export interface ProgramResult extends Omit<RunResult, "stdout"> {
  readonly stdout: string;
}

/** Like `run`, but decodes standard output. */
export async function runText(
  command: readonly string[],
  options?: RunOptions,
): Promise<ProgramResult> {
  const result = await run(command, options);
  return { ...result, stdout: new TextDecoder().decode(result.stdout) };
}

function failure(command: readonly string[], problem: string, result: RunResult): ProgramError {
  const output = result.stderr + new TextDecoder().decode(result.stdout.subarray(-QUOTED_CHARS));
  const quoted = command.join(" ").slice(0, QUOTED_CHARS);
  return new ProgramError(`${quoted} ${problem}: ${output.slice(-QUOTED_CHARS)}`);
}

async function forwardChunks(
  stream: ReadableStream<Uint8Array>,
  output: (chunk: Uint8Array) => void,
): Promise<Uint8Array> {
  for await (const chunk of stream) output(chunk);
  return new Uint8Array();
}

/** Returns whether a program is installed and exits with 0. */
export async function succeeds(command: readonly string[]): Promise<boolean> {
  try {
    return (await run(command)).code === 0;
  } catch (error) {
    if (error instanceof ProgramError) return false;
    throw error;
  }
}

/** Runs a program that must succeed, and returns its standard output. */
export async function mustRun(
  command: readonly string[],
  options: RunOptions = {},
): Promise<Uint8Array> {
  return requireSuccess(command, await run(command, options)).stdout;
}

/** Like `mustRun`, but returns standard output followed by standard error, as a string. */
export async function outputOf(command: readonly string[], options?: RunOptions): Promise<string> {
  const { stdout, stderr } = requireSuccess(command, await run(command, options));
  return new TextDecoder().decode(stdout) + stderr;
}

function requireSuccess(command: readonly string[], result: RunResult): RunResult {
  if (result.code !== 0) throw failure(command, `exited with ${result.code}`, result);
  return result;
}

/** The timeout per download attempt, and the number of attempts. */
const DOWNLOAD_TIMEOUT_MS = 900_000;
const DOWNLOAD_ATTEMPTS = 3;

/** Runs a program that downloads from a package registry, and retries if it fails. */
export async function mustDownload(
  command: readonly string[],
  options?: RunOptions,
): Promise<void> {
  for (let attempt = 1;; attempt++) {
    try {
      await mustRun(command, { timeoutMs: DOWNLOAD_TIMEOUT_MS, ...options });
      return;
    } catch (error) {
      if (attempt === DOWNLOAD_ATTEMPTS) throw error;
      console.error(`attempt ${attempt} of ${DOWNLOAD_ATTEMPTS} failed: ${error}`);
    }
  }
}
