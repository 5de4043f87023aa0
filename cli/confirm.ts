/** The confirmation of a destructive command (ADR 53). */
import type { Arguments } from "../lib/text/args.ts";

const REPLY_BYTES_MAX = 1024;

/** Asks only on a terminal and without `--yes`, so that scripts keep working. */
export async function confirm(args: Arguments, question: string): Promise<boolean> {
  if (!Deno.stdin.isTerminal() || !Deno.stderr.isTerminal() || args.has("yes")) return true;
  Deno.stderr.writeSync(new TextEncoder().encode(`${question} [y/N] `));
  const buffer = new Uint8Array(REPLY_BYTES_MAX);
  const length = await Deno.stdin.read(buffer) ?? 0;
  return /^y(?:es)?$/i.test(new TextDecoder().decode(buffer.subarray(0, length)).trim());
}
