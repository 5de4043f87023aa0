/** Seeded histories in which an operator changes the cluster's membership while faults occur. */
import { BrokenPromiseError, type Counts, drive, World } from "../../core/simulation.ts";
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
 * Throws `BrokenPromiseError` with the seed and the event log if an invariant is violated.
 */
export async function simulateOperator(
  seed: number,
  counts: Counts,
  action?: OperatorAction,
): Promise<string> {
  const world = new World(seed, counts);
  const picked = world.pick(OPERATOR_ACTIONS);
  const name = action ?? picked;
  const deployment = new Deployment(world);
  world.count(`operator: ${name}`);
  try {
    await drive(world, ACTIONS[name](deployment), HISTORY_MS_MAX);
    if (world.failure !== null) throw world.failure;
    return world.story;
  } catch (error) {
    const reason = error instanceof BrokenPromiseError ? error.message : (error as Error).stack;
    throw new BrokenPromiseError(
      `OPERATOR_SEED=${seed} OPERATOR_RUNS=1 OPERATOR_ACTION=${name}: ${reason}\n${world.story}`,
    );
  } finally {
    deployment.abandon();
  }
}
