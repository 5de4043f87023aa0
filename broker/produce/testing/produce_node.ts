/** Runs the Produce handler on real logs, with a scripted transaction coordinator and schema registry. */
import { newMirrorTopic } from "../../../cluster/mirror/state_records.ts";
import type { MirrorTopic } from "../../../config/mirror/model.ts";
import type { AddressedMarker } from "../../../coordinator/transaction/transaction_markers.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { CounterStore } from "../../../metrics/counter_store.ts";
import { TopicTrafficRegistry } from "../../../metrics/topic_traffic.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode, type ErrorName, errorName } from "../../../protocol/errors.ts";
import type { ProduceRequest, ProduceResponse } from "../../../protocol/messages/00_produce.ts";
import { type BatchOptions, buildBatch } from "../../../protocol/records/builder.ts";
import { endTxnMarkerBatch } from "../../../protocol/records/end_txn_marker.ts";
import type { RejectedRecord } from "../../../protocol/records/schema_validator.ts";
import { textBatch, textRecord } from "../../../storage/testing/batches.ts";
import { TEST_CIPHER } from "../../../storage/testing/test_cipher.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import type { Services } from "../../dispatch/services.ts";
import { produce } from "../../handlers/00_produce.ts";
import { LeaderNode } from "../../testing/leader_node.ts";
import { LeftoverTransactions } from "../../transactions/leftover_transactions.ts";
import type { PartitionResponse } from "../append_request.ts";
import { BatchPool } from "../pool/batch_pool.ts";
import { InProcessExecutor } from "../pool/in_process_executor.ts";
import { ValidatedTopics } from "../validated_topics.ts";

const PRODUCER_ID = 7;
const VERIFICATIONS_MAX = 20;

/** One partition of a request. By default, it is one record for t-0. */
export interface Entry {
  readonly name?: string;
  readonly topicId?: string;
  readonly index?: number;
  readonly records?: Uint8Array | null;
}

export type SendOptions = Partial<
  RequestContext & Pick<ProduceRequest, "acks" | "transactionalId">
>;

export function plain(value: string, index = 0): Entry {
  return { index, records: buildBatch([textRecord(value, undefined, "key")]) };
}

export function transactional(options: BatchOptions = {}, index = 0): Entry {
  const producer = { producerId: PRODUCER_ID, producerEpoch: 0, baseSequence: 0 };
  return { index, records: textBatch(["txn"], { ...producer, transactional: true, ...options }) };
}

export class ProduceNode extends LeaderNode {
  readonly counts = { topics: new TopicTrafficRegistry(new CounterStore()), unacknowledged: 0 };
  readonly timeouts = this.clock;
  readonly batchPool = new BatchPool(new InProcessExecutor(), TEST_CIPHER, this.clock);
  diskPressure?: Pick<NonNullable<Services["diskPressure"]>, "admitProduced">;
  /** The coordinator's requests, and its next responses (default: NONE). */
  readonly verifications: string[] = [];
  readonly verdicts: (ErrorName | Promise<ErrorName>)[] = [];
  readonly txnPartitions: Pick<Services["txnPartitions"], "addOrVerify"> = {
    addOrVerify: async (_id, _producer, partitions, support) => {
      const names = Array.from(partitions, ([topic, indexes]) => `${topic}:${[...indexes]}`);
      this.verifications.push(`${support} ${names}`);
      assert(this.verifications.length < VERIFICATIONS_MAX, "the verification never ends");
      const verdict = await this.verdicts.shift() ?? "NONE";
      return () => ErrorCode[verdict];
    },
  };
  readonly leftovers = new LeftoverTransactions({
    txnPartitions: this.txnPartitions,
    monitor: { onAbandoned: () => () => {} },
    writeMarker: (marker) => {
      this.appendMarker(marker);
      return Promise.resolve([]);
    },
  });
  /** The registry's result for every batch. */
  invalidRecords: RejectedRecord[] = [];
  readonly validatedTopics = new ValidatedTopics({
    config: this.config,
    clock: this.clock,
    scheduler: this.scheduler,
    batchPool: this.batchPool,
    open: () =>
      Promise.resolve({
        accepts: () => false,
        rejections: () => Promise.resolve(this.invalidRecords),
      }),
  });

  /** Delays the coordinator's next response until the result is called. */
  holdVerdict(): (verdict: ErrorName) => void {
    const { promise, resolve } = Promise.withResolvers<ErrorName>();
    this.verdicts.push(promise);
    return resolve;
  }

  appendMarker({ producerEpoch = 0, committed = false }: Partial<AddressedMarker> = {}): void {
    const marker = { committed, coordinatorEpoch: 0, timestamp: this.clock.now() };
    const batch = endTxnMarkerBatch(marker, PRODUCER_ID, producerEpoch);
    this.partition().append(batch, "coordinator", 1, { guard: null, markerVersion: 0 });
  }

  setMirror(state: MirrorTopic["state"]): void {
    const origin = { sourceClusterId: "source", sourceTopicId: null, baseEpoch: 0 };
    this.partition().mirror = { ...newMirrorTopic(this.image, origin), state };
  }

  /** Starts a request, without running the event loop. */
  async send(
    entries: readonly Entry[],
    { acks = -1, transactionalId = "id", ...context }: SendOptions = {},
  ): Promise<PartitionResponse[]> {
    const topicData = entries.map((
      { name = "t", topicId = ZERO_UUID, index = 0, records = plain("a").records },
    ) => ({ name, topicId, partitionData: [{ index, records }] }));
    const request = { acks, transactionalId, timeoutMs: 1000, topicData };
    const response = await produce.handle(request, this.context(context)) as ProduceResponse | null;
    return response?.responses?.flatMap((topic) => topic.partitionResponses!) ?? [];
  }

  async responses(sent: Promise<PartitionResponse[]>): Promise<PartitionResponse[]> {
    const responses = await this.outcome(sent);
    assert(responses !== "pending", "the request is still waiting");
    return responses;
  }

  async errors(sent: Promise<PartitionResponse[]>): Promise<ErrorName[]> {
    return (await this.responses(sent)).map(({ errorCode = 0 }) => errorName(errorCode));
  }

  produce(entries: readonly Entry[], options?: SendOptions): Promise<ErrorName[]> {
    return this.errors(this.send(entries, options));
  }
}
