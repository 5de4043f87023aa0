/**
 * Writes a metadata snapshot once enough bytes have been committed or enough time has passed since
 * the last one (`SnapshotGenerator` in Kafka). No snapshot is written without new records.
 *
 * Images are immutable, so a snapshot can be written incrementally, yielding to the event loop.
 */
import { afterIoPoll, type Clock, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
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
  readonly scheduler: Scheduler;
  /** `metadata.log.max.record.bytes.between.snapshots`. */
  readonly bytesMax: number;
  /** `metadata.log.max.snapshot.interval.ms`; 0 for no limit. */
  readonly intervalMs: number;
}

/** An image that has not been written to a snapshot yet. */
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

  handleImage(image: MetadataImage, origin: ImageOrigin): void {
    if (origin.kind === "snapshot") {
      this.unsaved = null;
      return this.resetCounters();
    }
    this.bytes += origin.bytes;
    // A snapshot taken inside a transaction would lose the transaction's earlier records.
    this.unsaved = origin.isComplete ? { image, timestampMs: origin.timestampMs } : null;
    this.check();
  }

  private resetCounters(): void {
    this.bytes = 0;
    this.lastSnapshotMs = this.options.clock.monotonic();
  }

  /** Starts a snapshot if one is due, and otherwise sets a timer for the interval. */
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
    const reason = this.bytes >= bytesMax
      ? `${this.bytes} bytes committed since the last snapshot`
      : "snapshot interval elapsed";
    // Start in a later event loop iteration, when a newer image may be available.
    this.running = new Promise<void>((resolve) => afterIoPoll(clock, resolve))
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
    const { raft, scheduler, logger } = this.options;
    const { image, timestampMs } = unsaved;
    const id = { endOffset: image.offset + 1, epoch: image.epoch };
    this.unsaved = null;
    this.resetCounters();
    let writer: SnapshotWriter | null = null;
    try {
      writer = raft.createSnapshot(id, timestampMs);
      if (writer === null) return;
      const complete = await scheduler.run(this.writeRecords(writer, image), "background");
      if (!complete) return;
      await writer.freeze();
      logger.info("metadata snapshot written", { ...id, reason });
    } catch (error) {
      // The log still has all records. Retry when the next snapshot is due.
      this.unsaved ??= unsaved;
      logger.error("failed to write metadata snapshot", { ...id, error: String(error) });
    } finally {
      this.discard(writer);
    }
  }

  /** Returns false if the generator was closed before all records were written. */
  private *writeRecords(writer: SnapshotWriter, image: MetadataImage): Steps<boolean> {
    for (const record of imageRecords(image)) {
      if (this.closed) return false;
      writer.append(encodeMetadataRecord(record));
      yield;
    }
    return true;
  }

  /** A file that cannot be deleted now is deleted at the next startup. */
  private discard(writer: SnapshotWriter | null): void {
    try {
      writer?.discard();
    } catch (error) {
      this.options.logger.warn("failed to delete incomplete metadata snapshot", {
        error: String(error),
      });
    }
  }

  /** Stops generating snapshots and resolves once none is in progress. */
  async close(): Promise<void> {
    this.closed = true;
    this.timer?.cancel();
    await this.running;
  }
}
