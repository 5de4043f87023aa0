/**
 * Decides when a snapshot of the metadata is due, and writes it (`SnapshotGenerator` in Kafka): after
 * so many bytes of committed records, or so much time, since the last one. Where nothing is new there
 * is nothing to write.
 *
 * The image does not change while it is written, so that can be done in steps, between which others have
 * their turn.
 */
import { afterSockets, type Clock, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import { encodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { SnapshotId } from "../../raft/log/snapshot.ts";
import type { SnapshotWriter } from "../../raft/log/snapshot_writer.ts";
import { imageRecords } from "../image/image_records.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { ImageOrigin } from "./metadata_loader.ts";

/** The part of `RaftNode` that takes snapshots. */
export interface SnapshotTarget {
  createSnapshot(id: SnapshotId, lastContainedLogTimestamp: number): SnapshotWriter | null;
}

export interface SnapshotGeneratorOptions {
  readonly raft: SnapshotTarget;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly pacer: Pacer;
  /** `metadata.log.max.record.bytes.between.snapshots`. */
  readonly bytesMax: number;
  /** `metadata.log.max.snapshot.interval.ms`; 0 for no limit. */
  readonly intervalMs: number;
}

/** An image that no snapshot holds yet. */
interface Unsaved {
  readonly image: MetadataImage;
  readonly timestampMs: number;
}

export class SnapshotGenerator {
  private unsaved: Unsaved | null = null;
  private bytes = 0;
  private lastSnapshotMs: number;
  private timer: Timer | null = null;
  private running: Promise<void> | null = null;
  private closed = false;

  constructor(private readonly options: SnapshotGeneratorOptions) {
    this.lastSnapshotMs = options.clock.monotonic();
  }

  /** Takes in a new image and what it was made of. */
  handleImage(image: MetadataImage, origin: ImageOrigin): void {
    if (origin.kind === "snapshot") {
      this.unsaved = null;
      return this.resetCounters();
    }
    this.bytes += origin.bytes;
    // Of what a transaction has begun, a snapshot would lose the first part.
    this.unsaved = origin.isComplete ? { image, timestampMs: origin.timestampMs } : null;
    this.check();
  }

  private resetCounters(): void {
    this.bytes = 0;
    this.lastSnapshotMs = this.options.clock.monotonic();
  }

  /** Writes a snapshot if one is due; otherwise sees to being called when time makes it due. */
  private check(): void {
    const { clock, bytesMax, intervalMs } = this.options;
    if (this.closed || this.running !== null || this.unsaved === null) return;
    const waitMs = intervalMs === 0
      ? Infinity
      : this.lastSnapshotMs + intervalMs - clock.monotonic();
    if (this.bytes < bytesMax && waitMs > 0) {
      if (waitMs !== Infinity) this.timer ??= clock.schedule(waitMs, () => this.onTimer());
      return;
    }
    const reason = this.bytes >= bytesMax ? `${this.bytes} bytes are new` : "it is time";
    // The run begins in a later turn: by then a newer image may be there.
    this.running = new Promise<void>((resolve) => afterSockets(clock, resolve))
      .then(() => this.write(reason))
      .finally(() => {
        this.running = null;
        this.check();
      });
  }

  private onTimer(): void {
    this.timer = null;
    this.check();
  }

  private async write(reason: string): Promise<void> {
    const { unsaved } = this;
    if (this.closed || unsaved === null) return;
    const { raft, pacer, logger } = this.options;
    const { image, timestampMs } = unsaved;
    const id = { endOffset: image.offset + 1, epoch: image.epoch };
    this.unsaved = null;
    this.resetCounters();
    let writer: SnapshotWriter | null = null;
    try {
      writer = raft.createSnapshot(id, timestampMs);
      if (writer === null) return;
      const complete = await pacer.run(this.writeRecords(writer, image));
      if (!complete) return;
      await writer.freeze();
      logger.info("metadata snapshot written", { ...id, reason });
    } catch (error) {
      // The log still holds everything; the next one is tried when it is due.
      this.unsaved ??= unsaved;
      logger.error("metadata snapshot cannot be written", { ...id, error: String(error) });
    } finally {
      this.discard(writer);
    }
  }

  /** Returns whether all records were written: not, where the node stops meanwhile. */
  private *writeRecords(writer: SnapshotWriter, image: MetadataImage): Steps<boolean> {
    for (const record of imageRecords(image)) {
      if (this.closed) return false;
      writer.append(encodeMetadataRecord(record));
      yield;
    }
    return true;
  }

  /** A file that cannot be removed now is removed by the next start. */
  private discard(writer: SnapshotWriter | null): void {
    try {
      writer?.discard();
    } catch (error) {
      this.options.logger.warn("unfinished metadata snapshot stays", { error: String(error) });
    }
  }

  /** Writes no more snapshots; fulfils once none is being written. */
  async close(): Promise<void> {
    this.closed = true;
    this.timer?.cancel();
    await this.running;
  }
}
