/** Reports the task's lag, and the WAL that its slot retains. */
import { every } from "../../../../lib/async/clock.ts";
import type { RawConfig } from "../../../config/config_def.ts";
import { RetriableError } from "../../../data/errors.ts";
import type { SourceTaskContext, TaskProgress } from "../../../plugins/plugin.ts";
import { parseSourceConfig } from "./config/source_config.ts";
import { Database } from "./database/database.ts";
import { findSlot, type Slot } from "./database/slot.ts";
import { parseOffset, sourcePartition } from "./offset.ts";
import type { Session } from "./session.ts";

const bytesBetween = (from: bigint, to: bigint) => Math.max(0, Number(to - from));

function progressOf(
  phase: Session["phase"],
  slot: Slot | null,
  lagMs: number | null,
): TaskProgress {
  const isStreaming = phase === "streaming";
  return {
    phase,
    ...isStreaming && lagMs !== null && { lagMs },
    ...isStreaming && slot && { lagBytes: bytesBetween(slot.confirmedLsn, slot.serverLsn) },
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
  private readonly timer;
  private slot: Slot | null = null;
  private isQuerying = false;
  private isStopped = false;

  constructor(private readonly session: Session) {
    const periodMs = session.config["status.update.interval.ms"];
    this.timer = every(session.context.clock, periodMs, () => void this.refresh());
  }

  setPhase(phase: Session["phase"]): void {
    this.session.phase = phase;
    this.report();
    void this.refresh();
  }

  [Symbol.dispose](): void {
    this.isStopped = true;
    this.timer.cancel();
  }

  private async refresh(): Promise<void> {
    if (this.isQuerying) return;
    this.isQuerying = true;
    const { catalog, config, context } = this.session;
    this.slot = await findSlot(catalog, config).catch((error) => {
      context.logger.debug("failed to inspect the replication slot", { error: error.message });
      return null;
    });
    this.isQuerying = false;
    if (!this.isStopped) this.report();
  }

  private report(): void {
    const { slot, session: { phase, lagMs, context } } = this;
    context.report(progressOf(phase, slot, lagMs));
  }
}
