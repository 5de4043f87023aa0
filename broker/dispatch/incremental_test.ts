import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { type Clock, systemClock } from "../../lib/async/clock.ts";
import { STEP_MS_MAX } from "../../lib/async/scheduler.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { ConsumerGroupDescribe } from "../../protocol/messages/69_consumer_group_describe.ts";
import { DescribeTopicPartitions } from "../../protocol/messages/75_describe_topic_partitions.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const NAMES = Array.from({ length: 40 }, (_, i) => `name${i}`);
const INDEXES = NAMES.map((_, i) => i);

/** Each function sends a request with 40 elements and returns the number of results. */
const REQUESTS: Readonly<Record<string, (client: WireClient) => Promise<number>>> = {
  async ListOffsets(client) {
    const partitions = INDEXES.map((partitionIndex) => ({ partitionIndex, timestamp: -1 }));
    const { topics } = await client.request(ListOffsets, 7, {
      replicaId: -1,
      topics: [{ name: "t", partitions }],
    });
    return topics[0].partitions.length;
  },
  async Metadata(client) {
    const topics = NAMES.map((name) => ({ name }));
    return (await client.request(Metadata, 12, { topics, allowAutoTopicCreation: false }))
      .topics.length;
  },
  async "OffsetFetch of partitions"(client) {
    const topics = [{ name: "t", partitionIndexes: INDEXES }];
    const { groups } = await client.request(OffsetFetch, 8, { groups: [{ groupId: "g", topics }] });
    return groups[0].topics[0].partitions.length;
  },
  async "OffsetFetch of groups"(client) {
    const groups = NAMES.map((groupId) => ({ groupId, topics: null }));
    return (await client.request(OffsetFetch, 8, { groups })).groups.length;
  },
  async FindCoordinator(client) {
    return (await client.request(FindCoordinator, 4, { coordinatorKeys: NAMES }))
      .coordinators.length;
  },
  async DescribeGroups(client) {
    return (await client.request(DescribeGroups, 5, { groups: NAMES })).groups.length;
  },
  async DeleteRecords(client) {
    const partitions = INDEXES.map((partitionIndex) => ({ partitionIndex, offset: 0 }));
    const { topics } = await client.request(DeleteRecords, 2, {
      topics: [{ name: "t", partitions }],
      timeoutMs: 1000,
    });
    return topics[0].partitions.length;
  },
  async OffsetForLeaderEpoch(client) {
    const partitions = INDEXES.map((partition) => ({ partition, leaderEpoch: 0 }));
    const { topics } = await client.request(OffsetForLeaderEpoch, 4, {
      topics: [{ topic: "t", partitions }],
    });
    return topics[0].partitions.length;
  },
  async DescribeConfigs(client) {
    const resources = NAMES.map((resourceName) => ({
      resourceType: 2,
      resourceName,
      configurationKeys: null,
    }));
    return (await client.request(DescribeConfigs, 4, { resources })).results.length;
  },
  async DescribeLogDirs(client) {
    const { results } = await client.request(DescribeLogDirs, 4, { topics: null });
    return results[0].topics.find(({ name }) => name === "t")!.partitions.length;
  },
  async DeleteGroups(client) {
    return (await client.request(DeleteGroups, 2, { groupsNames: NAMES })).results.length;
  },
  async IncrementalAlterConfigs(client) {
    const resources = NAMES.map((resourceName) => ({ resourceType: 2, resourceName, configs: [] }));
    return (await client.request(IncrementalAlterConfigs, 1, { resources })).responses.length;
  },
  async DescribeProducers(client) {
    const topics = [{ name: "t", partitionIndexes: INDEXES }];
    return (await client.request(DescribeProducers, 0, { topics })).topics[0].partitions.length;
  },
  async DescribeTransactions(client) {
    return (await client.request(DescribeTransactions, 0, { transactionalIds: NAMES }))
      .transactionStates.length;
  },
  async ConsumerGroupDescribe(client) {
    return (await client.request(ConsumerGroupDescribe, 1, { groupIds: NAMES })).groups.length;
  },
  async DescribeTopicPartitions(client) {
    const topics = NAMES.map((name) => ({ name }));
    return (await client.request(DescribeTopicPartitions, 0, { topics })).topics.length;
  },
};

/** A clock that ends the time slice on every read, and counts the yields to the event loop. */
class ShortStepClock implements Clock {
  yields = 0;
  private extraMs = 0;
  readonly now = systemClock.now;

  monotonic(): number {
    return systemClock.monotonic() + (this.extraMs += STEP_MS_MAX);
  }

  schedule(delayMs: number, run: () => void) {
    if (delayMs === 0) this.yields++;
    return systemClock.schedule(delayMs, run);
  }
}

/** Polls until the offsets topic exists and the group coordinator has loaded its partition. */
async function waitForCoordinator(client: WireClient): Promise<void> {
  await waitUntil(async () => {
    await client.request(FindCoordinator, 4, { coordinatorKeys: ["g"] });
    const { groups } = await client.request(DescribeGroups, 5, { groups: ["g"] });
    return groups[0].errorCode === ErrorCode.NONE;
  }, "the group coordinator to load");
}

Deno.test("requests with many elements are processed incrementally and return all results", async (t) => {
  const clock = new ShortStepClock();
  await using node = await TestBroker.start({ "offsets.topic.num.partitions": "1" }, { clock });
  const client = await node.connect();
  await waitForCoordinator(client);
  await createTopic(client, "t", { partitions: INDEXES.length });
  for (const [name, request] of Object.entries(REQUESTS)) {
    await t.step(name, async () => {
      const before = clock.yields;
      assertEquals(await request(client), NAMES.length);
      assert(clock.yields > before + 1, `${clock.yields - before} yields`);
    });
  }
});
