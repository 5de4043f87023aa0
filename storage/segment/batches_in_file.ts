/** Scans the batches of a segment file that does not belong to an open log. */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { scanBatches } from "./segment_scan.ts";

/**
 * Yields the complete batches from `position`. Each view is valid until the next iteration. Throws
 * `CorruptBatchError` for an invalid header.
 */
export function* batchesInFile(
  files: FileSystem,
  path: string,
  position = 0,
): Generator<{ batch: BatchView; position: number }> {
  const file = files.openRead(path);
  try {
    yield* scanBatches({
      size: file.size(),
      readInto: (target, at) => file.readAt(target, at),
    }, position);
  } finally {
    file.close();
  }
}
