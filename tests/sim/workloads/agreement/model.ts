/** Derives from the clients' responses and the faults whether each write must, may or must not be visible. */
import { TRANSACTION_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import type { TransactionVersion } from "../../clients/transactional_producer.ts";
import type { Simulation } from "../../core/simulation.ts";
import { fsyncsAll, isFsynced, type Variant } from "./variant.ts";

const COMMIT_REPORT =
  /^committed a transaction that was (?:hanging|open during an unclean shutdown): (.*)/;

/** An inclusive range of virtual time. For a request, it lasts from the successful attempt to its response. */
export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Transaction {
  readonly name: string;
  readonly version: TransactionVersion;
  readonly producerId: number;
  readonly startMs: number;
  isCommitRequested: boolean;
  /** The request that acknowledged the commit or the abort. */
  decision: Interval | null;
  /** When a later response proved that all markers were written, or infinity. */
  completedMs: number;
}

export interface Write {
  /** Unique in the history. It is the record's value, or the group's offset. */
  readonly id: number;
  readonly topic: string;
  /** The record's key, or the group ID. Each key has one producer. */
  readonly key: string;
  readonly isTombstone: boolean;
  readonly transaction: Transaction | null;
  acknowledgment: Interval | null;
  offset: number | null;
}

export type Visibility = "required" | "optional" | "forbidden";

/** A fault that may have undone the writes of an interval on all replicas. */
interface Loss extends Interval {
  readonly kind: "powerFailure" | "rollback";
}

interface CommitReport {
  readonly log: string;
  readonly producerId: number;
  readonly startOffset: number;
  readonly endOffset: number;
}

export function describeWrite({ id, topic, key, isTombstone, transaction, offset }: Write): string {
  const origin = transaction === null ? "" : ` of transaction ${transaction.name}`;
  return `${isTombstone ? "tombstone" : "write"} ${id}${origin} (${topic}, key ${key}, offset ${
    offset ?? "unknown"
  })`;
}

export class Model {
  /** Indexed by ID. */
  readonly writes: Write[] = [];
  private readonly losses: Loss[] = [];
  private readonly reports: CommitReport[] = [];
  private writebackMs = 0;

  constructor(private readonly sim: Simulation, private readonly variant: Variant) {}

  add(fields: Pick<Write, "topic" | "key" | "isTombstone" | "transaction">): Write {
    const write = { ...fields, id: this.writes.length, acknowledgment: null, offset: null };
    this.writes.push(write);
    return write;
  }

  onWriteback(): void {
    this.writebackMs = this.sim.nowMs;
  }

  onPowerFailure(): void {
    this.losses.push({ kind: "powerFailure", fromMs: this.writebackMs, toMs: this.sim.nowMs });
  }

  /** The only node returns to a snapshot, which also undoes fsynced writes. */
  onRollback(snapshotMs: number): void {
    this.losses.push({ kind: "rollback", fromMs: snapshotMs, toMs: this.sim.nowMs });
  }

  onLogLine(line: string): void {
    const match = COMMIT_REPORT.exec(line);
    if (match === null) return;
    this.sim.count("doubtful commit reported");
    this.reports.push(JSON.parse(match[1]));
  }

  /** Whether a partition and the coordinator may have lost different parts of a transaction. */
  get mayHang(): boolean {
    return !fsyncsAll(this.variant) &&
      this.losses.some(({ kind }) => kind === "powerFailure");
  }

  private mayBeLost(topic: string, { fromMs, toMs }: Interval): boolean {
    return this.losses.some((loss) =>
      fromMs <= loss.toMs && toMs >= loss.fromMs &&
      (loss.kind === "rollback" || !isFsynced(this.variant, topic))
    );
  }

  /** Whether the write was appended and cannot have been lost, whatever its transaction's outcome. */
  isDurable({ topic, acknowledgment, transaction }: Write): boolean {
    if (acknowledgment === null || this.mayBeLost(topic, acknowledgment)) return false;
    // A commit omits the partition if the coordinator has lost the record that added it.
    return transaction === null || !this.mayBeLost(TRANSACTION_STATE_TOPIC, acknowledgment);
  }

  /** Whether all durable writes of a transaction must have the same outcome. */
  isAtomic({ startMs, completedMs }: Transaction): boolean {
    return !this.mayBeLost(TRANSACTION_STATE_TOPIC, { fromMs: startMs, toMs: completedMs });
  }

  visibilityOf(write: Write): Visibility {
    const { transaction } = write;
    if (transaction !== null) {
      const { isCommitRequested, decision, completedMs: toMs } = transaction;
      if (!isCommitRequested) return this.isReported(write, transaction) ? "optional" : "forbidden";
      if (decision === null) return "optional";
      if (this.mayBeLost(TRANSACTION_STATE_TOPIC, { ...decision, toMs })) return "optional";
    }
    return this.isDurable(write) ? "required" : "optional";
  }

  /** Without epoch bumps, another transaction's marker can commit one that the coordinator has lost (ADR 63). */
  private isReported({ topic, offset }: Write, transaction: Transaction): boolean {
    const { version, producerId, startMs, decision } = transaction;
    if (version !== 1 || isFsynced(this.variant, TRANSACTION_STATE_TOPIC)) return false;
    const wasUndecided = this.losses.some(({ kind, toMs }) =>
      kind === "powerFailure" && startMs <= toMs && toMs < (decision?.fromMs ?? Infinity)
    );
    return wasUndecided &&
      this.reports.some((report) =>
        report.log === `${topic}-0` && report.producerId === producerId &&
        (offset === null || (report.startOffset <= offset && offset < report.endOffset))
      );
  }
}
