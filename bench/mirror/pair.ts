/** A source broker, and the Takhin node that its topics are copied to. */
import { mustRun } from "../../tests/support/processes/run.ts";
import { takhinInvocation } from "../../tests/support/processes/takhin.ts";
import { Broker, type BrokerKind } from "../brokers/broker.ts";
import { createPreparedDirectory, type PartContext } from "../parts/part.ts";

/** The generated records have old timestamps. */
export const TOPIC_CONFIGS = { "retention.ms": "-1" };

export interface Pair {
  readonly source: Broker;
  readonly target: Broker;
}

/** Kills the brokers afterward, because a graceful shutdown would fsync thousands of logs. */
export async function withPair(
  context: PartContext,
  sourceKind: BrokerKind,
  use: (pair: Pair) => Promise<void>,
): Promise<void> {
  // A client that is shutting down must not recreate a deleted topic.
  const targetKind = context.brokers[0].with(() => ({ "auto.create.topics.enable": "false" }));
  const directory = await Deno.makeTempDir({ dir: context.directory });
  const start = async (kind: BrokerKind): Promise<Broker> =>
    await Broker.start(kind, await createPreparedDirectory({ ...context, directory }, kind));
  try {
    await use({ source: await start(sourceKind), target: await start(targetKind) });
  } finally {
    await Broker.killAll();
  }
}

/** Runs `takhin mirror`. Throws `ProgramError` if it fails. */
export async function runMirror({ target }: Pair, ...args: string[]): Promise<void> {
  await mustRun(...takhinInvocation(["mirror", ...args, "--bootstrap-server", target.address]));
}
