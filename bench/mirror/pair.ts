/** A source broker, and the Takhin node that its topics are copied to. */
import { mustRun } from "../../tests/support/processes/run.ts";
import { takhinInvocation } from "../../tests/support/processes/takhin.ts";
import type { Broker, BrokerKind } from "../brokers/broker.ts";
import { type PartContext, withBrokers } from "../parts/part.ts";

/** The generated records have old timestamps. */
export const TOPIC_CONFIGS = { "retention.ms": "-1" };

export interface Pair {
  readonly source: Broker;
  readonly target: Broker;
}

export function withPair(
  context: PartContext,
  sourceKind: BrokerKind,
  use: (pair: Pair) => Promise<void>,
): Promise<void> {
  // A client that is shutting down must not recreate a deleted topic.
  const targetKind = context.brokers[0].with(() => ({ "auto.create.topics.enable": "false" }));
  const brokers = [sourceKind, targetKind];
  return withBrokers({ ...context, brokers }, ([source, target]) => use({ source, target }));
}

/** Runs `takhin mirror`. Throws `ProgramError` if it fails. */
export async function runMirror({ target }: Pair, ...args: string[]): Promise<void> {
  await mustRun(...takhinInvocation(["mirror", ...args, "--bootstrap-server", target.address]));
}
