/**
 * What a node writes about transactions, seen as it is written, so that it can be killed there: after
 * the record of each state and before anything that follows from it, and between the markers of one
 * transaction.
 */
import type { FileHandle } from "../../../lib/fs/files.ts";
import type { DiskOperation, MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../coordinator/transaction/transaction_coordinator.ts";
import {
  isPrepared,
  statusName,
  type TransactionMetadata,
} from "../../../coordinator/transaction/transaction_metadata.ts";
import {
  transactionFormat,
  type TransactionRecord,
} from "../../../coordinator/transaction/transaction_record.ts";
import { Reader } from "../../../protocol/codec/reader.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import type { World } from "../core/simulation.ts";

/** States by the names that Kafka gives them; a transactional id that expires is dead. */
export const KILL_POINTS = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "some of the markers",
  "any change on the disk",
] as const;
export type KillPoint = typeof KILL_POINTS[number];

/** A node from one start to its end. */
export interface WatchedLife {
  readonly disk: MemoryFiles;
  readonly isAlive: boolean;
  /** Called in the midst of the node's work, between one change on the disk and the next. */
  reached(point: KillPoint): void;
}

const CHANGES: ReadonlySet<DiskOperation> = new Set(["make", "write", "rename", "link", "remove"]);

const LOG_FILE = /([^/]+)-(\d+)\/\d+\.log$/;

function recordsIn(batch: BatchView): TransactionRecord[] {
  const { bytes, recordsStart, end, recordCount } = batch;
  const cursor = new RecordCursor().reset(bytes, recordsStart, end, recordCount);
  const reader = new Reader(bytes);
  const records: TransactionRecord[] = [];
  while (cursor.next()) records.push(transactionFormat.decodeAt(reader, cursor));
  return records;
}

export class KillPoints {
  /** What is on file of each transactional id. */
  private readonly known = new Map<string, TransactionMetadata>();
  /** Transactions that are decided, by the producer's id: the partitions that have no marker yet. */
  private readonly unmarked = new Map<number, Set<string>>();

  constructor(private readonly world: World) {}

  /** Watches what a node writes to its disk from now on. */
  watch(life: WatchedLife): void {
    const { disk } = life;
    for (const name of ["openWrite", "openExisting"] as const) {
      const open = disk[name].bind(disk);
      disk[name] = (path) => this.watched(open(path), path, life);
    }
    disk.failure = (operation) => {
      if (life.isAlive && CHANGES.has(operation)) life.reached("any change on the disk");
      return null;
    };
  }

  private watched(handle: FileHandle, path: string, life: WatchedLife): FileHandle {
    const [, topic, partition] = LOG_FILE.exec(path) ?? [];
    if (topic === undefined || topic === "__cluster_metadata") return handle;
    return {
      ...handle,
      writeAt: (bytes, position) => {
        handle.writeAt(bytes, position);
        if (!life.isAlive) return;
        const points: KillPoint[] = [];
        for (const batch of batchesOf(bytes)) {
          if (topic === TRANSACTION_STATE_TOPIC) points.push(...this.statesIn(batch));
          else if (batch.isControl && this.isBetweenMarkers(batch, `${topic}-${partition}`)) {
            points.push("some of the markers");
          }
        }
        for (const point of points) life.reached(point);
      },
    };
  }

  private statesIn(batch: BatchView): KillPoint[] {
    return recordsIn(batch).map(({ transactionalId, metadata }) => {
      if (metadata === null) {
        this.known.delete(transactionalId);
        return "Dead";
      }
      this.checkEpoch(transactionalId, metadata);
      this.known.set(transactionalId, metadata);
      const { producerId, partitions } = metadata;
      if (isPrepared(metadata)) {
        const names = Array.from(
          partitions,
          ([topic, indexes]) => [...indexes].map((index) => `${topic}-${index}`),
        );
        this.unmarked.set(producerId, new Set(names.flat()));
      } else this.unmarked.delete(producerId);
      return statusName(metadata.status) as KillPoint;
    });
  }

  /** Epochs of a producer never go back. */
  private checkEpoch(id: string, { producerId, producerEpoch }: TransactionMetadata): void {
    const before = this.known.get(id);
    if (before?.producerId !== producerId || before.producerEpoch <= producerEpoch) return;
    this.world.fail(`${id} goes from epoch ${before.producerEpoch} back to ${producerEpoch}`);
  }

  /** Whether other partitions have no marker yet. None has one before the decision is on file. */
  private isBetweenMarkers({ producerId }: BatchView, partition: string): boolean {
    const unmarked = this.unmarked.get(producerId);
    if (unmarked === undefined) {
      this.world.fail(
        `${partition} has a marker of producer ${producerId}, who has decided nothing`,
      );
      return false;
    }
    return unmarked.delete(partition) && unmarked.size > 0;
  }
}
