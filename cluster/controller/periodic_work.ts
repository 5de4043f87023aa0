/** Schedules periodic tasks while this node is the active controller. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { RaftListener } from "../../raft/raft_listener.ts";
import type { Controller } from "./controller.ts";
import type { ControllerContext } from "./operation.ts";
import {
  type Elections,
  electPreferredLeaders,
  electUncleanLeaders,
  isUnfinished,
} from "./periodic_elections.ts";

export interface PeriodicWorkOptions {
  readonly controller: Pick<Controller, "submit" | "isActive">;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class PeriodicWork implements RaftListener {
  private timers: readonly Timer[] = [];

  constructor(private readonly options: PeriodicWorkOptions) {}

  /** Must be called after the controller's own listener. */
  handleLeaderChange(): void {
    this.stop();
    const { controller, config, clock } = this.options;
    if (!controller.isActive) return;
    const schedule = (periodMs: number, work: (context: ControllerContext) => Elections) =>
      every(clock, periodMs, () => void this.runElections(work));
    const timers = [
      schedule(config.number("unclean.leader.election.interval.ms"), electUncleanLeaders),
    ];
    if (config.boolean("auto.leader.rebalance.enable")) {
      const periodMs = config.number("leader.imbalance.check.interval.seconds") * 1000;
      timers.push(schedule(periodMs, electPreferredLeaders));
    }
    this.timers = timers;
  }

  private async runElections(elections: (context: ControllerContext) => Elections): Promise<void> {
    const { controller, logger } = this.options;
    try {
      let elected: number;
      do {
        elected = await controller.submit(elections);
        if (elected > 0) {
          logger.info("elected partition leaders", { elections: elections.name, elected });
        }
      } while (isUnfinished(elected) && controller.isActive);
    } catch (error) {
      // If leadership was lost, the next controller runs the elections.
      if (controller.isActive) {
        logger.error("failed to elect partition leaders", { error: String(error) });
      }
    }
  }

  stop(): void {
    for (const timer of this.timers) timer.cancel();
    this.timers = [];
  }
}
