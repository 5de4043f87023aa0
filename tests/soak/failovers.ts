/** Finds the failovers of a run. The soak injects no fault, so each of them is a false alarm. */
import type { LogLine } from "../support/processes/node_process.ts";

const DEMOTION_MESSAGES = [
  "detected a slow broker",
  "moved leadership away from a slow broker",
  "bypassed an unresponsive broker",
];

/** Kafka fences for this reason too. Every other reason is an early fence. */
const SESSION_TIMEOUT = "broker session timed out";

/** Allows one failover and its return, which a busy machine can cause with Kafka's timeouts too. */
export const ELECTIONS_MAX = 2;

export interface Failovers {
  /** The demotions and early fences. */
  readonly earlyFailovers: readonly LogLine[];
  /** How often a partition, the metadata quorum or a connector has moved, if it has. */
  readonly elections: ReadonlyMap<string, number>;
}

export function isEarlyFailover({ message, why }: LogLine): boolean {
  return message === "fenced broker"
    ? why !== SESSION_TIMEOUT
    : DEMOTION_MESSAGES.includes(message);
}

export function problemsOf({ earlyFailovers, elections }: Failovers): string[] {
  const frequent = [...elections].filter(([, count]) => count > ELECTIONS_MAX);
  return [
    ...earlyFailovers.map((line) => `failover without a fault: ${JSON.stringify(line)}`),
    ...frequent.map(([name, count]) => `${name} moved ${count} times (limit: ${ELECTIONS_MAX})`),
  ];
}
