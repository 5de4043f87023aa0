/** Simulates a power failure, which can also leave holes in the unsynced part of a log file. */
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";

const PAGE_BYTES = 4096;

/** The fraction of unsynced pages that are lost in a file that has holes. */
const LOST_PAGE_FRACTION = 0.3;

/** Returns a copy of the disk as it might be after a power failure. */
export function afterPowerLoss(files: MemoryFiles, seed: number): MemoryFiles {
  const random = new SeededRandom(seed);
  const synced = files.copy();
  synced.crash();
  const surviving = files.afterPowerLoss(random);
  for (const path of surviving.paths) {
    if (!path.endsWith(".log") || random.fraction() < 0.5) continue;
    const bytes = surviving.readFile(path);
    const syncedBytes = synced.status(path)?.size ?? 0;
    for (let at = syncedBytes; at < bytes.length;) {
      const end = (Math.floor(at / PAGE_BYTES) + 1) * PAGE_BYTES;
      if (random.fraction() < LOST_PAGE_FRACTION) bytes.fill(0, at, end);
      at = end;
    }
    surviving.put(path, bytes);
  }
  return surviving;
}
