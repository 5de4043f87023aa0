/** The brokers of a suite set: Takhin, and either Apache Kafka or its recordings. */
import { joinPath } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { startBrokerUnderTest } from "../tested_broker.ts";
import { withPair } from "../pair.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { NODE_CONFIGS } from "./groups/node_configs.ts";
import { fingerprintOf } from "./recording/fingerprint.ts";
import { Recordings } from "./recording/recordings.ts";
import { type Transcript, transcriptOf } from "./recording/transcript.ts";
import { STATIC_CONFIGS } from "./static_configs.ts";
import type { Suite, SuiteSet } from "./suites/suite_set.ts";
import { Target } from "./target.ts";
import { TRANSACTION_CONFIGS } from "./transactions/setup.ts";

export interface Brokers {
  readonly recordings: Recordings;
  run(suite: string): Promise<[kafka: Transcript, ours: Transcript]>;
}

type TestedNode = Pick<RunningNode, "name" | "host" | "port" | "site">;

type UseBrokers = (brokers: Brokers) => Promise<void>;

/** Starts Apache Kafka and Takhin, calls `use`, and shuts them down gracefully. */
export async function withLiveKafka(set: SuiteSet, use: UseBrokers): Promise<void> {
  await withPair(
    directoryName(set),
    async ({ kafka, takhin }) =>
      use({
        recordings: await recordingsOf(set, kafka),
        async run(suite) {
          const runs = [runOn(kafka, set.suites[suite]), runOn(takhin, set.suites[suite])] as const;
          // If one run fails, the other must end before its broker is stopped.
          await Promise.allSettled(runs);
          return Promise.all(runs);
        },
      }),
    configsOf(set),
    set.logDirCount,
  );
}

/** Like `withLiveKafka`, but starts only Takhin. */
export async function withRecordedKafka(set: SuiteSet, use: UseBrokers): Promise<void> {
  const directory = await emptyDirectory(dataDirectory(directoryName(set)));
  const site = await createSite(joinPath(directory, "takhin"), configsOf(set), set.logDirCount);
  await using takhin = await startBrokerUnderTest(site);
  const recordings = await recordingsOf(set, takhin);
  await use({
    recordings,
    run: async (suite) => [await recordings.read(suite), await runOn(takhin, set.suites[suite])],
  });
  await takhin.stop();
}

function directoryName({ name }: SuiteSet): string {
  return `differential_${name}`;
}

export function configsOf({ configs }: SuiteSet): Record<string, string> {
  return { ...NODE_CONFIGS, ...STATIC_CONFIGS, ...TRANSACTION_CONFIGS, ...configs };
}

export async function recordingsOf(set: SuiteSet, { site }: TestedNode): Promise<Recordings> {
  return new Recordings(Object.keys(set.suites), await fingerprintOf(set.moduleUrl, site));
}

export async function runOn(
  { name, host, port, site }: TestedNode,
  suite: Suite,
): Promise<Transcript> {
  const target = new Target(name, host, port, site.controllerPort);
  try {
    await suite(target);
  } finally {
    target.close();
  }
  return transcriptOf(target.responses, site.data);
}
