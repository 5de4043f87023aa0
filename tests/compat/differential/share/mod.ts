/** The suites of share group scenarios (KIP-932). */
import { runScenarios, type Scenario } from "../scenario.ts";
import type { Target } from "../target.ts";
import { untilTransactions } from "../transactions/setup.ts";
import { ACKNOWLEDGEMENTS } from "./acknowledgements.ts";
import { ACQUISITION } from "./acquisition.ts";
import { GROUP_IDS } from "./group_ids.ts";
import { BROKER_WIDE } from "./limits.ts";
import { LOGS } from "./logs.ts";
import { MEMBERS } from "./members.ts";
import { OFFSETS } from "./offsets.ts";
import { RANDOM_DELIVERY } from "./random.ts";
import { SESSIONS } from "./sessions.ts";
import { untilShareCoordinating } from "./setup.ts";
import { STATE } from "./state.ts";

function suite(scenarios: readonly Scenario[]): (target: Target) => Promise<void> {
  return async (target) => {
    await Promise.all([untilShareCoordinating(target), untilTransactions(target)]);
    await runScenarios(target, scenarios);
  };
}

export const testShareState = suite(STATE);
export const testShareGroups = suite([...MEMBERS, ...OFFSETS, ...GROUP_IDS]);
export const testShareSessions = suite(SESSIONS);
export const testShareDelivery = suite([...ACQUISITION, ...ACKNOWLEDGEMENTS]);
export const testShareLogs = suite(LOGS);
export const testShareRandom = suite(RANDOM_DELIVERY);

/** These scenarios affect the whole broker, so they run one at a time. */
export async function testShareLimits(target: Target): Promise<void> {
  for (const scenario of BROKER_WIDE) await suite([scenario])(target);
}
