/**
 * The word count on a three-node cluster, while nodes and instances are killed with SIGKILL. Every
 * node is killed, so the group's coordinator is too. The final counts must be exact.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { Input, Instance } from "../parts/word_count.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import {
  BROKER_CONFIG,
  CHANGELOG,
  createTopics,
  PARTITIONS,
  SETTINGS,
  stableGroup,
} from "./application.ts";

const NODES = 3;

/** The tasks of a killed instance move when its session expires. */
const CONFIG = {
  ...BROKER_CONFIG,
  "group.streams.session.timeout.ms": "10000",
  "group.streams.min.session.timeout.ms": "10000",
};

export async function survivesKills(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("streams-groups-failover"));
  await using cluster = await BrokerUnderTest.start(directory, CONFIG, NODES);
  await createTopics(cluster.bootstrap, tools);
  const input = new Input(cluster, joinPath(directory, "input"), CHANGELOG);
  await using first = new Instance("first", directory, cluster, SETTINGS);
  const staticMember = { ...SETTINGS, "group.instance.id": "second" };
  await using second = new Instance("second", directory, cluster, staticMember);

  await report.checkInOrder({
    "two instances share the tasks and keep standbys of each other's stores": async () => {
      await Promise.all([first.start("leave"), second.start("leave")]);
      const { members } = await stableGroup(cluster.bootstrap, ["first", "second"]);
      const standbys = members.flatMap(({ assignment }) => assignment.standbyTasks)
        .flatMap(({ partitions }) => partitions);
      requireTrue(standbys.length === PARTITIONS, `the standby partitions are ${standbys}`);
    },
    "a static member restarts": () =>
      input.writeDuring(async () => {
        await second.stop();
        await second.start("leave");
        const { members } = await stableGroup(cluster.bootstrap, ["first", "second"]);
        requireTrue(members[1].instanceId !== null, "the member has no instance ID");
      }),
    "counting resumes after each node is killed": async () => {
      const details: string[] = [];
      for (let i = 0; i < NODES; i++) {
        details.push(await input.writeDuring(() => cluster.killAndStart()));
      }
      return details.join(", ");
    },
    "one instance takes over after the other instance and a node are killed": () =>
      input.writeDuring(async () => {
        await second.kill();
        await cluster.killAndStart();
        await stableGroup(cluster.bootstrap, ["first"]);
      }),
    "an instance without local state takes over after kills during its rebalance": () =>
      input.writeDuring(async () => {
        await second.deleteState();
        await second.start("leave");
        await cluster.killAndStart();
        await first.kill();
        await stableGroup(cluster.bootstrap, ["second"]);
      }),
    "every final count of the streams group is exact": async () => {
      await second.stop();
      return await input.requireCounts();
    },
    "the cluster shuts down gracefully": () => cluster.stop(),
  });
}
