/** The v2 routes for brokers, topics and partitions. */
import { z } from "zod";
import { readConfigs, topicResource } from "../../../client/admin/configs.ts";
import type { ProxyOperation } from "../http/app.ts";
import { partitionNotFound } from "../http/errors.ts";
import type { Call } from "../http/call.ts";
import { partitionOffsets } from "../monitored.ts";
import { describeTopic, listTopics, type PartitionMetadata, partitionsOf } from "../topics.ts";
import { V2_TYPE } from "./media_types.ts";
import { BROKERS, EMPTY, NAMES, PARTITION, PARTITION_OFFSETS, TOPIC } from "./schemas.ts";

const V2_ONLY = { contentTypes: [V2_TYPE] } as const;

function partitionData({ partitionIndex, leaderId, replicaNodes, isrNodes }: PartitionMetadata) {
  return {
    partition: partitionIndex,
    leader: leaderId,
    replicas: replicaNodes.map((broker) => ({
      broker,
      leader: broker === leaderId,
      in_sync: isrNodes.includes(broker),
    })),
  };
}

async function findPartition(call: Call): Promise<PartitionMetadata> {
  const id = call.intParam("partition");
  const { partitions } = await describeTopic(call.client, call.param("topic"));
  const partition = partitions.find(({ partitionIndex }) => partitionIndex === id);
  if (partition === undefined) throw partitionNotFound();
  return partition;
}

async function topicData(call: Call) {
  const name = call.param("topic");
  const topic = await describeTopic(call.client, name);
  const configs = (await readConfigs(call.client, topicResource(name)))
    .sort((a, b) => a.name < b.name ? -1 : 1);
  return {
    name,
    configs: Object.fromEntries(configs.map(({ name, value }) => [name, value])),
    partitions: partitionsOf(topic).map(partitionData),
  };
}

export const getPartition = {
  ...V2_ONLY,
  summary: "Get a partition",
  response: PARTITION,
  run: async (call: Call) => partitionData(await findPartition(call)),
} as const;

export const getTopic = {
  ...V2_ONLY,
  summary: "Get a topic with its configs and partitions",
  response: TOPIC,
  run: topicData,
} as const;

export const TOPIC_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "get",
    path: "/",
    ...V2_ONLY,
    summary: "Check that the proxy is running",
    response: EMPTY,
    run: () => ({}),
  },
  {
    method: "post",
    path: "/",
    ...V2_ONLY,
    bodyTypes: [V2_TYPE],
    summary: "Check that the proxy accepts POST requests",
    body: EMPTY,
    response: EMPTY,
    run: () => ({}),
  },
  {
    method: "get",
    path: "/brokers",
    ...V2_ONLY,
    summary: "List broker IDs",
    response: BROKERS,
    run: async (call) => ({
      brokers: (await call.client.nodes()).map(({ id }) => id).sort((a, b) => a - b),
    }),
  },
  {
    method: "get",
    path: "/topics",
    ...V2_ONLY,
    summary: "List topic names",
    response: NAMES,
    run: async (call) => (await listTopics(call.client)).map(({ name }) => name),
  },
  {
    method: "get",
    path: "/topics/{topic}/partitions",
    ...V2_ONLY,
    summary: "List the partitions of a topic",
    response: z.array(PARTITION),
    run: async (call) =>
      partitionsOf(await describeTopic(call.client, call.param("topic"))).map(partitionData),
  },
  {
    method: "get",
    path: "/topics/{topic}/partitions/{partition}/offsets",
    ...V2_ONLY,
    summary: "Get the start and end offsets of a partition",
    response: PARTITION_OFFSETS,
    async run(call) {
      const { partitionIndex } = await findPartition(call);
      const topic = call.param("topic");
      const { earliest, latest } = await partitionOffsets(call, topic, partitionIndex);
      return { beginning_offset: earliest, end_offset: latest };
    },
  },
];
