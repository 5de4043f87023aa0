/** What a power loss leaves of the logs on a disk, holes between what was written included. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";

const PAGE_BYTES = 4096;

/** How many of the pages that were not synced are missing, where any are. */
const MISSING_SHARE = 0.3;

/** Another disk: what this one may hold afterwards. */
export function afterPowerLoss(files: MemoryFiles, seed: number): MemoryFiles {
  const random = new SeededRandom(seed);
  const synced = files.copy();
  synced.crash();
  const left = files.afterPowerLoss(random);
  for (const path of left.paths) {
    if (!path.endsWith(".log") || random.fraction() < 0.5) continue;
    const bytes = left.readFile(path);
    const safe = synced.status(path)?.size ?? 0;
    for (let at = safe; at < bytes.length;) {
      const end = (Math.floor(at / PAGE_BYTES) + 1) * PAGE_BYTES;
      if (random.fraction() < MISSING_SHARE) bytes.fill(0, at, end);
      at = end;
    }
    left.put(path, bytes);
  }
  return left;
}
