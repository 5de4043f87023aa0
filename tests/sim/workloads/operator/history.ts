/** Seeded histories in which an operator changes the cluster's membership while faults occur. */
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import { Deployment } from "../../clusters/deployment.ts";
import { duplicateNodeId } from "./duplicate_id.ts";
import { growFromOneNode } from "./growth.ts";
import { recoverLostMajority } from "./recovery.ts";

const ACTIONS = {
  duplicateId: duplicateNodeId,
  recovery: recoverLostMajority,
  growth: growFromOneNode,
} as const;

export type OperatorAction = keyof typeof ACTIONS;

export const OPERATOR_ACTIONS = Object.keys(ACTIONS) as readonly OperatorAction[];

/** The virtual time after which a history counts as stuck. */
const HISTORY_MS_MAX = 120_000;

/**
 * Runs one history and returns its event log. The seed chooses the action, unless `action` does.
 * Throws `InvariantViolationError` with the seed and the event log if an invariant is violated.
 */
export async function simulateOperator(
  seed: number,
  counts: EventCounts,
  action?: OperatorAction,
): Promise<string> {
  const sim = new Simulation(seed, counts);
  const picked = sim.pick(OPERATOR_ACTIONS);
  const name = action ?? picked;
  const deployment = new Deployment(sim);
  sim.count(`operator: ${name}`);
  const replay = `OPERATOR_SEED=${seed} OPERATOR_RUNS=1 OPERATOR_ACTION=${name}`;
  try {
    return await runHistory(sim, replay, ACTIONS[name](deployment), HISTORY_MS_MAX);
  } finally {
    deployment.abandon();
  }
}
