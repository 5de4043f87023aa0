/** Schedules periodic tasks while this node is the active controller. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { RaftListener } from "../../raft/raft_listener.ts";
import type { Controller } from "./controller.ts";
import { type ControllerContext, isNotController } from "./operation.ts";
import {
  type Elections,
  electPreferredLeaders,
  electUncleanLeaders,
  isUnfinished,
} from "./periodic_elections.ts";
import { CLEANUP_CHECK_MS, ReassignmentCleanup } from "./reassignment_cleanup.ts";
import { heartbeatIntervalMs, writesToStore } from "./topic_tiering.ts";

type PeriodicElections = (context: ControllerContext) => Elections;

export interface PeriodicWorkOptions {
  readonly controller: Pick<Controller, "submit" | "inspect" | "isActive">;
  /** Whether leaderships may return to their preferred broker yet. */
  readonly allowsReturn: (brokerId: number) => boolean;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class PeriodicWork implements RaftListener {
  private timers: readonly Timer[] = [];
  private isAdvancing = false;

  constructor(private readonly options: PeriodicWorkOptions) {}

  /** Must be called after the controller's own listener. */
  handleLeaderChange(): void {
    this.stop();
    const { controller, allowsReturn, config, clock } = this.options;
    if (!controller.isActive) return;
    const schedule = (periodMs: number, type: string, elections: PeriodicElections) =>
      every(clock, periodMs, () => void this.runElections(type, elections));
    const cleanup = new ReassignmentCleanup();
    const timers = [
      every(clock, CLEANUP_CHECK_MS, () => void this.runCleanup(cleanup)),
      schedule(
        config.number("unclean.leader.election.interval.ms"),
        "unclean",
        electUncleanLeaders,
      ),
    ];
    if (config.boolean("auto.leader.rebalance.enable")) {
      const periodMs = config.number("leader.imbalance.check.interval.seconds") * 1000;
      timers.push(
        schedule(periodMs, "preferred", (context) => electPreferredLeaders(context, allowsReturn)),
      );
    }
    if (writesToStore(config)) {
      timers.push(every(clock, heartbeatIntervalMs(config) / 2, () => void this.advanceTimeline()));
    }
    this.timers = timers;
  }

  /** Keeps the metadata log of an idle cluster growing, so that it soon leaves any copy of itself behind. */
  private async advanceTimeline(): Promise<void> {
    const { controller, logger } = this.options;
    if (this.isAdvancing) return;
    this.isAdvancing = true;
    try {
      const records = [metadataRecord("NoOpRecord", 0, {})];
      await controller.submit(() => ({ records, response: null }));
    } catch (error) {
      if (controller.isActive && this.timers.length > 0) {
        logger.warn("failed to append a no-op record", { error: String(error) });
      }
    } finally {
      this.isAdvancing = false;
    }
  }

  private async runElections(type: string, elections: PeriodicElections): Promise<void> {
    const { controller, logger } = this.options;
    try {
      let elected: number;
      do {
        elected = await controller.submit(elections);
        if (elected > 0) logger.info("elected partition leaders", { type, elected });
      } while (isUnfinished(elected) && controller.isActive);
    } catch (error) {
      // If leadership was lost, the next controller runs the elections.
      if (controller.isActive && !isNotController(error)) {
        logger.error("failed to elect partition leaders", { error: String(error) });
      }
    }
  }

  private async runCleanup(cleanup: ReassignmentCleanup): Promise<void> {
    const { controller, logger } = this.options;
    try {
      if (!controller.isActive || !controller.inspect(({ image }) => cleanup.isDue(image))) return;
      const { elected, deleted } = await controller.submit((context) => cleanup.run(context));
      if (elected + deleted.length === 0) return;
      logger.info("cleaned up after reassignments", { elected, deletedConfigs: deleted.join() });
    } catch (error) {
      // If leadership was lost, the next controller cleans up.
      if (controller.isActive && !isNotController(error)) {
        logger.error("failed to clean up after reassignments", { error: String(error) });
      }
    }
  }

  stop(): void {
    for (const timer of this.timers) timer.cancel();
    this.timers = [];
  }
}
