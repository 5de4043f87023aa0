/**
 * `streams`: a stateful word count with Kafka Streams and the classic group protocol. The
 * application and the broker are gracefully restarted during processing, and a second instance
 * joins and leaves. The final counts must match the input, and each word's count must strictly
 * increase, so no update is duplicated or lost.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { mustRun } from "../../support/processes/run.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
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
  // Assign tasks to a new instance immediately, without warming them up as standbys.
  "acceptable.recovery.lag": "1000000",
};

/** The tasks of both subtopologies, before and after the repartition topic. */
const ALL_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){${2 * PARTITIONS}}$`);
const SOME_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){1,${2 * PARTITIONS - 1}}$`);

export async function streams(report: Report, tools: KafkaTools): Promise<void> {
  const guarantees = { "at least once": streamsAtLeastOnce, "exactly once": streamsExactlyOnce };
  for (const [, run] of report.sample(Object.entries(guarantees), 1, ([name]) => name)) {
    await run(report, tools);
  }
}

async function streamsAtLeastOnce(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("streams"));
  await using broker = await BrokerUnderTest.start(directory);
  for (const topic of ["lines", "counts"]) {
    const topicArgs = ["--topic", topic, "--partitions", String(PARTITIONS)];
    const address = ["--bootstrap-server", broker.bootstrap];
    await tools.mustRun("kafka-topics", [...address, "--create", ...topicArgs]);
  }
  const input = new Input(broker, joinPath(directory, "input"), CHANGELOG);
  await using first = new Instance("first", directory, broker, SETTINGS);
  await using second = new Instance("second", directory, broker, SETTINGS);

  await report.checkInOrder({
    "an instance creates its internal topics and counts words": async () => {
      await first.start("remain");
      await first.waitForLine(ALL_TASKS);
      await input.write();
      await input.waitUntilCounted();
      return await requireTopics(broker, tools);
    },
    "counting resumes after a restart without leaving the group": async () => {
      const detail = await input.writeAndAwaitProgress();
      await first.stop();
      await first.start("leave");
      await first.waitForLine(ALL_TASKS);
      await input.waitUntilCounted();
      return `stopped ${detail}`;
    },
    "counting resumes after the store is restored from its changelog": async () => {
      await first.stop();
      await first.deleteState();
      await input.write();
      await first.start("leave");
      await first.waitForLine(ALL_TASKS);
      await input.waitUntilCounted();
    },
    "a second instance takes over tasks and returns them when it leaves": async () => {
      await second.start("leave");
      await Promise.all([first.waitForLine(SOME_TASKS), second.waitForLine(SOME_TASKS)]);
      await input.write();
      await input.waitUntilCounted();
      const detail = await input.writeAndAwaitProgress();
      await second.stop();
      await first.waitForLine(ALL_TASKS);
      await input.waitUntilCounted();
      return `left ${detail}`;
    },
    "counting resumes after a broker restart": async () => {
      const detail = await input.writeAndAwaitProgress();
      await broker.restart();
      await input.write();
      await input.waitUntilCounted();
      return `stopped ${detail}`;
    },
    "all counts are correct after a graceful shutdown": async () => {
      await first.stop();
      return await input.requireCounts();
    },
    "consumed records are purged from the repartition topic": () => requirePurged(broker),
    "the broker shuts down gracefully": () => broker.stop(),
  });
}

/** Checks the partition count and cleanup policy of the application's internal topics. */
async function requireTopics({ bootstrap }: BrokerUnderTest, tools: KafkaTools): Promise<string> {
  const policies = { [REPARTITION]: "delete", [CHANGELOG]: "compact" };
  for (const [topic, policy] of Object.entries(policies)) {
    const args = ["--bootstrap-server", bootstrap, "--describe", "--topic", topic];
    const output = await tools.mustRun("kafka-topics", args);
    const expected = new RegExp(
      `PartitionCount: ${PARTITIONS}\\b.*\\bConfigs: .*\\bcleanup\\.policy=${policy}(,|\n)`,
    );
    requireTrue(expected.test(output), `unexpected description of ${topic}: ${output}`);
  }
  return `${Object.keys(policies).join(", ")}`;
}

/** Checks that Streams has purged records from every partition of the repartition topic. */
async function requirePurged({ bootstrap }: BrokerUnderTest): Promise<string> {
  let deleted = 0;
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const query = ["-t", `${REPARTITION}:${partition}:-2`];
    const output = new TextDecoder().decode(
      await mustRun(["kcat", "-Q", "-b", bootstrap, ...query]),
    );
    const offset = Number(/offset (\d+)/.exec(output)?.[1]);
    requireTrue(offset > 0, `partition ${partition} was not purged: ${output.trim()}`);
    deleted += offset;
  }
  return `${deleted} records`;
}
