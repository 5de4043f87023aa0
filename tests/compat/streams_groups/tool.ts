/** Runs `kafka-streams-groups` against both brokers, after scripting the same groups on each. */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import {
  type HeartbeatFields,
  joinFields,
  topicInfo,
  topologyOf,
} from "../../../coordinator/group/streams/testing/topologies.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { StreamsGroupHeartbeat } from "../../../protocol/messages/88_streams_group_heartbeat.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { withPair } from "../pair.ts";
import { HELD_MS } from "../parts/held_groups.ts";
import { sorted, type ToolCommand, ToolPair } from "../parts/tool_pair.ts";
import type { Report } from "../report.ts";
import { createTopics } from "./application.ts";

/** The members send no heartbeats while the commands run. */
const CONFIG = {
  "offsets.topic.num.partitions": "3",
  "group.streams.session.timeout.ms": String(HELD_MS),
  "group.streams.max.session.timeout.ms": String(HELD_MS),
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
};

function topologyFor(groupId: string) {
  const repartition = `${groupId}-words-repartition`;
  const source = groupId === "waiting" ? "absent" : "lines";
  return topologyOf({ sourceTopics: [source], repartitionSinkTopics: [repartition] }, {
    repartitionSourceTopics: [topicInfo(repartition)],
    stateChangelogTopics: [topicInfo(`${groupId}-counts-changelog`)],
  });
}

/** Creates the groups `running` (Stable), `stopped` (Empty) and `waiting` (NotReady). */
async function createGroups(bootstrapServers: string): Promise<void> {
  using client = new ClusterClient({ bootstrapServers, clientId: "thread" });
  const heartbeat = (groupId: string, fields: HeartbeatFields) =>
    client.withRetries(async () => {
      const request = { groupId, memberId: "member", ...fields };
      const response = await client.sendToCoordinator(groupId, StreamsGroupHeartbeat, request);
      requireNoError(response.errorCode, response.errorMessage);
      return response;
    });
  for (const groupId of ["running", "stopped", "waiting"]) {
    let { memberEpoch } = await heartbeat(groupId, joinFields("member", topologyFor(groupId)));
    if (groupId === "waiting") continue;
    await eventually(`${groupId} is ready`, async () => {
      const response = await heartbeat(groupId, { memberEpoch });
      memberEpoch = response.memberEpoch;
      return response.status?.length === 0 ? true : undefined;
    });
    const partitions = [0, 1, 2, 3].map((partitionIndex) => ({
      partitionIndex,
      committedOffset: 0,
    }));
    const { topicId } = await client.topic("lines");
    const { topics } = await client.sendToCoordinator(groupId, OffsetCommit, {
      groupId,
      memberId: "member",
      generationIdOrMemberEpoch: memberEpoch,
      topics: [{ name: "lines", topicId, partitions }],
    });
    requireNoError(topics[0].partitions[0].errorCode);
  }
  await heartbeat("stopped", { memberEpoch: -1 });
}

const command = (args: string, expected: RegExp): ToolCommand => ({
  line: `kafka-streams-groups ${args}`,
  expected,
  normalize: sorted,
});

const COMMANDS: readonly ToolCommand[] = [
  command("--list", /running/),
  command("--list --state", /waiting +NotReady/),
  command("--list --state Stable,Empty", /stopped +Empty/),
  { line: "kafka-groups --list", expected: /running +Streams +streams/, normalize: sorted },
  command("--describe --group running", /running +lines +3 +0/),
  command("--describe --group running --offsets --verbose", /running +lines +3 +0/),
  command(
    "--describe --group running --members --verbose",
    /process-member.*ACTIVE: 0:\[0,1,2,3\]/,
  ),
  command("--describe --all-groups --state --verbose", /waiting .*NotReady/),
  command("--describe --group absent", /not found|does not exist/),
  command("--reset-offsets --group running --all-input-topics --to-latest --execute", /inactive/),
  command(
    "--reset-offsets --group stopped --input-topic lines --to-offset 0 --dry-run",
    /lines +3/,
  ),
  command("--reset-offsets --group stopped --all-input-topics --to-earliest --execute", /lines +3/),
  command("--delete-offsets --group running --input-topic lines", /subscribed/),
  command("--delete-offsets --group stopped --input-topic lines:0", /Successful/),
  command("--delete --group running", /not EMPTY|not empty/i),
  command("--delete --group stopped --delete-all-internal-topics", /successful/),
  command("--list", /^(?![^]*stopped)[^]*running/),
  {
    line: "kafka-topics --list",
    expected: /^(?![^]*stopped)[^]*running-counts-changelog/,
    retryUntilMatch: true,
  },
];

export async function compareTool(report: Report, tools: KafkaTools): Promise<void> {
  await withPair("streams-groups-tool", async (pair) => {
    for (const { bootstrap } of [pair.kafka, pair.takhin]) {
      await createTopics(bootstrap, tools);
      await createGroups(bootstrap);
    }
    await new ToolPair(pair, tools, report).compareAll(COMMANDS);
  }, CONFIG);
}
