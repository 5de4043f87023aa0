/** Reports which segment a compaction job could not read. Only an error's code crosses threads. */
import { errorCodeOf } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { isBadSector } from "../segment/bad_sectors.ts";

/** With the base offset, it has the form of an errno name, as `errorCodeOf` requires. */
const CODE_PREFIX = "ESEGMENT";

export class DamagedSourceError extends CorruptBatchError {
  readonly code: string;

  constructor(message: string, baseOffset: number) {
    super(message);
    this.code = CODE_PREFIX + baseOffset;
  }
}

/** Runs a read of one of a segment's files. Throws `DamagedSourceError` if it is missing or unreadable. */
export function readSource<T>(baseOffset: number, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!isBadSector(error) && errorCodeOf(error) !== "ENOENT") throw error;
    throw new DamagedSourceError((error as Error).message, baseOffset);
  }
}

/** Returns the base offset of the segment that caused a job's error, or null. */
export function damagedSourceOf(error: unknown): number | null {
  const code = errorCodeOf(error);
  return code.startsWith(CODE_PREFIX) ? Number(code.slice(CODE_PREFIX.length)) : null;
}
