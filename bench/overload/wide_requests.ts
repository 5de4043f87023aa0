/** Measures how long one request that covers 10,000 partitions delays other clients. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { PROBE_NOTE, ProducerProbe } from "../loads/producer_probe.ts";
import { createBatch } from "../micro/records.ts";
import { inRoundsWithFreshBrokers, MIB, type Part, scaled } from "../parts/part.ts";
import { below, Results } from "../results.ts";

const TOPIC = "wide";
const GROUP = "wide";
/** CreateTopics accepts at most 10,000 metadata records. */
const PARTITIONS = 9990;
const TIMEOUT_MS = 120_000;

/** Covers the work that follows a response, and lets the logs become idle, which makes their next write costlier. */
const COOLDOWN_MS = 1100;

const LATENCY_TARGET = below(100, "under 100 ms");

type Outcomes = readonly { readonly errorCode: number }[];

/** Each method sends one request for all partitions. */
class WideClient {
  constructor(
    private readonly client: ClusterClient,
    private readonly topic: { readonly name: string; readonly topicId: string },
    private readonly indexes: readonly number[],
  ) {}

  private topics<T>(fields: T) {
    const partitions = this.indexes.map((partitionIndex) => ({ partitionIndex, ...fields }));
    return [{ ...this.topic, partitions }];
  }

  async produce(): Promise<Outcomes> {
    const records = createBatch(100, 1);
    const partitionData = this.indexes.map((index) => ({ index, records }));
    const topicData = [{ ...this.topic, partitionData }];
    const request = { acks: -1, timeoutMs: TIMEOUT_MS, topicData };
    return (await this.client.request(Produce, request)).responses[0].partitionResponses;
  }

  async fetch(): Promise<Outcomes> {
    const partitions = this.indexes
      .map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: MIB }));
    const topics = [{ topic: TOPIC, topicId: this.topic.topicId, partitions }];
    return (await this.client.request(Fetch, { topics })).responses[0].partitions;
  }

  async listOffsets(): Promise<Outcomes> {
    const request = { replicaId: -1, topics: this.topics({ timestamp: 0 }) };
    return (await this.client.request(ListOffsets, request)).topics[0].partitions;
  }

  async metadata(): Promise<Outcomes> {
    return (await this.client.request(Metadata, { topics: null })).topics;
  }

  async commit(): Promise<Outcomes> {
    const request = { groupId: GROUP, topics: this.topics({ committedOffset: 1 }) };
    return (await this.client.request(OffsetCommit, request)).topics[0].partitions;
  }

  async committed(): Promise<Outcomes> {
    const groups = [{ groupId: GROUP, topics: null }];
    return (await this.client.request(OffsetFetch, { groups })).groups;
  }

  async logDirs(): Promise<Outcomes> {
    return (await this.client.request(DescribeLogDirs, { topics: null })).results;
  }

  async producers(): Promise<Outcomes> {
    const topics = [{ name: TOPIC, partitionIndexes: [...this.indexes] }];
    return (await this.client.request(DescribeProducers, { topics })).topics[0].partitions;
  }

  async deleteRecords(): Promise<Outcomes> {
    const request = { topics: this.topics({ offset: 1 }), timeoutMs: TIMEOUT_MS };
    return (await this.client.request(DeleteRecords, request)).topics[0].partitions;
  }
}

/** Later requests depend on the earlier ones. */
const REQUESTS: Readonly<Record<string, keyof WideClient>> = {
  "Produce to empty logs": "produce",
  "Produce to idle logs": "produce",
  "Fetch": "fetch",
  "ListOffsets by time": "listOffsets",
  "Metadata": "metadata",
  "OffsetCommit": "commit",
  "OffsetFetch": "committed",
  "DescribeLogDirs": "logDirs",
  "DescribeProducers": "producers",
  "DeleteRecords": "deleteRecords",
};

function requireNoErrors(outcomes: Outcomes): void {
  for (const { errorCode } of outcomes) requireNoError(errorCode, null);
}

export const wideRequests: Part = async (context) => {
  const indexes = Array.from({ length: scaled(context, PARTITIONS) }, (_, i) => i);
  const results = new Results(
    "Requests for many partitions",
    `A client sends requests that each cover ${indexes.length} partitions, while the latency of a ` +
      `producer is measured. ${PROBE_NOTE} Each round starts a new broker.`,
  );
  await inRoundsWithFreshBrokers(context, async (broker) => {
    await broker.createTopic(TOPIC, indexes.length, { "retention.ms": "-1" });
    await using probe = await ProducerProbe.start(broker);
    await broker.withClient(async (client) => {
      const { topicId } = await client.topic(TOPIC);
      const wide = new WideClient(client, { name: TOPIC, topicId }, indexes);
      await client.withRetries(async () => {
        await client.request(FindCoordinator, { coordinatorKeys: [GROUP] });
        requireNoErrors(await wide.committed());
      });
      for (const [name, method] of Object.entries(REQUESTS)) {
        const { maxMs } = await probe.during(async () => {
          requireNoErrors(await wide[method]());
          await sleep(COOLDOWN_MS);
        });
        const figure = { name: `${name}: max latency`, unit: "ms", digits: 0 };
        results.record({ ...figure, target: LATENCY_TARGET }, broker.name, maxMs);
      }
    });
  });
  return results;
};
