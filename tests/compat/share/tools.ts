/** Runs `kafka-share-groups` and `kafka-console-share-consumer` against both brokers. */
import { eventually } from "../../../lib/testing/wait.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import type { Pair } from "../pair.ts";
import { sorted, type ToolCommand, type ToolPair } from "../parts/tool_pair.ts";
import type { Report } from "../report.ts";

/** Longer than all commands together, because the scripted members send no heartbeats. */
const SESSION_MS = 3_600_000;

export const SHARE_PAIR_CONFIG = {
  "group.share.heartbeat.interval.ms": "500",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.session.timeout.ms": String(SESSION_MS),
  "group.share.max.session.timeout.ms": String(SESSION_MS),
  "group.share.assignment.interval.ms": "0",
  "share.coordinator.state.topic.num.partitions": "3",
};

const groups = "kafka-share-groups";
const describe = `${groups} --describe --group`;
const reset = `${groups} --reset-offsets --group`;
const FORMAT = ["offset", "delivery"].map((name) => `--formatter-property print.${name}=true`);
const consume = (group: string, count: number, options = "") =>
  `kafka-console-share-consumer --topic jobs --group ${group} --timeout-ms 30000 ` +
  `--max-messages ${count} ${FORMAT.join(" ")}${options}`;

/** Waits until the last consumer has left and the group's lag matches. */
const settled = (group: string, lag: number): ToolCommand[] => [
  { line: `${describe} ${group} --state`, expected: / Empty /, retryUntilMatch: true },
  {
    line: `${describe} ${group}`,
    expected: new RegExp(`^${group} +jobs +0 +\\d+ +${lag} *$`, "m"),
    retryUntilMatch: true,
  },
];

const SETUP: readonly ToolCommand[] = [
  ...["mailers", "rejecters", "releasers"].map((group) => ({
    line: `kafka-configs --alter --group ${group} --add-config share.auto.offset.reset=earliest`,
    expected: /Completed/,
  })),
  { line: "kafka-topics --create --topic jobs --partitions 1", expected: /Created/ },
  { line: "kafka-topics --create --topic tasks --partitions 1", expected: /Created/ },
  {
    // The records are in one batch, which the producer sends when it closes.
    line: "kafka-console-producer --topic jobs --timeout 30000",
    input: "a\nb\nc\nd\n",
    expected: /^/,
  },
  { line: `${groups} --list`, expected: /^\s*$/ },
];

const CONSUMING: readonly ToolCommand[] = [
  { line: consume("mailers", 4), expected: /Offset:3\tDelivery:1\td/ },
  ...settled("mailers", 0),
  { line: consume("rejecters", 4, " --reject"), expected: /Offset:3\tDelivery:1\td/ },
  ...settled("rejecters", 0),
  { line: consume("releasers", 8, " --release"), expected: /Offset:3\tDelivery:2\td/ },
  ...settled("releasers", 4),
  { line: consume("releasers", 1), expected: /Offset:0\tDelivery:3\ta/ },
  ...settled("releasers", 3),
];

const WITH_MEMBERS: readonly ToolCommand[] = [
  ...["", " --offsets", " --members", " --state"].flatMap((view) =>
    ["", " --verbose"].map((verbose) => ({
      line: `${describe} busy${view}${verbose}`,
      expected: /^busy /m,
      normalize: sorted,
    }))
  ),
  ...["", " --state", " --state stable", " --state Empty"].map((options) => ({
    line: `${groups} --list${options}`,
    expected: /^(busy|mailers)/m,
    normalize: sorted,
  })),
  ...["", " --members", " --state"].map((view) => ({
    line: `${groups} --describe --all-groups${view}`,
    expected: /^busy /m,
    normalize: sorted,
  })),
  { line: "kafka-groups --list --share", expected: /^busy +Share +share/m, normalize: sorted },
  { line: "kafka-consumer-groups --describe --group busy", expected: /not a consumer group/ },
  { line: `${reset} busy --topic jobs --to-earliest --execute`, expected: /not empty/ },
  { line: `${groups} --delete --group busy`, expected: /not EMPTY|not empty/ },
  { line: `${groups} --delete-offsets --group busy --topic jobs`, expected: /not empty/ },
];

const RESETS: readonly ToolCommand[] = [
  ...[
    "--topic jobs --to-latest --dry-run",
    "--all-topics --to-earliest --dry-run",
    "--topic jobs:0 --to-datetime 2020-01-01T00:00:00.000 --dry-run",
    "--topic jobs --to-earliest --execute",
  ].map((options) => ({ line: `${reset} mailers ${options}`, expected: /jobs\b/ })),
  ...settled("mailers", 4),
  { line: consume("mailers", 1), expected: /Offset:0\tDelivery:1\ta/ },
  { line: `${reset} created --topic jobs --to-earliest --execute`, expected: /^created +jobs/m },
  ...settled("created", 4),
];

const DELETIONS: readonly ToolCommand[] = [
  { line: `${groups} --delete-offsets --group created --topic jobs`, expected: /Successful/ },
  { line: `${groups} --delete-offsets --group created --topic tasks`, expected: /^tasks +Error/m },
  { line: `${groups} --delete-offsets --group created --topic none`, expected: /^none +Error/m },
  { line: `${groups} --delete-offsets --group none --topic jobs`, expected: /not found|not exist/ },
  { line: `${describe} created`, expected: /no offset/ },
  { line: `${describe} none`, expected: /not found|not exist/ },
  { line: `${groups} --delete --group created --group rejecters`, expected: /successful/ },
  { line: `${groups} --delete --group none`, expected: /not a share group|not exist/ },
  { line: `${groups} --list`, expected: /^mailers$/m, normalize: sorted },
];

/** Adds two members to the group `busy`. Each subscribes to a different topic. */
async function joinMembers({ host, port }: RunningNode): Promise<void> {
  const connection = await ClientConnection.connect({ host, port, clientId: "holder" });
  try {
    for (const [memberId, topic] of [["one", "jobs"], ["two", "tasks"]]) {
      const join = { groupId: "busy", memberId, subscribedTopicNames: [topic] };
      await eventually(`${memberId} is assigned ${topic}`, async () => {
        const { assignment } = await connection.request(ShareGroupHeartbeat, 1, join);
        return assignment?.topicPartitions.length === 1 ? true : undefined;
      });
    }
  } finally {
    connection.close();
  }
}

export async function shareTools(pair: Pair, both: ToolPair, report: Report): Promise<void> {
  await both.compareAll([...SETUP, ...CONSUMING]);
  await report.check("share group members join on both brokers", async () => {
    for (const node of [pair.kafka, pair.takhin]) await joinMembers(node);
  });
  await both.compareAll([...WITH_MEMBERS, ...RESETS, ...DELETIONS]);
}
