/** Runs external programs to completion and captures their output. */

import { PROJECT } from "./paths.ts";

/** The default timeout for a program. */
const TIMEOUT_MS = 300_000;

/** The maximum length of the output that an error quotes. */
const QUOTED_CHARS = 2000;

export interface RunResult {
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: string;
}

export interface RunOptions {
  readonly timeoutMs?: number;
  readonly env?: Record<string, string>;
  /** Receives standard output in chunks, for output that is too large to buffer. */
  readonly output?: (chunk: Uint8Array) => void;
}

/** A program failed to start or failed while running. */
export class ProgramError extends Error {
  override name = "ProgramError";
}

/**
 * Runs a program to completion in the project directory. Throws `ProgramError` if it is missing or
 * times out.
 */
export async function run(
  [program, ...args]: readonly string[],
  { timeoutMs = TIMEOUT_MS, env, output }: RunOptions = {},
): Promise<RunResult> {
  const abort = AbortSignal.timeout(timeoutMs);
  let child: Deno.ChildProcess;
  try {
    child = new Deno.Command(program, {
      args,
      env,
      cwd: PROJECT,
      signal: abort,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
  } catch (error) {
    throw new ProgramError(`failed to start ${program}: ${messageOf(error)}`);
  }
  const [stdout, stderr, { code }] = await Promise.all([
    output === undefined ? bytesOf(child.stdout) : forwardChunks(child.stdout, output),
    bytesOf(child.stderr),
    child.status,
  ]);
  if (abort.aborted) throw new ProgramError(`${program} timed out after ${timeoutMs} ms`);
  return { code, stdout, stderr: new TextDecoder().decode(stderr) };
}

async function bytesOf(stream: ReadableStream<Uint8Array>): Promise<Uint8Array> {
  return new Uint8Array(await new Response(stream).arrayBuffer());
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
  const { code, stdout, stderr } = await run(command, options);
  if (code === 0) return stdout;
  const output = `${stderr}${new TextDecoder().decode(stdout.subarray(-QUOTED_CHARS))}`;
  throw new ProgramError(
    `${command.slice(0, 4).join(" ")} … exited with ${code}: ${output.slice(-QUOTED_CHARS)}`,
  );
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
      console.error(`attempt ${attempt} of ${DOWNLOAD_ATTEMPTS} failed: ${messageOf(error)}`);
    }
  }
}

/** Returns the message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
