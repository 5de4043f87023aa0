/**
 * Random group requests generated from the API schemas. Each round creates three groups: one with a
 * classic member, one with consumers, and one with only offsets.
 */
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/messages/69_consumer_group_describe.ts";
import type { Api } from "../../../../protocol/schema/schema.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { type ApiValues, RequestGenerator } from "../cases/random.ts";
import { versionsOf } from "../target.ts";
import { joinAndSyncAlone, SOME_METADATA } from "./classic_member.ts";
import { ConsumerMember } from "./consumer_member.ts";
import { LATEST } from "./levels.ts";
import { SESSION_MS_MAX, SESSION_MS_MIN } from "./node_configs.ts";
import { assignment, commitTopics } from "./requests.ts";
import { TOPIC_A, TOPIC_B, topicIds } from "./setup.ts";

const ROUNDS = 16;

const APIS: readonly Api[] = [
  OffsetCommit,
  OffsetFetch,
  FindCoordinator,
  JoinGroup,
  Heartbeat,
  SyncGroup,
  ConsumerGroupHeartbeat,
  ConsumerGroupDescribe,
  DescribeGroups,
  ListGroups,
  OffsetDelete,
  LeaveGroup,
  DeleteGroups,
];

interface Groups {
  readonly classic: string;
  readonly consumer: string;
  readonly simple: string;
  readonly none: string;
}

/**
 * Returns the candidate values. `classicId` is the only member id that the coordinator generated.
 */
function values({ classic, consumer, simple, none }: Groups, classicId: string): ApiValues {
  const groups = [classic, classic, consumer, consumer, simple, none, ""];
  const epochs = [0, 1, 1, 2, 2, 3, -1, -2, 9];
  const topics = [TOPIC_A, TOPIC_A, TOPIC_B, "groups-none"];
  const all = {
    groupId: groups,
    memberId: [classicId, classicId, "one", "two", "nobody", ""],
    generationId: epochs,
    generationIdOrMemberEpoch: epochs,
    memberEpoch: epochs,
    groupInstanceId: [null, null, null, "i", "j"],
    name: topics,
    partitionIndex: [0, 0, 1, 3, 9, -1],
    partitionIndexes: [0, 1, 3, 9],
    protocolType: ["consumer", "consumer", "connect", ""],
    protocolName: ["range", "range", "x"],
    reason: [null, "r"],
  };
  return {
    OffsetCommit: {
      ...all,
      committedOffset: [0, 5, -1],
      committedLeaderEpoch: [-1, 0, 3],
      committedMetadata: ["", null, "m", "m".repeat(5_000)],
      retentionTimeMs: [-1, 1_000_000],
    },
    OffsetFetch: { ...all, memberId: ["one", "two", "nobody", "", null, null] },
    FindCoordinator: { key: groups, coordinatorKeys: groups, keyType: [0, 0, 0, 3, -1] },
    Heartbeat: all,
    SyncGroup: { ...all, assignment: [new Uint8Array(), assignment(TOPIC_A, [0])] },
    LeaveGroup: all,
    DescribeGroups: { groups },
    ListGroups: {
      statesFilter: ["Stable", "empty", "Reconciling", "x"],
      typesFilter: ["classic", "Consumer", "share", "x"],
    },
    DeleteGroups: { groupsNames: groups },
    OffsetDelete: all,
    ConsumerGroupHeartbeat: {
      ...all,
      memberId: ["one", "one", "two", "two", "nobody", ""],
      instanceId: [null, null, null, null, "i", ""],
      rackId: [null, null, "r", ""],
      rebalanceTimeoutMs: [SESSION_MS_MAX, SESSION_MS_MAX, SESSION_MS_MAX, -1],
      subscribedTopicNames: topics,
      subscribedTopicRegex: [null, null, null, "", "("],
      // With `range`, the assignment does not depend on hash map order.
      serverAssignor: ["range", "range", "range", "range", "sticky"],
      partitions: [0, 1, 2, 3],
    },
    ConsumerGroupDescribe: { groupIds: groups },
  };
}

/** JoinGroup targets only empty groups, because it would otherwise wait for the other members. */
function joinValues(groupId: string): ApiValues {
  return {
    JoinGroup: {
      groupId: [groupId, groupId, groupId, ""],
      // Sessions must outlast the scenario, because ListGroups filters by state.
      sessionTimeoutMs: [SESSION_MS_MAX, SESSION_MS_MAX, SESSION_MS_MAX, SESSION_MS_MIN - 1],
      rebalanceTimeoutMs: [SESSION_MS_MAX],
      memberId: ["", "", "", "nobody"],
      groupInstanceId: [null, "i"],
      protocolType: ["consumer", "consumer", ""],
      metadata: [SOME_METADATA, new Uint8Array()],
      name: ["range"],
      reason: [null, "r"],
    },
  };
}

async function round(
  client: ScenarioClient,
  number: number,
  generator: RequestGenerator,
): Promise<void> {
  const unique = (kind: string) => client.unique(`${kind} ${number}`);
  const groups = {
    classic: unique("classic"),
    consumer: unique("consumer"),
    simple: unique("simple"),
    none: unique("none"),
  };
  const member = await joinAndSyncAlone(client, `classic ${number}`, groups.classic, {
    sessionTimeoutMs: SESSION_MS_MAX,
    rebalanceTimeoutMs: SESSION_MS_MAX,
  });
  for (const name of ["one", "two"]) {
    await new ConsumerMember(client, name, groups.consumer, {
      serverAssignor: "range",
      rebalanceTimeoutMs: SESSION_MS_MAX,
    })
      .join(`${name} joins, ${number}`);
  }
  const topics = commitTopics(9, new Map(), { [TOPIC_A]: [{ partition: 0 }, { partition: 1 }] });
  await client.sendUnsaved(OffsetCommit, { groupId: groups.simple, topics }, { version: 9 });
  const generated = values(groups, member.memberId);
  for (const api of APIS) {
    for (const version of versionsOf(api)) {
      generator.apiValues = { ...generated, ...joinValues(unique(`join ${version}`)) };
      const body = generator.fields(api.name, api.request.fields, version);
      // Kafka never responds to a JoinGroup request with a duplicate protocol.
      if (api.key === JoinGroup.key) body.protocols = (body.protocols as object[]).slice(0, 1);
      await client.send(`random ${number}`, api, body, { version });
    }
  }
}

async function rounds(client: ScenarioClient): Promise<void> {
  await client.sendUnsaved(DeleteGroups, { groupsNames: [""] });
  const generator = new RequestGenerator([...(await topicIds(client.target)).values(), ZERO_UUID]);
  for (let number = 0; number < ROUNDS; number++) await round(client, number, generator);
}

export const GROUP_RANDOM: readonly Scenario[] = [
  { title: "at random", levels: LATEST, run: rounds },
];
