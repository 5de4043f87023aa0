/**
 * Builds the command line that launches this program again, whether it runs from source, a bundle
 * or an executable.
 */
import { denoFlags } from "../../lib/os/deno_flags.ts";

/** Returns the executable and its arguments. The caller appends a command and its options. */
export function selfCommand(): string[] {
  if (Deno.build.standalone) return [Deno.execPath()];
  return [Deno.execPath(), "run", ...denoFlags(Deno.mainModule), Deno.mainModule];
}
