/**
 * Removes coverage profiles that are not whole: tests kill programs while these write theirs, and
 * `deno coverage` reads all files or none.
 *
 * Usage: torn_profiles.ts FOLDER
 */
import { joinPath } from "../lib/fs/files.ts";

/** How a whole profile ends: everything else in it is indented. */
const END = new TextEncoder().encode("\n}");

/** Whether a profile was written to its end. */
export function isWhole(profile: Uint8Array): boolean {
  const end = profile.subarray(-END.length);
  return end.length === END.length && end.every((byte, i) => byte === END[i]);
}

/** Removes what is not whole. Returns how many files that were, and how many are left. */
export function removeTorn(folder: string): { removed: number; left: number } {
  let removed = 0;
  let left = 0;
  for (const { name } of [...Deno.readDirSync(folder)]) {
    const path = joinPath(folder, name);
    if (isWhole(Deno.readFileSync(path))) left++;
    else {
      Deno.removeSync(path);
      removed++;
    }
  }
  return { removed, left };
}

if (import.meta.main) {
  const { removed, left } = removeTorn(Deno.args[0]);
  console.log(`${left} coverage profiles; ${removed} that killed programs left unfinished removed`);
}
