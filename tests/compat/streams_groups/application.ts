/** The word count as a streams group with exactly-once processing, and its view from the broker. */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { StreamsGroupDescribe } from "../../../protocol/messages/89_streams_group_describe.ts";
import type { KafkaTools } from "../kafka_tools.ts";

export const APPLICATION = "streams-word-count";
export const CHANGELOG = `${APPLICATION}-counts-changelog`;
export const PARTITIONS = 4;

export const SETTINGS = {
  "application.id": APPLICATION,
  "group.protocol": "streams",
  "processing.guarantee": "exactly_once_v2",
  "commit.interval.ms": "500",
};

export const BROKER_CONFIG = {
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
  "group.streams.heartbeat.interval.ms": "500",
  "group.streams.min.heartbeat.interval.ms": "500",
  "group.streams.initial.rebalance.delay.ms": "500",
  "group.streams.num.standby.replicas": "1",
};

export async function createTopics(bootstrap: string, tools: KafkaTools): Promise<void> {
  for (const topic of ["lines", "counts"]) {
    const args = ["--create", "--topic", topic, "--partitions", String(PARTITIONS)];
    await tools.mustRun("kafka-topics", ["--bootstrap-server", bootstrap, ...args]);
  }
}

/** Waits until the group is stable with these instances and all tasks, and returns its description. */
export function stableGroup(bootstrapServers: string, instances: readonly string[]) {
  return eventually(`the group is stable with ${instances.join(" and ")}`, async (observe) => {
    using client = new ClusterClient({ bootstrapServers, clientId: "subject" });
    const group = await client.withRetries(async () => {
      const request = { groupIds: [APPLICATION] };
      const { groups } = await client.sendToCoordinator(APPLICATION, StreamsGroupDescribe, request);
      if (groups[0].errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) requireNoError(groups[0].errorCode);
      return groups[0];
    });
    observe(JSON.stringify(group));
    const members = group.members.toSorted((a, b) => a.clientId < b.clientId ? -1 : 1);
    const tasks = members.flatMap(({ assignment }) => assignment.activeTasks)
      .flatMap(({ partitions }) => partitions);
    const isStable = group.groupState === "Stable" && tasks.length === 2 * PARTITIONS &&
      members.map(({ clientId }) => clientId.split("-")[0]).join() === instances.join();
    return isStable ? { ...group, members } : undefined;
  });
}
