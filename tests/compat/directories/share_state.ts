/**
 * Takhin and Apache Kafka alternate on a log directory with share group state. Each broker must show
 * the same members and stored state as the previous one, and deliver exactly the unfinished records,
 * with the next delivery count.
 */
import { eventually } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { JoinGroup } from "../../../protocol/messages/11_join_group.ts";
import { ListGroups } from "../../../protocol/messages/16_list_groups.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../../protocol/messages/77_share_group_describe.ts";
import { ReadShareGroupState } from "../../../protocol/messages/84_read_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../../../protocol/messages/87_read_share_group_state_summary.ts";
import { DescribeShareGroupOffsets } from "../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../protocol/messages/91_alter_share_group_offsets.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { startKafka } from "../../support/processes/running_node.ts";
import { startBrokerUnderTest } from "../tested_broker.ts";
import { joinRequest } from "../differential/groups/classic_member.ts";
import { firstHeartbeat } from "../differential/groups/consumer_member.ts";
import { commitTopics } from "../differential/groups/requests.ts";
import { SHARE_CONFIGS, untilShareCoordinating } from "../differential/share/setup.ts";
import { Target } from "../differential/target.ts";
import { createTopic } from "../differential/topics_setup.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";
import { GROUP, PARTITIONS, ShareDelivery, TOPIC } from "./share_delivery.ts";

/** A share group without members or state. */
const EMPTY_GROUP = "idle";
const STATE_TOPIC = "__share_group_state";
const EARLIEST = -2;
const REQUEST_TIMEOUT_MS = 60_000;

const CONFIGS = {
  ...SHARE_CONFIGS,
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.state.topic.prune.interval.ms": "200",
  "group.share.delivery.count.limit": "10",
  "group.share.max.size": "10",
  // The members send one heartbeat per round.
  "group.share.session.timeout.ms": "3600000",
  "group.share.max.session.timeout.ms": "3600000",
};

const BROKERS = { Kafka: startKafka, Takhin: startBrokerUnderTest };

export interface ShareRound {
  readonly by: keyof typeof BROKERS;
  readonly end: "stop" | "kill";
}

/** Runs the rounds until one fails. */
export async function handOverShareState(
  directory: string,
  rounds: readonly ShareRound[],
  report: Report,
): Promise<void> {
  const handover = new ShareHandover(await createSite(directory, CONFIGS));
  await report.checkInOrder(Object.fromEntries(rounds.map((round, i) => [
    `share groups, round ${i + 1}: ${round.by} ` +
    (i === 0 ? "creates the state" : `continues after ${rounds[i - 1].by}'s ${rounds[i - 1].end}`),
    () => handover.run(round, i),
  ])));
}

class ShareHandover {
  private readonly delivery = new ShareDelivery();
  private readonly memberEpochs = new Map<string, number>();
  private state = "";

  constructor(private readonly site: NodeSite) {}

  async run({ by, end }: ShareRound, round: number): Promise<string> {
    await using node = await BROKERS[by](this.site);
    const target = new Target(by, node.host, node.port, this.site.controllerPort);
    target.requestTimeoutMs = REQUEST_TIMEOUT_MS;
    try {
      await untilShareCoordinating(target);
      if (round === 0) await createGroups(target);
      else requireSame(await describeShareState(target), this.state, "share group state");
      await requireIdsTaken(target);
      await this.heartbeat(target, `member-${round}`);
      const logStart = await stateLogStart(target);
      const delivered = await this.delivery.run(target, round, end === "kill");
      await eventually(
        `${STATE_TOPIC} is pruned`,
        async () => await stateLogStart(target) > logStart ? true : undefined,
      );
      this.state = await describeShareState(target);
      if (end === "stop") await node.stop();
      else await node.kill();
      return delivered;
    } finally {
      target.close();
    }
  }

  /** The members of earlier rounds continue with their epochs, and a new member joins. */
  private async heartbeat(target: Target, newMember: string): Promise<void> {
    for (const [memberId, memberEpoch] of this.memberEpochs.set(newMember, 0)) {
      const response = await target.get(ShareGroupHeartbeat, 1, {
        groupId: GROUP,
        memberId,
        memberEpoch,
        rackId: `rack-of-${memberId}`,
        subscribedTopicNames: [TOPIC],
      });
      const assigned = response.assignment?.topicPartitions.length;
      requireTrue(assigned === 1, `${memberId} has no assignment: ${JSON.stringify(response)}`);
      this.memberEpochs.set(memberId, response.memberEpoch);
    }
  }
}

async function createGroups(target: Target): Promise<void> {
  await createTopic(target, TOPIC, { partitions: PARTITIONS.length });
  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, startOffset: 0 }));
  await eventually("the start offsets are set", async () => {
    const topics = [{ topicName: TOPIC, partitions }];
    const { responses } = await target.get(AlterShareGroupOffsets, 0, { groupId: GROUP, topics });
    return responses[0]?.partitions.every(({ errorCode }) => errorCode === 0) ? true : undefined;
  });
  for (const memberEpoch of [0, -1]) {
    await target.get(ShareGroupHeartbeat, 1, {
      groupId: EMPTY_GROUP,
      memberId: "one",
      memberEpoch,
      subscribedTopicNames: ["none"],
    });
  }
}

/**
 * Tries to use the share groups' ids for consumer groups. If that wrote a record, Kafka would fail
 * to load `__consumer_offsets` in the next round.
 */
async function requireIdsTaken(target: Target): Promise<void> {
  const { GROUP_ID_NOT_FOUND, INCONSISTENT_GROUP_PROTOCOL } = ErrorCode;
  const topics = commitTopics(9, new Map(), { [TOPIC]: [{ partition: 0 }] });
  for (const groupId of [GROUP, EMPTY_GROUP]) {
    const codes = [
      await target.get(ConsumerGroupHeartbeat, 1, firstHeartbeat(groupId, "consumer")),
      await target.get(JoinGroup, 3, joinRequest(groupId)),
      (await target.get(OffsetCommit, 9, { groupId, topics })).topics[0].partitions[0],
    ].map(({ errorCode }) => errorCode);
    requireSame(
      codes.join(),
      [GROUP_ID_NOT_FOUND, INCONSISTENT_GROUP_PROTOCOL, GROUP_ID_NOT_FOUND].join(),
      `error codes for consumers in ${groupId}`,
    );
  }
}

async function stateLogStart(target: Target): Promise<number> {
  const { topics } = await target.get(ListOffsets, 7, {
    replicaId: -1,
    topics: [{ name: STATE_TOPIC, partitions: [{ partitionIndex: 0, timestamp: EARLIEST }] }],
  });
  return topics[0].partitions[0].offset;
}

/** Describes the groups, their members and the stored state, one item per line. */
async function describeShareState(target: Target): Promise<string> {
  const listed = await target.get(ListGroups, 5, {});
  const described = await target.get(ShareGroupDescribe, 1, { groupIds: [GROUP, EMPTY_GROUP] });
  const offsets = await target.get(DescribeShareGroupOffsets, 1, {
    groups: [{ groupId: GROUP, topics: null }],
  });
  const partitions = PARTITIONS.map((partition) => ({ partition, leaderEpoch: -1 }));
  const topicId = await target.topicId(TOPIC);
  // Kafka rejects a read with leader epoch -1.
  const summary = await target.get(ReadShareGroupStateSummary, 0, {
    groupId: GROUP,
    topics: [{ topicId, partitions }],
  });
  const withEpochs = summary.results.flatMap((topic) => topic.partitions).map((
    { partition, leaderEpoch },
  ) => ({ partition, leaderEpoch: Math.max(0, leaderEpoch) }));
  const stored = await target.get(ReadShareGroupState, 0, {
    groupId: GROUP,
    topics: [{ topicId, partitions: withEpochs }],
  });
  const items = [
    ...listed.groups,
    ...described.groups.flatMap(({ members, ...group }) => [group, ...members]),
    ...offsets.groups[0].topics.flatMap((topic) => topic.partitions),
    // Only Takhin returns the log epoch, in a tagged field (ADR 30).
    ...stored.results.flatMap((topic) => topic.partitions)
      .map((partition) => ({ ...partition, unknownTaggedFields: undefined })),
  ];
  for (const item of items) {
    requireTrue(!("errorCode" in item) || item.errorCode === 0, JSON.stringify(item));
  }
  const sortPartitions = (key: string, value: unknown) =>
    key === "partitions" ? (value as number[]).toSorted() : value;
  return items.map((item) => JSON.stringify(item, sortPartitions)).sort().join("\n");
}
