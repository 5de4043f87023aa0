/** What the open metadata log has lost, and which file is damaged. `raft/repair/` acts on it. */
import type { BatchView } from "../../protocol/records/batch.ts";
import type { LogEnd } from "../consensus/messages.ts";
import { keptSegments } from "./quarantine.ts";
import {
  type CheckpointOptions,
  type ReplicaCheckpoint,
  UNKNOWN_END,
} from "./replica_checkpoint.ts";
import { salvage, validBatches } from "./salvage.ts";

export interface FileDamage {
  readonly path: string;
  readonly reason: string;
}

export interface HealthOptions extends CheckpointOptions {
  /** Called when a file of the open log is found damaged. */
  readonly onDamage?: () => void;
}

export class RaftLogHealth {
  /** Damage to the open log, until its files are replaced. */
  damage: FileDamage | null = null;
  /** The number of repairs since startup. */
  repairs = 0;

  constructor(
    private readonly options: HealthOptions,
    readonly checkpoint: ReplicaCheckpoint,
    /** The end of the snapshot that was loaded at startup, or 0. */
    readonly snapshotOffset: number,
    /** Describes the records that were missing at startup, until they are restored and fsynced. */
    public loss: string | null,
  ) {}

  /** Where the log ended before it lost records, until it has caught up. Otherwise null. */
  get lostEnd(): LogEnd | null {
    return this.loss === null ? null : this.checkpoint.state.end;
  }

  reportDamage(damage: FileDamage): void {
    if (this.damage !== null) return;
    this.damage = damage;
    this.options.logger.warn("the metadata log is damaged; repairing it", {
      damage: `${damage.path}: ${damage.reason}`,
    });
    this.options.onDamage?.();
  }

  onFilesReplaced(): void {
    this.damage = null;
  }

  /** The leader has no further records, which is the only way to recover from a loss of unknown size. */
  onLeaderEndReached(end: LogEnd): void {
    if (this.lostEnd?.epoch !== UNKNOWN_END.epoch) return;
    this.checkpoint.update({ end });
    this.endLoss();
  }

  endLoss(): void {
    if (this.loss !== null) this.recordRepair(this.loss);
    this.loss = null;
  }

  recordRepair(damage: string): void {
    this.repairs++;
    this.options.logger.warn("repaired damaged metadata files", { damage });
  }

  /** Yields the quarantined batches that continue the log. Blocks, but the node is not serving yet. */
  keptBatches(end: LogEnd): Iterable<BatchView> {
    const { options: { files, directory }, snapshotOffset, lostEnd: syncedEnd } = this;
    const paths = keptSegments(files, directory);
    return salvage(end, { files, paths, snapshotOffset, syncedEnd });
  }

  /** Returns the first offset past `endOffset` at which a quarantined batch starts, or infinity. */
  nextKeptOffset(endOffset: number): number {
    const { files, directory } = this.options;
    return validBatches(files, keptSegments(files, directory))
      .filter(({ baseOffset }) => baseOffset > endOffset)
      .reduce((first, { baseOffset }) => Math.min(first, baseOffset), Infinity);
  }
}
