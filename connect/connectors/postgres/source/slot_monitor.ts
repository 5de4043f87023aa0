/** Reports the task's lag and the WAL that its slot retains, even while the task is paused. */
import { every } from "../../../../lib/async/clock.ts";
import { findSlot, type Slot } from "./database/slot.ts";
import type { Session } from "./session.ts";

const bytesBetween = (from: bigint, to: bigint) => Math.max(0, Number(to - from));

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
    const isStreaming = phase === "streaming";
    context.report({
      phase,
      ...isStreaming && lagMs !== null && { lagMs },
      ...isStreaming && slot && { lagBytes: bytesBetween(slot.confirmedLsn, slot.serverLsn) },
      ...slot?.restartLsn != null &&
        { retainedBytes: bytesBetween(slot.restartLsn, slot.serverLsn) },
    });
  }
}
