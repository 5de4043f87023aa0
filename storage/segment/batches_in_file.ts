/** Walking the batches of a file that no open log owns. */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { scanBatches } from "./segment_scan.ts";

/**
 * Walks whole batches from `position` on; the views are valid until the next step.
 * Throws `CorruptBatchError` for a header that no batch has.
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
