/** A transactional producer for scripted histories. It writes to partition 0 of the topic `t`. */
import { ErrorCode, errorName, isRetriable, KafkaError } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../protocol/messages/24_add_partitions_to_txn.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { readCommitted } from "../../support/committed_records.ts";
import type { WireClient } from "../../support/wire_client.ts";
import type { ScriptedCluster } from "../clusters/scripted_cluster.ts";

export const STATE_TOPIC = "__transaction_state";

/** The markers are written after the response to EndTxn. */
const MARKER_WAIT_MS = 100;

const encoder = new TextEncoder();

export class ScriptedProducer {
  private identity = { producerId: -1, producerEpoch: -1 };
  private sequence = 0;

  constructor(
    private readonly cluster: ScriptedCluster,
    private readonly version: 1 | 2,
    private readonly transactionalId = "tx",
  ) {}

  /** Retries a request to the topic's leader. Throws `KafkaError` if it is rejected. */
  private async send<R extends { errorCode: number }>(
    topic: string,
    request: (client: WireClient) => Promise<R>,
  ): Promise<R> {
    const { cluster } = this;
    let response!: R;
    await cluster.until(`the leader of ${topic} responds`, async () => {
      const leader = cluster.leaderOf(topic);
      if (leader === undefined) return false;
      using client = await cluster.connect(leader);
      response = await request(client);
      return !isRetriable(response.errorCode);
    });
    if (response.errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(response.errorCode));
    return response;
  }

  private adopt({ producerId, producerEpoch }: typeof this.identity): void {
    this.identity = { producerId, producerEpoch };
    this.sequence = 0;
  }

  async init(): Promise<void> {
    const request = { transactionalId: this.transactionalId, transactionTimeoutMs: 600_000 };
    this.adopt(
      await this.send(STATE_TOPIC, (client) => client.request(InitProducerId, 5, request)),
    );
  }

  async write(key: string, value: string | null = key): Promise<void> {
    const { transactionalId, identity, version } = this;
    if (version === 1) await this.addPartition();
    const records = buildBatch([{
      key: encoder.encode(key),
      value: value === null ? null : encoder.encode(value),
      timestamp: this.cluster.sim.clock.now(),
    }], { ...identity, transactional: true, baseSequence: this.sequence++ });
    const topicData = [{ name: "t", partitionData: [{ index: 0, records }] }];
    await this.send("t", async (client) => {
      const request = { transactionalId, acks: -1, timeoutMs: 1000, topicData };
      const { responses } = await client.request(Produce, version === 1 ? 9 : 12, request);
      return responses[0].partitionResponses[0];
    });
  }

  private async addPartition(): Promise<void> {
    await this.send(STATE_TOPIC, async (client) => {
      const { resultsByTopicV3AndBelow: [topic] } = await client.request(AddPartitionsToTxn, 3, {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.identity.producerId,
        v3AndBelowProducerEpoch: this.identity.producerEpoch,
        v3AndBelowTopics: [{ name: "t", partitions: [0] }],
      });
      return { errorCode: topic.resultsByPartition[0].partitionErrorCode };
    });
  }

  async end(outcome: "commit" | "abort"): Promise<void> {
    const { transactionalId, identity, version } = this;
    const request = { transactionalId, ...identity, committed: outcome === "commit" };
    const next = await this.send(
      STATE_TOPIC,
      (client) => client.request(EndTxn, version === 1 ? 3 : 5, request),
    );
    if (version === 2) this.adopt(next);
    await this.cluster.sim.sleep(MARKER_WAIT_MS);
  }

  async commit(key: string, value: string | null = key): Promise<void> {
    await this.write(key, value);
    await this.end("commit");
  }
}

/** Returns the keys of `t` that have a value for a `read_committed` consumer. */
export async function committedKeys(cluster: ScriptedCluster): Promise<string[]> {
  const client = cluster.client();
  try {
    const { records } = await client.withRetries(() => readCommitted(client, "t", 0, 0));
    const latest = new Map(records.map(({ key, value }) => [atob(key!), value]));
    return [...latest].filter(([, value]) => value !== null).map(([key]) => key);
  } finally {
    client.close();
  }
}
