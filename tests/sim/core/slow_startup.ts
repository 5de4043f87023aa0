/**
 * Makes log loading take virtual time. A simulated node has a few small logs and would load them within
 * one event loop iteration, while a real node needs seconds and receives metadata changes meanwhile.
 */
import { CorroboratedClock } from "../../../cluster/time/corroborated_clock.ts";
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import { LogManager } from "../../../storage/manager/log_manager.ts";
import { overrideMethod } from "./overrides.ts";

/** The time spent on other logs before and after the simulated ones, in milliseconds. */
export interface LoadingDelay {
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** A process is identified by its clock. Nodes with any other clock are not affected. */
const delays = new WeakMap<Clock, LoadingDelay>();

export function delayLogLoading(clock: Clock, delay: LoadingDelay): void {
  delays.set(clock, delay);
}

overrideMethod(
  LogManager.prototype,
  (manager) => manager.recover,
  (recover) =>
    async function (...args) {
      const { clock } = this["options"];
      const delay = delays.get(clock instanceof CorroboratedClock ? clock.system : clock);
      if (delay === undefined) return await recover.apply(this, args);
      await sleep(clock, delay.beforeMs);
      const result = await recover.apply(this, args);
      await sleep(clock, delay.afterMs);
      return result;
    },
)();
