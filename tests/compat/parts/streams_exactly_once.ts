/**
 * The second half of `streams`: the word count with `processing.guarantee=exactly_once_v2`. The
 * broker and the instances are repeatedly killed during processing. With read_committed, the final
 * counts in the output topic and the changelog must match the input.
 *
 * `COMPAT_STREAMS_KILLS` sets how many times the broker is killed alone, and
 * `COMPAT_STREAMS_FAILOVERS` how many times together with an instance.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import { brokerDiagnostics, withDiagnostics } from "../transactions/diagnostics.ts";
import { Input, Instance } from "./word_count.ts";

const PARTITIONS = 4;
const APPLICATION = "exact-word-count";
const KILLS = Number(Deno.env.get("COMPAT_STREAMS_KILLS") ?? 2);
const FAILOVERS = Number(Deno.env.get("COMPAT_STREAMS_FAILOVERS") ?? 1);

const SETTINGS = {
  "application.id": APPLICATION,
  "processing.guarantee": "exactly_once_v2",
  "commit.interval.ms": "100",
  "heartbeat.interval.ms": "500",
  "acceptable.recovery.lag": "1000000",
};

const CONFIG = { "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500" };

/** The tasks of both subtopologies, before and after the repartition topic. */
const ALL_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){${2 * PARTITIONS}}$`);
const SOME_TASKS = new RegExp(`^RUNNING with tasks( [01]_\\d){1,${2 * PARTITIONS - 1}}$`);

export async function streamsExactlyOnce(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("streams-exactly-once"));
  await using broker = await BrokerUnderTest.start(directory, CONFIG);
  for (const topic of ["lines", "counts"]) {
    const topicArgs = ["--topic", topic, "--partitions", String(PARTITIONS)];
    const address = ["--bootstrap-server", broker.bootstrap];
    await tools.mustRun("kafka-topics", [...address, "--create", ...topicArgs]);
  }
  const changelog = `${APPLICATION}-counts-changelog`;
  const input = new Input(broker, joinPath(directory, "input"), changelog);
  await using first = new Instance("first", directory, broker, SETTINGS);
  await using second = new Instance("second", directory, broker, SETTINGS);
  const diagnostics = {
    "threads-first.txt": () => first.threadDump(),
    "threads-second.txt": () => second.threadDump(),
    ...brokerDiagnostics(tools, broker.bootstrap, APPLICATION),
  };

  await report.checkInOrder(withDiagnostics(joinPath(directory, "diagnostics"), diagnostics, {
    "an instance counts words in transactions": async () => {
      await first.start("remain");
      await first.waitForLine(ALL_TASKS);
      await input.write();
      await input.waitUntilCounted();
    },
    "counting resumes after the broker is killed": async () => {
      const details: string[] = [];
      for (let i = 0; i < KILLS; i++) {
        details.push(await input.writeAndAwaitProgress());
        await broker.killAndStart();
        await input.waitUntilCounted();
      }
      return `${KILLS} times, ${details.join(", ")}`;
    },
    "counting resumes after the instance is killed": async () => {
      const detail = await input.writeAndAwaitProgress();
      await first.kill();
      await first.start("leave");
      await input.waitUntilCounted();
      return `killed ${detail}`;
    },
    "one instance continues after the other instance and the broker are killed": async () => {
      const details: string[] = [];
      for (let i = 0; i < FAILOVERS; i++) {
        await second.deleteState();
        await second.start("remain");
        await second.waitForLine(SOME_TASKS);
        await input.write();
        details.push(await input.writeAndAwaitProgress());
        await second.kill();
        await broker.killAndStart();
        await input.waitUntilCounted();
      }
      return `killed ${details.join(", ")}`;
    },
    "every final count is exact": async () => {
      await first.stop();
      return await input.requireCounts();
    },
    "the broker shuts down gracefully after exactly-once processing": () => broker.stop(),
  }));
}
