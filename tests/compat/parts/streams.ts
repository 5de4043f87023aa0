/**
 * `streams`: a stateful word count with Kafka Streams and the classic group protocol. The application
 * and the broker are stopped in order in the middle of the work and started again; a second instance
 * joins and leaves. What is counted in the end is what the input holds, and no word was ever counted
 * twice or forgotten in between: the counts of each only grow.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataFolder, emptyFolder } from "../paths.ts";
import { mustRun } from "../processes.ts";
import { type Report, requireTrue } from "../report.ts";
import { Subject } from "../subject.ts";
import { streamsExactlyOnce } from "./streams_exactly_once.ts";
import { Input, Instance } from "./word_count.ts";

const PARTITIONS = 4;
const APPLICATION = "word-count";
const REPARTITION = `${APPLICATION}-words-repartition`;
const CHANGELOG = `${APPLICATION}-counts-changelog`;

const SETTINGS = {
  "application.id": APPLICATION,
  "commit.interval.ms": "100",
  "heartbeat.interval.ms": "500",
  "repartition.purge.interval.ms": "1000",
  // A new instance gets tasks at once, not only when it has restored them as standby.
  "acceptable.recovery.lag": "1000000",
};

/** Tasks of both halves of the topology, on either side of the repartition topic. */
const ALL_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){${2 * PARTITIONS}}$`);
const SOME_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){1,${2 * PARTITIONS - 1}}$`);

export async function streams(report: Report, tools: KafkaTools): Promise<void> {
  const halves = { "at least once": streamsAtLeastOnce, "exactly once": streamsExactlyOnce };
  for (const [, run] of report.some(Object.entries(halves), 1, ([name]) => name)) {
    await run(report, tools);
  }
}

async function streamsAtLeastOnce(report: Report, tools: KafkaTools): Promise<void> {
  const folder = await emptyFolder(dataFolder("streams"));
  await using broker = await Subject.start(folder);
  for (const topic of ["lines", "counts"]) {
    const shape = ["--topic", topic, "--partitions", String(PARTITIONS)];
    const address = ["--bootstrap-server", broker.bootstrap];
    await tools.mustRun("kafka-topics", [...address, "--create", ...shape]);
  }
  const input = new Input(broker, joinPath(folder, "input"), CHANGELOG);
  await using first = new Instance("first", folder, broker, SETTINGS);
  await using second = new Instance("second", folder, broker, SETTINGS);

  await report.checkInOrder({
    "an instance counts words over its own topics": async () => {
      await first.start("remain");
      await first.says(ALL_TASKS);
      await input.write();
      await input.counted();
      return await requireTopics(broker, tools);
    },
    "it counts on after a restart, its member remaining in the group": async () => {
      const detail = await input.writeAndLeaveUndone();
      await first.stop();
      await first.start("leave");
      await first.says(ALL_TASKS);
      await input.counted();
      return `stopped ${detail}`;
    },
    "it counts on with the store restored from its changelog": async () => {
      await first.stop();
      await first.forget();
      await input.write();
      await first.start("leave");
      await first.says(ALL_TASKS);
      await input.counted();
    },
    "a second instance takes tasks, and gives them back when it leaves": async () => {
      await second.start("leave");
      await Promise.all([first.says(SOME_TASKS), second.says(SOME_TASKS)]);
      await input.write();
      await input.counted();
      const detail = await input.writeAndLeaveUndone();
      await second.stop();
      await first.says(ALL_TASKS);
      await input.counted();
      return `left ${detail}`;
    },
    "it counts on after a restart of the broker": async () => {
      const detail = await input.writeAndLeaveUndone();
      await broker.restart();
      await input.write();
      await input.counted();
      return `stopped ${detail}`;
    },
    "after a stop in order all counts are right": async () => {
      await first.stop();
      return await input.requireCounts();
    },
    "what was read of the repartition topic is deleted": () => requirePurged(broker),
    "the broker stops in order": () => broker.stop(),
  });
}

/** The application has made its topics as it needs them. */
async function requireTopics({ bootstrap }: Subject, tools: KafkaTools): Promise<string> {
  const policies = { [REPARTITION]: "delete", [CHANGELOG]: "compact" };
  for (const [topic, policy] of Object.entries(policies)) {
    const args = ["--bootstrap-server", bootstrap, "--describe", "--topic", topic];
    const output = await tools.mustRun("kafka-topics", args);
    const isThere = new RegExp(
      `PartitionCount: ${PARTITIONS}\\b.*\\bConfigs: .*\\bcleanup\\.policy=${policy}(,|\n)`,
    );
    requireTrue(isThere.test(output), `${topic} is ${output}`);
  }
  return `${Object.keys(policies).join(", ")}`;
}

/** Streams has deleted records that it needs no more, of each partition. */
async function requirePurged({ bootstrap }: Subject): Promise<string> {
  let deleted = 0;
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const query = ["-t", `${REPARTITION}:${partition}:-2`];
    const output = new TextDecoder().decode(
      await mustRun(["kcat", "-Q", "-b", bootstrap, ...query]),
    );
    const offset = Number(/offset (\d+)/.exec(output)?.[1]);
    requireTrue(offset > 0, `partition ${partition} begins as it began: ${output.trim()}`);
    deleted += offset;
  }
  return `${deleted} records`;
}
