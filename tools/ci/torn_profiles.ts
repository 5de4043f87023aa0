/**
 * Deletes truncated coverage profiles. Tests kill processes that may be writing a profile, and
 * `deno coverage` fails if any profile is invalid.
 *
 * Usage: torn_profiles.ts DIRECTORY
 */
import { joinPath } from "../../lib/fs/files.ts";

/** The last bytes of a complete profile. All other closing braces are indented. */
const END = new TextEncoder().encode("\n}");

export function isComplete(profile: Uint8Array): boolean {
  const end = profile.subarray(-END.length);
  return end.length === END.length && end.every((byte, i) => byte === END[i]);
}

/** Deletes the incomplete profiles. Returns the numbers of deleted and remaining files. */
export function removeTorn(directory: string): { removed: number; kept: number } {
  let removed = 0;
  let kept = 0;
  for (const { name } of [...Deno.readDirSync(directory)]) {
    const path = joinPath(directory, name);
    if (isComplete(Deno.readFileSync(path))) kept++;
    else {
      Deno.removeSync(path);
      removed++;
    }
  }
  return { removed, kept };
}

if (import.meta.main) {
  const { removed, kept } = removeTorn(Deno.args[0]);
  console.log(`kept ${kept} coverage profiles, removed ${removed} truncated ones`);
}
