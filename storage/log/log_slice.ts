/** A run of whole or partial batches of a log, to be sent without being decoded. */
import type { RecordsSource, SendFile } from "../../protocol/schema/schema.ts";
import type { Segment } from "../segment/segment.ts";

export class LogSlice implements RecordsSource {
  /** Whether nobody but other replicas may have it as it is. */
  readonly isSealed: boolean;

  constructor(
    readonly segment: Segment,
    readonly position: number,
    readonly byteLength: number,
    /** Whether records that the reader may have follow in a later segment. */
    readonly continues: boolean,
    /** Told when the disk fails under the reader. */
    private readonly onFailure: (error: unknown) => void,
  ) {
    this.isSealed = segment.isSealed;
  }

  /**
   * Copies bytes from `from` of the slice on into `target`, from the memory tail or the file.
   * Returns how many; fewer than asked for only where the log was cut, or went offline, meanwhile.
   */
  copyTo(target: Uint8Array, from: number): number {
    const length = Math.min(target.length, this.byteLength - from);
    return this.guard(() =>
      this.segment.readInto(target.subarray(0, length), this.position + from)
    );
  }

  /** Has what is on file sent from there; returns how many bytes were taken. */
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
