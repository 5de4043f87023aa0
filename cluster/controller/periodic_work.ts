/** What the active controller does by itself from time to time, as long as it is the active one. */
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

export interface RegularWorkOptions {
  readonly controller: Pick<Controller, "decide" | "isActive">;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class RegularWork implements RaftListener {
  private timers: readonly Timer[] = [];

  constructor(private readonly options: RegularWorkOptions) {}

  /** Called after the controller was told. */
  handleLeaderChange(): void {
    this.stop();
    const { controller, config, clock } = this.options;
    if (!controller.isActive) return;
    const regularly = (periodMs: number, work: (context: ControllerContext) => Elections) =>
      every(clock, periodMs, () => void this.hold(work));
    const timers = [
      regularly(config.number("unclean.leader.election.interval.ms"), electUncleanLeaders),
    ];
    if (config.boolean("auto.leader.rebalance.enable")) {
      const periodMs = config.number("leader.imbalance.check.interval.seconds") * 1000;
      timers.push(regularly(periodMs, electPreferredLeaders));
    }
    this.timers = timers;
  }

  private async hold(elections: (context: ControllerContext) => Elections): Promise<void> {
    const { controller, logger } = this.options;
    try {
      let elected: number;
      do {
        elected = await controller.decide(elections);
        if (elected > 0) {
          logger.info("leaders were elected", { elections: elections.name, elected });
        }
      } while (isUnfinished(elected) && controller.isActive);
    } catch (error) {
      // Its successor does it.
      if (controller.isActive) logger.error("no leaders can be elected", { error: String(error) });
    }
  }

  stop(): void {
    for (const timer of this.timers) timer.cancel();
    this.timers = [];
  }
}
