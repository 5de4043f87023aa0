/** Checks the data of a cluster after its run. */
import { systemFiles } from "../../lib/fs/files.ts";
import { requireSameBatches, verifiedBatches } from "../../tests/support/damage/log_files.ts";
import { untilPasses } from "../../tests/support/damage/until_passes.ts";
import type { FaultRun } from "./fault_run.ts";
import type { FaultyCluster } from "./faulty_cluster.ts";
import { readBack } from "./read_back.ts";
import { TOPIC_NAMES } from "./topics.ts";

const RESTART_INTERVAL_MS = 1000;

/** Record counts for all topics. */
export interface Losses {
  readonly lost: number;
  readonly duplicated: number;
}

/** Waits for repairs. Throws if a replica stays corrupt or differs from the others. */
export async function requireIdenticalReplicas({ nodes }: FaultyCluster): Promise<void> {
  for (const topic of TOPIC_NAMES) {
    await untilPasses(`identical replicas of ${topic}`, () => {
      const logs = nodes.map((node) => verifiedBatches(systemFiles, node.directoryOf(topic)));
      for (const log of logs.slice(1)) requireSameBatches(log, logs[0]);
    });
  }
}

/** Consumes the topics of the long-running producers, and compares their records with the acknowledged writes. */
export async function countLosses(run: FaultRun): Promise<Losses> {
  using client = run.cluster.createClient();
  // Reading a corrupt segment can make a node exit.
  const timer = setInterval(() => run.cluster.restartNodes(), RESTART_INTERVAL_MS);
  try {
    const total = { lost: 0, duplicated: 0 };
    const topics = run.loads.flatMap(({ logs, workload }) =>
      Array.from(logs, ([topic, log]) => ({ topic, log, ...workload.pace }))
    );
    for (const { topic, log, recordBytes } of topics) {
      const { lost, duplicated, problem } = await readBack(
        client,
        topic,
        recordBytes,
        log.acknowledgedNumbers(),
      );
      if (problem !== null) run.cluster.log(`failed to read ${topic} at ${problem}`);
      if (lost + duplicated > 0) {
        run.cluster.log(`${topic}: ${lost} records lost, ${duplicated} duplicated`);
      }
      total.lost += lost;
      total.duplicated += duplicated;
    }
    return total;
  } finally {
    clearInterval(timer);
  }
}
