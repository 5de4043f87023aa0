/** The clients of a history with full or stalled disks, and the checks of what must stay available. */
import { awaitWithTimeout } from "../../../../lib/async/clock.ts";
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { batchOf, NAMED_VERSION } from "../../../support/wire_records.ts";
import { checkProduced } from "../../checks/records.ts";
import { Consumer } from "../../clients/consumer.ts";
import { Copier } from "../../clients/copier.ts";
import { Producer } from "../../clients/producer.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { NODE_IDS } from "../../core/machine.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import { checkConsumed } from "../transaction_scenario.ts";

const WRITTEN = [{ topic: "a", partition: 0 }, { topic: "a", partition: 1 }];
const COPY = { topic: "b", partition: 0 };

/** Shorter than `replica.lag.time.max.ms` in these histories, so that timeout cannot be the cure. */
const OPERATION_MS_MAX = 12_000;
const REQUEST_TIMEOUT_MS = 500;
const THINK_TIME_MS_MAX = 400;

export class DiskWorkload {
  private readonly client: SimulatedClient;
  private readonly producers: readonly Producer[];
  private readonly producing: Promise<unknown>;
  private readonly copying: Promise<void>;
  private isDone = false;
  private isProduced = false;

  constructor(private readonly cluster: SimulatedCluster) {
    const { sim } = cluster;
    const create = (): SimulatedClient =>
      cluster.createClient({ thinkTimeMsMax: THINK_TIME_MS_MAX });
    this.client = create();
    this.producers = WRITTEN.map((partition, i) => new Producer(create(), `p${i}`, partition));
    this.producing = sim.watch(
      Promise.all(this.producers.map((each) => each.run(() => this.isDone))),
    );
    this.copying = sim.watch(
      new Copier(create(), create(), WRITTEN[0], COPY).run(() => this.isProduced),
    );
  }

  /** Repeats `attempt` until it returns true. */
  async require(what: string, attempt: () => boolean | Promise<boolean>): Promise<void> {
    const { sim } = this.cluster;
    const repeat = async (): Promise<boolean> => {
      while (!await attempt()) await this.client.backOff();
      return true;
    };
    if (await awaitWithTimeout(sim.clock, OPERATION_MS_MAX, repeat())) {
      return sim.log(`verified: ${what}`);
    }
    throw new InvariantViolationError(`timed out waiting until ${what}`);
  }

  /** Waits for more records than can have been in flight. */
  requireWrites(): Promise<void> {
    const counts = this.producers.map(({ acknowledged }) => acknowledged.length);
    return this.require(
      "acks=all writes succeed",
      () => this.producers.every(({ acknowledged }, i) => acknowledged.length > counts[i] + 15),
    );
  }

  async requireReadsAndCommits(): Promise<void> {
    const { client, cluster } = this;
    await this.require("records are fetched", async () => {
      const consumer = new Consumer(cluster.createClient(), WRITTEN[0], false);
      await consumer.readUntil(this.producers[0].acknowledged.length);
      return true;
    });
    await this.require("an offset is committed", async () => {
      client.invalidateCoordinators();
      const topics = [{ name: "a", partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
      const node = await client.coordinatorOf(0, "g");
      const [response] = await client.send(node, OffsetCommit, 8, [{ groupId: "g", topics }]);
      return response?.topics[0].partitions[0].errorCode === ErrorCode.NONE;
    });
  }

  /** The copier's open transaction can end only if its markers are written and replicated. */
  requireTransactionsEnd(): Promise<void> {
    const endOf = (isCommitted: boolean): Promise<number> =>
      new Consumer(this.client, COPY, isCommitted).endOffset();
    return this.require(
      "no transaction is open",
      async () => await endOf(false) <= await endOf(true),
    );
  }

  /** A client that queries only this node must learn the new leaders, or be disconnected. */
  requireNoStaleLeaders(node: number): Promise<void> {
    return this.require(`node ${node} reports no stale leader`, async () => {
      const [response] = await this.client.send(node, Metadata, 9, [{ topics: [{ name: "a" }] }]);
      return response === null ||
        response.topics[0].partitions.every(({ leaderId }) => leaderId >= 0 && leaderId !== node);
    });
  }

  private get anyNode(): number {
    return this.cluster.sim.pick(NODE_IDS);
  }

  createTopic(name: string): Promise<void> {
    const configs = [{ name: "retention.ms", value: "-1" }];
    const topics = [{ name, numPartitions: 1, replicationFactor: NODE_IDS.length, configs }];
    return this.require(`${name} is created`, async () => {
      const [response] = await this.client.send(this.anyNode, CreateTopics, 7, [{
        topics,
        timeoutMs: REQUEST_TIMEOUT_MS,
      }]);
      const code = response?.topics[0].errorCode;
      return code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS;
    });
  }

  deleteTopic(name: string): Promise<void> {
    return this.require(`${name} is deleted`, async () => {
      const body = { topicNames: [name], timeoutMs: REQUEST_TIMEOUT_MS };
      const [response] = await this.client.send(this.anyNode, DeleteTopics, 5, [body]);
      const code = response?.responses[0].errorCode;
      return code === ErrorCode.NONE || code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    });
  }

  deleteRecords(name: string): Promise<void> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
    return this.require(`the records of ${name} are deleted`, async () => {
      const [response] = await this.client.send(this.anyNode, DeleteRecords, 2, [{
        topics,
        timeoutMs: REQUEST_TIMEOUT_MS,
      }]);
      return response?.topics[0].partitions[0].errorCode === ErrorCode.NONE;
    });
  }

  setConfig(resourceName: string, name: string, value: string): Promise<void> {
    const configs = [{ name, configOperation: 0, value }];
    const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName, configs }];
    return this.require(`${resourceName} has ${name}=${value}`, async () => {
      const [response] = await this.client.send(this.anyNode, IncrementalAlterConfigs, 1, [{
        resources,
      }]);
      return response?.responses[0].errorCode === ErrorCode.NONE;
    });
  }

  /** Pipelines batches of this size, and returns whether all were acknowledged. */
  async produce(topic: string, bytes: number, batches: number): Promise<boolean> {
    const { client, client: { sim } } = this;
    client.invalidateLeader({ topic, partition: 0 });
    const { node } = await client.leaderOf({ topic, partition: 0 });
    const topicData = [{
      name: topic,
      partitionData: [{ index: 0, records: batchOf(["x".repeat(bytes)]) }],
    }];
    const requests = Array.from(
      { length: batches },
      () => ({ acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData }),
    );
    const codes = (await client.send(node, Produce, NAMED_VERSION, requests))
      .map((response) =>
        response?.responses[0].partitionResponses[0].errorCode ?? ErrorCode.REQUEST_TIMED_OUT
      );
    const fatal = codes.find((code) => code !== ErrorCode.NONE && !isRetriable(code));
    if (fatal !== undefined) sim.fail(`produce to ${topic} got ${errorName(fatal)}`);
    return codes.every((code) => code === ErrorCode.NONE);
  }

  /** Stops the clients, and checks that every acknowledged record exists once and was copied once. */
  async finish(): Promise<void> {
    const { cluster, producers } = this;
    this.isDone = true;
    await this.producing;
    this.isProduced = true;
    await this.copying;
    for (const producer of producers) await checkProduced(cluster.createClient(), producer);
    await checkConsumed(
      cluster,
      new Consumer(cluster.createClient(), COPY, true),
      producers[0].acknowledged,
    );
    await cluster.untilIdle();
    cluster.invariants.checkEnd();
  }
}
