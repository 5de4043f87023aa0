/** Reads the batches of closed segments, with validation, throttling and support for aborting. */
import { type FileSystem } from "../../lib/fs/files.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CorruptBatchError,
  MAGIC_V2,
} from "../../protocol/records/batch.ts";
import type { BatchCipher } from "../encryption/batch_cipher.ts";
import { segmentPaths } from "../segment/file_names.ts";
import { scanBatches } from "../segment/segment_scan.ts";
import { addToDigest } from "../segment/segment_integrity.ts";
import { DamagedSourceError, readSource } from "./damaged_source.ts";
import type { SourceSegment } from "./cleaning.ts";
import type { Throttle } from "./throttle.ts";

export class SourceReader {
  bytesRead = 0;

  constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    private readonly bufferBytes: number,
    private readonly throttle: Throttle,
    private readonly isAborted: () => boolean,
    /** Set for an encrypted log. Batches are decrypted before they are visited. */
    private readonly cipher: BatchCipher | null,
  ) {}

  /**
   * Visits a segment's batches, starting at `position`. Each batch is valid only during its visit.
   * `visit` returns false to stop. Returns whether the end of the segment was reached.
   *
   * Throws `CorruptBatchError`, `MissingKeyError`, or `JobAbortedError` if the job was aborted.
   */
  read(
    { baseOffset, size, digest: expected }: SourceSegment,
    position: number,
    visit: (batch: BatchView) => boolean,
  ): boolean {
    const [path] = segmentPaths(this.directory, baseOffset);
    const file = readSource(baseOffset, () => this.files.openRead(path));
    try {
      const bytes = {
        size,
        readInto: (target: Uint8Array, at: number) =>
          readSource(baseOffset, () => file.readAt(target, at)),
      };
      let end = position;
      let digest = 0;
      for (const { batch, position } of scanBatches(bytes, end, this.bufferBytes)) {
        if (this.isAborted()) throw new JobAbortedError("log cleaning was aborted");
        this.check(batch, path, position);
        digest = addToDigest(digest, batch);
        this.throttle.add(batch.size);
        this.bytesRead += batch.size;
        if (!visit(this.cipher?.decrypted(batch) ?? batch)) return false;
        end = position + batch.size;
      }
      if (end < size) throw new CorruptBatchError(`Incomplete batch at position ${end} of ${path}`);
      // The rewritten segment would get a new digest, which would hide the corruption.
      if (position === 0 && digest !== (expected ?? digest)) {
        throw new CorruptBatchError(`${path} does not have the batches that were written to it`);
      }
      return true;
    } catch (error) {
      throw error instanceof CorruptBatchError
        ? new DamagedSourceError(error.message, baseOffset)
        : error;
    } finally {
      file.close();
    }
  }

  /** Whether a segment is encrypted, which its first batch shows (ADR 10). */
  isEncrypted({ baseOffset, size }: SourceSegment): boolean {
    if (this.cipher === null || size < BATCH_HEADER_BYTES) return false;
    const [path] = segmentPaths(this.directory, baseOffset);
    const file = readSource(baseOffset, () => this.files.openRead(path));
    try {
      const header = new Uint8Array(BATCH_HEADER_BYTES);
      readSource(baseOffset, () => file.readAt(header, 0));
      return new BatchView(header).isEncrypted;
    } finally {
      file.close();
    }
  }

  private check(batch: BatchView, path: string, position: number): void {
    const where = `at position ${position} of ${path}`;
    if (batch.size < BATCH_HEADER_BYTES) throw new CorruptBatchError(`Invalid batch size ${where}`);
    if (batch.magic !== MAGIC_V2) {
      throw new CorruptBatchError(`The batch ${where} has unsupported magic ${batch.magic}`);
    }
    if (!batch.isValid) throw new CorruptBatchError(`The batch ${where} has a CRC mismatch`);
  }
}
