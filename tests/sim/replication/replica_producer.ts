/**
 * An idempotent producer with several batches on their way, as Kafka's clients have it: what was not acknowledged
 * is sent again in order, to whoever leads by then.
 */
import { ACKS_ALL, type Partition } from "../../../cluster/replicas/partition.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { textBatch } from "../../../storage/testing/batches.ts";
import type { ReplicaCluster } from "../../support/replication/replica_cluster.ts";

/** `max.in.flight.requests.per.connection` of Kafka's clients. */
const IN_FLIGHT_MAX = 5;

/** After how long a batch is sent again that was not answered, in milliseconds. */
const REQUEST_MS_MAX = 2000;

interface Sent {
  readonly sequence: number;
  readonly value: string;
  /** Where it was appended; null while it waits to be sent. */
  to:
    | { readonly partition: Partition; readonly endOffset: number; readonly sinceMs: number }
    | null;
}

/** Errors after which a client tries again. */
const RETRIED: ReadonlySet<string> = new Set([
  "NOT_LEADER_OR_FOLLOWER",
  "NOT_ENOUGH_REPLICAS",
  "KAFKA_STORAGE_ERROR",
]);

export class ReplicaProducer {
  private nextSequence = 0;
  private sent: Sent[] = [];
  /** The values that were acknowledged, in order. */
  readonly acknowledged: string[] = [];

  constructor(
    private readonly cluster: ReplicaCluster,
    private readonly topic: string,
    private readonly producerId: number,
  ) {}

  get isIdle(): boolean {
    return this.sent.length === 0;
  }

  /** Has another record to send, where there is room for it. */
  produce(): void {
    if (this.sent.length === IN_FLIGHT_MAX) return;
    const sequence = this.nextSequence++;
    this.sent.push({ sequence, value: `${this.producerId}:${sequence}`, to: null });
  }

  /** Takes in the answers there are, and sends what is to be sent. */
  advance(): void {
    this.takeAnswers();
    const leader = this.findLeader();
    if (leader === undefined) return;
    // One that another node has yet to answer is missing at this one.
    const isNext = this.sent[0]?.to === null;
    try {
      for (const each of this.sent) {
        if (each.to !== null) continue;
        const { producerId, cluster: { clock } } = this;
        const bytes = textBatch([each.value], {
          producerId,
          producerEpoch: 0,
          baseSequence: each.sequence,
        });
        const { lastOffset } = leader.append(bytes, "client", ACKS_ALL);
        each.to = { partition: leader, endOffset: lastOffset + 1, sinceMs: clock.monotonic() };
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      const isEarly = error.errorName === "OUT_OF_ORDER_SEQUENCE_NUMBER" && !isNext;
      if (!isEarly && !RETRIED.has(error.errorName)) throw error;
    }
  }

  /** The node that leads, as clients are told; another one may think so, too. */
  private findLeader(): Partition | undefined {
    const { leader } = this.cluster.controller.partition(this.topic);
    return this.cluster.nodes.get(leader)?.partition(this.topic);
  }

  private takeAnswers(): void {
    const nowMs = this.cluster.clock.monotonic();
    const isAlive = (partition: Partition) =>
      [...this.cluster.nodes.values()].some((node) => node.partition(this.topic) === partition);
    while (this.sent.length > 0) {
      const { to, value } = this.sent[0];
      if (to === null) return;
      const code = isAlive(to.partition)
        ? to.partition.replicationResult(to.endOffset)
        : ErrorCode.NOT_LEADER_OR_FOLLOWER;
      if (code === null && nowMs - to.sinceMs < REQUEST_MS_MAX) return;
      if (code !== ErrorCode.NONE) {
        for (const each of this.sent) each.to = null;
        return;
      }
      this.acknowledged.push(value);
      this.sent.shift();
    }
  }
}
