/** Reports the task's lag, the WAL that its slot retains, and the progress of a snapshot. */
import { every, type Timer } from "../../../../lib/async/clock.ts";
import type { RawConfig } from "../../../config/config_def.ts";
import { RetriableError } from "../../../data/errors.ts";
import type { TaskProblem } from "../../../data/task_problem.ts";
import type { SourceTaskContext, TaskProgress } from "../../../plugins/plugin.ts";
import { parseSourceConfig } from "./config/source_config.ts";
import { queryJson } from "./database/catalog.ts";
import { Database } from "./database/database.ts";
import { findSlot, type Slot } from "./database/slot.ts";
import { parseOffset, sourcePartition } from "./offset.ts";
import type { Session } from "./session.ts";

const SNAPSHOT_INTERVAL_MS_MAX = 1_000;

/** Ordinary transactions and migrations end sooner, and need no operator. */
const BLOCKED_MS_MAX = 10_000;

/** It needs no privilege, and omits the blocker's query, which may contain row values. */
const FIND_BLOCKER = `
  SELECT blocker AS pid, b.usename AS role, b.datname AS database
  FROM pg_stat_activity own CROSS JOIN unnest(pg_blocking_pids(own.pid)) blocker
    LEFT JOIN pg_stat_activity b ON b.pid = blocker
  WHERE own.application_name = current_setting('application_name') ORDER BY blocker LIMIT 1`;

interface Blocker {
  /** It is 0 for a prepared transaction. */
  readonly pid: number;
  readonly role: string | null;
  readonly database: string | null;
}

function blockedProblem({ pid, role, database }: Blocker): TaskProblem {
  const blocker = pid === 0
    ? "a prepared transaction"
    : `the transaction of server process ${pid} (role ${role}, database ${database})`;
  const remedy = pid === 0
    ? "Find it in pg_prepared_xacts, and commit it or roll it back."
    : `Wait for it to end, or abort it with \`SELECT pg_terminate_backend(${pid})\`.`;
  const cause = `A snapshot is waiting for ${blocker}, which delays the changes of all tables.`;
  return { code: "snapshot_blocked", table: null, cause, remedy };
}

const bytesBetween = (from: bigint, to: bigint) => Math.max(0, Number(to - from));

function progressOf(
  phase: Session["phase"],
  slot: Slot | null,
  lagMs: number | null,
): TaskProgress {
  // A slot has no position while it is being created.
  const hasPosition = slot !== null && slot.confirmedLsn > 0n;
  return {
    phase,
    ...lagMs !== null && { lagMs },
    ...hasPosition && { lagBytes: bytesBetween(slot.confirmedLsn, slot.serverLsn) },
    ...slot?.restartLsn != null && { retainedBytes: bytesBetween(slot.restartLsn, slot.serverLsn) },
  };
}

function sleepUnlessStopped({ clock, signal }: SourceTaskContext, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      timer.cancel();
      signal.removeEventListener("abort", wake);
      resolve();
    };
    const timer = clock.schedule(signal.aborted ? 0 : ms, wake);
    signal.addEventListener("abort", wake);
  });
}

/** It connects for each check, because even an idle connection blocks a smart shutdown. */
export async function monitorPausedSlot(raw: RawConfig, context: SourceTaskContext): Promise<void> {
  const config = parseSourceConfig(raw);
  if (config["snapshot.mode"] === "initial_only") return;
  const offset = context.offset(sourcePartition(config["topic.prefix"]));
  const phase = offset === null || parseOffset(offset).isSnapshotPending ? "snapshot" : "streaming";
  const database = await Database.of(config, context);
  while (!context.signal.aborted) {
    try {
      await using connection = await database.connect();
      context.report(progressOf(phase, await findSlot(connection, config), null));
    } catch (error) {
      if (context.signal.aborted) return;
      context.report({ phase });
      if (!(error instanceof RetriableError)) throw error;
      context.logger.debug("failed to inspect the replication slot", { error: error.message });
    }
    await sleepUnlessStopped(context, config["status.update.interval.ms"]);
  }
}

/** Reports on a timer, so that the figures stay current while the task waits for Kafka. */
export class SlotMonitor implements Disposable {
  private timer: Timer | null = null;
  private slot: Slot | null = null;
  private blocker: Blocker | null = null;
  private blockedSinceMs = 0;
  private phaseStartMs = 0;
  private isQuerying = false;
  private isStopped = false;

  constructor(private readonly session: Session) {}

  setPhase(phase: Session["phase"]): void {
    const { config, context: { clock } } = this.session;
    const limitMs = phase === "snapshot" ? SNAPSHOT_INTERVAL_MS_MAX : Infinity;
    const periodMs = Math.min(config["status.update.interval.ms"], limitMs);
    this.timer?.cancel();
    this.timer = every(clock, periodMs, () => void this.refresh());
    this.session.phase = phase;
    this.session.snapshotStep = "starting";
    this.phaseStartMs = this.blockedSinceMs = clock.monotonic();
    this.report();
    void this.refresh();
  }

  [Symbol.dispose](): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private async refresh(): Promise<void> {
    if (this.isQuerying) return;
    this.isQuerying = true;
    const { catalog, config, context, phase } = this.session;
    try {
      if (config["snapshot.mode"] !== "initial_only") this.slot = await findSlot(catalog, config);
      const blockers = phase === "snapshot" ? await queryJson<Blocker>(catalog, FIND_BLOCKER) : [];
      if (this.blocker === null) this.blockedSinceMs = context.clock.monotonic();
      this.blocker = blockers.at(0) ?? null;
    } catch (error) {
      context.logger.debug("failed to inspect the replication slot", { error: String(error) });
      this.slot = this.blocker = null;
    }
    this.isQuerying = false;
    if (!this.isStopped) this.report();
  }

  private report(): void {
    const { slot, blocker, session: { phase, lagMs, snapshotStep, context } } = this;
    if (phase === "streaming") return context.report(progressOf(phase, slot, lagMs));
    const nowMs = context.clock.monotonic();
    const isBlocked = blocker !== null && nowMs - this.blockedSinceMs > BLOCKED_MS_MAX;
    context.report({
      // New changes wait until the snapshot is complete.
      ...progressOf(phase, slot, Math.max(lagMs ?? 0, Math.round(nowMs - this.phaseStartMs))),
      activity: `The snapshot is ${snapshotStep}.`,
      ...isBlocked && { blocker: blockedProblem(blocker) },
    });
  }
}
