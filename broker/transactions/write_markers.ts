/**
 * Writes transaction markers to partitions that this broker leads, for the local transaction
 * coordinator and for WriteTxnMarkers (27).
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
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode, type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { waitForAcks, type Write } from "../produce/acknowledgment.ts";

export interface MarkerWriterOptions {
  readonly replicas: ReplicaManager;
  readonly groups: GroupCoordinator;
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** How long to wait for replication, in milliseconds (`request.timeout.ms`). */
  readonly timeoutMs: () => number;
  /** Called before each append. Its result is called afterward. */
  readonly onMarker: (partition: Partition, marker: AddressedMarker) => (() => void) | undefined;
}

/**
 * Errors of a group coordinator that is not ready, which the transaction coordinator does not
 * handle.
 */
const NOT_READY: ReadonlySet<ErrorName> = new Set([
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
]);

/**
 * Creates the local marker writer. A partition without an online replica here gets
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export function markerWriter(options: MarkerWriterOptions): WriteMarker {
  return async (marker) => {
    const { results, offsets, appended } = await options.scheduler.run(writeAll(marker, options));
    const [completed, acknowledgments] = await Promise.all([
      Promise.all(offsets.map((partition) => completeOffsets(options, partition, marker))),
      appended.length === 0 ? [] : waitForReplication(appended, options),
    ]);
    return [...results, ...completed, ...acknowledgments];
  };
}

interface AppendOutcome {
  /** The partitions that failed, with their error codes. */
  readonly results: MarkerResult[];
  /** The offsets topic partitions, whose markers the group coordinator writes. */
  readonly offsets: Partition[];
  readonly appended: Write[];
}

/** A transaction may have written to thousands of partitions. */
function* writeAll(marker: AddressedMarker, options: MarkerWriterOptions): Steps<AppendOutcome> {
  const written: AppendOutcome = { results: [], offsets: [], appended: [] };
  for (const [topic, indexes] of marker.partitions) {
    for (const partition of indexes) {
      const found = options.replicas.find(topic, partition);
      if (found === undefined || found.log.isOffline) {
        const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        written.results.push({ topic, partition, errorCode });
      } else if (isInvalid(marker)) {
        const errorCode = ErrorCode.UNKNOWN_SERVER_ERROR;
        written.results.push({ topic, partition, errorCode });
      } else if (topic === GROUP_METADATA_TOPIC) written.offsets.push(found);
      else {
        const report = options.onMarker(found, marker);
        const result = append(found, marker, options.clock.now());
        report?.();
        if ("errorCode" in result) written.results.push(result);
        else written.appended.push(result);
      }
      yield;
    }
  }
  return written;
}

/** Whether the marker has a negative producer ID, epoch or transaction version. */
function isInvalid(
  { producerId, producerEpoch, transactionVersion }: AddressedMarker,
): boolean {
  return producerId < 0 || producerEpoch < 0 || transactionVersion < 0;
}

function append(
  partition: Partition,
  marker: AddressedMarker,
  nowMs: number,
): Write | MarkerResult {
  const { producerId, producerEpoch, transactionVersion } = marker;
  const batch = endTxnMarkerBatch({ ...marker, timestamp: nowMs }, producerId, producerEpoch);
  const transaction = { guard: null, markerVersion: transactionVersion };
  try {
    const info = partition.append(batch, "coordinator", ACKS_ALL, transaction);
    return { partition, endOffset: info.lastOffset + 1, leaderEpoch: partition.leaderEpoch };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { topic: partition.topic, partition: partition.index, errorCode: error.code };
  }
}

async function waitForReplication(
  appended: readonly Write[],
  { logs, clock, timeoutMs }: MarkerWriterOptions,
): Promise<MarkerResult[]> {
  const codes = await waitForAcks(appended, ACKS_ALL, timeoutMs(), logs, clock);
  return appended.map(({ partition: { topic, index } }, i) => ({
    topic,
    partition: index,
    errorCode: codes[i],
  }));
}

/** Commits or discards the pending offsets of the transaction. */
async function completeOffsets(
  { groups, onMarker }: MarkerWriterOptions,
  replica: Partition,
  marker: AddressedMarker,
): Promise<MarkerResult> {
  const { topic, index: partition } = replica;
  const report = onMarker(replica, marker);
  try {
    await groups.completeTransaction(partition, marker);
    return { topic, partition, errorCode: ErrorCode.NONE };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const isNotReady = NOT_READY.has(error.errorName);
    return {
      topic,
      partition,
      errorCode: isNotReady ? ErrorCode.NOT_LEADER_OR_FOLLOWER : codeOf(error),
    };
  } finally {
    report?.();
  }
}
