/** Decides when the task closes a gap itself, and when it reports it (`follow.migrations`, ADR 50). */
import { isInSnapshot, takesSnapshots } from "../config/source_config.ts";
import type { Session } from "../session.ts";
import type { Gap } from "./migrations.ts";

/** After this many snapshots in a row that leave a gap, the table is left to the operator. */
const ATTEMPTS_MAX = 10;
/** A table that has waited this long is reported, although the task keeps trying. */
const UNREPORTED_MS_MAX = 60_000;

const OLDEST_WRITER = `SELECT nullif(txid_snapshot_xmin(s), txid_snapshot_xmax(s)) AS xid
  FROM txid_current_snapshot() s`;

interface Repair {
  readonly sinceMs: number;
  attempts: number;
}

function repairableGap({ config, ledger }: Session, table: string): Gap | null {
  if (!config["follow.migrations"] || config.selectOverrides.has(table)) return null;
  const entry = ledger.entries.get(table);
  if (!entry?.gap || entry.gap.repair === "manual") return null;
  const isExcluded = takesSnapshots(config) && !isInSnapshot(config, entry.shape);
  return isExcluded ? null : entry.gap;
}

/** Whether consumers may lack whole rows of the table, which an automatic snapshot will send. */
export function awaitsRows(session: Session, table: string): boolean {
  const gap = repairableGap(session, table);
  return gap !== null && !(gap.repair === "refill" && gap.code === "column_changed");
}

/** It stores nothing, because the ledger retains each gap until a snapshot is committed. */
export class Repairs {
  /** The tables to snapshot, as of the last check. */
  due: readonly string[] = [];
  private pending = new Map<string, Repair>();
  private oldestWriter: string | null = null;

  constructor(private readonly session: Session) {}

  /** The task has yet to publish the tables in `publishable`. */
  async update(
    publishable: readonly string[],
    isReadable: (table: string) => boolean,
  ): Promise<void> {
    const { config, context, ledger } = this.session;
    if (!config["follow.migrations"]) return;
    const repairable = [...ledger.entries.keys()]
      .filter((table) => repairableGap(this.session, table) !== null && isReadable(table));
    const repairOf = (table: string): Repair =>
      this.pending.get(table) ?? { sinceMs: context.clock.monotonic(), attempts: 0 };
    this.pending = new Map([...publishable, ...repairable].map((each) => [each, repairOf(each)]));
    this.due = await this.hasLongTransaction()
      ? []
      : repairable.filter((table) =>
        ledger.entries.get(table)!.shape.memberships.length > 0 &&
        repairOf(table).attempts < ATTEMPTS_MAX
      );
  }

  countAttempt(): void {
    for (const table of this.due) this.pending.get(table)!.attempts++;
  }

  needsOperator(table: string): boolean {
    const repair = this.pending.get(table);
    return repair === undefined || repair.attempts >= ATTEMPTS_MAX ||
      this.session.context.clock.monotonic() - repair.sinceMs > UNREPORTED_MS_MAX;
  }

  /** A snapshot would wait for a transaction that was open at the last check too, and so stall all tables. */
  private async hasLongTransaction(): Promise<boolean> {
    const previous = this.oldestWriter;
    this.oldestWriter = (await this.session.catalog.query(OLDEST_WRITER)).rows[0].xid;
    return previous !== null && previous === this.oldestWriter;
  }
}
