/** A byte range of a segment, sent without decoding. The last batch may be partial. */
import type { RecordsSource, SendFile } from "../../protocol/schema/schema.ts";
import type { Segment } from "../segment/segment.ts";

export class LogSlice implements RecordsSource {
  /** Whether the bytes are encrypted, in which case only replicas may receive them verbatim. */
  readonly isEncrypted: boolean;

  constructor(
    readonly segment: Segment,
    readonly position: number,
    readonly byteLength: number,
    /** Whether a later segment has more records below the read's upper offset. */
    readonly hasMore: boolean,
    /** Called if reading from disk fails. */
    private readonly onFailure: (error: unknown) => void,
  ) {
    this.isEncrypted = segment.isEncrypted;
  }

  /**
   * Copies bytes into `target` from the tail cache or the file, starting at position `from` of the
   * slice. Returns the count, which is short only if the log has since been truncated or taken
   * offline.
   */
  copyTo(target: Uint8Array, from: number): number {
    const length = Math.min(target.length, this.byteLength - from);
    return this.guard(() =>
      this.segment.readInto(target.subarray(0, length), this.position + from)
    );
  }

  /** Sends flushed bytes directly from the file and returns how many were sent. */
  sendTo(send: SendFile, from: number): number {
    return this.guard(() =>
      this.segment.sendFrom(this.position + from, this.byteLength - from, send)
    );
  }

  private guard(read: () => number): number {
    try {
      return read();
    } catch (error) {
      this.onFailure(error);
      throw error;
    }
  }
}
