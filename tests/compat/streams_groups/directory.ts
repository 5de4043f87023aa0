/**
 * A log directory with a streams group moves from Kafka to Takhin and back, while the application
 * keeps running. Each broker must describe the group as the other one left it, without a rebalance.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { Input, Instance } from "../parts/word_count.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";
import {
  APPLICATION,
  BROKER_CONFIG,
  CHANGELOG,
  createTopics,
  SETTINGS,
  stableGroup,
} from "./application.ts";

/** The input that is produced on each broker. */
const LINES = 1_000;

/** Members report their task offsets as they make progress, and neither broker stores them. */
const omitReports = (key: string, value: unknown): unknown =>
  key === "taskOffsets" || key === "taskEndOffsets" ? undefined : value;

export async function moveDirectory(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("streams-groups-directory"));
  const site = await createSite(directory, BROKER_CONFIG);
  let node = await startKafka(site);
  await using _ = { [Symbol.asyncDispose]: () => node.kill() };
  const { bootstrap } = node;
  await createTopics(bootstrap, tools);
  const input = new Input(node, joinPath(directory, "input"), CHANGELOG);
  await using first = new Instance("first", directory, node, SETTINGS);
  await using second = new Instance("second", directory, node, SETTINGS);
  const tool = (...args: string[]) =>
    tools.mustRun("kafka-streams-groups", ["--bootstrap-server", bootstrap, ...args]);
  const moveTo = async (start: typeof startTakhin | typeof startKafka, instances: string[]) => {
    const describe = async () =>
      JSON.stringify(await stableGroup(bootstrap, instances), omitReports, 1);
    const before = await describe();
    await node.stop();
    node = await start(site);
    await input.write(LINES);
    await input.waitUntilCounted();
    // Derived partition counts are described after the first heartbeat.
    await eventually(
      "a heartbeat arrives",
      async () => /"partitions": 0/.test(await describe()) ? undefined : true,
    );
    requireSame(await describe(), before, "the group");
  };

  await report.checkInOrder({
    "an instance counts words on Kafka": async () => {
      await first.start("leave");
      await input.write(LINES);
      await stableGroup(bootstrap, ["first"]);
      await input.waitUntilCounted();
    },
    "Takhin continues Kafka's streams group": () => moveTo(startTakhin, ["first"]),
    "Kafka continues the group after a second instance has joined on Takhin": async () => {
      await second.start("leave");
      await moveTo(startKafka, ["first", "second"]);
    },
    "Takhin continues the group after an instance has left on Kafka": async () => {
      await first.stop();
      await moveTo(startTakhin, ["second"]);
      await second.stop();
      return await input.requireCounts();
    },
    "Kafka loads the log after Takhin has deleted the group": async () => {
      await tool("--delete", "--group", APPLICATION);
      await node.stop();
      node = await startKafka(site);
      await first.start("leave");
      const { groupEpoch } = await stableGroup(bootstrap, ["first"]);
      requireTrue(groupEpoch === 2, `the new group has epoch ${groupEpoch}`);
      await first.stop();
      await node.stop();
    },
  });
}
