/**
 * Replays the committed metadata log and maintains the current image. The records of a metadata
 * transaction (KIP-868) are applied together when it ends.
 */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { mapInSteps, runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { decodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { CommittedBatch, RaftListener } from "../../raft/raft_listener.ts";
import type { SnapshotId } from "../../raft/log/snapshot.ts";
import { applyInSteps, applyRecords, type ImageChanges } from "../image/apply.ts";
import { compareImages } from "../image/compare.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../image/metadata_image.ts";
import { MetadataTransaction } from "./metadata_transaction.ts";

/** The source of a new image (`LoaderManifest`). */
export type ImageOrigin = { readonly kind: "snapshot" } | {
  readonly kind: "log";
  /** Log bytes consumed since the previous image. */
  readonly bytes: number;
  /** Append time of the last batch, as Unix time in milliseconds. */
  readonly timestampMs: number;
  /**
   * False if a transaction is open, in which case the image lacks some records before its offset.
   */
  readonly isComplete: boolean;
};

/** Called for every new image, in order. */
export type ImageListener = (
  image: MetadataImage,
  changes: ImageChanges,
  before: MetadataImage,
  origin: ImageOrigin,
) => void;

export class MetadataLoader implements RaftListener {
  private current: MetadataImage = EMPTY_IMAGE;
  private transaction = new MetadataTransaction();
  private bytesSinceImage = 0;
  private readonly listeners: ImageListener[] = [];

  /** Without a scheduler, batches are applied without yielding. */
  constructor(private readonly scheduler?: Scheduler) {}

  get image(): MetadataImage {
    return this.current;
  }

  /** Whether a transaction is open, so that the image lacks some of the replayed records. */
  get isInTransaction(): boolean {
    return this.transaction.isOpen;
  }

  /** Registers a listener for all future images. */
  onImage(listener: ImageListener): void {
    this.listeners.push(listener);
  }

  /** Replaces the current image with the contents of a snapshot. */
  handleSnapshot(id: SnapshotId, values: readonly Uint8Array[]): void {
    const records = values.map(decodeMetadataRecord);
    this.transaction = new MetadataTransaction();
    this.bytesSinceImage = 0;
    const { image, changes } = applyRecords(EMPTY_IMAGE, records, id.endOffset - 1, id.epoch);
    const isFirst = this.current === EMPTY_IMAGE;
    this.publish(image, isFirst ? changes : compareImages(this.current, image), {
      kind: "snapshot",
    });
  }

  handleCommit(batch: CommittedBatch): void | Promise<void> {
    const steps = this.replay(batch);
    return this.scheduler === undefined ? runToCompletion(steps) : this.scheduler.run(steps);
  }

  private *replay(
    { values, lastOffset, epoch, sizeBytes, timestampMs }: CommittedBatch,
  ): Steps<void> {
    const records = yield* mapInSteps(values, decodeMetadataRecord);
    const readyRecords = this.transaction.consume(records);
    this.bytesSinceImage += sizeBytes;
    if (readyRecords.length === 0 && this.transaction.isOpen) return;
    const bytes = this.bytesSinceImage;
    this.bytesSinceImage = 0;
    const isComplete = !this.transaction.isOpen;
    const { image, changes } = yield* applyInSteps(this.current, readyRecords, lastOffset, epoch);
    this.publish(image, changes, { kind: "log", bytes, timestampMs, isComplete });
  }

  handleLeaderChange(): void {
    // The image does not depend on the quorum leader.
  }

  private publish(image: MetadataImage, changes: ImageChanges, origin: ImageOrigin): void {
    const before = this.current;
    this.current = image;
    for (const listener of this.listeners) listener(image, changes, before, origin);
  }
}
