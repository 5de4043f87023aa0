import { requireNoError } from "../client/cluster.ts";
import { assert, assertEquals } from "../lib/testing/assert.ts";
import { waitUntil } from "../lib/testing/wait.ts";
import { ErrorCode } from "../protocol/errors.ts";
import { OffsetCommit } from "../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../protocol/messages/11_join_group.ts";
import { CreateTopics } from "../protocol/messages/19_create_topics.ts";
import { InitProducerId } from "../protocol/messages/22_init_producer_id.ts";
import { DeleteGroups } from "../protocol/messages/42_delete_groups.ts";
import { IncrementalAlterConfigs } from "../protocol/messages/44_incremental_alter_configs.ts";
import { ConsumerGroupHeartbeat } from "../protocol/messages/68_consumer_group_heartbeat.ts";
import { ShareGroupHeartbeat } from "../protocol/messages/76_share_group_heartbeat.ts";
import { QUICK_GROUPS } from "../tests/support/group_fixtures.ts";
import { createTopic, TestBroker } from "../tests/support/test_broker.ts";
import type { WireClient } from "../tests/support/wire_client.ts";

const METADATA = "takhin.metadata.state.max.bytes";
const COORDINATOR = "takhin.coordinator.state.max.bytes";

const { NONE, POLICY_VIOLATION } = ErrorCode;

const LOADING: readonly number[] = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
];

type Call = (client: WireClient, id: string) => Promise<{ errorCode: number }>;

async function codeOf(call: Call, client: WireClient, n: number): Promise<number> {
  let code = 0;
  await waitUntil(async () => {
    code = (await call(client, `${n}`.padEnd(200, "x"))).errorCode;
    return !LOADING.includes(code);
  });
  return code;
}

const commit = (committedMetadata: string): Call => async (client, groupId) => {
  const topics = [{
    name: "t",
    partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata }],
  }];
  return (await client.request(OffsetCommit, 8, { groupId, topics })).topics[0].partitions[0];
};

const configure = (value: string | null): Call => async (client, resourceName) => {
  const configs = [{
    name: "share.auto.offset.reset",
    configOperation: value === null ? 1 : 0,
    value,
  }];
  const resources = [{ resourceType: 32, resourceName, configs }];
  return (await client.request(IncrementalAlterConfigs, 1, { resources })).responses[0];
};

const initProducer: Call = (client, transactionalId) =>
  client.request(InitProducerId, 4, { transactionalId, transactionTimeoutMs: 1000 });

const deleteGroup: Call = async (client, id) =>
  (await client.request(DeleteGroups, 2, { groupsNames: [id] })).results[0];

const joinClassic: Call = async (client, groupId) => {
  const protocols = [{ name: "range", metadata: new Uint8Array() }];
  const request = { groupId, sessionTimeoutMs: 60_000, protocolType: "test", protocols };
  const { errorCode } = await client.request(JoinGroup, 7, request);
  return { errorCode: errorCode === ErrorCode.MEMBER_ID_REQUIRED ? NONE : errorCode };
};

const JOIN = { memberId: "m", memberEpoch: 0, subscribedTopicNames: ["t"] };

interface Case {
  readonly key: string;
  readonly create: Call;
  readonly update?: Call;
  readonly grow?: Call;
  readonly remove?: Call;
}

const CASES: Record<string, Case> = {
  "topics": {
    key: METADATA,
    async create(client, name) {
      const topics = [{ name, numPartitions: 1, replicationFactor: 1 }];
      return (await client.request(CreateTopics, 7, { topics })).topics[0];
    },
  },
  "group configs": {
    key: METADATA,
    create: configure("earliest"),
    update: configure("latest"),
    remove: configure(null),
  },
  "offsets": {
    key: COORDINATOR,
    create: commit("a"),
    update: commit("b"),
    grow: commit("longer"),
    remove: deleteGroup,
  },
  "transactional IDs": { key: COORDINATOR, create: initProducer, update: initProducer },
  "classic groups": {
    key: COORDINATOR,
    create: joinClassic,
    remove: deleteGroup,
  },
  "pending members of one classic group": {
    key: COORDINATOR,
    create: (client) => joinClassic(client, "g"),
  },
  "members of one consumer group": {
    key: COORDINATOR,
    create: (client, memberId) =>
      client.request(ConsumerGroupHeartbeat, 1, {
        ...JOIN,
        groupId: "g",
        memberId,
        rebalanceTimeoutMs: 60_000,
        topicPartitions: [],
      }),
    remove: (client, memberId) =>
      client.request(ConsumerGroupHeartbeat, 1, { groupId: "g", memberId, memberEpoch: -1 }),
  },
  "share groups": {
    key: COORDINATOR,
    create: (client, groupId) => client.request(ShareGroupHeartbeat, 1, { ...JOIN, groupId }),
  },
};

for (const [name, { key, create, update, grow, remove }] of Object.entries(CASES)) {
  Deno.test(`state limits: ${name} stop growing at the limit, and load above it`, async () => {
    await using node = await TestBroker.start({
      ...QUICK_GROUPS,
      "transaction.state.log.num.partitions": "2",
      [key]: "8000",
    });
    let client = await node.connect();
    await createTopic(client, "t");
    for (const keyType of [0, 1]) await client.request(FindCoordinator, 3, { key: "g", keyType });
    let count = 0;
    while (count < 40 && await codeOf(create, client, count) === NONE) count++;
    assert(count > 1, `only ${count} were created`);
    assertEquals(await codeOf(create, client, count), POLICY_VIOLATION);
    if (remove !== undefined) {
      requireNoError(await codeOf(remove, client, 1), null);
      assertEquals(await codeOf(create, client, count), NONE);
    }

    await node.restart({ configs: { [key]: "100" } });
    client = await node.connect();
    if (update !== undefined) assertEquals(await codeOf(update, client, 0), NONE);
    assertEquals(await codeOf(create, client, count + 1), POLICY_VIOLATION);
    if (grow !== undefined) assertEquals(await codeOf(grow, client, 0), POLICY_VIOLATION);
    if (remove !== undefined) assertEquals(await codeOf(remove, client, 0), NONE);
  });
}
