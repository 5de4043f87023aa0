/**
 * Watches a node's disk writes to find the points at which to kill it: right after each transaction
 * state is written, and between the markers of one transaction.
 */
import type { FileHandle } from "../../../lib/fs/files.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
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
import { DISK_WRITES } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

/** The transaction states have Kafka's names. An expired transactional ID is `Dead`. */
export const KILL_POINTS = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "some markers",
  "any disk write",
] as const;
export type KillPoint = typeof KILL_POINTS[number];

export interface WatchedProcess {
  readonly disk: MemoryFiles;
  isAlive(): boolean;
  /** Called synchronously, between one disk write and the next. */
  reached(point: KillPoint): void;
}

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
  /** The last written state of each transactional ID. */
  private readonly states = new Map<string, TransactionMetadata>();
  /** The partitions that still lack a marker, by the producer ID of the prepared transaction. */
  private readonly unmarked = new Map<number, Set<string>>();

  constructor(private readonly sim: Simulation) {}

  watch(process: WatchedProcess): void {
    const { disk } = process;
    for (const name of ["openWrite", "openExisting"] as const) {
      const open = disk[name].bind(disk);
      disk[name] = (path) => this.wrapHandle(open(path), path, process);
    }
    disk.failure = (operation) => {
      if (process.isAlive() && DISK_WRITES.has(operation)) process.reached("any disk write");
      return null;
    };
  }

  private wrapHandle(handle: FileHandle, path: string, process: WatchedProcess): FileHandle {
    const [, topic, partition] = LOG_FILE.exec(path) ?? [];
    if (topic === undefined || topic === "__cluster_metadata") return handle;
    return {
      ...handle,
      writeAt: (bytes, position) => {
        handle.writeAt(bytes, position);
        if (!process.isAlive()) return;
        const points: KillPoint[] = [];
        for (const batch of batchesOf(bytes)) {
          if (topic === TRANSACTION_STATE_TOPIC) points.push(...this.statesIn(batch));
          else if (batch.isControl && this.isBetweenMarkers(batch, `${topic}-${partition}`)) {
            points.push("some markers");
          }
        }
        for (const point of points) process.reached(point);
      },
    };
  }

  private statesIn(batch: BatchView): KillPoint[] {
    return recordsIn(batch).map(({ transactionalId, metadata }) => {
      if (metadata === null) {
        this.states.delete(transactionalId);
        return "Dead";
      }
      this.checkEpoch(transactionalId, metadata);
      this.states.set(transactionalId, metadata);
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

  /** The epoch of a producer ID never decreases. */
  private checkEpoch(id: string, { producerId, producerEpoch }: TransactionMetadata): void {
    const before = this.states.get(id);
    if (before?.producerId !== producerId || before.producerEpoch <= producerEpoch) return;
    this.sim.fail(`${id} went back from epoch ${before.producerEpoch} to ${producerEpoch}`);
  }

  /**
   * Returns whether other partitions still lack their marker. Also checks that no marker precedes
   * the prepare record.
   */
  private isBetweenMarkers({ producerId }: BatchView, partition: string): boolean {
    const unmarked = this.unmarked.get(producerId);
    if (unmarked === undefined) {
      this.sim.fail(
        `${partition} has a marker of producer ${producerId}, which has no prepared transaction`,
      );
      return false;
    }
    return unmarked.delete(partition) && unmarked.size > 0;
  }
}
