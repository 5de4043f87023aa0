/** Crashes, power failures and failed writes must never be mistaken for corruption. */
import type { Machine } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

/** Matches the log lines of a node that considers one of its logs corrupt. */
export const CORRUPTION_REPORT =
  /^(log is corrupt|log repaired|replacing corrupt log|the metadata log is damaged|repaired damaged metadata)/;

/**
 * Fails the simulation if the node reports corruption, even while it may log other errors. A
 * history that injects corruption exempts those logs with `Machine.isExpectedError`.
 */
export function forbidFalseAlarms(sim: Simulation, machine: Machine): void {
  machine.logListeners.push((_level, line) => {
    if (!CORRUPTION_REPORT.test(line) || machine.isExpectedError(line)) return;
    // An injected I/O error can also hit the scrubber, and the file is then really unreadable.
    if (machine.hasIoErrors && line.includes("unreadable")) return;
    sim.fail(`node ${machine.id} reported corruption that was not injected: ${line}`);
  });
}
