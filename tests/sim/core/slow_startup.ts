/**
 * Makes log loading take virtual time. A simulated node has a few small logs and would load them within
 * one event loop iteration, while a real node needs seconds and receives metadata changes meanwhile.
 */
import { type Clock, pause } from "../../../lib/async/clock.ts";
import { patchMethod } from "../../../lib/testing/patches.ts";
import { LogManager } from "../../../storage/manager/log_manager.ts";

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

patchMethod(
  LogManager,
  "recover",
  (recover) =>
    async function (...args: Parameters<typeof recover>) {
      const { clock } =
        (this as unknown as { readonly options: { readonly clock: Clock } }).options;
      const delay = delays.get(clock);
      if (delay === undefined) return await recover.apply(this, args);
      await pause(clock, delay.beforeMs);
      const result = await recover.apply(this, args);
      await pause(clock, delay.afterMs);
      return result;
    },
)();
