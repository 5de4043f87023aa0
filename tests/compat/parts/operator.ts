/**
 * `operator`: the same files are removed, restored or moved in the data directories of Apache Kafka
 * and Takhin while they are stopped. Both must then satisfy `requireRule`, without a repair command.
 * Starting Kafka is expensive, so each action has its own topic, and many share one restart.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import {
  AFTER_BACKUP,
  BACKED_UP,
  type Cases,
  CHECKPOINTS,
  MOVED_BACK,
  PARTITION_FILES,
} from "../operator/cases.ts";
import { matching, remove, setModificationTimes } from "../operator/files.ts";
import { requireRule } from "../operator/rule.ts";
import { type Results, Subject } from "../operator/subject.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";

/** One start of each broker. */
interface Restart {
  readonly name: string;
  readonly cases: Cases;
  /** Runs before the cases' own actions. */
  readonly prepare: (subject: Subject) => Promise<void>;
}

/** The restarts of a scenario run in order, and start each broker at most twice. */
const SCENARIOS: Readonly<Record<string, readonly Restart[]>> = {
  "partition files": [
    { name: "changed", cases: PARTITION_FILES, prepare: (each) => each.restore("backup") },
    {
      name: "moved back, without __consumer_offsets",
      cases: withLostCommits(MOVED_BACK),
      prepare: ({ site }) =>
        remove(site.logDirs.flatMap((logDir) => matching(logDir, /^__consumer_offsets-/))),
    },
  ],
  "log directories": [
    { name: "removed", cases: CHECKPOINTS, prepare: (each) => each.restore("backup") },
    {
      name: "copied into place, modified in 1970",
      cases: BACKED_UP,
      prepare: async (each) => {
        await each.restore("backup", "-r");
        await setModificationTimes(each.site.data, new Date(0));
      },
    },
  ],
  "cp -a": [copiedOver("-a")],
  "cp -r": [copiedOver("-r")],
};

function withLostCommits(cases: Cases): Cases {
  const kafka = "loses the committed offset" as const;
  return Object.fromEntries(
    Object.entries(cases).map(([name, each]) => [name, { ...each, kafka }]),
  );
}

function copiedOver(option: "-a" | "-r"): Restart {
  return {
    name: `cp ${option} over later changes`,
    cases: AFTER_BACKUP,
    prepare: (each) => each.copyBackupOver(option, AFTER_BACKUP),
  };
}

export async function operator(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("operator"));
  const kafka = await Subject.create(startKafka, joinPath(directory, "kafka"), false);
  const takhin = await Subject.create(startTakhin, joinPath(directory, "takhin"), true);
  const onBoth = async <T>(run: (subject: Subject) => Promise<T>): Promise<T[]> => {
    const running = [kafka, takhin].map(run);
    // A failure of one broker must not leave the other running.
    await Promise.allSettled(running);
    return await Promise.all(running);
  };
  const restarts = report.sample(Object.keys(SCENARIOS), 1).flatMap((name) => SCENARIOS[name]);
  const topics: Cases = Object.assign({}, ...restarts.map(({ cases }) => cases));
  const isFilled = await report.check("both brokers write the same segments", async () => {
    await onBoth((each) => each.fill(topics));
    requireSame(takhin.layoutOf(topics), kafka.layoutOf(topics), "segments");
    if (!restarts.some(({ cases }) => cases === AFTER_BACKUP)) return;
    await onBoth((each) => each.continueAfterBackup(AFTER_BACKUP));
  });
  if (!isFilled) return;
  for (const { name, cases, prepare } of restarts) {
    let results: Results[] = [];
    const hasRun = await report.check(`${name}: both brokers start and stop`, async () => {
      await onBoth(prepare);
      results = await onBoth((each) => each.observe(cases));
    });
    if (!hasRun) continue;
    const [theirs, ours] = results;
    for (const [topic, expectation] of Object.entries(cases)) {
      await report.check(`${name}: ${topic}`, () =>
        requireRule(topic, expectation, {
          kafka: theirs.observations.get(topic)!,
          takhin: ours.observations.get(topic)!,
          reports: ours.reports,
        }));
    }
  }
}
