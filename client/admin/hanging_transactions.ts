/**
 * Finds and aborts hanging transactions (KIP-664). A coordinator tracks a partition from before the first record
 * until after the marker. So a transaction hangs if it is open both before and after a query in which no
 * coordinator could end it. Record timestamps play no part, because producers choose them.
 */
import { GROUP_METADATA_TOPIC } from "../../config/internal_topics.ts";
import { sleep } from "../../lib/async/clock.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, errorMessage, errorName, KafkaError } from "../../protocol/errors.ts";
import { WriteTxnMarkers } from "../../protocol/messages/27_write_txn_markers.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { ifAvailable } from "../availability.ts";
import type { BrokerMonitor } from "../broker_monitor.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
import { readMirrorTopics } from "../mirror/state.ts";
import { listAllTransactions, mayDescribeAllTransactions } from "./all_transactions.ts";
import { comparePartitions } from "./group_offsets.ts";
import { nullOn } from "./requests.ts";
import { OPEN_STATES, type TransactionDescription } from "./transactions.ts";

const PARTITIONS_PER_REQUEST = 500;

/** A finding is checked again after this delay, because a new leader starts its coordinator asynchronously. */
const RECHECK_MS = 250;

/** Why an open transaction is not provably hanging, and the remedy. */
export const REASONS = {
  live: "Its coordinator can still end it. Wait, or abort it by its transactional ID.",
  mirrored: "A mirror is copying it. End it in the source cluster.",
  coordinatorUnavailable: "A transaction coordinator is unavailable. Retry when it is back.",
  notAuthorized: "ACLs may hide its owner. You need Describe on the cluster, " +
    "__transaction_state and all transactional IDs, and DescribeConfigs on the topic.",
  markerOverdue: "Its coordinator has not written the marker in time. Check that broker's log.",
} as const;

export interface TransactionStart {
  readonly topic: string;
  readonly partition: number;
  readonly startOffset: number;
}

export interface OpenTransaction extends TransactionStart {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly transactionalId: string | null;
  /** Null if the transaction hangs. */
  readonly reason: keyof typeof REASONS | null;
}

interface Scan {
  readonly open: OpenTransaction[];
  /** The partitions that could not be read. A null partition means the whole topic. */
  readonly unchecked: { topic: string; partition: number | null; errorCode: number }[];
}

export interface FindOptions {
  /** Default: every topic that the caller may describe. */
  readonly topic?: string;
  readonly partition?: number;
  readonly monitor?: BrokerMonitor;
}

async function selectPartitions(cluster: ClusterClient, scope: readonly FindOptions[] | null) {
  const byTopic = scope && Map.groupBy(scope, ({ topic }) => topic!);
  const { brokers, topics } = await cluster.metadata(byTopic && [...byTopic.keys()]);
  if (scope === null && !topics.some(({ name }) => name === GROUP_METADATA_TOPIC)) {
    topics.push(...(await cluster.metadata([GROUP_METADATA_TOPIC])).topics);
  }
  const unchecked: Scan["unchecked"] = topics
    .filter(({ errorCode }) => errorCode && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    .map(({ name, errorCode }) => ({ topic: name!, partition: null, errorCode }));
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({ topic: name!, partition: each.partitionIndex, id: each.leaderId }))
  ).filter(({ topic, partition }) =>
    byTopic?.get(topic)?.some((each) => (each.partition ?? partition) === partition) ?? true
  );
  return { brokers, byLeader: Map.groupBy(partitions, ({ id }) => id), unchecked };
}

/** Reads the open transactions from the partitions' leaders. */
async function scan(
  cluster: ClusterClient,
  scope: readonly FindOptions[] | null,
  monitor?: BrokerMonitor,
): Promise<Scan> {
  const { brokers, byLeader, unchecked } = await selectPartitions(cluster, scope);
  const open: OpenTransaction[] = [];
  await Promise.all(Array.from(byLeader, async ([id, led]) => {
    const broker = brokers.find(({ nodeId }) => nodeId === id);
    for (const chunk of chunks(led, PARTITIONS_PER_REQUEST)) {
      const topics = Array.from(Map.groupBy(chunk, ({ topic }) => topic), ([name, same]) => (
        { name, partitionIndexes: same.map(({ partition }) => partition) }
      ));
      const node = broker && { ...broker, id };
      const read = () => cluster.sendToNode(node!, DescribeProducers, { topics });
      const response = node && await ifAvailable(monitor?.read(node, read) ?? read());
      for (const { topic, partition } of response ? [] : chunk) {
        unchecked.push({ topic, partition, errorCode: ErrorCode.LEADER_NOT_AVAILABLE });
      }
      for (const { name: topic, partitions } of response?.topics ?? []) {
        for (const { partitionIndex: partition, errorCode, activeProducers } of partitions) {
          if (errorCode !== ErrorCode.NONE) unchecked.push({ topic, partition, errorCode });
          for (const each of activeProducers.filter((each) => each.currentTxnStartOffset >= 0)) {
            const { producerId, producerEpoch, coordinatorEpoch } = each;
            const start = { topic, partition, startOffset: each.currentTxnStartOffset };
            const producer = { producerId, producerEpoch, coordinatorEpoch };
            open.push({ ...start, ...producer, transactionalId: null, reason: null });
          }
        }
      }
    }
  }));
  return { open: open.sort(comparePartitions), unchecked };
}

function ownerReason(open: OpenTransaction, owner: TransactionDescription, nowMs: number) {
  const isIncluded = OPEN_STATES.includes(owner.state) &&
    owner.topics.some((t) => t.topic === open.topic && t.partitions.includes(open.partition));
  // The coordinator's epoch is higher after a bump. If it is lower, the partition rejects the marker.
  if (!isIncluded || owner.producerEpoch < open.producerEpoch) return null;
  // An equal epoch is rejected only in transaction version 2, and no request reveals a transaction's version.
  const mayBeRejected = owner.state !== "Ongoing" && owner.producerEpoch === open.producerEpoch;
  const isOverdue = nowMs > (owner.startedAt ?? nowMs) + owner.timeoutMs;
  return mayBeRejected && isOverdue ? "markerOverdue" : "live";
}

/** Sets each transaction's owner and reason. */
async function classify(cluster: ClusterClient, open: OpenTransaction[], monitor?: BrokerMonitor) {
  const listing = await listAllTransactions(cluster, monitor, open.map((each) => each.producerId));
  const byProducer = Map.groupBy(listing.transactions, ({ producerId }) => producerId);
  let seesAll: boolean | undefined;
  const reasonOf = async (each: OpenTransaction): Promise<OpenTransaction["reason"]> => {
    // While an ID moves between coordinators, both may list it.
    const reasons = byProducer.get(each.producerId)
      ?.map((owner) => ownerReason(each, owner, cluster.clock.now()));
    if (reasons?.includes("live")) return "live";
    const mirrors = await readMirrorTopics(cluster, [each.topic])
      .catch(nullOn("TOPIC_AUTHORIZATION_FAILED"));
    if (mirrors === null) return "notAuthorized";
    const state = mirrors.get(each.topic)?.state;
    if (state !== undefined && state !== "promoted" && state !== "rolled-back") return "mirrored";
    if (reasons !== undefined) return reasons[0];
    if (listing.unavailable.length > 0) return "coordinatorUnavailable";
    seesAll ??= listing.isVerified && await mayDescribeAllTransactions(cluster);
    return seesAll ? null : "notAuthorized";
  };
  const classified: OpenTransaction[] = [];
  for (const each of open) {
    const transactionalId = byProducer.get(each.producerId)?.[0].transactionalId ?? null;
    classified.push({ ...each, transactionalId, reason: await reasonOf(each) });
  }
  return classified;
}

function keyOf({ topic, partition, startOffset, producerId, producerEpoch }: OpenTransaction) {
  return `${topic} ${partition} ${startOffset} ${producerId} ${producerEpoch}`;
}

/** Returns the open transactions that are healthy, and the suspects that stayed open throughout. */
async function inspect(cluster: ClusterClient, options: FindOptions) {
  const { topic, partition, monitor } = options;
  if (topic !== undefined) {
    await (partition === undefined ? cluster.topic(topic) : cluster.leaders(topic, [partition]));
  }
  const { open, unchecked } = await scan(cluster, topic === undefined ? null : [options], monitor);
  const isHealthy = ({ reason }: OpenTransaction) => reason === "live" || reason === "mirrored";
  let healthy: OpenTransaction[] = [];
  let suspects = open;
  for (let round = 0; round < 2 && suspects.length > 0; round++) {
    if (round > 0) await sleep(cluster.clock, RECHECK_MS);
    const classified = await classify(cluster, suspects, monitor);
    healthy = healthy.concat(classified.filter(isHealthy));
    suspects = classified.filter((each) => !isHealthy(each));
    const after = await scan(cluster, suspects, monitor);
    const stillOpen = new Set(after.open.map(keyOf));
    suspects = suspects.filter((each) => stillOpen.has(keyOf(each)));
    for (const each of after.unchecked) unchecked.push(each);
  }
  return { healthy, suspects, unchecked };
}

/** The result is conclusive only if `unknown` and `unchecked` are empty. */
export async function findHangingTransactions(cluster: ClusterClient, options: FindOptions = {}) {
  const { suspects, unchecked } = await inspect(cluster, options);
  const groups = Map.groupBy(unchecked, ({ topic, errorCode }) => `${topic} ${errorCode}`);
  return {
    hanging: suspects.filter(({ reason }) => reason === null),
    unknown: suspects.filter(({ reason }) => reason !== null),
    /** `partitions` is empty if the topic is hidden. */
    unchecked: Array.from(groups.values(), (same) => ({
      topic: same[0].topic,
      partitions: same.flatMap(({ partition }) => partition ?? []).sort((a, b) => a - b),
      error: errorName(same[0].errorCode),
    })),
  };
}

function requireChecked({ unchecked }: Pick<Scan, "unchecked">): void {
  for (const { topic, errorCode } of unchecked) {
    requireNoError(errorCode, `topic ${topic}: ${errorMessage(errorCode)}`);
  }
}

/** A marker names no offset, so each attempt first checks that it would not abort a later transaction. */
function writeAbortMarker(cluster: ClusterClient, transaction: OpenTransaction): Promise<void> {
  const { topic, partition, producerId, producerEpoch } = transaction;
  const topics = [{ name: topic, partitionIndexes: [partition] }];
  // A higher coordinator epoch would fence the real coordinator.
  const coordinatorEpoch = Math.max(0, transaction.coordinatorEpoch);
  const marker = { producerId, producerEpoch, coordinatorEpoch, transactionResult: false, topics };
  let wasSent = false;
  return cluster.withRetries(async () => {
    const current = await scan(cluster, [transaction]);
    requireChecked(current);
    if (!current.open.some((each) => keyOf(each) === keyOf(transaction))) {
      if (wasSent) return;
      throw new KafkaError("INVALID_TXN_STATE", "The transaction has changed. Check it again.");
    }
    wasSent = true;
    const request = { markers: [marker] };
    const { markers } = await cluster.sendToLeader(topic, partition, WriteTxnMarkers, request);
    requireNoError(markers[0].topics[0].partitions[0].errorCode);
  });
}

/**
 * Aborts a transaction in one partition. Throws INVALID_TXN_STATE unless it provably hangs. `force` overrides
 * that, except in a mirror topic, which ignores markers.
 */
export async function abortHangingTransaction(
  cluster: ClusterClient,
  { topic, partition, startOffset }: TransactionStart,
  { force, dryRun, monitor }: { force?: boolean; dryRun?: boolean; monitor?: BrokerMonitor } = {},
): Promise<OpenTransaction> {
  const inspected = await inspect(cluster, { topic, partition, monitor });
  requireChecked(inspected);
  const found = [...inspected.suspects, ...inspected.healthy]
    .find((each) => each.startOffset === startOffset);
  const position = `offset ${startOffset} of ${topic}-${partition}`;
  if (found === undefined) {
    const remedy = 'Run "takhin transaction find-hanging" for the current offsets.';
    throw new KafkaError(
      "INVALID_TXN_STATE",
      `No open transaction starts at ${position}. ${remedy}`,
    );
  }
  const { reason, transactionalId: id } = found;
  if (reason === "mirrored" || (reason !== null && !force)) {
    const subject = `The transaction ${
      id === null ? "" : `of ${JSON.stringify(id)} `
    }at ${position}`;
    const message = `${subject} is not provably hanging. ${REASONS[reason]}`;
    throw new KafkaError("INVALID_TXN_STATE", message);
  }
  if (!dryRun) await writeAbortMarker(cluster, found);
  return found;
}
