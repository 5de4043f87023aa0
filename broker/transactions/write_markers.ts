/**
 * Writing the markers that end transactions to partitions that this node leads: for the transaction
 * coordinator, and for WriteTxnMarkers (27).
 */
import { ACKS_ALL, type Partition } from "../../cluster/replicas/partition.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import {
  GROUP_METADATA_TOPIC,
  type GroupCoordinator,
} from "../../coordinator/group/group_coordinator.ts";
import type {
  AddressedMarker,
  MarkerResult,
  WriteMarker,
} from "../../coordinator/transaction/transaction_markers.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import { codeOf, ErrorCode, type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { acknowledged } from "../produce/acknowledgement.ts";

export interface MarkerWriterOptions {
  readonly replicas: ReplicaManager;
  readonly groups: GroupCoordinator;
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly pacer: Pacer;
  /** How long is waited for the replicas, in milliseconds (`request.timeout.ms`). */
  readonly timeoutMs: () => number;
}

/** What a group coordinator that is not ready says, and the transaction coordinator does not know. */
const NOT_READY: ReadonlySet<ErrorName> = new Set([
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
]);

/** Writes markers here; partitions that this node has no usable replica of are unknown to it. */
export function markerWriter(options: MarkerWriterOptions): WriteMarker {
  return async (marker) => {
    const { results, offsets, appended } = await options.pacer.run(writeAll(marker, options));
    const [completed, waited] = await Promise.all([
      Promise.all(offsets.map((partition) => completeOffsets(options.groups, partition, marker))),
      appended.length === 0 ? [] : replicated(appended, options),
    ]);
    return [...results, ...completed, ...waited];
  };
}

interface Written {
  /** Partitions that have no marker, and why. */
  readonly results: MarkerResult[];
  /** Partitions whose marker is the group coordinator's to write. */
  readonly offsets: number[];
  readonly appended: Appended[];
}

/** A transaction may have written to thousands of partitions. */
function* writeAll(marker: AddressedMarker, options: MarkerWriterOptions): Steps<Written> {
  const written: Written = { results: [], offsets: [], appended: [] };
  for (const [topic, indexes] of marker.partitions) {
    for (const partition of indexes) {
      const found = options.replicas.find(topic, partition);
      if (found === undefined || found.log.isOffline) {
        const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        written.results.push({ topic, partition, errorCode });
      } else if (isImpossible(marker)) {
        const errorCode = ErrorCode.UNKNOWN_SERVER_ERROR;
        written.results.push({ topic, partition, errorCode });
      } else if (topic === GROUP_METADATA_TOPIC) written.offsets.push(partition);
      else {
        const answer = append(found, marker, options.clock.now());
        if ("errorCode" in answer) written.results.push(answer);
        else written.appended.push(answer);
      }
      yield;
    }
  }
  return written;
}

/** No producer has such a marker. */
function isImpossible(
  { producerId, producerEpoch, transactionVersion }: AddressedMarker,
): boolean {
  return producerId < 0 || producerEpoch < 0 || transactionVersion < 0;
}

interface Appended {
  readonly partition: Partition;
  readonly endOffset: number;
}

function append(
  partition: Partition,
  marker: AddressedMarker,
  nowMs: number,
): Appended | MarkerResult {
  const { producerId, producerEpoch, transactionVersion } = marker;
  const batch = endTxnMarkerBatch({ ...marker, timestamp: nowMs }, producerId, producerEpoch);
  const transaction = { guard: null, markerVersion: transactionVersion };
  try {
    const info = partition.append(batch, "coordinator", ACKS_ALL, transaction);
    return { partition, endOffset: info.lastOffset + 1 };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { topic: partition.topic, partition: partition.index, errorCode: error.code };
  }
}

async function replicated(
  appended: readonly Appended[],
  { logs, clock, timeoutMs }: MarkerWriterOptions,
): Promise<MarkerResult[]> {
  const codes = await acknowledged(appended, ACKS_ALL, timeoutMs(), logs, clock);
  return appended.map(({ partition: { topic, index } }, i) => ({
    topic,
    partition: index,
    errorCode: codes[i],
  }));
}

/** The offsets that were committed within the transaction count now, or are forgotten. */
async function completeOffsets(
  groups: GroupCoordinator,
  partition: number,
  marker: AddressedMarker,
): Promise<MarkerResult> {
  const topic = GROUP_METADATA_TOPIC;
  try {
    await groups.completeTransaction(partition, marker);
    return { topic, partition, errorCode: ErrorCode.NONE };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const isEarly = NOT_READY.has(error.errorName);
    return {
      topic,
      partition,
      errorCode: isEarly ? ErrorCode.NOT_LEADER_OR_FOLLOWER : codeOf(error),
    };
  }
}
